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
      "variant names, .json files or modules (default: etcd-3.1.4 with and without PreVote, etcd-3.4 and etcd-3.5)",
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
        "The exit code is 1 if safety is violated, and 3 if a result is unknown or\n" +
        "vacuous. Otherwise it is 0, even if a livelock is found.",
    )
    .action(async (names: string[], options: CompareCommandOptions) => {
      const { runCompareCommand } = await import("./compare.ts");
      setExitCode(await runCompareCommand(names, options, out));
    });
}
