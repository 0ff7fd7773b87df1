/**
 * `quorate validate`: checks the invariants of logs, and the linearizability of histories. This file
 * declares the command, and validate-run.ts runs it.
 */

import { Option, type Command } from "commander";

import { defaultMaxSeconds } from "#checker/core/default-limits.ts";
import { dataTypeNames } from "#checker/analysis/jepsen/data-type-names.ts";
import { parseDestination } from "#traces/save/destination.ts";
import {
  addLogOptions,
  createFormatOption,
  parseDurationSeconds,
  createIntegerParser,
  type CommandContext,
} from "./options.ts";
import type { ValidateLogsCommandOptions } from "./validate-logs.ts";

export function addValidateLogsCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addLogOptions(program.command("validate"))
    .description("check invariants in etcd's logs, or a Jepsen history")
    .argument("<file...>", 'logs, histories or directories, or "-" for standard input')
    .addOption(
      new Option("--data-type <name>", "data type of a history (default: inferred)").choices(
        dataTypeNames,
      ),
    )
    .option("--independent", "read a history's values as [key value] (default: inferred)")
    .option("--no-independent", "do not read them as [key value]")
    .option("--initial-value <edn>", 'first value of each key (default: nil, or "" for kv)')
    .option("--out <path>", "a folder for the timeline of each history, or a .html file for one")
    .option("--max-states <n>", "state limit for each history", createIntegerParser(1))
    .option(
      "--max-seconds <time>",
      `stop after this time, such as 90s, and report the verdict as unknown (default: ${defaultMaxSeconds})`,
      parseDurationSeconds,
    )
    .addOption(createFormatOption("text", "json"))
    .action(async (paths: string[], options: ValidateLogsCommandOptions, command: Command) => {
      const destination = command.getOptionValue("out") as string | undefined;
      if (destination !== undefined) parseDestination(destination, ["html"]);
      // Other commands need no parser of logs or histories, so those are loaded on demand.
      const { validateFiles } = await import("./validate-run.ts");
      setExitCode(await validateFiles(paths, options, out, listGivenFlags(command)));
    });
}

/** Lists the options that were on the command line, as opposed to those that have their default. */
function listGivenFlags(command: Command): string[] {
  // An option and its negation share one value, which shows which of the two was given.
  return command.options
    .filter((option) => command.getOptionValueSource(option.attributeName()) === "cli")
    .filter(
      (option) => option.negate === (command.getOptionValue(option.attributeName()) === false),
    )
    .map((option) => option.long!);
}
