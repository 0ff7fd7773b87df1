/** Tests that an exported name has one meaning, so that a search for it finds one definition. */

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";

const declaration =
  /^export (?:abstract |async |declare |default )*(?:class|const|enum|function\*?|interface|let|type) (\w+)/gm;

function listExportedNames(file: string): string[] {
  const source = readFileSync(join(repositoryRoot, file), "utf8");
  // An overloaded function has several declarations.
  return [...new Set(source.matchAll(declaration).map(([, name]) => name!))];
}

test("no two source files export the same name", () => {
  const files = globSync("{model,traces,checker}/**/*.{ts,tsx}", {
    cwd: repositoryRoot,
    exclude: ["**/examples/**"],
  });
  const exported = files.flatMap((file) => listExportedNames(file).map((name) => ({ name, file })));
  expect(exported.map(({ name }) => name)).toContain("combineVerdicts");

  const byName = Map.groupBy(exported, ({ name }) => name);
  expect([...byName.values()].filter((all) => all.length > 1)).toEqual([]);
});
