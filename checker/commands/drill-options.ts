/** Declares the arguments and options of `quorate drill`. */

import type { Command } from "commander";
import { Option } from "commander";

import type { DrillCommandOptions } from "./drill.ts";
import {
  createFormatOption,
  createMillisecondsParser,
  createIntegerParser,
  addQuietOption,
} from "./options.ts";
import type { CommandContext } from "./options.ts";
import { drillFaultNames, drillFaults } from "../drill/faults.ts";

const drillHelp = `
A drill does not touch existing clusters. It starts its own three servers in a temporary directory,
and stops them even if it is interrupted or killed. Where Linux allows it, each server runs in its own
network namespace (root is not needed). Otherwise, partitions use TCP proxies on loopback.

Faults:
${Object.entries(drillFaults)
  .map(([name, { description }]) => `  ${name.padEnd(12)} ${description}`)
  .join("\n")}
  late-acknowledgements: the leader is paused, and messages to it are delayed. On some releases a
               linearizable read then returns stale data (etcd#20418). This fault is not part of "all".

The outcome is compared with the model's prediction, and the logs are checked with
"quorate explain" and "quorate validate".
With 30 runs or more, the recovery times of "rejoin" are compared with the model's distribution:
  quorate drill --pre-vote off --runs 300 --heartbeat-interval 300ms --election-timeout 1.5s
The exit code is 1 if the servers' behavior differs from the model.`;

export function addDrillCommand(program: Command, { out, setExitCode }: CommandContext): void {
  const createSwitchOption = (flags: string, description: string): Option =>
    new Option(flags, description).choices(["on", "off", "both"]).default("both");
  addQuietOption(program.command("drill"))
    .description("inject faults into three real etcd servers")
    .addOption(
      new Option("--fault <name>", "the fault to inject (see below)")
        .choices([...drillFaultNames, "late-acknowledgements", "all"])
        .default("rejoin"),
    )
    .option("--etcd <path>", "the etcd executable, 3.1 or later", "etcd")
    .option(
      "--runs <n>",
      "number of runs per configuration; several clusters run concurrently",
      createIntegerParser(1),
      3,
    )
    .option(
      "--heartbeat-interval, --heartbeat-ms <time>",
      "heartbeat interval of the servers",
      createMillisecondsParser(10),
      100,
    )
    .option(
      "--election-timeout, --election-ms <time>",
      "election timeout of the servers",
      createMillisecondsParser(50),
      500,
    )
    .addOption(createSwitchOption("--pre-vote <setting>", "etcd's --pre-vote (3.4 or later)"))
    .addOption(
      createSwitchOption(
        "--tick-advance <setting>",
        "etcd's --initial-election-tick-advance (3.4 or later)",
      ),
    )
    .addOption(
      new Option("--logger <name>", "the server's logger")
        .choices(["zap", "capnslog"])
        .default("zap"),
    )
    .option(
      "--clients",
      "run client reads and writes, and count stale reads (etcd 3.4 or later)",
      false,
    )
    .option("--out <dir>", "directory for the report, the logs and the client histories")
    .addOption(createFormatOption("text", "json", "md"))
    .addHelpText("after", drillHelp)
    .action(async (options: DrillCommandOptions) => {
      const { runDrillCommand } = await import("./drill.ts");
      setExitCode(await runDrillCommand(options, out));
    });
}
