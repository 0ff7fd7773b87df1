/** Tests that saving loses nothing: no file of the user, no edit, and no file of a command that ran meanwhile. */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { describe, expect, test } from "vitest";

import { createTempDirectory } from "#test/support/temp-directory.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { classifyDestination, parseDestination } from "#traces/save/destination.ts";
import { formatResultsAsJunit } from "#checker/verdict/junit.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";
import { removeOwnFile, saveFile, saveFiles } from "#traces/save/save-files.ts";

const read = (...path: string[]) => readFileSync(join(...path), "utf8");
const page = (text: string) => `<!doctype html><p>${text}</p>\n`;

function junit(label: string): string {
  const results = [{ property: "NoPanic", verdict: "holds", message: "" }] as const;
  return formatResultsAsJunit([{ label, results, success: "holds" }], 1);
}

describe.for([
  ["a document", (name: string) => serializeQuorateDocument({ format: "quorate-scenario", name })],
  ["a page", page],
  ["JUnit", junit],
  [
    "ITF",
    (name: string) => `{"#meta":{"format":"ITF","quorateVersion":"1.3.0","source":"${name}"}}\n`,
  ],
  ["a log", (name: string) => `# quorate 1.3.0\ntick 1 ${name}: started\n`],
] as const)("%s", ([, render]) => {
  test("is replaced and removed, even with other line endings", (context) => {
    const directory = createTempDirectory(context);
    const path = join(directory, "file");
    saveFile(path, render("first"));
    writeFileSync(path, read(path).replaceAll("\n", "\r\n"));
    saveFile(path, render("second"));
    expect(read(path)).toContain("second");
    removeOwnFile(path);
    expect(readdirSync(directory)).toEqual([]);
  });

  test.for([
    ["changed", (text: string) => text.replace("first", "mine")],
    ["added to", (text: string) => `${text}a note\n`],
  ] as const)("stays once the user has %s it", ([, edit], context) => {
    const path = join(createTempDirectory(context), "file");
    saveFile(path, render("first"));
    const edited = edit(read(path));
    writeFileSync(path, edited);
    expect(() => saveFile(path, render("second"))).toThrow(
      "has been edited since quorate wrote it",
    );
    removeOwnFile(path);
    expect(read(path)).toBe(edited);
  });
});

test("one file in the way keeps all from being saved", (context) => {
  const directory = createTempDirectory(context);
  writeFileSync(join(directory, "b.html"), page("mine"));
  const files = new Map(["a.html", "b.html"].map((name) => [name, page(name)]));
  expect(() => saveFiles(directory, files)).toThrow("b.html: was not written by quorate");
  expect(readdirSync(directory)).toEqual(["b.html"]);
});

test("without a checksum, a trace is replaced, but a scenario is not", (context) => {
  const path = join(createTempDirectory(context), "a.json");
  writeFileSync(path, read("traces/examples/prevote.trace.json"));
  expect(() => saveFile(path, page("new"))).not.toThrow();
  writeFileSync(path, serializeQuorateDocument({ format: "quorate-scenario" }));
  expect(() => saveFile(path, page("new"))).toThrow("was not written by quorate");
});

const renderIndex = (text: string) => (directory: string) =>
  new Map([["index.html", page(`${text} in ${directory}`)]]);

test("a command replaces its own files, and those of one that ended before it began", async (context) => {
  const path = createTempDirectory(context);
  await new OutputFolder(path).save(renderIndex("earlier"));
  const folder = new OutputFolder(path);
  for (const text of ["found", "shrunk"]) await folder.save(renderIndex(text));
  expect(read(path, "index.html")).toContain("shrunk");
  expect(readdirSync(path)).toEqual(["index.html"]);
});

test("commands that run at the same time each get a default folder", async (context) => {
  const path = join(createTempDirectory(context), "out");
  const folders = [0, 1, 2].map(() => new OutputFolder(path, { isDefault: true }));
  await Promise.all(folders.map((folder, i) => folder.save(renderIndex(`${i}`))));
  expect(folders.map((folder) => folder.path)).toEqual([path, `${path}-2`, `${path}-3`]);
  for (const [i, folder] of folders.entries())
    expect(read(folder.path, "index.html")).toContain(`${i} in ${folder.path}<`);
});

test("of two commands that were given one folder, the second is refused", async (context) => {
  const path = createTempDirectory(context);
  const [first, second] = [new OutputFolder(path), new OutputFolder(path)];
  await first.save(renderIndex("first"));
  await expect(second.save(renderIndex("second"))).rejects.toThrow("Give each its own --out");
  expect(read(path, "index.html")).toContain("first");
});

test.for([
  ["play", "folder"],
  ["etcd-3.6", "folder"],
  ["a.json/out", "folder"],
  ["a.html/", "folder"],
  ["out/A.HTML", "html"],
  ["a.json", "json"],
  ["a.itf.json", "itf"],
  ["-", "stdout"],
  ["/dev/stdout", "device"],
])("--out %s names a %s", ([out, kind]) => {
  expect(classifyDestination(out!)).toBe(kind);
});

test("an existing folder is one, whatever its name", (context) => {
  const path = join(createTempDirectory(context), "a.json");
  mkdirSync(path);
  expect(parseDestination(path)).toBe("folder");
});

test("a file that the command cannot write is refused", () => {
  expect(() => parseDestination("a.json", ["html"])).toThrow(
    "--out a.json: expected a folder or a .html file.",
  );
});
