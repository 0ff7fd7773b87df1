/**
 * The shortest way to a stale read that the model finds (etcd#20418), on real servers. Nothing is forged,
 * lost or reordered: what the followers send to the leader is late, and the leader is paused for a while.
 */

import { setTimeout as sleep } from "node:timers/promises";

import { createOperationRecorder } from "./clients.ts";
import type { ClientOperation } from "./clients.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";
import { waitForStableLeader, waitUntil } from "./nemesis.ts";
import type { TrafficInterceptor } from "./proxy.ts";
import type { DrillCluster, ServerSettings } from "./servers.ts";

/** A server asks its leader again after that time (`readIndexRetryTime`), here once. */
const untilAskedAgainMs = 750;
/** Enough for a server to pass a client's read on to raft. */
const untilReadMs = 30;
/** Enough for the leader to take what was late. */
const untilTakenMs = 150;

interface Waiting {
  readonly atMs: number;
  readonly from: string;
  readonly send: () => void;
}

/** What some members send to one other may wait, in order. */
export interface MessageDelayer {
  readonly gate: TrafficInterceptor;
  /** From the first request to read on that `first` passes on to the leader. */
  readonly delay: (
    first: DrillMemberName,
    leader: DrillMemberName,
    leaderId: string | null,
  ) => void;
  readonly isBegun: () => boolean;
  /** Lets go what one member had sent by then. */
  readonly release: (from: DrillMemberName, untilMs: number) => void;
  /** Lets go all, and delays nothing any more. */
  readonly end: () => void;
}

export function createMessageDelayer(): MessageDelayer {
  let waiting: readonly Waiting[] = [];
  let isBegun = false;
  let late: (from: string, toId: string | null, bytes: Buffer) => boolean = () => false;
  const sent = (which: (one: Waiting) => boolean): void => {
    const free = waiting.filter(which);
    waiting = waiting.filter((one) => !free.includes(one));
    for (const { send } of free) send();
  };
  return {
    gate: (from, toId, bytes, send) => {
      if (late(from, toId, bytes)) waiting = [...waiting, { atMs: performance.now(), from, send }];
      else send();
    },
    delay: (first, leader, leaderId) => {
      isBegun = false;
      late = (from, toId, bytes) => {
        if (toId !== leaderId || from === leader) return false;
        if (isBegun) return true;
        isBegun = from === first && hasReadIndex(bytes);
        return false;
      };
    },
    isBegun: () => isBegun,
    release: (from, untilMs) => sent((one) => one.from === from && one.atMs <= untilMs),
    end: () => {
      late = () => false;
      sent(() => true);
    },
  };
}

/** A message follows its length, in eight bytes. Its first fields are its type and its receiver. */
function hasReadIndex(bytes: Buffer): boolean {
  const start = Buffer.from([0x08, 15, 0x10]);
  for (let at = bytes.indexOf(start); at !== -1; at = bytes.indexOf(start, at + 1)) {
    if (at >= 8 && bytes.readBigUInt64BE(at - 8) < longest) return true;
  }
  return false;
}

/** A request to read is a few dozen bytes. */
const longest = 1024n;

/** What clients saw, in order. */
export async function runLateAcknowledgementFault(
  cluster: DrillCluster,
  late: MessageDelayer,
  setting: ServerSettings,
): Promise<readonly ClientOperation[]> {
  const { history, ask } = createOperationRecorder(cluster.socketOf, 6 * setting.electionMs);
  let process = 0;
  const asked = (f: ClientOperation["f"], member: DrillMemberName): Promise<ClientOperation> =>
    ask({ process: process++, f, member, isSerializable: false });
  const old = await waitForStableLeader(cluster, setting);
  const first = drillMemberNames.find((name) => name !== old) ?? "mn-0";
  await asked("write", old);
  late.delay(first, old, cluster.idOf(old));
  const early = asked("read", first);
  await waitUntil(cluster, setting, `${first} to ask its leader for a read`, late.isBegun);
  await sleep(untilAskedAgainMs);
  const stoodMs = performance.now();
  cluster.setPaused(old, true);
  const leaderNow = (): DrillMemberName | undefined =>
    cluster.heard.findLast(({ line }) => line.kind === "becameLeader")?.member;
  await waitUntil(cluster, setting, "another leader", () => leaderNow() !== old);
  while ((await asked("write", leaderNow() ?? first)).type !== "ok") await sleep(untilReadMs);
  cluster.setPaused(old, false);
  const read = asked("read", old);
  await sleep(untilReadMs);
  late.release(first, stoodMs);
  await sleep(untilTakenMs);
  late.end();
  await Promise.all([read, early]);
  return history;
}
