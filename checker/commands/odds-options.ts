/** Declares the arguments and options of `quorate odds`. */

import type { Command } from "commander";

import type { OddsCommandOptions } from "./odds.ts";
import {
  createFormatOption,
  parseDurationSeconds,
  createIntegerParser,
  addInitialStateOptions,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addOddsCommand(program: Command, { out, setExitCode }: CommandContext): void {
  const collectSeconds = (text: string, before: readonly number[]): readonly number[] => [
    ...before,
    parseDurationSeconds(text),
  ];
  const odds = program
    .command("odds")
    .description("compute the distribution of recovery times")
    .argument("<variant>", 'a name from "quorate list variants", a .json file or a .ts/.mjs module')
    .option(
      "--at-least <time>",
      "print the probability that recovery takes at least this long; may be repeated (default: 13s)",
      collectSeconds,
      [],
    )
    .option(
      "--max-states <n>",
      "maximum number of states for each order in which the members can tick",
      createIntegerParser(1),
    );
  addInitialStateOptions(odds)
    .option("--election-tick <ticks>", "election timeout in ticks", createIntegerParser(0))
    .option(
      "--crashes <n>",
      "set to 0 to remove the scenario's crashes, which this command cannot model",
      createIntegerParser(0),
    )
    .option("--restarts <n>", "set to 0 to remove the scenario's restarts", createIntegerParser(0))
    .option(
      "--proposals <n>",
      "set to 0 to remove the scenario's client writes",
      createIntegerParser(0),
    )
    .optionsGroup("Output:")
    .addOption(createFormatOption("text", "json"))
    .action(async (name: string, options: OddsCommandOptions) => {
      const { runOddsCommand } = await import("./odds.ts");
      setExitCode(runOddsCommand(name, options, out));
    });
}
