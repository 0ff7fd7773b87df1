/**
 * `npx tsx test/tools/drill/drill.ts`: repeats the incident on clusters of three real etcd servers, and compares each
 * recovery with the model. With 30 runs or more, it also compares the distributions. With
 * `--stale-read`, it follows the counterexample for etcd#20418 instead. It exits with 1 if the
 * servers differ from the model or a read is stale, and with 3 if no run was conclusive.
 *
 * `--pre-vote` is on all along. With `--late-pre-vote`, the member that is cut off gets it only at its
 * reboot. `--no-tick-advance` turns that off, and `--save FILE` writes the histogram of the times.
 */

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";

import { inspectEtcdBinary, isOlderThanEtcd34, type EtcdServerSettings } from "./cluster.ts";
import { compareRejoinsWithModel, summarizeTimes } from "./compare.ts";
import { measureRejoins } from "./rejoin.ts";
import { attemptStaleRead } from "./stale-read.ts";

const { values: options } = parseArgs({
  options: {
    etcd: { type: "string", default: "etcd" },
    runs: { type: "string", default: "3" },
    "heartbeat-ms": { type: "string", default: "100" },
    "election-ms": { type: "string", default: "500" },
    "pre-vote": { type: "boolean", default: false },
    "late-pre-vote": { type: "boolean", default: false },
    "no-tick-advance": { type: "boolean", default: false },
    save: { type: "string" },
    "stale-read": { type: "boolean", default: false },
  },
});

function exitWithUsageError(message: string): never {
  console.error(message);
  process.exit(2);
}

function parsePositiveInteger(name: "runs" | "heartbeat-ms" | "election-ms"): number {
  if (!/^[1-9]\d*$/.test(options[name]))
    exitWithUsageError(`--${name} ${options[name]}: expected a positive integer.`);
  return Number(options[name]);
}

/** Returns the exit code: 1 if the servers differ from the model, or 3 if no run was comparable. */
async function runRejoinDrill(settings: EtcdServerSettings, runs: number): Promise<number> {
  const logDirectory = mkdtempSync(join(tmpdir(), "quorate-logs-"));
  console.log(`Saving the servers' logs in ${logDirectory}.`);
  const batches = await measureRejoins(settings, runs, logDirectory);
  if (options.save !== undefined)
    writeFileSync(options.save, `${JSON.stringify(summarizeTimes(batches, settings))}\n`);
  const { comparedRuns, summary, differences } = await compareRejoinsWithModel(batches, settings);
  for (const line of summary) console.log(line);
  for (const difference of differences) console.log(`Difference: ${difference}`);
  if (differences.length > 0) return 1;
  if (comparedRuns === 0) return 3;
  console.log("The servers agree with the model.");
  return 0;
}

/** Returns the exit code: 1 if a read was stale, or 3 if every read failed. */
async function runStaleReadDrill(settings: EtcdServerSettings, runs: number): Promise<number> {
  const outcomes = [];
  // The clusters run sequentially, because the bug is sensitive to timing.
  for (let run = 1; run <= runs; run += 1) {
    const outcome = await attemptStaleRead(settings);
    console.log(`Run ${run}: linearizable read from etcd ${settings.binary.version}: ${outcome}`);
    outcomes.push(outcome);
  }
  if (outcomes.includes("stale")) return 1;
  return outcomes.includes("current") ? 0 : 3;
}

const settings: EtcdServerSettings = {
  binary: inspectEtcdBinary(options.etcd),
  heartbeatMs: parsePositiveInteger("heartbeat-ms"),
  electionMs: parsePositiveInteger("election-ms"),
  preVote: options["pre-vote"] || options["late-pre-vote"],
  isPreVoteLate: options["late-pre-vote"],
  tickAdvance: !options["no-tick-advance"],
  logger: "zap",
};
for (const name of ["pre-vote", "late-pre-vote", "no-tick-advance", "stale-read"] as const)
  if (options[name] && isOlderThanEtcd34(settings.binary))
    exitWithUsageError(`--${name} needs etcd 3.4 or later.`);
if (options["pre-vote"] && options["late-pre-vote"])
  exitWithUsageError("--pre-vote conflicts with --late-pre-vote.");
if (options["stale-read"] && (options["late-pre-vote"] || options.save !== undefined))
  exitWithUsageError("--late-pre-vote and --save concern rejoins, not --stale-read.");
const runDrill = options["stale-read"] ? runStaleReadDrill : runRejoinDrill;
process.exitCode = await runDrill(settings, parsePositiveInteger("runs"));
