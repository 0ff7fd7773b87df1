/** Declares the arguments and options of `quorate links`. */

import type { Command } from "commander";

import type { BrokenLinksCommandOptions } from "./links.ts";
import {
  createFormatOption,
  createListParser,
  createIntegerParser,
  addQuietOption,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addBrokenLinksCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addQuietOption(program.command("links"))
    .description("analyze every pattern of broken links")
    .argument(
      "[variant...]",
      "variant names or .json files (default: etcd-3.5 with and without PreVote)",
    )
    .option(
      "--nodes, --members <n>",
      "cluster size: 3 or 5 (analyzing 5 members takes about a minute)",
      createIntegerParser(1),
      3,
    )
    .option(
      "--election-tick <ticks>",
      "election timeout in ticks; default: 10, or 5 for five members",
      createIntegerParser(1),
    )
    .option(
      "--broken <links>",
      "analyze only these broken links: 1--2 (both directions) or '1->2' (one direction)",
      createListParser(String),
    )
    .option(
      "--one-way",
      "include links that are broken in one direction (three members only)",
      false,
    )
    .option(
      "--max-states <n>",
      "stop after this many states for each pattern and report the verdict as unknown",
      createIntegerParser(1),
      200_000,
    )
    .addOption(createFormatOption("text", "json", "md"))
    .action(async (names: string[], options: BrokenLinksCommandOptions) => {
      const { runBrokenLinksCommand } = await import("./links.ts");
      setExitCode(await runBrokenLinksCommand(names, options, out));
    });
}
