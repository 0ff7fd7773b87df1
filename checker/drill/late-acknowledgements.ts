/**
 * Reproduces etcd#20418, a stale read caused by late heartbeat responses, on real servers by
 * following the model's shortest counterexample. No message is forged, lost or reordered. The only
 * faults are delaying messages to the leader and pausing the leader.
 */

import { setTimeout as sleep } from "node:timers/promises";

import { createClientHistoryRecorder } from "./clients.ts";
import type { ClientHistoryEntry } from "./clients.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";
import { waitForStableLeader, waitForClusterCondition } from "./nemesis.ts";
import type { TrafficInterceptor } from "./proxy.ts";
import type { DrillCluster, EtcdServerSettings } from "./servers.ts";

/**
 * How long to wait so that etcd retries the ReadIndex request exactly once (see
 * `readIndexRetryTime` in etcd).
 */
const retryWaitMs = 750;
/** How long to wait for a server to pass a client's read to Raft. */
const readWaitMs = 30;
/** How long to wait for the old leader to process the released messages. */
const deliveryWaitMs = 150;

interface HeldMessage {
  readonly atMs: number;
  readonly from: string;
  readonly send: () => void;
}

/** Holds back messages to the leader, preserving their order. */
interface MessageDelayer {
  readonly intercept: TrafficInterceptor;
  /** Starts to hold back messages once `reader` has forwarded a ReadIndex request. */
  readonly delay: (
    reader: DrillMemberName,
    leader: DrillMemberName,
    leaderId: string | null,
  ) => void;
  readonly isDelaying: () => boolean;
  /** Releases the messages that `from` sent up to `untilMs`. */
  readonly release: (from: DrillMemberName, untilMs: number) => void;
  /** Releases all messages and stops delaying. */
  readonly end: () => void;
}

export function createDrillMessageDelayer(): MessageDelayer {
  let held: readonly HeldMessage[] = [];
  let isDelaying = false;
  let shouldHold: (from: string, toId: string | null, bytes: Buffer) => boolean = () => false;
  const releaseWhere = (predicate: (message: HeldMessage) => boolean): void => {
    const released = held.filter(predicate);
    held = held.filter((message) => !released.includes(message));
    for (const { send } of released) send();
  };
  return {
    intercept: (from, toId, bytes, send) => {
      if (shouldHold(from, toId, bytes)) held = [...held, { atMs: performance.now(), from, send }];
      else send();
    },
    delay: (reader, leader, leaderId) => {
      isDelaying = false;
      shouldHold = (from, toId, bytes) => {
        if (toId !== leaderId || from === leader) return false;
        if (isDelaying) return true;
        isDelaying = from === reader && hasReadIndex(bytes);
        return false;
      };
    },
    isDelaying: () => isDelaying,
    release: (from, untilMs) =>
      releaseWhere((message) => message.from === from && message.atMs <= untilMs),
    end: () => {
      shouldHold = () => false;
      releaseWhere(() => true);
    },
  };
}

/**
 * Returns whether a chunk of a Raft stream contains a MsgReadIndex. Such a message starts with an
 * 8-byte length, followed by the protobuf fields `type` and `to`.
 */
function hasReadIndex(bytes: Buffer): boolean {
  const signature = Buffer.from([0x08, 15, 0x10]);
  for (
    let offset = bytes.indexOf(signature);
    offset !== -1;
    offset = bytes.indexOf(signature, offset + 1)
  ) {
    if (offset >= 8 && bytes.readBigUInt64BE(offset - 8) < maxReadIndexBytes) return true;
  }
  return false;
}

/** An upper bound on the size of a MsgReadIndex, which is a few dozen bytes. */
const maxReadIndexBytes = 1024n;

/** Makes one attempt to provoke the stale read of etcd#20418, and returns the client history. */
export async function attemptStaleReadOnCluster(
  cluster: DrillCluster,
  delayer: MessageDelayer,
  settings: EtcdServerSettings,
): Promise<readonly ClientHistoryEntry[]> {
  const { history, perform } = createClientHistoryRecorder(
    cluster.socketOf,
    6 * settings.electionMs,
  );
  let process = 0;
  const invoke = (
    f: ClientHistoryEntry["f"],
    member: DrillMemberName,
  ): Promise<ClientHistoryEntry> =>
    perform({ process: process++, f, member, isSerializable: false });
  const oldLeader = await waitForStableLeader(cluster, settings);
  const reader = drillMemberNames.find((name) => name !== oldLeader) ?? "mn-0";
  await invoke("write", oldLeader);
  delayer.delay(reader, oldLeader, cluster.idOf(oldLeader));
  const earlyRead = invoke("read", reader);
  await waitForClusterCondition(
    cluster,
    settings,
    `${reader} to send a ReadIndex request`,
    delayer.isDelaying,
  );
  await sleep(retryWaitMs);
  const pausedAtMs = performance.now();
  cluster.setPaused(oldLeader, true);
  const currentLeader = (): DrillMemberName | undefined =>
    cluster.raftLines.findLast(({ line }) => line.kind === "becameLeader")?.member;
  await waitForClusterCondition(
    cluster,
    settings,
    "another leader",
    () => currentLeader() !== oldLeader,
  );
  while ((await invoke("write", currentLeader() ?? reader)).type !== "ok") await sleep(readWaitMs);
  cluster.setPaused(oldLeader, false);
  const read = invoke("read", oldLeader);
  await sleep(readWaitMs);
  delayer.release(reader, pausedAtMs);
  await sleep(deliveryWaitMs);
  delayer.end();
  await Promise.all([read, earlyRead]);
  return history;
}
