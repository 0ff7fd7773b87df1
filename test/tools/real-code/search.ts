/** Searches adapters without the command line, for tests and benchmarks. The build must be current. */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { noop } from "es-toolkit";

import { searchAdapter, type SearchOptions } from "#checker/real-code/search/search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import { repositoryRoot } from "#test/support/repository.ts";

type Options = Pick<SearchOptions, "seed" | "steps"> & Partial<SearchOptions>;

/** Stops at the first failure. */
export const searchCommand = (command: readonly string[], options: Options) =>
  searchAdapter({
    command,
    maxCallMs: 3_600_000,
    limits: new Limits(),
    jobs: 1,
    skip: [],
    without: [],
    stopsAtFirst: true,
    onFailure: noop,
    ...options,
  });

export const modelCommand = (variant: string): string[] => [
  process.execPath,
  join(repositoryRoot, "checker/examples/adapters/model.mjs"),
  variant,
];

export const searchModel = (variant: string, options: Options) =>
  searchCommand(modelCommand(variant), options);

export function listCorrectModules(): string[] {
  const directory = join(repositoryRoot, "test/corpus/pass");
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(isModulePath);
  const paper = join(repositoryRoot, "checker/examples/paper-raft.mjs");
  return [...names.sort().map((name) => join(directory, name)), paper];
}
