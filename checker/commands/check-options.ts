/** Declares the arguments and options of `quorate check`. */

import type { Command } from "commander";

import type { CheckCommandOptions } from "./check.ts";
import {
  collectRepeatedOption,
  createFormatOption,
  createExpectOption,
  addSearchLimitOptions,
  addQuietOption,
  addModelOptions,
  createIntegerParser,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addCheckCommand(program: Command, { out, setExitCode }: CommandContext): void {
  const check = program
    .command("check")
    .description("check safety, liveness and election rounds")
    .argument(
      "[variant...]",
      'variant names (see "quorate list variants"), .json files or .ts/.mjs modules',
      ["etcd-3.1.4"],
    )
    .option(
      "--property <names>",
      'comma-separated property names (see "quorate list properties") or a .ts or .js file; default: safety, EventuallyStableLeader, ElectionRounds',
      collectRepeatedOption,
      [],
    )
    .option(
      "--max-entries <n>",
      "maximum log length when checking safety on an asynchronous network; default: 2",
      createIntegerParser(1),
    )
    .addOption(createExpectOption())
    .option(
      "--jobs <n>",
      "number of searches to run in parallel; default: one per core, or 1 for a small model",
      createIntegerParser(1),
    );
  addQuietOption(addSearchLimitOptions(addModelOptions(check)).optionsGroup("Output:"))
    .option(
      "--out <dir>",
      "directory for counterexamples and worst-case traces; by default, only counterexamples are saved, in traces-out",
    )
    .option("--no-out", "do not save traces")
    .addOption(createFormatOption("text", "json", "junit", "github"))
    .option("--verbose", "print every invariant, every counterexample and search statistics", false)
    .action(async (names: string[], options: CheckCommandOptions) => {
      const { runCheckCommand } = await import("./check.ts");
      setExitCode(await runCheckCommand(names, options, out));
    });
}
