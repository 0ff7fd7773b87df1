/** `quorate drill --fault late-acknowledgements`: do these servers have the stale read of etcd#20418? */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { resolveVariant } from "../check/setup.ts";
import { formatClientHistory, countStaleReads } from "../drill/clients.ts";
import type { ClientOperation } from "../drill/clients.ts";
import {
  runLateAcknowledgementFault,
  createMessageDelayer,
} from "../drill/late-acknowledgements.ts";
import { drillMemberNames } from "../drill/network.ts";
import { createDrillCluster } from "../drill/servers.ts";
import type { DrillCluster, EtcdBinary, ServerSettings } from "../drill/servers.ts";

interface Options {
  readonly runs: number;
  /** The folder for what clients did. */
  readonly out?: string | undefined;
  readonly say: (text: string) => void;
  /** The clusters that run; the caller closes them. */
  readonly started: Set<DrillCluster>;
}

export interface StaleReadDrillResult {
  readonly text: string;
  readonly stale: number;
}

/** One cluster after another, as each must be alone with its clock. */
export async function runStaleReadDrill(
  program: EtcdBinary,
  setting: ServerSettings,
  options: Options,
): Promise<StaleReadDrillResult> {
  const { runs, out, say, started } = options;
  const histories: (readonly ClientOperation[])[] = [];
  while (histories.length < runs) {
    const late = createMessageDelayer();
    const cluster = await createDrillCluster(program, setting, false, late.gate);
    started.add(cluster);
    for (const name of drillMemberNames) cluster.start(name);
    histories.push(await runLateAcknowledgementFault(cluster, late, setting));
    await cluster.stop();
    say(`${histories.length} of ${runs} runs done`);
    cluster.close();
    started.delete(cluster);
    const history = histories.at(-1) ?? [];
    if (out === undefined) continue;
    mkdirSync(out, { recursive: true });
    writeFileSync(
      join(out, `late-acknowledgements-${histories.length}.jsonl`),
      formatClientHistory(history, false),
    );
  }
  const stale = histories.filter((history) => countStaleReads([history], false).stale > 0);
  return { stale: stale.length, text: told(program, runs, stale).join("\n") };
}

type Histories = readonly (readonly ClientOperation[])[];

function told({ version }: EtcdBinary, runs: number, stale: Histories): readonly string[] {
  const isKnown = resolveVariant(version).rules.repeatedRead === "sameId";
  const model = isKnown
    ? `The model has this bug too: quorate check etcd-${version} --property LinearizableReads`
    : "By the model this version cannot do so.";
  const [history = []] = stale;
  return [
    `In ${stale.length} of ${runs} runs a linearizable read of etcd ${version} returned stale data.`,
    model,
    ...(history.length === 0 ? [] : ["", ...history.map(lineOf)]),
  ];
}

function lineOf({ process, type, f, value, time, member }: ClientOperation): string {
  const seconds = `${(time / 1e9).toFixed(2)} s`.padStart(8);
  const done = f === "read" ? `reads ${value ?? "nothing"}` : `has written ${value}`;
  const asks = `asks ${member} to ${f}${f === "write" ? ` ${value}` : ""}`;
  const says = type === "invoke" ? asks : type === "ok" ? done : "gets no answer";
  return `${seconds}  client ${process} ${says}`;
}
