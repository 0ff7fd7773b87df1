/** Declares the arguments and options of `quorate sweep` and `quorate worker`. */

import type { Command } from "commander";
import { Option } from "commander";

import { createFormatOption, createJobsOption, addQuietOption } from "./options.ts";
import type { CommandContext } from "./options.ts";
import type { SweepCommandOptions, SweepWorkerCommandOptions } from "./sweep.ts";

const createQueueOption = (): Option =>
  new Option("--queue <url>", "Redis job queue: redis://HOST:PORT/DB").env("QUORATE_QUEUE");

export function addSweepCommand(program: Command, { out, setExitCode }: CommandContext): void {
  addQuietOption(program.command("sweep"))
    .description("run a matrix of checks, with cached results")
    .argument("<plan>", "JSON file that lists the checks to run")
    .addOption(createJobsOption())
    .addOption(createQueueOption())
    .option("--store <dir>", "directory of cached results; defaults to the user's cache directory")
    .addOption(createFormatOption("text", "json", "csv", "md"))
    .action(async (path: string, options: SweepCommandOptions) => {
      const { runSweepCommand } = await import("./sweep.ts");
      setExitCode(await runSweepCommand(path, options, out));
    });
}

export function addSweepWorkerCommand(program: Command): void {
  program
    .command("worker")
    .description("run sweep jobs from a Redis queue")
    .addOption(createQueueOption().makeOptionMandatory())
    .addOption(createJobsOption())
    .option(
      "--variant <file...>",
      "variant modules that jobs may use (code is never loaded from the queue)",
    )
    .action(async (options: SweepWorkerCommandOptions) => {
      const { runSweepQueueWorkerCommand } = await import("./sweep.ts");
      await runSweepQueueWorkerCommand(options);
    });
}
