/**
 * Reproduces the model's shortest counterexample for etcd#20418 on real servers. No message is
 * forged, lost or reordered: messages to the leader are delayed, and the leader is paused.
 */

import { setTimeout as sleep } from "node:timers/promises";

import { createOperationRecorder } from "./clients.ts";
import type { ClientOperation } from "./clients.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";
import { waitForStableLeader, waitUntil } from "./nemesis.ts";
import type { TrafficInterceptor } from "./proxy.ts";
import type { DrillCluster, ServerSettings } from "./servers.ts";

/** Long enough for exactly one retry of the ReadIndex request (`readIndexRetryTime`). */
const retryWaitMs = 750;
/** Long enough for a server to pass a client's read to Raft. */
const readWaitMs = 30;
/** Long enough for the leader to process the released messages. */
const deliveryWaitMs = 150;

interface HeldMessage {
  readonly atMs: number;
  readonly from: string;
  readonly send: () => void;
}

/** Holds back messages to the leader, preserving their order. */
export interface MessageDelayer {
  readonly gate: TrafficInterceptor;
  /** Starts to hold back messages after `first` has forwarded a ReadIndex request. */
  readonly delay: (
    first: DrillMemberName,
    leader: DrillMemberName,
    leaderId: string | null,
  ) => void;
  readonly isBegun: () => boolean;
  /** Releases the messages that `from` sent up to `untilMs`. */
  readonly release: (from: DrillMemberName, untilMs: number) => void;
  /** Releases all messages and stops delaying. */
  readonly end: () => void;
}

export function createMessageDelayer(): MessageDelayer {
  let waiting: readonly HeldMessage[] = [];
  let isBegun = false;
  let late: (from: string, toId: string | null, bytes: Buffer) => boolean = () => false;
  const sent = (which: (message: HeldMessage) => boolean): void => {
    const free = waiting.filter(which);
    waiting = waiting.filter((message) => !free.includes(message));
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
    release: (from, untilMs) => sent((message) => message.from === from && message.atMs <= untilMs),
    end: () => {
      late = () => false;
      sent(() => true);
    },
  };
}

/** Detects a MsgReadIndex in a stream: an 8-byte length, then the protobuf fields type and to. */
function hasReadIndex(bytes: Buffer): boolean {
  const start = Buffer.from([0x08, 15, 0x10]);
  for (let at = bytes.indexOf(start); at !== -1; at = bytes.indexOf(start, at + 1)) {
    if (at >= 8 && bytes.readBigUInt64BE(at - 8) < maxReadIndexBytes) return true;
  }
  return false;
}

/** An upper bound on the size of a MsgReadIndex, which is a few dozen bytes. */
const maxReadIndexBytes = 1024n;

/** Runs the fault once and returns the client history. */
export async function runLateAcknowledgementFault(
  cluster: DrillCluster,
  late: MessageDelayer,
  setting: ServerSettings,
): Promise<readonly ClientOperation[]> {
  const { history, perform } = createOperationRecorder(cluster.socketOf, 6 * setting.electionMs);
  let process = 0;
  const invoke = (f: ClientOperation["f"], member: DrillMemberName): Promise<ClientOperation> =>
    perform({ process: process++, f, member, isSerializable: false });
  const old = await waitForStableLeader(cluster, setting);
  const first = drillMemberNames.find((name) => name !== old) ?? "mn-0";
  await invoke("write", old);
  late.delay(first, old, cluster.idOf(old));
  const early = invoke("read", first);
  await waitUntil(cluster, setting, `${first} to ask its leader for a read`, late.isBegun);
  await sleep(retryWaitMs);
  const pausedAtMs = performance.now();
  cluster.setPaused(old, true);
  const leaderNow = (): DrillMemberName | undefined =>
    cluster.raftLines.findLast(({ line }) => line.kind === "becameLeader")?.member;
  await waitUntil(cluster, setting, "another leader", () => leaderNow() !== old);
  while ((await invoke("write", leaderNow() ?? first)).type !== "ok") await sleep(readWaitMs);
  cluster.setPaused(old, false);
  const read = invoke("read", old);
  await sleep(readWaitMs);
  late.release(first, pausedAtMs);
  await sleep(deliveryWaitMs);
  late.end();
  await Promise.all([read, early]);
  return history;
}
