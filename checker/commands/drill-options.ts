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
A drill never touches a cluster that it did not start: it starts three servers, with data and sockets in
a temporary directory, and stops them even if it is interrupted or killed. Where Linux allows it, each server
runs in its own network namespace (root is not needed).
Otherwise partitions use TCP proxies on loopback.

Faults:
${Object.entries(drillFaults)
  .map(([name, { description }]) => `  ${name.padEnd(12)} ${description}`)
  .join("\n")}
  late-acknowledgements: messages to the leader are delayed, and it is paused. On some releases a
               linearizable read then returns stale data (etcd#20418). Not in "all".

The outcome is compared with the model's prediction, and the logs are checked with explain and validate.
With 30 runs or more, rejoin times are compared with the model's distribution:
  quorate drill --pre-vote off --runs 300 --heartbeat-interval 300ms --election-timeout 1.5s
Exit code 1: something differs from the model.`;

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
    .option("--etcd <path>", "the etcd executable, 3.1 or newer", "etcd")
    .option(
      "--runs <n>",
      "runs of each setting; several clusters run side by side",
      createIntegerParser(1),
      3,
    )
    .option(
      "--heartbeat-interval, --heartbeat-ms <time>",
      "same as the etcd flag",
      createMillisecondsParser(10),
      100,
    )
    .option(
      "--election-timeout, --election-ms <time>",
      "same as the etcd flag",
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
      "run client reads and writes, and count stale reads (etcd 3.4 or newer)",
      false,
    )
    .option("--out <dir>", "directory for the report, the logs and the client histories")
    .addOption(createFormatOption("table", "text", "json", "md"))
    .addHelpText("after", drillHelp)
    .action(async (options: DrillCommandOptions) => {
      const { runDrillCommand } = await import("./drill.ts");
      setExitCode(await runDrillCommand(options, out));
    });
}
