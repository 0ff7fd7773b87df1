/** Declares the arguments and options of `quorate links`. */

import type { Command } from "commander";

import type { LinksCommandOptions } from "./links.ts";
import {
  createFormatOption,
  createListParser,
  createIntegerParser,
  addQuietOption,
} from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addLinksCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(program.command("links"))
    .description("analyze every pattern of broken links")
    .argument("[variant...]", "names or .json files; default: etcd-3.5 with pre-vote and without")
    .option("--nodes, --members <n>", "3; or 5, which takes a minute", createIntegerParser(1), 3)
    .option(
      "--election-tick <ticks>",
      "in ticks; default: 10, or 5 for five members",
      createIntegerParser(1),
    )
    .option(
      "--broken <links>",
      "only these links: 1--2 both ways, '1->2' one way",
      createListParser(String),
    )
    .option("--one-way", "also links that are broken one way; three members only", false)
    .option(
      "--max-states <n>",
      "stop after this many states for each pattern (verdict unknown)",
      createIntegerParser(1),
      200_000,
    )
    .addOption(createFormatOption("table", "text", "json", "md"))
    .action(async (names: string[], options: LinksCommandOptions) => {
      const { runLinksCommand } = await import("./links.ts");
      setExitCode(await runLinksCommand(names, options, out));
    });
}
