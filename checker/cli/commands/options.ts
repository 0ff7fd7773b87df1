/** Declares and parses the options that several commands share. */

import { InvalidArgumentError, Option, type Command } from "commander";

import type { Scenario } from "#model/cluster/scenarios.ts";
import { optionGroups, toFlagName, type FlagDefinition } from "#checker/plan/options/flags.ts";
import { parseDurationMs } from "#traces/util/duration.ts";

/** The callbacks through which a command prints its output and reports its exit code. */
export interface CommandContext {
  readonly out: (text: string) => void;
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

export const addQuietOption = (command: Command): Command =>
  command.option("--quiet", "do not report progress on standard error", false);

/**
 * Adds a flag for each entry of the option table. Values are only converted here. They are
 * validated against the table's schemas, like the options of the API and of a sweep.
 */
export function addCheckOptions(command: Command): Command {
  for (const [heading, definitions] of Object.entries(optionGroups)) {
    command.optionsGroup(heading);
    for (const [name, definition] of Object.entries(definitions))
      addFlags(command, toFlagName(name), definition);
  }
  return command;
}

function addFlags(command: Command, flag: string, { syntax, help }: FlagDefinition): Command {
  switch (syntax) {
    case "n":
      return command.option(
        `${flag === "members" ? "--nodes, " : ""}--${flag} <n>`,
        help,
        (text) => (/^\d+$/.test(text) ? Number(text) : text),
      );
    case "name":
      return command.option(`--${flag} <name>`, help);
    case "list": {
      const option = new Option(`--${flag} <list>`, help).argParser(collectRepeatedOption);
      // Commander would take --no-reduction for the negation of a switch.
      option.negate = false;
      return command.addOption(option);
    }
    case "milliseconds":
      return command.option(`--${flag} <time>`, help, parseWholeMilliseconds);
    case "duration":
      return command.option(`--${flag} <time>`, help, (text) =>
        /^0(\.0+)?(m?s)?$/.test(text) ? 0 : (parseDurationMs(text, "ms") ?? text),
      );
    case "seconds":
      return command.option(`--${flag} <time>`, help, parseDurationSeconds);
    case "flag":
      return command.option(`--${flag}`, help);
    case "switch":
      return command
        .option(`--${flag}`, `enable ${help}`)
        .option(`--no-${flag}`, `disable ${help}`);
    case "negation":
      // Commander would set the option to true, which is indistinguishable from a given value.
      return command
        .option(`--no-${flag}`, help)
        .setOptionValue(new Option(`--no-${flag}`).attributeName(), undefined);
  }
}

/** Adds the options that supply what logs may not state. */
export const addLogOptions = (command: Command): Command =>
  command.option(
    "--member <name=id>",
    "name of a member that the logs identify only by ID; may be repeated",
    collectRepeatedOption,
    [],
  );

/** etcd's server does not start with a shorter election timeout. */
export const minServerElectionTick = 5;

/** Lists what may surprise a user who gave the scenario's election timeout as a time. */
export function listTimeoutNotes(givenMs: unknown, { electionTick, tickMs }: Scenario): string[] {
  if (typeof givenMs !== "number") return [];
  const timeout = `an election timeout of ${givenMs} ms`;
  const notes: string[] = [];
  if (givenMs !== electionTick * tickMs)
    notes.push(`${timeout} is rounded down to ${electionTick} ticks of ${tickMs} ms.`);
  if (electionTick < minServerElectionTick)
    notes.push(`etcd's server refuses ${timeout} (< ${minServerElectionTick} × ${tickMs} ms).`);
  return notes;
}
