/** Distributes the runs of a drill (a fault injection experiment) over concurrent etcd clusters. */

import { availableParallelism } from "node:os";

import type { DrillRunMeasurements } from "../../traces/schema/drill.ts";
import { startDrillClients } from "./clients.ts";
import type { ClientHistoryEntry } from "./clients.ts";
import type { DrillFault } from "./faults.ts";
import { drillMemberNames } from "./network.ts";
import { injectFaultAndMeasureRecovery } from "./nemesis.ts";
import { createDrillCluster } from "./servers.ts";
import type { DrillCluster, EtcdBinary, EtcdServerSettings } from "./servers.ts";

/** A fault and the server settings to test it with. The report has one row for each such pair. */
export interface DrillFaultAndSettings {
  readonly fault: DrillFault;
  readonly settings: EtcdServerSettings;
}

/** The results of all runs on one cluster. The cluster's log files exist until it is closed. */
export interface DrillClusterRunResults {
  readonly task: DrillFaultAndSettings;
  readonly runs: readonly DrillRunMeasurements[];
  readonly cluster: DrillCluster;
  /** The client history, which is empty if there were no clients. */
  readonly history: readonly ClientHistoryEntry[];
}

interface DrillClusterOptions {
  readonly program: EtcdBinary;
  /** The number of runs per task. */
  readonly runs: number;
  readonly usesNamespaces: boolean;
  readonly hasClients: boolean;
  /** The set to which each started cluster is added. The caller must close these clusters. */
  readonly started: Set<DrillCluster>;
  readonly onProgress: (message: string) => void;
}

/**
 * The number of clusters that run concurrently on each core. A cluster uses only a few percent of a
 * core, so heartbeats are still sent on time.
 */
const clustersPerCore = 4;
/**
 * The timeout of a client request, in election timeouts. It is long enough for a request to wait
 * for an election to finish.
 */
const clientTimeouts = 4;
/**
 * The maximum number of runs on one cluster. It keeps the logs short enough to validate quickly.
 */
const runsPerCluster = 20;

/** Runs each task `options.runs` times. Returns one result per cluster, in order of completion. */
export async function runFaultDrillsOnClusters(
  tasks: readonly DrillFaultAndSettings[],
  options: DrillClusterOptions,
): Promise<readonly DrillClusterRunResults[]> {
  const { runs: runsPerTask, onProgress } = options;
  const concurrency = clustersPerCore * availableParallelism();
  const batchSize = Math.min(runsPerCluster, Math.ceil((runsPerTask * tasks.length) / concurrency));
  const batches = tasks.flatMap((task) =>
    Array.from({ length: Math.ceil(runsPerTask / batchSize) }, (_, i) => ({
      task,
      count: Math.min(batchSize, runsPerTask - i * batchSize),
    })),
  );
  const results: DrillClusterRunResults[] = [];
  let runsDone = 0;
  const runBatches = async (): Promise<void> => {
    for (let next = batches.shift(); next !== undefined; next = batches.shift()) {
      const { task, count } = next;
      const cluster = await createDrillCluster(
        options.program,
        task.settings,
        options.usesNamespaces,
      );
      options.started.add(cluster);
      for (const name of drillMemberNames) cluster.start(name);
      const timeoutMs = clientTimeouts * task.settings.electionMs;
      const clients = options.hasClients ? startDrillClients(cluster.socketOf, timeoutMs) : null;
      const runs: DrillRunMeasurements[] = [];
      while (runs.length < count) {
        runs.push(await injectFaultAndMeasureRecovery(task.fault, cluster, task.settings));
        runsDone += 1;
        onProgress(`${runsDone} of ${runsPerTask * tasks.length} runs done`);
      }
      const history = (await clients?.stop()) ?? [];
      await cluster.stop();
      results.push({ task, runs, cluster, history });
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runBatches));
  return results;
}
