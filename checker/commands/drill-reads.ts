/**
 * `quorate drill --fault late-acknowledgements`: tests servers for the stale read of etcd#20418.
 */

import { resolveVariant } from "../check/setup.ts";
import { countClientOperationOutcomes, countStaleReads } from "../drill/clients.ts";
import type { ClientHistoryEntry } from "../drill/clients.ts";
import {
  attemptStaleReadOnCluster,
  createDrillMessageDelayer,
} from "../drill/late-acknowledgements.ts";
import { drillMemberNames } from "../drill/network.ts";
import { createDrillCluster } from "../drill/servers.ts";
import type { DrillCluster, EtcdBinary, EtcdServerSettings } from "../drill/servers.ts";
import { UsageError } from "../usage-error.ts";

interface StaleReadDrillOptions {
  readonly runs: number;
  readonly onProgress: (text: string) => void;
  /**
   * The set in which running clusters are registered, so that the caller can close them if the
   * drill fails or is interrupted.
   */
  readonly started: Set<DrillCluster>;
}

export interface StaleReadDrillResult {
  readonly text: string;
  /**
   * The exit code: 1 if a read was stale, 3 if the drill was inconclusive because no write
   * succeeded in any run, and 0 otherwise.
   */
  readonly exitCode: number;
  readonly histories: readonly (readonly ClientHistoryEntry[])[];
}

/**
 * Tries to trigger a stale read on `runs` clusters and summarizes the results. The clusters run
 * sequentially, because the bug is sensitive to timing.
 */
export async function runStaleReadDrill(
  program: EtcdBinary,
  setting: EtcdServerSettings,
  options: StaleReadDrillOptions,
): Promise<StaleReadDrillResult> {
  const { runs, onProgress, started } = options;
  const histories: (readonly ClientHistoryEntry[])[] = [];
  while (histories.length < runs) {
    const delayer = createDrillMessageDelayer();
    const cluster = await createDrillCluster(program, setting, false, delayer.intercept);
    started.add(cluster);
    for (const name of drillMemberNames) cluster.start(name);
    histories.push(await attemptStaleReadOnCluster(cluster, delayer, setting));
    await cluster.stop();
    onProgress(`${histories.length} of ${runs} runs done`);
    cluster.close();
    started.delete(cluster);
  }
  return summarizeStaleReadDrill(program.version, setting.preVote, histories);
}

/**
 * Reports how many of the runs' client histories contain a stale read, and includes the first such
 * history.
 */
export function summarizeStaleReadDrill(
  version: string,
  preVote: boolean,
  histories: StaleReadDrillResult["histories"],
): StaleReadDrillResult {
  const stale = histories.filter((history) => countStaleReads([history], false).stale > 0);
  const withoutWrite = histories.filter(
    (history) => countClientOperationOutcomes(history).writes === 0,
  ).length;
  const lines = [
    `In ${stale.length} of ${histories.length} runs, a linearizable read from etcd ${version} returned stale data ` +
      `(PreVote ${preVote ? "on" : "off"}).`,
    describeModel(version),
  ];
  if (withoutWrite > 0)
    lines.push(`Inconclusive: no write succeeded in ${withoutWrite} of these runs.`);
  let exitCode = withoutWrite === histories.length ? 3 : 0;
  if (stale[0] !== undefined) {
    lines.push("", ...stale[0].map(formatOperation));
    exitCode = 1;
  }
  return { text: lines.join("\n"), exitCode, histories };
}

function describeModel(version: string): string {
  try {
    return resolveVariant(version).rules.repeatedRead === "sameId"
      ? `This release retries a read with the same ID (etcd#20418). To check it in the model, run:\n    quorate check etcd-${version} --property LinearizableReads`
      : "This release is not known to have the stale read bug (etcd#20418).";
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return `There is no model of etcd ${version} to compare with.`;
  }
}

function formatOperation({ process, type, f, value, time, member }: ClientHistoryEntry): string {
  const seconds = `${(time / 1e9).toFixed(2)} s`.padStart(8);
  const completion = f === "read" ? `reads ${value ?? "nothing"}` : `wrote ${value}`;
  const invocation = `asks ${member} to ${f}${f === "write" ? ` ${value}` : ""}`;
  const text = type === "invoke" ? invocation : type === "ok" ? completion : "gets no response";
  return `${seconds}  client ${process} ${text}`;
}
