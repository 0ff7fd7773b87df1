/**
 * Measures the wall time of the main commands, and the CPU time and peak memory of typical checks. Times
 * vary with the machine and its load, so compare them only with a baseline from the same run.
 */

import { spawnSync } from "node:child_process";

import { median, sumBy, unzip } from "es-toolkit";

import type { CheckReport } from "#checker/model-check/check/report/schema.ts";
import { exitCodes } from "#checker/cli/exit-codes.ts";
import { startTable } from "./table.ts";
import { formatUsage, readCpuSeconds, usageReporter } from "./usage.ts";

const keepTimer = "checker/examples/variants/keep-timer.variant.ts";

/** The commands for which users wait most often. */
export const commands = [
  { name: "npm run incident", exitCode: 0 },
  {
    name: "npm run check -- etcd-3.1.4 etcd-3.4+prevote --scenario rejoin",
    exitCode: exitCodes.fail,
  },
  { name: `npm run check -- ${keepTimer} --quick`, exitCode: exitCodes.pass },
  { name: `npm run check -- ${keepTimer}`, exitCode: exitCodes.pass },
  { name: "npm test", exitCode: 0 },
];
type Command = (typeof commands)[number];

const etcdTimers = "--heartbeat-interval 100ms --election-timeout 1s";
const liveness = "--scenario rejoin --property EventuallyStableLeader,ElectionRounds --jobs 1";

/** The arguments of checks, each of which depends on another search or proof. */
export const checks = [
  "etcd-3.1.4",
  "etcd-3.6",
  "etcd-3.5 --members 5",
  `etcd-3.6 --members 5 ${etcdTimers}`,
  "etcd-3.6 --proposals 2 --crashes 1 --restarts 1",
  "etcd-3.6 --proposals 2 --crashes 1 --restarts 1 --jobs 1",
  "etcd-3.6 --scenario reads",
  "etcd-3.4+prevote --from etcd-3.4 --quick",
  `${keepTimer} --from etcd-3.4 --quick`,
  keepTimer,
  "etcd-3.1.4 etcd-3.4+prevote --scenario rejoin",
  `${keepTimer} --quick`,
  `${keepTimer} --property BaseComparison`,
  `etcd-3.6 ${liveness} --members 7 ${etcdTimers}`,
  `etcd-3.1.4+prevote ${liveness} --members 7`,
  `etcd-3.4+prevote ${liveness} --members 5 --loss 1`,
  `etcd-3.6 ${liveness} --crashes 1 --restarts 1 ${etcdTimers}`,
  `etcd-3.4+prevote ${liveness} --delay 0`,
  `etcd-3.4+prevote ${liveness} --delay 1 ${etcdTimers}`,
  "etcd-3.4+prevote --scenario partition --delay 1 --property EventuallyStableLeader,StepDowns",
  "etcd-3.6 --delay 1 --max-rounds 4",
  "etcd-3.4+prevote --delay 0",
  "etcd-3.4+prevote --delay 1",
  "etcd-3.1.4 --delay 1",
  "etcd-3.6 --scenario leader-crash --delay 0",
  "etcd-3.5 --property safety --max-entries 3",
  "etcd-3.5 --property safety --members 5",
  "etcd-3.4.42 --scenario reads --property LinearizableReads",
  "etcd-3.5 --scenario rejoin --loss 1",
  "etcd-3.5 --scenario rejoin --members 5 --election-tick 2 --property safety --max-states 2000000",
];

/** The directory of this checkout, and that of a baseline if there is one. Both must be built. */
type Checkouts = readonly string[];

/** Prints the median wall time of each command. The checkouts take turns, so that both meet the same load. */
export function timeCommands(selected: readonly Command[], checkouts: Checkouts, runs: number) {
  const printRow = startTable({
    command: 72,
    "wall s": 6,
    ...(checkouts.length > 1 && { baseline: 8, ratio: 5 }),
  });
  for (const command of selected) {
    const rounds = Array.from({ length: runs }, () =>
      checkouts.map((checkout) => timeCommand(command, checkout)),
    );
    const [seconds, baseline] = unzip(rounds).map(median) as [number, number?];
    const compared = baseline ? [baseline.toFixed(1), (seconds / baseline).toFixed(2)] : [];
    printRow([command.name, seconds.toFixed(1), ...compared]);
  }
}

function timeCommand({ name, exitCode }: Command, cwd: string): number {
  const startMs = performance.now();
  const { status } = spawnSync(name, { cwd, shell: true, stdio: "ignore" });
  if (status !== exitCode)
    throw new Error(`${name} exited with ${status} in ${cwd}; expected ${exitCode}`);
  return (performance.now() - startMs) / 1000;
}

/** Prints the CPU time, the peak memory, the number of states and the answer of each check. */
export function measureChecks(
  selected: readonly string[],
  checkouts: Checkouts,
  maxCpuSeconds: number,
): void {
  const printRow = startTable({
    "this checkout": 42,
    ...(checkouts.length > 1 && { baseline: 42, ratio: 5 }),
    check: 0,
  });
  for (const args of selected) {
    const runs = checkouts.map((checkout) => measureCheck(args, checkout, maxCpuSeconds));
    const ratios = runs
      .slice(1)
      .map(({ cpuSeconds }) => (runs[0]!.cpuSeconds / cpuSeconds).toFixed(2));
    printRow([...runs.map(({ text }) => text), ...ratios, args]);
  }
}

function measureCheck(args: string, cwd: string, maxCpuSeconds: number) {
  const command = [process.execPath, "--import", usageReporter, "dist/cli.js", "check"];
  command.push(...`${args} --max-seconds 1h --quiet --format json --no-out`.split(" "));
  const script = `ulimit -c 0; ulimit -S -t ${maxCpuSeconds}; exec "$@"`;
  const { status, signal, stdout, stderr, output } = spawnSync(
    "sh",
    ["-c", script, "sh", ...command],
    { cwd, encoding: "utf8", maxBuffer: Infinity, stdio: ["ignore", "pipe", "pipe", "pipe"] },
  );
  if (signal === "SIGXCPU") return { text: `stopped at ${maxCpuSeconds} s`, cpuSeconds: NaN };
  if (stdout === "" || !output[3])
    throw new Error(`check ${args} failed in ${cwd} (${signal ?? status}): ${stderr}`);

  const { verdict, summary } = JSON.parse(stdout) as CheckReport;
  const text = `${formatUsage(output[3])}, ${sumBy(summary, ({ states }) => states)} states, ${verdict}`;
  return { text, cpuSeconds: readCpuSeconds(output[3]) };
}
