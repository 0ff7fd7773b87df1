/** Declares the arguments and options of `quorate compare`. */

import type { Command } from "commander";

import type { CompareOptions } from "./compare.ts";
import {
  createFormatOption,
  createJobsOption,
  addLimitOptions,
  addQuietOption,
  addMultiValueSetupOptions,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addCompareCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(
    addLimitOptions(addMultiValueSetupOptions(program.command("compare"))).optionsGroup("Output:"),
  )
    .option("--out <dir>", "folder for the traces that show each finding")
    .addOption(createJobsOption())
    .addOption(createFormatOption("table", "text", "json", "md"))
    .description("compare variants side by side")
    .argument(
      "[variant...]",
      "names, .json files or modules; default: etcd-3.1.4 without and with PreVote, etcd-3.4, etcd-3.5",
    )
    .option("--property <name>", "LinearizableReads: compare read modes across network models")
    .addHelpText(
      "after",
      "\n--scenario also takes a comma-separated list, and prints one table for each.",
    )
    .action(async (names: string[], options: CompareOptions) => {
      const { runCompareCommand } = await import("./compare.ts");
      setExitCode(await runCompareCommand(names, options, out));
    });
}
