/** Declares and parses the options that several commands share. */

import { existsSync } from "node:fs";

import { InvalidArgumentError, Option, type Command } from "commander";
import Type from "typebox";

import { rangePattern, type ParameterValue } from "#checker/plan/comparison.ts";
import { optionGroups, toFlagName } from "#checker/check/options/flags.ts";
import { parseDurationMs } from "#traces/util/duration.ts";
import { modelOptionSchemas } from "#checker/check/options/schema.ts";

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
  command.option("--quiet", "do not report progress on standard error");

/**
 * Adds a flag for each entry of the option table. The model's options are only converted here. They are
 * validated against the table's schemas, like the options of the API and of a sweep.
 */
export function addCheckOptions(command: Command): Command {
  for (const [heading, helps] of Object.entries(optionGroups)) {
    command.optionsGroup(heading);
    for (const [name, help] of Object.entries(helps)) addFlags(command, name, help);
  }
  return command;
}

/** Unlike other times, a latency may be 0. Any malformed text is left for the schema to reject. */
function parseLatency(text: string): number | string {
  const isZero = /^0(\.0+)?(m?s)?$/.test(text);
  return isZero ? 0 : (parseDurationMs(text, "ms") ?? text);
}

/** Returns a parser for an option of which each value makes a row. It leaves a range such as 3..5 as it is. */
export const collectRowValues =
  (parse: (text: string) => ParameterValue) =>
  (text: string, previous: readonly ParameterValue[] = []): ParameterValue[] => {
    // The name of a file may have a comma.
    const items = existsSync(text) ? [text] : collectRepeatedOption(text);
    return [...previous, ...items.map((item) => (rangePattern.test(item) ? item : parse(item)))];
  };

/** Adds the flag of an option. The cases here are those whose form does not follow from a schema. */
function addFlags(command: Command, name: string, help: string): Command {
  const flag = `--${toFlagName(name)}`;
  const negation = `--no-${toFlagName(name)}`;

  switch (name) {
    case "heartbeatInterval":
    case "electionTimeout":
      return command.option(`${flag} <time>`, help, collectRowValues(parseWholeMilliseconds));
    case "latency":
      return command.option(`${flag} <time>`, help, collectRowValues(parseLatency));
    case "maxSeconds":
      return command.option(`${flag} <time>`, help, parseDurationSeconds);
    case "maxStates":
      return command.option(`${flag} <n>`, help, createIntegerParser(1));
    case "members":
      return command.option(`--nodes, ${flag} <n>`, help, collectRowValues(parseCountOrWord));
    case "scenario":
      return command.option(`${flag} <name>`, help, collectRowValues(String));
    case "preVote":
      return command.option(flag, `enable ${help}`).option(negation, `disable ${help}`);
    case "fairTimeouts":
      // Commander would set the option to true, which is indistinguishable from a given value.
      return command.option(negation, help).setOptionValue(name, undefined);
    default:
      return addFlagBySchema(command, name, help);
  }
}

function addFlagBySchema(command: Command, name: string, help: string): Command {
  const flag = `--${toFlagName(name)}`;
  const schema = modelOptionSchemas[name as keyof typeof modelOptionSchemas];

  if (Type.IsBoolean(schema)) return command.option(flag, help);
  if ("enum" in schema) return command.option(`${flag} <name>`, help, collectRowValues(String));
  if (Type.IsArray(schema)) {
    const option = new Option(`${flag} <list>`, help).argParser(collectRepeatedOption);
    // Commander would take --no-reduction for the negation of a switch.
    option.negate = false;
    return command.addOption(option);
  }
  return command.option(`${flag} <n>`, help, collectRowValues(parseCountOrWord));
}

/** Some counts may also be a word, as in `--delay async`. The schema decides which. */
const parseCountOrWord = (text: string): number | string =>
  /^\d+$/.test(text) ? Number(text) : text;

/** Adds the options that supply what logs may not state. */
export const addLogOptions = (command: Command): Command =>
  command
    .option(
      "--member <name=id>",
      "name of a member that the logs identify only by ID; may be repeated",
      collectRepeatedOption,
    )
    .setOptionValue("member", []);
