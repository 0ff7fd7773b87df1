/** Declares the arguments and options of `quorate conform`. */

import type { Command } from "commander";

import type { CommandContext } from "./options.ts";

export function addConformCommand(program: Command, { out, setExitCode }: CommandContext): void {
  program
    .command("conform")
    .description("replay recordings of the etcd raft library")
    .argument("<recording...>", ".jsonl and .jsonl.gz files, or directories of them")
    .action(async (paths: string[]) => {
      const { runConformCommand } = await import("./conform.ts");
      setExitCode(await runConformCommand(paths, out));
    });
}
