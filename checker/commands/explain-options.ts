/** Declares the arguments and options of `quorate explain`. */

import type { Command } from "commander";

import type { ExplainCommandOptions } from "./explain.ts";
import { collectRepeatedOption, createFormatOption, addQuietOption } from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addExplainCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(program.command("explain"))
    .description("diagnose etcd logs")
    .argument("<log...>", 'log files or directories, or "-" for standard input')
    .option(
      "--member <name=id>",
      "name of a member that the logs identify only by ID; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option("--etcd-version <version>", "etcd version, if the logs do not state it")
    .option(
      "--full",
      "add a timeline, the supporting log lines, and predicted recovery times",
      false,
    )
    .option("--model", "add the recovery times that the model predicts")
    .option("--no-model", "omit the predicted recovery times")
    .addOption(createFormatOption("text", "md", "html", "json"))
    .action(async (paths: string[], options: ExplainCommandOptions) => {
      const { runExplainCommand } = await import("./explain.ts");
      setExitCode(await runExplainCommand(paths, options, out));
    });
}
