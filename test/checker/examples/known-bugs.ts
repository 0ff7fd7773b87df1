/** Reads the tables of checker/examples/bugs/README.md. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { repositoryRoot } from "#test/support/repository.ts";

export const bugsDirectory = join(repositoryRoot, "checker/examples/bugs");

export interface KnownBug {
  readonly title: string;
  /** A name, or an absolute path. So are the paths among the options. */
  readonly variant: string;
  /** The other arguments of `check`. */
  readonly options: readonly string[];
  /** Every property that the check reports as violated. The first is the one that it asks for. */
  readonly violates: readonly string[];
  readonly fixedVariant: string | null;
}

/** The table names each file as `quorate example` copies it, which is its path among the examples. */
const resolveArgument = (argument: string): string =>
  /\.(json|ts)\b/.test(argument) ? join(bugsDirectory, "..", argument) : argument;

export const knownBugs: readonly KnownBug[] = readFileSync(join(bugsDirectory, "README.md"), "utf8")
  .split("\n")
  .filter((line) => line.startsWith("|") && line.includes(" --property "))
  .map((row) => {
    const cells = row.split("|").map((cell) => cell.trim().replaceAll("`", ""));
    const [, title, , command, violates, fixed] = cells;
    const [variant, ...options] = command!.split(" ").map(resolveArgument);
    return {
      title: title!,
      variant: variant!,
      options,
      violates: violates!.split(", "),
      fixedVariant: fixed === "none" ? null : resolveArgument(fixed!),
    };
  });
