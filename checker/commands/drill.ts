/** `quorate drill`: injects faults into real servers and compares their behavior with the model. */

import { spawnSync } from "node:child_process";
import { accessSync, constants, copyFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";

import type { DrillReport, DrillConfigurationResult } from "../../traces/schema/drill.ts";
import {
  ensureDirectory,
  describeSystemError,
  writeFileAtomic,
} from "../../traces/schema/write.ts";
import { selectVariantForEtcdVersion } from "../../traces/logs/ingest/versions.ts";
import { createProgressReporter } from "../check/search-context.ts";
import { createSilentSearchContext } from "../explore/search-context.ts";
import type { ProgressReporter } from "../explore/search-context.ts";
import {
  drillComparisonAssumptions,
  compareDrillWithModel,
  analyzeDrillLogs,
  predictDrillOutcome,
} from "../drill/checks.ts";
import {
  countClientOperationOutcomes,
  formatClientHistory,
  countStaleReads,
  isStaleReadCheckInconclusive,
} from "../drill/clients.ts";
import { runFaultDrillsOnClusters } from "../drill/clusters.ts";
import type { DrillFaultAndSettings, DrillClusterRunResults } from "../drill/clusters.ts";
import { drillFaultNames, drillFaults } from "../drill/faults.ts";
import type { DrillFault, DrillFaultName } from "../drill/faults.ts";
import { createNamespaceNetwork } from "../drill/netns.ts";
import { DrillClusterError } from "../drill/nemesis.ts";
import { isOlderThanEtcd34 } from "../drill/servers.ts";
import type { DrillCluster, EtcdBinary, EtcdServerSettings } from "../drill/servers.ts";
import { noSearchLimits } from "../explore/explore.ts";
import { UsageError, unwrapOrThrowUsageError } from "../usage-error.ts";
import { runStaleReadDrill } from "./drill-reads.ts";
import { buildDrillTable, formatDrillReport, listFailedDrillChecks } from "../report/drill.ts";
import { formatMarkdownTable } from "../../traces/util/format.ts";

type Switch = "on" | "off" | "both";

export interface DrillCommandOptions {
  readonly fault: DrillFaultName | "all" | "late-acknowledgements";
  readonly etcd: string;
  readonly runs: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: Switch;
  readonly tickAdvance: Switch;
  readonly logger: "zap" | "capnslog";
  /** Whether to run client reads and writes throughout the drill. */
  readonly clients: boolean;
  readonly out?: string;
  readonly format: "text" | "json" | "md";
  readonly quiet: boolean;
}

/**
 * Runs `quorate drill` and returns the exit code: 0 if the servers agree with the model, 1 if they
 * do not, and 3 if the drill was inconclusive.
 *
 * @throws UsageError if the drill cannot run.
 */
export async function runDrillCommand(
  options: DrillCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const { heartbeatMs, electionMs, out: directory } = options;
  validateDrillTiming(heartbeatMs, electionMs);
  const program = inspectEtcdBinary(options.etcd);
  const { fault } = options;
  // Check that the output directory is writable now, rather than after a long drill.
  if (directory !== undefined) {
    withWriteErrors(() => {
      ensureDirectory(directory);
      accessSync(`${directory}/.`, constants.W_OK);
    });
  }
  if (fault === "late-acknowledgements") return runReadDrill(program, options, out);
  const tasks = (fault === "all" ? drillFaultNames : [fault]).flatMap((name) =>
    listDrillServerSettings(options, program, drillFaults[name]).map((settings) => ({
      name,
      fault: drillFaults[name],
      settings,
    })),
  );
  const progress = createProgressReporter(options.quiet);
  const [at, startMs] = [new Date().toISOString(), performance.now()];
  const relayReason = await probeNamespaces();
  const rows = await runDrillRows(tasks, program, relayReason === null, options, progress);
  progress.done();
  const document: DrillReport = {
    format: "quorate-drill",
    version: 2,
    etcd: program.version,
    heartbeatMs,
    electionMs,
    relayReason,
    rows,
    assumptions: drillComparisonAssumptions,
    run: { at, seconds: (performance.now() - startMs) / 1000 },
  };
  const text = JSON.stringify(document, null, 1);
  if (directory !== undefined) {
    unwrapOrThrowUsageError(
      writeFileAtomic(directory, "drill.json", `${text}\n`),
      `--out ${directory}`,
    );
  }
  const formatters = {
    json: () => text,
    md: () => formatMarkdownTable(buildDrillTable(rows)),
    text: () => formatDrillReport(document),
  };
  out(formatters[options.format]());
  if (listFailedDrillChecks(document).length > 0) return 1;
  return rows.some(isStaleReadCheckInconclusive) ? 3 : 0;
}

/**
 * Runs the stale read drill. Returns 1 if a linearizable read was stale, 3 if the drill was
 * inconclusive, and otherwise 0.
 */
async function runReadDrill(
  program: EtcdBinary,
  options: DrillCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const { runs, out: directory, format } = options;
  if (format !== "text")
    throw new UsageError(
      `--format ${format}: the late-acknowledgements fault supports only text output.`,
    );
  if (isOlderThanEtcd34(program)) {
    throw new UsageError(
      `--fault late-acknowledgements requires etcd 3.4 or later, but found version ${program.version}.`,
    );
  }
  const progress = createProgressReporter(options.quiet);
  const exitCodes: number[] = [];
  for (const setting of listDrillServerSettings(options, program, drillFaults.pause)) {
    const { text, exitCode, histories } = await withClusterCleanup((started) =>
      runStaleReadDrill(program, setting, { runs, onProgress: progress.note, started }),
    );
    progress.done();
    out(exitCodes.length === 0 ? text : `\n${text}`);
    exitCodes.push(exitCode);
    if (directory === undefined) continue;
    for (const [i, history] of histories.entries()) {
      const name = `late-acknowledgements-${setting.variant}-${i + 1}.jsonl`;
      unwrapOrThrowUsageError(
        writeFileAtomic(directory, name, formatClientHistory(history, false)),
        "--out",
      );
    }
  }
  return exitCodes.includes(1) ? 1 : Math.max(...exitCodes);
}

/** Returns why network namespaces are unavailable, or null if they work. */
async function probeNamespaces(): Promise<string | null> {
  try {
    (await createNamespaceNetwork()).close();
    return null;
  } catch (error) {
    return describeSystemError(error);
  }
}

/**
 * Returns the combinations of server settings under which to run a fault. Throws `UsageError` if
 * the etcd version does not support a requested setting.
 */
export function listDrillServerSettings(
  options: Pick<
    DrillCommandOptions,
    "clients" | "heartbeatMs" | "electionMs" | "preVote" | "tickAdvance" | "logger"
  >,
  program: EtcdBinary,
  { recovery }: DrillFault,
): readonly EtcdServerSettings[] {
  const { heartbeatMs, electionMs } = options;
  const isOld = isOlderThanEtcd34(program);
  const reject = (flag: string): never => {
    throw new UsageError(
      `${flag}: etcd ${program.version} does not support this option, which requires 3.4 or later.`,
    );
  };
  if (isOld && options.clients) reject("--clients");
  if (isOld && options.preVote === "on") reject("--pre-vote on");
  if (isOld && options.tickAdvance === "off") reject("--tick-advance off");
  const logger = isOld ? "capnslog" : options.logger;
  if (logger === "capnslog" && !isOld && !/^3\.4\./.test(program.version)) {
    throw new UsageError(`--logger capnslog: etcd ${program.version} supports only zap.`);
  }
  const values = (choice: Switch): readonly boolean[] =>
    choice === "both" ? [false, true] : [choice === "on"];
  // etcd's --initial-election-tick-advance matters only for faults that restart a member.
  const hasOneTickAdvance = isOld || (recovery !== "restarts" && options.tickAdvance === "both");
  return values(isOld ? "off" : options.preVote).flatMap((preVote) =>
    values(hasOneTickAdvance ? "on" : options.tickAdvance)
      .toReversed()
      .map((tickAdvance) => {
        const variant =
          selectVariantForEtcdVersion(program.version, { preVote, tickAdvance }) ?? "etcd-3.1.4";
        return { variant, heartbeatMs, electionMs, logger, preVote, tickAdvance };
      }),
  );
}

/**
 * Runs the tasks and returns one report row for each. The model's predictions are computed after
 * the servers have stopped, so that the search does not compete with them for the CPU.
 */
async function runDrillRows(
  tasks: readonly (DrillFaultAndSettings & { readonly name: DrillFaultName })[],
  program: EtcdBinary,
  usesNamespaces: boolean,
  { runs: count, out, clients: hasClients }: DrillCommandOptions,
  progress: ProgressReporter,
): Promise<readonly DrillConfigurationResult[]> {
  const rows: DrillConfigurationResult[] = [];
  return withClusterCleanup(async (started) => {
    const all = await runFaultDrillsOnClusters(tasks, {
      program,
      runs: count,
      usesNamespaces,
      hasClients,
      started,
      onProgress: progress.note,
    });
    for (const task of tasks) {
      const { name, fault, settings: setting } = task;
      const { variant, preVote, tickAdvance, logger } = setting;
      const taskResults = all.filter((cluster) => cluster.task === task);
      progress.note(`${name}, ${variant}: reading the logs`);
      const logs = [];
      for (const [i, result] of taskResults.entries()) {
        logs.push(await analyzeDrillLogs(result.cluster.logFiles, setting));
        if (out !== undefined) saveLogs(result, join(out, `${name}-${variant}-${i + 1}`));
      }
      progress.note(`${name}, ${variant}: computing the model's prediction`);
      const model = await predictDrillOutcome(fault, setting, {
        ...createSilentSearchContext(noSearchLimits),
        progress,
      });
      const runs = taskResults.flatMap((cluster) => cluster.runs);
      const clients = hasClients ? summarizeClients(taskResults) : {};
      const row = {
        fault: name,
        variant,
        preVote,
        tickAdvance,
        logger,
        runs,
        ...clients,
        logs,
        model,
      };
      rows.push({ ...row, checks: compareDrillWithModel(row, setting.heartbeatMs) });
    }
    return rows;
  });
}

/**
 * Runs a drill and shuts down its clusters when it finishes, throws, or is interrupted by a signal.
 */
async function withClusterCleanup<Result>(
  runDrill: (started: Set<DrillCluster>) => Promise<Result>,
): Promise<Result> {
  const started = new Set<DrillCluster>();
  const close = (): void => started.forEach((cluster) => cluster.close());
  const stop = (): void => {
    close();
    process.stderr.write("quorate: drill stopped; its servers and temporary files were removed.\n");
    process.exit(3);
  };
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  for (const signal of signals) process.on(signal, stop);
  try {
    return await runDrill(started);
  } catch (error) {
    throw error instanceof DrillClusterError ? new UsageError(`drill: ${error.message}`) : error;
  } finally {
    close();
    for (const signal of signals) process.off(signal, stop);
  }
}

function summarizeClients(
  taskResults: readonly DrillClusterRunResults[],
): Pick<DrillConfigurationResult, "clients"> {
  const histories = taskResults.map(({ history }) => history);
  return {
    clients: {
      linearizable: countStaleReads(histories, false),
      serializable: countStaleReads(histories, true),
      ...countClientOperationOutcomes(histories.flat()),
    },
  };
}

const saveLogs = (
  { cluster: { logFiles }, history }: DrillClusterRunResults,
  directory: string,
): void =>
  withWriteErrors(() => {
    ensureDirectory(directory);
    for (const file of logFiles) copyFileSync(file, join(directory, basename(file)));
    if (history.length === 0) return;
    writeFileSync(
      join(directory, "clients-linearizable.jsonl"),
      formatClientHistory(history, false),
    );
    writeFileSync(
      join(directory, "clients-serializable.jsonl"),
      formatClientHistory(history, true),
    );
  });

function withWriteErrors(write: () => void): void {
  try {
    write();
  } catch (error) {
    throw new UsageError(
      `--out: the directory cannot be written (${describeSystemError(error)}). Choose a writable directory.`,
    );
  }
}

/**
 * Throws `UsageError` if etcd would reject the timer settings, or if model checking with these
 * settings would take too long.
 */
export function validateDrillTiming(heartbeatMs: number, electionMs: number): void {
  const reject = (problem: string): never => {
    throw new UsageError(`--election-timeout ${electionMs}ms: ${problem}`);
  };
  if (electionMs < 5 * heartbeatMs)
    reject(
      `etcd requires the timeout to be at least 5 times --heartbeat-interval (${heartbeatMs}ms).`,
    );
  if (electionMs > 50_000) reject("etcd accepts a timeout of at most 50000ms.");
  if (electionMs > 20 * heartbeatMs) {
    reject(
      `expected at most 20 heartbeat intervals of ${heartbeatMs}ms, because model checking takes too long with a longer timeout. ` +
        "Increase --heartbeat-interval.",
    );
  }
}

/**
 * Runs an etcd executable with `--version`, and returns its path and version.
 *
 * @throws UsageError if the executable cannot be run or its version is unsupported.
 */
export function inspectEtcdBinary(path: string): EtcdBinary {
  const { error, status, stdout } = spawnSync(path, ["--version"], {
    encoding: "utf8",
    timeout: 10_000,
  });
  if (error !== undefined) {
    const problem =
      (error as NodeJS.ErrnoException).code === "ENOENT" ? "not found" : error.message;
    throw new UsageError(
      `cannot run etcd: "${path}" (${problem}). ` +
        "Install it (Debian: apt-get install etcd-server), or pass its path with --etcd.",
    );
  }
  const version = /^etcd Version: (\d+\.\d+\.\d+\S*)/m.exec(stdout)?.[1];
  if (status !== 0 || version === undefined) {
    throw new UsageError(
      `--etcd ${path}: not an etcd executable. Running it with --version did not print an etcd version.`,
    );
  }
  // Make a relative path absolute, because each server runs in its own directory. Leave a bare name
  // to be looked up in PATH.
  const absolute = path.includes("/") ? resolve(path) : path;
  if (/^3\.([1-9]|\d\d)\./.test(version)) return { path: absolute, version };
  throw new UsageError(`--etcd ${path}: found version ${version}; expected 3.1 or later.`);
}
