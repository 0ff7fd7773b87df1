/** Finds the modules, scenarios and traces of test/corpus. */

import { readdirSync } from "node:fs";
import { basename, join } from "node:path";

import { expect } from "vitest";

import { repositoryRoot } from "./repository.ts";

const corpus = join(repositoryRoot, "test/corpus");
const paths = readdirSync(corpus, { recursive: true, encoding: "utf8" });

/** Returns the path of the file with this name, in any folder. A module's extension may be omitted. */
export function findCase(name: string): string {
  const found = paths.filter((path) =>
    ["", ".mjs", ".variant.mjs"].some((extension) => basename(path) === name + extension),
  );
  expect(found, `expected one file named ${name} in test/corpus`).toHaveLength(1);
  return join(corpus, found[0]!);
}

/** Lists the names of the files in a folder, such as "fail/unsafe". */
export const listCases = (folder: string): string[] => readdirSync(join(corpus, folder)).sort();
