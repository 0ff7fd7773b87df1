/** Declares the arguments and options of `quorate list`. */

import type { Command } from "commander";

import type { CommandContext } from "./options.ts";

export function addListCommand(program: Command, { out }: CommandContext): void {
  program
    .command("list")
    .description("list variants, scenarios and properties")
    .argument("[topic]")
    .action(async (topic: string | undefined) => {
      const { runListCommand } = await import("./list.ts");
      runListCommand(topic, out);
    });
}
