/** Declares the arguments and options of `quorate odds`. */

import type { Command } from "commander";

import type { OddsCommandOptions } from "./odds.ts";
import {
  createFormatOption,
  parseSeconds,
  integerParser,
  addInitialStateOptions,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addOddsCommand(program: Command, { out, setExitCode }: CommandContext): void {
  const severalSeconds = (text: string, before: readonly number[]): readonly number[] => [
    ...before,
    parseSeconds(text),
  ];
  const odds = program
    .command("odds")
    .description("compute the distribution of recovery times")
    .argument("<variant>", "a name (quorate list variants), a .json file or a .ts/.mjs module")
    .option(
      "--at-least <time>",
      "print the probability of at least this duration; default: 13s; may be repeated",
      severalSeconds,
      [],
    )
    .option(
      "--max-states <n>",
      "stop after this many states for each order of ticks",
      integerParser(1),
    );
  addInitialStateOptions(odds)
    .option("--election-tick <ticks>", "election timeout in ticks", integerParser(0))
    .option(
      "--crashes <n>",
      "0 removes the scenario's crashes, which have no probability",
      integerParser(0),
    )
    .option("--restarts <n>", "0 removes its restarts", integerParser(0))
    .option("--proposals <n>", "0 removes its client writes", integerParser(0))
    .optionsGroup("Output:")
    .addOption(createFormatOption("answer", "text", "json"))
    .action(async (name: string, options: OddsCommandOptions) => {
      const { runOddsCommand } = await import("./odds.ts");
      setExitCode(runOddsCommand(name, options, out));
    });
}
