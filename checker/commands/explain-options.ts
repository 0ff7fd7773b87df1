/** Declares the arguments and options of `quorate explain`. */

import type { Command } from "commander";

import type { ExplainCommandOptions } from "./explain.ts";
import { collectRepeatedOption, createFormatOption, addQuietOption } from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addExplainCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(program.command("explain"))
    .description("diagnose etcd, Consul, Nomad or Vault logs")
    .argument(
      "[log...]",
      "files (also gzip) or folders; default: standard input if it is a pipe, otherwise this machine's logs",
    )
    .option(
      "--member <name=id>",
      "a member's name, if the logs do not have it; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option("--etcd-version <version>", "etcd's version, if the logs do not have it")
    .option("--full", "add a timeline, the evidence by file and line, and the model's odds", false)
    .option("--model", "add the model's odds")
    .option("--no-model", "leave out the model's odds")
    .addOption(createFormatOption("explanation", "text", "md", "html", "json"))
    .action(async (paths: string[], options: ExplainCommandOptions) => {
      const { runExplainCommand } = await import("./explain.ts");
      setExitCode(await runExplainCommand(paths, options, out));
    });
}
