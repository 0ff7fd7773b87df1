/** Declares the arguments and options of `quorate simulate`. */

import type { Command } from "commander";

import {
  collectRepeatedOption,
  createFormatOption,
  createExpectOption,
  parseDurationSeconds,
  createIntegerParser,
  addQuietOption,
  addModelOptions,
} from "./options.ts";
import type { CommandContext } from "./options.ts";
import type { SimulateCommandOptions } from "./simulate.ts";

const simulationHelp = `
A simulation samples executions and stops at the first violation (exit code 1).
If it finds none, the exit code is 0 and the JSON verdicts are "unknown".
By default any fault may occur at any member, and messages may take any time and
arrive in any order. The same seed and options give the same walks and traces.`;

export function addSimulateCommand(program: Command, { out, setExitCode }: CommandContext): void {
  const simulate = program
    .command("simulate")
    .description("test safety on random executions")
    .argument("<variant>", 'a name from "quorate list variants", a .json file or a .ts/.mjs module')
    .option(
      "--seed <n>",
      "seed of the first random walk; incremented for each subsequent walk",
      createIntegerParser(0),
      1,
    )
    .option("--walks <n>", "number of walks", createIntegerParser(1), 200)
    .option("--steps <n>", "maximum steps per walk", createIntegerParser(1), 400)
    .option(
      "--max-seconds <time>",
      "stop after this time, such as 90s or 10m",
      parseDurationSeconds,
    )
    .option(
      "--property <names>",
      "comma-separated invariants; default: safety, and LinearizableReads if clients read",
      collectRepeatedOption,
      [],
    )
    .addOption(createExpectOption());
  addQuietOption(addModelOptions(simulate).optionsGroup("Output:"))
    .option("--out <dir>", "directory for counterexamples; default: traces-out")
    .option("--no-out", "do not save traces")
    .addOption(createFormatOption("text", "json"))
    .addHelpText("after", simulationHelp)
    .action(async (name: string, options: SimulateCommandOptions) => {
      const { runSimulateCommand } = await import("./simulate.ts");
      setExitCode(await runSimulateCommand(name, options, out));
    });
}
