/** Checks what the documents refer to. run-transcripts.ts runs their commands. */

import { existsSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";
import { listFields, type Schema } from "#test/support/schema-fields.ts";
import {
  documentPaths,
  listQuotedCode,
  listRelativeLinks,
  matchesExcerpt,
  parseTranscript,
  readDocument,
} from "./markdown.ts";
import { packagePaths } from "./scratch-projects.ts";

const exists = (path: string): boolean => existsSync(join(repositoryRoot, path));

/** Returns the first group of each match. */
const findAll = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, group]) => group!);

/** Returns the inline code in the first column of every table. */
const listRowNames = (markdown: string): string[] =>
  findAll(markdown, /^\| (`[^|]*)/gm).flatMap((cell) => findAll(cell, /`([^`]+)`/g));

test("the README's two set-up commands are the only ones left to .ci/run", () => {
  const setUp = documentPaths
    .flatMap((path) => parseTranscript(readDocument(path)).blocks.flat())
    .map(({ line }) => line.replace(/ +#.*/, ""))
    .filter((line) => line.startsWith("npm ci"));
  expect(setUp).toStrictEqual(["npm ci && npm run incident", "npm ci && npm test"]);
  const script = readDocument(".ci/run")
    .split("\n")
    .map((line) => line.trim());
  for (const part of setUp.flatMap((line) => line.split(" && "))) expect(script).toContain(part);
});

test("every code block starts quorate in the same way", () => {
  for (const path of documentPaths)
    for (const { line, isInline } of parseTranscript(readDocument(path)).blocks.flat())
      expect(
        isInline ?? !/^(quorate|npm run -s) /.test(line),
        `${path}: use npx quorate in "${line}"`,
      ).toBe(true);
});

// The transcripts would show this too, but only in the extended tests, and not for a row of a table.
test("no command in the package's documents names a file of the repository", () => {
  const packagedDocuments = documentPaths.filter((path) => packagePaths.has(path));
  expect(packagedDocuments).toContain("checker/examples/bugs/README.md");
  for (const path of packagedDocuments) {
    const markdown = readDocument(path);
    const commands = parseTranscript(markdown)
      .blocks.flat()
      .map(({ line }) => line);
    const argumentCells = findAll(markdown, /\| `([^`]* --[^`]*)`/g);
    for (const line of [...commands, ...argumentCells])
      expect(line, path).not.toMatch(/(^| )(checker|traces|test)\//);
  }
});

test("every relative link leads to a file, and to a heading if it names one", () => {
  for (const path of documentPaths) {
    for (const link of listRelativeLinks(readDocument(path))) {
      const [file = "", anchor] = link.split("#");
      const target = file === "" ? path : join(dirname(path), file);
      expect(exists(target), `${path}: ${link}`).toBe(true);
      if (anchor === undefined) continue;
      const anchors = findAll(readDocument(target), /^#+ (.*)$/gm).map((heading) =>
        heading
          .toLowerCase()
          .replaceAll(/[^\w -]/g, "")
          .replaceAll(" ", "-"),
      );
      expect(anchors, `${path}: ${link}`).toContain(anchor);
    }
  }
});

test("every quotation of code is in its file, apart from the indentation", () => {
  const unindent = (code: string): string => code.replaceAll(/^ +/gm, "");
  const quotations = documentPaths.flatMap((path) => listQuotedCode(readDocument(path)));
  expect(quotations).not.toEqual([]);
  for (const { path, code } of quotations)
    expect(unindent(readDocument(path))).toContain(unindent(code));
});

test("every file that begins a row of a table exists", () => {
  for (const path of documentPaths) {
    const names = listRowNames(readDocument(path));
    for (const name of names.filter((name) => /\/$|\.(tsx?|mjs|json)$/.test(name)))
      expect(
        exists(/^npx tsx (.*)/.exec(name)?.[1] ?? join(dirname(path), name)),
        `${path}: ${name}`,
      ).toBe(true);
  }
});

const claims = readDocument("checker/README.md").split("## What each claim rests on")[1]!;

test("every folder and test on which a claim rests exists", () => {
  const names = findAll(claims, /`(test\/[^`]+|[\w./-]+\/)`/g);
  expect(names.length).toBeGreaterThan(20);
  expect(names.filter((name) => !exists(name) && !exists(join("checker", name)))).toEqual([]);
});

test("each claim about a variant names the folders that its code imports", () => {
  const rows = claims
    .split("\n")
    .filter((line) => line.startsWith("| "))
    .map((row) => findAll(row.split(" | ")[2] ?? "", /`([\w./-]+\/)`/g))
    .filter((folders) => folders.length > 0)
    .filter((folders) =>
      folders.every((name) => /^(core|model-check\/(methods|modules))\//.test(name)),
    );
  expect(rows.length).toBeGreaterThan(8);

  for (const folders of rows) {
    const lacking = folders
      .flatMap(listImportedFolders)
      .filter((imported) => !folders.some((name) => imported.startsWith(name)));
    expect([...new Set(lacking)], folders.join()).toEqual([]);
  }
});

/** Lists the folders of core/ and methods/ from which a folder of checker/ imports code, and not just types. */
function listImportedFolders(folder: string): string[] {
  const directory = join("checker", folder);
  const valueImport =
    /^import (?!type)[^;]* from "#checker\/((?:core|model-check\/methods)\/.+\/)[^/]+";/gm;
  return readdirSync(join(repositoryRoot, directory), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .flatMap((name) => findAll(readDocument(join(directory, name)), valueImport));
}

test("every npm script that a document names exists", () => {
  const { scripts } = JSON.parse(readDocument("package.json")) as { scripts: object };
  for (const path of documentPaths) {
    for (const name of findAll(readDocument(path), /npm run (?:-s )?([\w:]+)/g))
      expect(name in scripts, `${path}: ${name}`).toBe(true);
  }
});

test("the reference has a row for every field of a scenario, and for no other", () => {
  const schema = JSON.parse(readDocument("traces/schema/scenario-file.json")) as Schema;
  // The fields of an override are rules, which `quorate list rules` describes.
  const fields = listFields(schema).filter((field) => !field.startsWith("memberOverrides."));
  expect(listRowNames(readDocument("checker/docs/scenarios.md")).sort()).toStrictEqual(
    [...new Set(fields)].sort(),
  );
});

test("a transcript has the files, commands, exit codes and output of a document", () => {
  const fence = (info: string, body: string): string => `\`\`\`${info}\n${body}\n\`\`\`\n`;
  const { files, blocks } = parseTranscript(
    "Run `quorate list`, not `list`.\n" +
      fence("json file=a.json", "{}") +
      fence("console", "$ false # exit code 1\n$ seq 3\n1\n…"),
  );
  expect([...files]).toStrictEqual([["a.json", "{}\n"]]);
  expect(blocks).toStrictEqual([
    [{ line: "quorate list", exitCode: 0, excerpt: null, isInline: true }],
    [
      { line: "false # exit code 1", exitCode: 1, excerpt: null },
      { line: "seq 3", exitCode: 0, excerpt: "1\n…" },
    ],
  ]);
  expect(() => parseTranscript(fence("bash", "true"))).toThrow(/expected sh/);
});

test("an excerpt matches only if it marks every omission", () => {
  const excerpts = ["1\n2\n3", "1\n…", "…\n2\n…\n3", "1\n2", "2\n…", "1\n3", ".\n…"];
  expect(excerpts.filter((excerpt) => matchesExcerpt("1\n2\n3\n", excerpt))).toStrictEqual(
    excerpts.slice(0, 3),
  );
  expect(matchesExcerpt("in 8,581 states\n", "in … states")).toBe(true);
  expect(matchesExcerpt("in 8,581\nmore states\n", "in … states")).toBe(false);
});
