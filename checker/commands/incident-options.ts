/** Declares the arguments and options of `quorate incident`. */

import { join } from "node:path";

import type { Command } from "commander";

import type { IncidentCaseStudyCommandOptions } from "./incident.ts";
import { addQuietOption } from "./options.ts";
import type { CommandContext } from "./options.ts";

export function addIncidentCaseStudyCommand(
  program: Command,
  { out, setExitCode }: CommandContext,
): void {
  addQuietOption(program.command("incident"))
    .description("reproduce incident etcd#9464 and verify the fix")
    .option("--out <dir>", "directory for traces and HTML reports", join("traces-out", "incident"))
    .action(async (options: IncidentCaseStudyCommandOptions) => {
      const { runIncidentCaseStudyCommand } = await import("./incident.ts");
      setExitCode(await runIncidentCaseStudyCommand(options, out));
    });
}
