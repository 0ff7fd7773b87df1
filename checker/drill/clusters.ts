/** Gets the runs of a drill done: several in the life of each cluster, and several clusters at once. */

import { availableParallelism } from "node:os";

import type { DrillRun } from "../../traces/schema/drill.ts";
import { startClients } from "./clients.ts";
import type { ClientOperation } from "./clients.ts";
import type { DrillFault } from "./faults.ts";
import { drillMemberNames } from "./network.ts";
import { runFault } from "./nemesis.ts";
import { createDrillCluster } from "./servers.ts";
import type { DrillCluster, EtcdBinary, ServerSettings } from "./servers.ts";

/** What all clusters of a row do. */
export interface DrillTask {
  readonly fault: DrillFault;
  readonly setting: ServerSettings;
}

/** What one cluster did. Its logs are there until it is closed. */
export interface DrillTaskResult {
  readonly asked: DrillTask;
  readonly runs: readonly DrillRun[];
  readonly cluster: DrillCluster;
  /** What its clients did; without clients nothing. */
  readonly history: readonly ClientOperation[];
}

export interface DrillClusterOptions {
  readonly program: EtcdBinary;
  /** For each row. */
  readonly runs: number;
  readonly hasMachines: boolean;
  readonly hasClients: boolean;
  /** All clusters that were started; the caller closes them. */
  readonly started: Set<DrillCluster>;
  readonly say: (what: string) => void;
}

/** Three servers take a few percent of a core, but they must never wait for it. */
const clustersPerCore = 4;
/** Clients wait longer than an election takes. */
const clientTimeouts = 4;
/** Longer logs take long to judge. */
const runsPerCluster = 20;

export async function runDrillTasks(
  rows: readonly DrillTask[],
  options: DrillClusterOptions,
): Promise<readonly DrillTaskResult[]> {
  const { runs: wanted, say } = options;
  const clustersAtOnce = clustersPerCore * availableParallelism();
  const most = Math.min(runsPerCluster, Math.ceil((wanted * rows.length) / clustersAtOnce));
  const waiting = rows.flatMap((asked) =>
    Array.from({ length: Math.ceil(wanted / most) }, (_, at) => ({
      asked,
      count: Math.min(most, wanted - at * most),
    })),
  );
  const done: DrillTaskResult[] = [];
  let runsDone = 0;
  const serve = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const { asked, count } = next;
      const cluster = await createDrillCluster(options.program, asked.setting, options.hasMachines);
      options.started.add(cluster);
      for (const name of drillMemberNames) cluster.start(name);
      const timeoutMs = clientTimeouts * asked.setting.electionMs;
      const clients = options.hasClients ? startClients(cluster.socketOf, timeoutMs) : null;
      const runs: DrillRun[] = [];
      while (runs.length < count) {
        runs.push(await runFault(asked.fault, cluster, asked.setting));
        runsDone += 1;
        say(`${runsDone} of ${wanted * rows.length} runs done`);
      }
      const history = (await clients?.stop()) ?? [];
      await cluster.stop();
      done.push({ asked, runs, cluster, history });
    }
  };
  await Promise.all(Array.from({ length: clustersAtOnce }, serve));
  return done;
}
