/** Declares the arguments and options of `quorate bugs`. */

import type { Command } from "commander";

import type { BugsCommandOptions } from "./bugs.ts";
import { createFormatOption, addQuietOption } from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addBugsCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(program.command("bugs"))
    .description("reproduce known Raft bugs and check their fixes")
    .argument("[name]", "the name of a known bug; default: all")
    .option(
      "--variant <name>",
      "check whether this variant (a name or a .json file) is affected by the bugs",
    )
    .option("--out <dir>", "directory for traces and HTML reports")
    .addOption(createFormatOption("text", "json"))
    .action(async (name: string | undefined, options: BugsCommandOptions) => {
      const { runBugsCommand } = await import("./bugs.ts");
      setExitCode(await runBugsCommand(name, options, out));
    });
}
