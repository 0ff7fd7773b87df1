/**
 * `npm run conform`: takes executions of the model in a checkout of etcd's Raft library, or of a fork.
 * It exits with 0 if every step matches, with 1 if one differs, and with 2 if it cannot compare them.
 */

import { resolve } from "node:path";

import { Command, CommanderError } from "commander";

import { createIntegerParser } from "#checker/cli/commands/options.ts";
import { createVariantOption, readTraceFile } from "#checker/cli/commands/trace-input.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { buildDriver } from "./build.ts";
import { conformRandom, conformTrace, type Answer } from "./conform.ts";
import { connectToEtcdDriver } from "./connection.ts";

interface Flags {
  readonly library: string;
  readonly random?: number;
  readonly seed?: number;
  readonly variant?: readonly string[];
  readonly property?: string;
}

function conform(subject: string, { library, random, seed, variant, property }: Flags): Answer {
  const connect = () => connectToEtcdDriver(buildDriver(resolve(library)));
  if (random === undefined) {
    if (seed !== undefined) throw new UsageError("--seed has no effect without --random.");
    return conformTrace(readTraceFile(subject, variant), connect(), property);
  }
  if (property !== undefined) throw new UsageError("--property has no effect with --random.");
  if (variant !== undefined)
    throw new UsageError("--variant has no effect with --random; expected it as the argument.");
  return conformRandom(resolveVariant(subject), { count: random, seed: seed ?? 1 }, connect());
}

const program = new Command("npm run conform --")
  .description("take executions of the model in etcd's Raft library, or in a fork")
  .argument("<trace>", "a saved trace or, with --random, a variant")
  .requiredOption("--library <dir>", "a checkout that has raft.go, or raft/raft.go")
  .option("--random <n>", "take this many random executions", createIntegerParser(1))
  .option("--seed <n>", "selects the executions of --random; default: 1", createIntegerParser(0))
  .addOption(createVariantOption())
  .option("--property <file>", "the file that defines the trace's property, if it is your own")
  .exitOverride()
  .action((subject: string, flags: Flags) => {
    const { agrees, text } = conform(subject, flags);
    console.log(text);
    process.exitCode = agrees ? 0 : 1;
  });

// npm runs a script in the root of the package, but the paths are relative to where it was called.
process.chdir(process.env["INIT_CWD"] ?? ".");
try {
  program.parse();
} catch (error) {
  if (!(error instanceof CommanderError))
    console.error(error instanceof UsageError ? `conform: ${error.message}` : error);
  process.exitCode = error instanceof CommanderError && error.exitCode === 0 ? 0 : 2;
}
