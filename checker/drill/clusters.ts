/** Distributes the runs of a drill over several concurrent clusters. */

import { availableParallelism } from "node:os";

import type { DrillRunMeasurements } from "../../traces/schema/drill.ts";
import { startClients } from "./clients.ts";
import type { ClientOperation } from "./clients.ts";
import type { DrillFault } from "./faults.ts";
import { drillMemberNames } from "./network.ts";
import { runFault } from "./nemesis.ts";
import { createDrillCluster } from "./servers.ts";
import type { DrillCluster, EtcdBinary, ServerSettings } from "./servers.ts";

/** A fault and the server settings to test it with. It becomes one row of the report. */
export interface DrillTask {
  readonly fault: DrillFault;
  readonly setting: ServerSettings;
}

/** The runs of one cluster. Its log files exist until the cluster is closed. */
export interface DrillTaskResult {
  readonly task: DrillTask;
  readonly runs: readonly DrillRunMeasurements[];
  readonly cluster: DrillCluster;
  /** The client history, which is empty if there were no clients. */
  readonly history: readonly ClientOperation[];
}

export interface DrillClusterOptions {
  readonly program: EtcdBinary;
  /** The number of runs per task. */
  readonly runs: number;
  readonly usesNamespaces: boolean;
  readonly hasClients: boolean;
  /** All clusters that were started; the caller closes them. */
  readonly started: Set<DrillCluster>;
  readonly onProgress: (what: string) => void;
}

/** A cluster uses a few percent of a core. This leaves enough headroom for timely heartbeats. */
const clustersPerCore = 4;
/** The request timeout, in election timeouts. It is longer than an election. */
const clientTimeouts = 4;
/** This limits the length of the logs, and so the time that validation takes. */
const runsPerCluster = 20;

export async function runDrillTasks(
  rows: readonly DrillTask[],
  options: DrillClusterOptions,
): Promise<readonly DrillTaskResult[]> {
  const { runs: wanted, onProgress } = options;
  const clustersAtOnce = clustersPerCore * availableParallelism();
  const batchSize = Math.min(runsPerCluster, Math.ceil((wanted * rows.length) / clustersAtOnce));
  const waiting = rows.flatMap((asked) =>
    Array.from({ length: Math.ceil(wanted / batchSize) }, (_, i) => ({
      asked,
      count: Math.min(batchSize, wanted - i * batchSize),
    })),
  );
  const done: DrillTaskResult[] = [];
  let runsDone = 0;
  const serve = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const { asked, count } = next;
      const cluster = await createDrillCluster(
        options.program,
        asked.setting,
        options.usesNamespaces,
      );
      options.started.add(cluster);
      for (const name of drillMemberNames) cluster.start(name);
      const timeoutMs = clientTimeouts * asked.setting.electionMs;
      const clients = options.hasClients ? startClients(cluster.socketOf, timeoutMs) : null;
      const runs: DrillRunMeasurements[] = [];
      while (runs.length < count) {
        runs.push(await runFault(asked.fault, cluster, asked.setting));
        runsDone += 1;
        onProgress(`${runsDone} of ${wanted * rows.length} runs done`);
      }
      const history = (await clients?.stop()) ?? [];
      await cluster.stop();
      done.push({ task: asked, runs, cluster, history });
    }
  };
  await Promise.all(Array.from({ length: clustersAtOnce }, serve));
  return done;
}
