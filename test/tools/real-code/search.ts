/**
 * Runs the search of `quorate test` from tests and benchmarks, without the command line. For example:
 *
 *     const { failures } = await searchCommand(["./adapter", "-pre-vote"], { seed: 1, steps: 50_000 });
 */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { noop } from "es-toolkit";

import { searchAdapter, type SearchOptions } from "#checker/real-code/search/search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import { repositoryRoot } from "#test/support/repository.ts";

type Options = Pick<SearchOptions, "seed" | "steps"> & Partial<SearchOptions>;

/**
 * By default, this stops at the first failure. Its timeout for a command is an hour, so that a busy machine
 * cannot make an adapter look as if it hangs.
 */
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

/** Returns the command of the adapter that hosts the model. It imports dist/, so build that first. */
export const modelCommand = (variant: string): string[] => [
  process.execPath,
  join(repositoryRoot, "checker/examples/adapters/model.mjs"),
  variant,
];

export const searchModel = (variant: string, options: Options) =>
  searchCommand(modelCommand(variant), options);

/** Returns the paths of the variant modules in which a search must find no violation. */
export function listCorrectModules(): string[] {
  const directory = join(repositoryRoot, "test/corpus/pass");
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(isModulePath);
  const paper = join(repositoryRoot, "checker/examples/paper-raft.mjs");
  return [...names.sort().map((name) => join(directory, name)), paper];
}
