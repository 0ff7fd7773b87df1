/** `quorate worker`: runs the tasks of `quorate check --queue`, until it is interrupted. */

import type { Command } from "commander";

import { loadWithTimeout } from "#checker/model-check/check/executors/endless-calls.ts";
import { connectToRedis } from "#checker/model-check/check/executors/queue-connection.ts";
import { serveQueue } from "#checker/model-check/check/executors/queue-worker.ts";
import { runInterruptibly } from "#checker/cli/interrupt.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import { hasUserModule } from "#checker/model-check/modules/mutants.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  collectRepeatedOption,
  createIntegerParser,
  createQueueOption,
  type CommandContext,
} from "./options.ts";

interface WorkerFlags {
  readonly queue: string;
  readonly variant?: readonly string[];
  readonly jobs?: number;
}

export function addWorkerCommand(program: Command, { err }: CommandContext): void {
  const log = (text: string) => err(`quorate: ${text}\n`);
  program
    .command("worker")
    .description('run the searches of "check --queue" on this machine')
    .addOption(createQueueOption("such as redis://HOST:6379").makeOptionMandatory())
    .option(
      "--variant <file>",
      "a module that it can check; may be repeated",
      collectRepeatedOption,
    )
    .option("--jobs <n>", "most threads to use; default: one per core", createIntegerParser(1))
    .action(async ({ queue, variant: files = [], jobs }: WorkerFlags) => {
      const modules = loadWithTimeout(() => files.flatMap(loadModule));
      const connection = await connectToRedis(queue, log);
      await runInterruptibly((signal) =>
        serveQueue(connection, { modules, threads: jobs, signal, log }),
      );
    });
}

/** Returns nothing for a module that has only declarations, which every worker can check. */
function loadModule(file: string): RaftVariant[] {
  const variant = resolveVariant(file);
  if (hasUserModule(variant.rules)) return [variant];
  if (isModulePath(file)) return [];
  throw new UsageError(
    `--variant ${file}: expected a .ts or .mjs module. Every worker can check the other variants.`,
  );
}
