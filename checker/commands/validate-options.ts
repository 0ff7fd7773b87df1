/** Declares the arguments and options of `quorate validate`. */

import type { Command } from "commander";

import {
  collectRepeatedOption,
  createFormatOption,
  createMillisecondsParser,
  parseDurationSeconds,
  createIntegerParser,
  addQuietOption,
} from "./options.ts";
import type { CommandContext } from "./options.ts";
import type { ValidateLogsCommandOptions } from "./validate.ts";

export function addValidateLogsCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addQuietOption(program.command("validate"))
    .description("check that logs conform to the model")
    .argument("<log...>", 'log files or directories, or "-" for standard input')
    .option(
      "--variant <name>",
      "a variant name, a .json file, or auto to use the version in the logs",
      "auto",
    )
    .option(
      "--member <name=id>",
      "name of a member that the logs identify only by ID; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option(
      "--election-tick <ticks>",
      "election timeout in ticks, if the logs do not state it",
      createIntegerParser(2),
    )
    .option(
      "--out <dir>",
      "search for the executions that produce the logs, and write them to this directory",
    )
    .option(
      "--heartbeat-interval <time>",
      "with --out: the heartbeat interval, such as 100ms, if the logs do not state it",
      createMillisecondsParser(1),
    )
    .option(
      "--max-states <n>",
      "with --out: state limit for each period of elections in the logs (default: 50000)",
      createIntegerParser(1),
    )
    .option(
      "--max-seconds <time>",
      "stop after this time, such as 90s, and report the verdict as unknown",
      parseDurationSeconds,
      60,
    )
    .addOption(createFormatOption("text", "json"))
    .action(async (paths: string[], options: ValidateLogsCommandOptions) => {
      const { runValidateLogsCommand } = await import("./validate.ts");
      setExitCode(await runValidateLogsCommand(paths, options, out));
    });
}
