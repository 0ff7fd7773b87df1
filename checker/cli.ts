#!/usr/bin/env node
/**
 * The command line: reads arguments, runs one command, sets the exit code: 0, 1, 2 or 3.
 * A command's code is imported when it runs, so that `--help` begins at once.
 */

import { realpathSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import type { Writable } from "node:stream";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { Command, CommanderError, Help, Option } from "commander";
import type { Argument } from "commander";

import manifest from "../package.json" with { type: "json" };
import { describeRenamedArgument } from "./check/renamed.ts";
import type { CheckCommandOptions } from "./commands/check.ts";
import type { CompareOptions } from "./commands/compare.ts";
import type { DrillOptions } from "./commands/drill.ts";
import type { ExplainCommandOptions } from "./commands/explain.ts";
import type { ReplayOptions } from "./commands/export.ts";
import { traceExporters } from "./commands/exporters.ts";
import type { IncidentOptions } from "./commands/incident.ts";
import type { LinksOptions } from "./commands/links.ts";
import type { BugsOptions } from "./commands/bugs.ts";
import type { OddsCommandOptions } from "./commands/odds.ts";
import {
  collectRepeatedOption,
  createFormatOption,
  listParser,
  millisecondsParser,
  parseSeconds,
  integerParser,
  addLimitOptions,
  addQuietOption,
  addSetupOptions,
  addInitialStateOptions,
  addMultiValueSetupOptions,
} from "./commands/options.ts";
import type { SimulateOptions } from "./commands/simulate.ts";
import type { SweepOptions } from "./commands/sweep.ts";
import type { ValidateCommandOptions } from "./commands/validate.ts";
import { describeSystemError } from "../traces/schema/write.ts";
import { faultNames, drillFaults } from "./drill/faults.ts";
import { UsageError, escapeControlCharacters } from "./usage-error.ts";

export interface OutputStreams {
  readonly out: (line: string) => void;
  readonly err: (text: string) => void;
}

const standard: OutputStreams = {
  out: (text) => print(`${escapeControlCharacters(text)}\n`),
  err: (text) => process.stderr.write(text),
};

/**
 * Node's stream to a file takes a part for the whole, as a disk that fills up writes it. So files are
 * written here, until all is there or the disk says that it is full.
 */
function print(text: string): void {
  const stdout: Writable = process.stdout;
  if (stdout instanceof Socket) {
    stdout.write(text);
    return;
  }
  try {
    for (let rest = Buffer.from(text); rest.length > 0;) rest = rest.subarray(writeSync(1, rest));
  } catch (error) {
    stdout.emit("error", error);
  }
}

/** Adds commands to the program. */
type Add = (quorate: Command, setExit: (code: number) => void, out: OutputStreams["out"]) => void;

const variant = "a name (quorate list variants) or a .json file";

const expectHelp =
  "a property's expected verdict, such as ElectionSafety=violated; may be repeated";
const output = "Output:";

const addCheck: Add = (quorate, setExit, out) => {
  const check = quorate
    .command("check")
    .description("check safety, liveness and election rounds")
    .argument("[variant...]", "names (quorate list variants) or .json files", ["etcd-3.1.4"])
    .option(
      "--property <names>",
      "comma-separated names (quorate list properties) or a .ts or .js file; default: safety, EventuallyStableLeader, ElectionRounds",
      collectRepeatedOption,
      [],
    )
    .option("--expect <name=verdict>", expectHelp, collectRepeatedOption, []);
  addQuietOption(addLimitOptions(addSetupOptions(check)).optionsGroup(output))
    .option(
      "--out <dir>",
      "directory for counterexamples and worst-case traces; default: counterexamples only, in traces-out",
    )
    .option("--no-out", "do not save traces")
    .addOption(createFormatOption("report", "text", "json", "junit", "github"))
    .option("--verbose", "print every invariant, every counterexample and search statistics", false)
    .action(async (names: string[], options: CheckCommandOptions) => {
      const { runCheckCommand: run } = await import("./commands/check.ts");
      setExit(await run(names, options, out));
    });
};

const addLinks: Add = (quorate, setExit, out) => {
  addQuietOption(quorate.command("links"))
    .description("analyze every pattern of broken links")
    .argument("[variant...]", "names or .json files; default: etcd-3.5 with pre-vote and without")
    .option("--nodes, --members <n>", "3; or 5, which takes a minute", integerParser(1), 3)
    .option(
      "--election-tick <ticks>",
      "in ticks; default: 10, or 5 for five members",
      integerParser(1),
    )
    .option(
      "--broken <links>",
      "only these links: 1--2 both ways, '1->2' one way",
      listParser(String),
    )
    .option("--one-way", "also links that are broken one way; three members only", false)
    .option(
      "--max-states <n>",
      "stop after so many states for each pattern (verdict unknown)",
      integerParser(1),
      200_000,
    )
    .addOption(createFormatOption("table", "text", "json", "md"))
    .action(async (names: string[], options: LinksOptions) => {
      const { runLinksCommand } = await import("./commands/links.ts");
      setExit(runLinksCommand(names, options, out));
    });
};

const addCompare: Add = (quorate, setExit, out) => {
  const withRows = (command: Command): Command =>
    addQuietOption(addLimitOptions(addMultiValueSetupOptions(command)).optionsGroup(output))
      .option("--out <dir>", "folder for the traces that show each finding")
      .option("--jobs <n>", "number of worker threads", integerParser(1), availableParallelism())
      .addOption(createFormatOption("table", "text", "json", "md"));
  withRows(quorate.command("compare"))
    .description("compare variants side by side")
    .argument(
      "[variant...]",
      "names or .json files; default: etcd-3.1.4 without and with PreVote, etcd-3.4, etcd-3.5",
    )
    .option(
      "--property <name>",
      "LinearizableReads: only which way to read is safe in which network",
    )
    .action(async (names: string[], options: CompareOptions) => {
      const { runCompareCommand } = await import("./commands/compare.ts");
      setExit(await runCompareCommand(names, options, out));
    });
  addQuietOption(quorate.command("incident"))
    .description("reproduce the etcd 3.1.4 incident, verify the fix")
    .option("--out <dir>", "folder for traces and pages", join("traces-out", "incident"))
    .action(async (options: IncidentOptions) => {
      const { runIncidentCommand } = await import("./commands/incident.ts");
      setExit(await runIncidentCommand(options, out));
    });
};

const addOdds: Add = (quorate, setExit, out) => {
  const severalSeconds = (text: string, before: readonly number[]): readonly number[] => [
    ...before,
    parseSeconds(text),
  ];
  const odds = quorate
    .command("odds")
    .description("compute the distribution of recovery times")
    .argument("<variant>", variant)
    .option(
      "--at-least <time>",
      "how likely it takes so long or longer; default: 13s, as the incident; may be repeated",
      severalSeconds,
      [],
    )
    .option(
      "--max-states <n>",
      "stop after so many states for each order of ticks",
      integerParser(1),
    );
  addInitialStateOptions(odds)
    .option("--election-tick <ticks>", "election timeout in ticks", integerParser(0))
    .optionsGroup(output)
    .addOption(createFormatOption("answer", "text", "json"))
    .action(async (name: string, options: OddsCommandOptions) => {
      const { runOddsCommand } = await import("./commands/odds.ts");
      setExit(runOddsCommand(name, options, out));
    });
};

const simulationHelp = `
A simulation samples executions and stops at the first violation (exit code 1).
If it finds none, the exit code is 0 and the JSON verdicts are "unknown".
By default any fault may occur at any member, and messages may take any time and
arrive in any order. The same seed and options give the same walks and traces.`;

const addSimulate: Add = (quorate, setExit, out) => {
  const simulate = quorate
    .command("simulate")
    .description("test safety on random executions")
    .argument("<variant>", variant)
    .option("--seed <n>", "seed of the first walk; each further walk adds 1", integerParser(0), 1)
    .option("--walks <n>", "number of walks", integerParser(1), 200)
    .option("--steps <n>", "maximum steps per walk", integerParser(1), 400)
    .option("--max-seconds <time>", "stop after this time, such as 90s or 10m", parseSeconds)
    .option(
      "--property <names>",
      "safety properties, with commas between; default: all",
      collectRepeatedOption,
      [],
    )
    .option("--expect <name=verdict>", expectHelp, collectRepeatedOption, []);
  addQuietOption(addSetupOptions(simulate).optionsGroup(output))
    .option("--out <dir>", "directory for counterexamples; default: traces-out")
    .option("--no-out", "do not save traces")
    .addOption(createFormatOption("answer", "text", "json"))
    .addHelpText("after", simulationHelp)
    .action(async (name: string, options: SimulateOptions) => {
      const { runSimulateCommand } = await import("./commands/simulate.ts");
      setExit(await runSimulateCommand(name, options, out));
    });
};

const addLogs: Add = (quorate, setExit, out) => {
  addQuietOption(quorate.command("explain"))
    .description("diagnose etcd, Consul, Nomad or Vault logs")
    .argument(
      "[log...]",
      "files (also gzip) or folders; default: what is piped in, or this machine's logs",
    )
    .option(
      "--member <name=id>",
      "a member's name, if the logs do not have it; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option("--etcd-version <version>", "etcd's version, if the logs do not have it")
    .option("--full", "add a timeline, the evidence by file and line, and the model's odds", false)
    .option("--model", "add the model's odds")
    .option("--no-model", "leave out the model's odds")
    .addOption(createFormatOption("explanation", "text", "md", "html", "json"))
    .action(async (paths: string[], options: ExplainCommandOptions) => {
      const { runExplainCommand } = await import("./commands/explain.ts");
      setExit(await runExplainCommand(paths, options, out));
    });
  addQuietOption(quorate.command("validate"))
    .description("check that logs conform to the model")
    .argument("<log...>", "files or folders; - is standard input")
    .option("--variant <name>", "a name, a .json file, or auto: the version in the logs", "auto")
    .option(
      "--member <name=id>",
      "a member's name, if the logs do not have it; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option(
      "--election-tick <ticks>",
      "election timeout in ticks, if the logs do not have it",
      integerParser(2),
    )
    .option("--out <dir>", "search for the executions that produce the logs, and write them here")
    .option(
      "--heartbeat-interval <time>",
      "with --out: such as 100ms, if the logs do not have it",
      millisecondsParser(1),
    )
    .option(
      "--max-states <n>",
      "with --out: state limit for each episode (default: 50000)",
      integerParser(1),
    )
    .option(
      "--max-seconds <time>",
      "stop after this time (verdict unknown), such as 90s",
      parseSeconds,
      60,
    )
    .addOption(createFormatOption("answer", "text", "json"))
    .action(async (paths: string[], options: ValidateCommandOptions) => {
      const { runValidateCommand } = await import("./commands/validate.ts");
      setExit(await runValidateCommand(paths, options, out));
    });
};

const drillHelp = `
A drill never touches a cluster that it did not start: it starts three servers, with data and sockets in
a folder of its own, and ends them, even if it is interrupted or killed. Where Linux allows it, each server
has a machine of its own (a network namespace, no root needed), whose interface goes down and which reboots.
Otherwise relays on loopback ports cut servers off.

Faults:
${Object.entries(drillFaults)
  .map(([name, { description }]) => `  ${name.padEnd(12)} ${description}`)
  .join("\n")}
  late-acknowledgements: the leader hears late from the others, and stands still. On some releases a
               linearizable read then returns old data (etcd#20418). Not in "all".

What happens is compared with the model's answer to the same fault, and the logs with explain and validate.
With 30 runs or more, the times of rejoins stand beside the model's odds:
  quorate drill --pre-vote off --runs 300 --heartbeat-interval 300ms --election-timeout 1.5s
Exit code 1: something differs from the model.`;

const addDrill: Add = (quorate, setExit, out) => {
  const choice = (flags: string, says: string): Option =>
    new Option(flags, says).choices(["on", "off", "both"]).default("both");
  addQuietOption(quorate.command("drill"))
    .description("inject faults into three real etcd servers")
    .addOption(
      new Option("--fault <name>", "what fails, see below")
        .choices([...faultNames, "late-acknowledgements", "all"])
        .default("rejoin"),
    )
    .option("--etcd <path>", "the server's program, 3.1 or newer", "etcd")
    .option(
      "--runs <n>",
      "runs of each setting; several clusters run side by side",
      integerParser(1),
      3,
    )
    .option(
      "--heartbeat-interval, --heartbeat-ms <time>",
      "as etcd's flag",
      millisecondsParser(10),
      100,
    )
    .option(
      "--election-timeout, --election-ms <time>",
      "as etcd's flag",
      millisecondsParser(50),
      500,
    )
    .addOption(choice("--pre-vote <setting>", "the server's pre-vote, from 3.4 on"))
    .addOption(choice("--tick-advance <setting>", "its initial-election-tick-advance, from 3.4 on"))
    .addOption(
      new Option("--logger <name>", "the server's logger")
        .choices(["zap", "capnslog"])
        .default("zap"),
    )
    .option(
      "--clients",
      "clients write and read meanwhile: who reads old data? (etcd 3.4 or newer)",
      false,
    )
    .option("--out <dir>", "folder for the document, each run's logs, and what clients did")
    .addOption(createFormatOption("table", "text", "json", "md"))
    .addHelpText("after", drillHelp)
    .action(async (options: DrillOptions) => {
      const { runDrillCommand } = await import("./commands/drill.ts");
      setExit(await runDrillCommand(options, out));
    });
};

const addTraces: Add = (quorate, setExit, out) => {
  quorate
    .command("replay")
    .description("verify a trace against the model")
    .argument("<trace>", "a trace's JSON file")
    .option("--property <file>", "your own property, if the trace is about one")
    .action(async (path: string, options: ReplayOptions) => {
      const { runReplayCommand } = await import("./commands/export.ts");
      setExit(await runReplayCommand(path, out, options));
    });
  const to = new Option(
    "--to, --format <format>",
    traceExporters.map(({ name, description }) => `${name}: ${description}`).join("; "),
  );
  quorate
    .command("export")
    .description("convert a trace to HTML, Markdown, logs or JSON")
    .argument("<trace>", "a trace's JSON file")
    .addOption(to.choices(traceExporters.map(({ name }) => name)).makeOptionMandatory())
    .action(async (path: string, { format }: { readonly format: string }) => {
      const { exportTrace, readTraceFile } = await import("./commands/export.ts");
      out((await exportTrace(readTraceFile(path), format, path)).replace(/\n$/, ""));
    });
};

const addSweeps: Add = (quorate, setExit, out) => {
  const queue = (): Option =>
    new Option("--queue <url>", "Redis job queue: redis://HOST:PORT/DB").env("QUORATE_QUEUE");
  const jobs = [
    "--jobs <n>",
    "number of worker threads",
    integerParser(1),
    availableParallelism(),
  ] as const;
  addQuietOption(quorate.command("sweep"))
    .description("run a matrix of checks, with cached results")
    .argument("<plan>", "a JSON file")
    .option(...jobs)
    .addOption(queue())
    .option("--store <dir>", "directory of cached results; default: in the user's cache")
    .addOption(createFormatOption("results", "text", "json", "csv", "md"))
    .action(async (path: string, options: SweepOptions) => {
      const { runSweepCommand } = await import("./commands/sweep.ts");
      setExit(await runSweepCommand(path, options, out));
    });
  quorate
    .command("worker")
    .description("run sweep jobs from a Redis queue")
    .addOption(queue().makeOptionMandatory())
    .option(...jobs)
    .action(async (options: { readonly queue: string; readonly jobs: number }) => {
      const { runWorkerCommand } = await import("./commands/sweep.ts");
      await runWorkerCommand(options);
    });
};

const addSources: Add = (quorate, setExit, out) => {
  quorate
    .command("conform")
    .description("replay recordings of the etcd raft library")
    .argument("<recording...>", ".jsonl and .jsonl.gz files, or folders of them")
    .action(async (paths: string[]) => {
      const { runConformCommand } = await import("./commands/conform.ts");
      setExit(await runConformCommand(paths, out));
    });
  addQuietOption(quorate.command("bugs"))
    .description("reproduce known Raft bugs and check their fixes")
    .argument("[name]", "its name; default: all")
    .option("--variant <name>", "does this variant fail in the same way? a name or a .json file")
    .option("--out <dir>", "folder for traces, and pages to step through")
    .addOption(createFormatOption("report", "text", "json"))
    .action(async (exhibit: string | undefined, options: BugsOptions) => {
      const { runBugsCommand } = await import("./commands/bugs.ts");
      setExit(await runBugsCommand(exhibit, options, out));
    });
  quorate
    .command("list")
    .description("list variants, scenarios and properties")
    .argument("[topic]")
    .action(async (topic: string | undefined) => {
      const { runListCommand } = await import("./commands/list.ts");
      runListCommand(topic, out);
    });
};

const commands = [
  addCheck,
  addLinks,
  addCompare,
  addOdds,
  addSimulate,
  addLogs,
  addDrill,
  addTraces,
  addSources,
  addSweeps,
];

/** Leaves out defaults that say nothing: false, and an empty list. */
function withoutPlainDefault(option: Option): string {
  const { defaultValue } = option;
  const isPlain =
    defaultValue === false || (Array.isArray(defaultValue) && defaultValue.length === 0);
  return isPlain ? option.description : new Help().optionDescription(option);
}

const further = "Utilities:";

/** The commands as `--help` lists them: by what a user does. */
const groups: readonly (readonly [string, readonly string[]])[] = [
  ["Main commands:", ["incident", "check", "compare", "validate", "export"]],
  ["Logs and traces:", ["explain", "replay"]],
  ["Other analyses:", ["odds", "simulate", "links", "bugs"]],
  ["Testing the model against etcd:", ["drill", "conform"]],
  [further, ["list", "sweep", "worker"]],
];

const argumentText = (one: Argument): string => {
  const text = `${one.name()}${one.variadic ? "..." : ""}`;
  return one.required ? `<${text}>` : `[${text}]`;
};

function grouped(quorate: Command): void {
  const order = groups.flatMap(([, names]) => names);
  const place = (command: Command): number => order.indexOf(command.name());
  for (const [heading, names] of groups) {
    for (const one of quorate.commands) if (names.includes(one.name())) one.helpGroup(heading);
  }
  (quorate.commands as Command[]).sort((one, other) => place(one) - place(other));
}

const examples = `
Examples:
  quorate check etcd-3.1.4            find the election livelock
  quorate check etcd-3.1.4+prevote    verify that PreVote removes it
  quorate validate mn-0.log mn-1.log sn-2.log

Exit codes: 0 success; 1 a property is violated; 2 invalid usage or input;
3 unknown, because the search was incomplete; 70 internal error.`;

/** Adds `--json` to a command that supports `--format json`. */
function addJsonAlias(command: Command): void {
  const format = command.options.find((option) => option.attributeName() === "format");
  if (format?.argChoices?.includes("json") !== true) return;
  command.option("--json", "same as --format json");
  command.on("option:json", () => command.setOptionValueWithSource("format", "json", "cli"));
}

/** Runs the command line; returns the exit code. Expected failures print one error. */
export async function main(args: readonly string[], { out, err } = standard): Promise<number> {
  const quorate = new Command("quorate")
    .description("A Jepsen-style model checker for Raft histories, following etcd's rules.")
    .version(manifest.version, "-V, --version", "the version of quorate")
    .exitOverride()
    .configureOutput({ writeErr: err, writeOut: (text) => out(text.trimEnd()) })
    .configureHelp({
      optionDescription: withoutPlainDefault,
      subcommandTerm: (one) => [one.name(), ...one.registeredArguments.map(argumentText)].join(" "),
      // The first page is about commands; each has a page about its options.
      visibleOptions: (one) => (one.parent === null ? [] : new Help().visibleOptions(one)),
    })
    .addHelpCommand(
      new Command("help")
        .argument("[command]")
        .description("show the options of a command")
        .helpGroup(further),
    )
    .addHelpText("after", examples)
    .showHelpAfterError("(see: quorate --help)");
  let exit = 0;
  for (const add of commands) add(quorate, (code) => (exit = code), out);
  quorate.commands.forEach(addJsonAlias);
  grouped(quorate);
  for (const one of quorate.commands) one.showHelpAfterError(`(see: quorate ${one.name()} --help)`);
  try {
    const renamed = describeRenamedArgument(args);
    if (renamed !== null) throw new UsageError(renamed);
    await quorate.parseAsync([...args], { from: "user" });
    return exit;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (!(error instanceof UsageError)) throw error;
    err(`quorate: ${escapeControlCharacters(error.message)}\n`);
    return 2;
  }
}

/** Of a fault of quorate's own, as sysexits.h has it: it must not be taken for a verdict. */
const exitOfFault = 70;

function endByFault(error: unknown): void {
  const what = error instanceof Error ? (error.stack ?? error.message) : String(error);
  process.stderr.write(
    `quorate: internal error; please report it, with the command and its input:\n${escapeControlCharacters(what)}\n`,
  );
  process.exit(exitOfFault);
}

/**
 * A closed pipe (`quorate … | head`) is the reader's choice, not an error: the command goes on to its
 * verdict, so that a script sees the exit code. Any other failure to print the answer is one, exit code 2.
 */
function guardOutput(): void {
  process.stderr.on("error", () => undefined);
  let isReported = false;
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code === "EPIPE" || isReported) return;
    isReported = true;
    process.stderr.write(
      `quorate: standard output: cannot be written (${describeSystemError(error)}). Give it a place with room.\n`,
    );
    process.on("exit", () => (process.exitCode = 2));
  });
}

const [, started] = process.argv;
if (started !== undefined && realpathSync(started) === fileURLToPath(import.meta.url)) {
  guardOutput();
  process.on("uncaughtException", endByFault);
  await main(process.argv.slice(2)).then((code) => (process.exitCode = code), endByFault);
}
