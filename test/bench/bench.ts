/**
 * Measures the CPU time and peak memory of typical checks, each in a separate process. CPU time
 * varies with the machine and its load, so compare with a baseline measured in the same run. For
 * the options, see `npm run bench -- --help`.
 */

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { program } from "commander";

import { createIntegerParser } from "../../checker/commands/options.ts";

interface Benchmark {
  readonly name: string;
  readonly target: string;
  /** The arguments of `quorate check`. */
  readonly args: readonly string[];
  /** The closest equivalent of `args` for baseline checkouts that predate `--network`. */
  readonly legacyArgs: readonly string[];
}

const words = (text: string): string[] => text.split(" ");

const defaultCheck = (variant: string): Benchmark => ({
  name: `default check, ${variant}`,
  target: "8 s, 400 MB",
  args: [variant],
  legacyArgs: [variant],
});

const asyncSafety = (members: number, entries: number, target: string): Benchmark => ({
  name: `safety on any network, ${members} members, ${entries} entries`,
  target,
  args: words(
    `etcd-3.5 --network async --property safety --members ${members} --max-entries ${entries}`,
  ),
  legacyArgs: words(`etcd-3.5 --delay async --members ${members}`),
});

function preVotePartition(heartbeat: string, timeout: string): Benchmark {
  const model = words(
    `etcd-3.4+prevote --scenario partition --delay 1 --heartbeat-interval ${heartbeat} --election-timeout ${timeout}`,
  );
  return {
    name: `PreVote from partition, delay 1, ${heartbeat}/${timeout}`,
    target: "2 s",
    args: [...model, "--property", "EventuallyStableLeader,StepDowns,ElectionRounds"],
    legacyArgs: [...model, "--property", "AF stable,Depositions,Rounds"],
  };
}

const benchmarks: readonly Benchmark[] = [
  ...["etcd-3.1.4", "etcd-3.1.4+prevote", "etcd-3.4", "etcd-3.5", "etcd-3.6"].map(defaultCheck),
  asyncSafety(3, 3, "30 s"),
  asyncSafety(5, 2, "60 s, 1 GB"),
  preVotePartition("300ms", "1.5s"),
  preVotePartition("100ms", "1s"),
  {
    name: "LinearizableReads, etcd-3.4.42",
    target: "10 s",
    args: words("etcd-3.4.42 --property LinearizableReads"),
    legacyArgs: words("etcd-3.4.42 --property FreshReads"),
  },
];

const root = fileURLToPath(new URL("../..", import.meta.url));
const checkCommand = ["--import", "tsx", "checker/cli.ts", "check"];
const outcomeByExitCode: Readonly<Record<number, string>> = {
  0: "holds",
  1: "violated",
  3: "unknown",
};

/**
 * A module that is preloaded into the measured process. On exit, it writes the resource usage of
 * all threads to file descriptor 3.
 */
const usageReporter = `data:text/javascript,${encodeURIComponent(`
  import { writeSync } from "node:fs";
  import { isMainThread } from "node:worker_threads";
  if (isMainThread) process.on("exit", () => writeSync(3, JSON.stringify(process.resourceUsage())));
`)}`;

/**
 * Runs `check` in a checkout under a CPU limit, and returns its CPU time, peak memory and verdict
 * as a table cell.
 */
function measure(checkout: string, args: readonly string[], maxCpuSeconds: number): string {
  const out = mkdtempSync(join(tmpdir(), "quorate-bench-"));
  const command = [
    process.execPath,
    "--import",
    usageReporter,
    ...checkCommand,
    ...args,
    "--quiet",
    "--out",
    out,
  ];
  const script = `ulimit -c 0; ulimit -S -t ${maxCpuSeconds}; exec "$@"`;
  const { status, signal, stderr, output } = spawnSync("sh", ["-c", script, "sh", ...command], {
    cwd: checkout,
    encoding: "utf8",
    stdio: ["ignore", "ignore", "pipe", "pipe"],
  });
  rmSync(out, { recursive: true });
  if (signal === "SIGXCPU") return `stopped at ${maxCpuSeconds} s`;
  const outcome = status === null ? undefined : outcomeByExitCode[status];
  if (outcome === undefined || !output[3])
    throw new Error(
      `check ${args.join(" ")} failed in ${checkout} (${signal ?? status}): ${stderr}`,
    );
  const usage = JSON.parse(output[3]) as NodeJS.ResourceUsage;
  const seconds = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
  return `${seconds.toFixed(1)} s, ${Math.round(usage.maxRSS / 1024)} MB, ${outcome}`;
}

function isLegacyCheckout(checkout: string): boolean {
  const { status, stdout } = spawnSync(process.execPath, [...checkCommand, "--help"], {
    cwd: checkout,
    encoding: "utf8",
  });
  if (status !== 0)
    program.error(`--baseline ${checkout}: expected a checkout of quorate after npm ci`, {
      exitCode: 2,
    });
  return !stdout.includes("--network");
}

function compareWithSpin(): void {
  const missing = ["spin", "gcc"].filter(
    (name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0,
  );
  if (missing.length > 0) {
    console.log(`Not compared with Spin: install ${missing.join(" and ")}.`);
    return;
  }
  const { status } = spawnSync(process.execPath, ["--import", "tsx", "test/bench/spin.ts"], {
    cwd: root,
    stdio: "inherit",
  });
  if (status !== 0) process.exitCode = 1;
}

const {
  baseline,
  only = "",
  limit,
  baselineLimit,
} = program
  .name("npm run bench --")
  .option(
    "--only <text>",
    'run the benchmarks whose name contains this text; the comparison with Spin is named "Spin"',
  )
  .option("--baseline <dir>", "also measure another checkout")
  .option("--limit <seconds>", "CPU limit per run", createIntegerParser(1), 180)
  .option(
    "--baseline-limit <seconds>",
    "CPU limit per run of the baseline",
    createIntegerParser(1),
    90,
  )
  .parse()
  .opts<{ baseline?: string; only?: string; limit: number; baselineLimit: number }>();

const selected = benchmarks.filter(({ name }) => name.includes(only));
const includesSpin = "Spin".includes(only);
if (selected.length === 0 && !includesSpin)
  program.error(`--only ${only}: no benchmark name contains this text`, { exitCode: 2 });
const isLegacy = baseline !== undefined && isLegacyCheckout(baseline);

const columnWidths = [43, 11, 24, 24];
const printRow = (cells: readonly string[]): void =>
  console.log(`| ${cells.map((cell, i) => cell.padEnd(columnWidths[i] ?? 0)).join(" | ")} |`);

if (selected.length > 0) {
  const headings = ["benchmark (CPU time, peak memory)", "target", "this checkout"];
  if (baseline !== undefined) headings.push("baseline");
  printRow(headings);
  printRow(headings.map(() => "---"));
  for (const { name, target, args, legacyArgs } of selected) {
    const cells = [name, target, measure(root, args, limit)];
    if (baseline !== undefined)
      cells.push(measure(baseline, isLegacy ? legacyArgs : args, baselineLimit));
    printRow(cells);
  }
  if (isLegacy)
    console.log(
      "\nThe baseline results are not directly comparable. By default, the baseline checks only safety, with --delay 0.\nWith --delay async, it does not limit the number of log entries.",
    );
  console.log();
}
if (includesSpin) compareWithSpin();
