/** Declares and parses the options that several commands share. */

import { InvalidArgumentError, Option, type Command } from "commander";

import { parseDurationMs } from "#traces/util/duration.ts";

/** The callbacks through which a command prints its output and reports its exit code. */
export interface CommandContext {
  readonly out: (text: string) => void;
  /** Writes to standard error. */
  readonly err: (text: string) => void;
  /** Prints a remark on standard error at once, unless it has been printed before. */
  readonly note: (text: string) => void;
  readonly setExitCode: (code: number) => void;
}

/** Creates a parser for integers of at least `minimum`. */
export const createIntegerParser =
  (minimum: number) =>
  (text: string): number => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || !Number.isSafeInteger(value) || value < minimum) {
      throw new InvalidArgumentError(`Expected an integer of at least ${minimum}.`);
    }
    return value;
  };

/** Parses a duration such as 90s or 2m into seconds. A bare number is in seconds. */
export function parseDurationSeconds(text: string): number {
  const ms = parseDurationMs(text, "s");
  if (ms !== null) return ms / 1000;
  throw new InvalidArgumentError("Expected a positive duration, such as 90s, 2m or 500ms.");
}

/** Parses a duration such as 300ms or 1.5s. As in etcd, a bare number is in milliseconds. */
export function parseWholeMilliseconds(text: string): number {
  const ms = parseDurationMs(text, "ms");
  if (ms !== null && Number.isInteger(ms)) return ms;
  throw new InvalidArgumentError("Expected a duration of at least 1ms, such as 300ms or 1.5s.");
}

/** Accumulates the comma-separated values of a repeatable option. */
export const collectRepeatedOption = (
  value: string,
  previous: readonly string[] = [],
): readonly string[] => {
  const values = value.split(",");
  if (values.includes(""))
    throw new InvalidArgumentError("Expected a comma-separated list without empty items.");
  return [...previous, ...values];
};

/** Creates the `--format` option. The first of `names` is its default. */
export const createFormatOption = (...names: readonly [string, ...string[]]): Option =>
  new Option("--format <format>", "output format").choices(names).default(names[0]);

/** The URL may have a password, which a command line shows to every user of the machine. */
export const createQueueOption = (description: string): Option =>
  new Option("--queue <url>", description).env("QUORATE_QUEUE");

/** Adds the options of the commands that read logs. */
export const addLogOptions = (command: Command): Command =>
  command
    .option("--quiet", "do not report progress on standard error")
    .option(
      "--member <name=id>",
      "name of a member that the logs identify only by ID; may be repeated",
      collectRepeatedOption,
    )
    .setOptionValue("member", []);
