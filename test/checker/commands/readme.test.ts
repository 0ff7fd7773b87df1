/** Checks the commands and links in the READMEs. */

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import test from "node:test";

import { repositoryRoot } from "../../support/repository.ts";

/** Returns the paths of the Markdown documentation, relative to the repository root. */
const listDocumentationFiles = (): string[] => [
  "README.md",
  "CONTRIBUTING.md",
  "checker/GUIDE.md",
  ...["model", "checker", "traces", "test"].flatMap((directory) =>
    readdirSync(join(repositoryRoot, directory), { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith("README.md") && !path.includes("node_modules"))
      .map((path) => join(directory, path)),
  ),
];

const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");

test("the README gives exactly two quick-start commands", () => {
  const commands = [...read("README.md").matchAll(/^npm ci && .*$/gm)].map(([line]) => line);
  assert.deepEqual(commands, ["npm ci && npm run incident", "npm ci && npm test"]);
});

test("every file that a README links to or lists in a table exists", () => {
  for (const file of listDocumentationFiles()) {
    const text = read(file);
    const links = [...text.matchAll(/\]\(([^)#:]+)(?:#[^)]*)?\)/g)].map(([, to = ""]) => to);
    const rows = [...text.matchAll(/^\| (`[^|]*`)/gm)].flatMap(([, cell = ""]) => [
      ...cell.matchAll(/`([^`]+)`/g),
    ]);
    const tablePaths = rows
      .map(([, name = ""]) => name)
      .filter((name) => /\/$|\.(tsx?|m[jt]s|json)$/.test(name));
    // A file name in a table may be relative to the directory of the previous one.
    const directory = (relativePath: string): string =>
      join(repositoryRoot, dirname(file), relativePath);
    for (const path of links) assert.ok(existsSync(directory(path)), `${file}: ${path}`);
    let previousDirectory = ".";
    for (const name of tablePaths) {
      const exists = existsSync(directory(name));
      assert.ok(exists || existsSync(directory(join(previousDirectory, name))), `${file}: ${name}`);
      if (exists) previousDirectory = dirname(name);
    }
  }
});
