/** Declares `quorate check`, with its options and its help. check-run.ts runs it. */

import type { Command } from "commander";

import { runCheckCommand, type CheckCommandOptions } from "./check-run.ts";
import {
  addCheckOptions,
  addQuietOption,
  collectRepeatedOption,
  collectRowValues,
  createFormatOption,
  createIntegerParser,
  type CommandContext,
} from "./options.ts";

/** The options that `--help` shows. */
const commonOptions = [
  ...["property", "skip", "scenario", "members", "heartbeat-interval", "election-timeout", "delay"],
  ...["set", "max-rounds", "quick", "effort", "max-seconds", "out", "json", "verbose", "help-all"],
];

const examples = `
Examples (several variants, or values of an option, are compared in one table):
  quorate check etcd-3.4 etcd-3.4+prevote
  quorate check etcd-3.1.4 --set mn-1.term=151,152
  quorate check my-change.variant.ts --quick`;

export function addCheckCommand(program: Command, context: CommandContext): void {
  const command = program
    .command("check")
    .description("check safety, liveness and election rounds")
    .argument(
      "[variant...]",
      'variant names (see "quorate list variants"), .json files or .ts/.mjs modules',
      ["etcd-3.1.4"],
    )
    .option(
      "--property <names>",
      'comma-separated property names (see "quorate list properties") or a .ts or .mjs file',
      collectRepeatedOption,
    )
    .option(
      "--max-rounds <n>",
      "same as --property ElectionRounds:n",
      collectRowValues(createIntegerParser(0)),
    )
    .option("--skip <names>", "properties to leave out, as for a known bug", collectRepeatedOption)
    .option(
      "--jobs <n>",
      "most threads to use, if each can have 400 MB of --max-memory; default: one per core",
      createIntegerParser(1),
    );
  addQuietOption(addCheckOptions(command).optionsGroup("Output:"))
    .option(
      "--out <path>",
      "a .json file for one trace, or a directory for all; default: counterexamples in traces-out",
    )
    .option("--no-out", "do not save traces")
    .addOption(createFormatOption("text", "json", "junit", "github"))
    .option("--verbose", "list every invariant, assumption and search")
    .option("--help-all", "also show the options for faults, networks, bounds and CI")
    .addHelpText("after", examples)
    .action(async (variants: string[], options: CheckCommandOptions) => {
      context.setExitCode(await runCheckCommand(variants, options, context));
    });
  shortenHelp(command);
}

/** Makes `--help` list only the common options, and `--help-all` the rest. */
function shortenHelp(command: Command): void {
  const fullHelp = command.configureHelp();
  command.on("option:help-all", () => command.configureHelp(fullHelp).help());
  command.configureHelp({
    ...fullHelp,
    visibleOptions: ({ options }) => options.filter((each) => commonOptions.includes(each.name())),
    groupItems: (_all, visible) => new Map([["Common options:", visible]]),
  });
}
