/** Declares the arguments and options of `quorate compare`. */

import { Option } from "commander";
import type { Command } from "commander";

import type { CompareCommandOptions } from "./compare.ts";
import {
  createFormatOption,
  createJobsOption,
  addSearchLimitOptions,
  addQuietOption,
  addMultiValueModelOptions,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addCompareCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(
    addSearchLimitOptions(addMultiValueModelOptions(program.command("compare"))).optionsGroup(
      "Output:",
    ),
  )
    .option("--out <dir>", "directory for counterexamples and worst-case traces")
    .addOption(createJobsOption())
    .addOption(createFormatOption("text", "json", "md"))
    .description("compare variants side by side")
    .argument(
      "[variant...]",
      "names, .json files or modules; default: etcd-3.1.4 without and with PreVote, etcd-3.4, etcd-3.5",
    )
    .addOption(
      new Option(
        "--property <name>",
        "compare read modes across network models; the name must be LinearizableReads",
      ).conflicts("jobs"),
    )
    .addHelpText(
      "after",
      "\n--scenario also takes a comma-separated list, and prints one table per scenario.\n" +
        "Exit codes: 1 if safety is violated; 3 if a cell is unknown or vacuous; otherwise 0, even for a livelock.",
    )
    .action(async (names: string[], options: CompareCommandOptions) => {
      const { runCompareCommand } = await import("./compare.ts");
      setExitCode(await runCompareCommand(names, options, out));
    });
}
