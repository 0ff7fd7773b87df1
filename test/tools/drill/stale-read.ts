/**
 * Reproduces etcd#20418, a stale read caused by late heartbeat responses, on real servers by
 * following the model's shortest counterexample. No message is forged, lost or reordered. The only
 * faults are delaying messages to the leader and pausing the leader.
 */

import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { validateHistories } from "#checker/api.ts";
import { loggingMemberIdOf } from "#traces/format/raft-lines.ts";
import {
  EtcdCluster,
  memberNames,
  peerSocketName,
  type EtcdServerSettings,
  type MemberName,
  type ObservedLine,
} from "./cluster.ts";
import { startPeerProxy, type PeerProxy } from "./proxy.ts";

/**
 * How long to wait so that etcd retries the ReadIndex request exactly once (see
 * `readIndexRetryTime` in etcd).
 */
const retryWaitMs = 750;
/** How long to wait for a server to pass a client's read to Raft. */
const readWaitMs = 30;
/** How long to wait for the old leader to process the released messages. */
const deliveryWaitMs = 150;
/** How long a client waits for a response, in election timeouts. */
const clientTimeouts = 6;
const maxWriteAttempts = 3;

interface HeldMessage {
  readonly atMs: number;
  readonly from: string;
  readonly send: () => void;
}

/** Holds back messages to the leader, preserving their order. */
interface MessageDelayer {
  /** Forwards or holds back the bytes that `from` streams to the peer with the ID `toId`. */
  readonly intercept: (
    from: MemberName,
    toId: string | null,
    bytes: Buffer,
    send: () => void,
  ) => void;
  /** Starts to hold back messages once `reader` has forwarded a ReadIndex request. */
  readonly delay: (reader: MemberName, leader: MemberName, leaderId: string | null) => void;
  readonly isDelaying: () => boolean;
  /** Releases the messages that `from` sent up to `untilMs`. */
  readonly release: (from: MemberName, untilMs: number) => void;
  /** Releases all messages and stops delaying. */
  readonly end: () => void;
}

export function createMessageDelayer(): MessageDelayer {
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

/**
 * The result of an attempt: "stale" if the clients' history is not linearizable, and otherwise
 * "failed" if the read that began after the key was overwritten returned nothing.
 */
type ReadOutcome = "stale" | "current" | "failed";

/** Starts a cluster of etcd 3.4 or later, and makes one attempt to provoke the stale read. */
export async function attemptStaleRead(settings: EtcdServerSettings): Promise<ReadOutcome> {
  const delayer = createMessageDelayer();
  const proxies = new Map<MemberName, PeerProxy>();
  const cluster = new EtcdCluster(settings, {
    urlsOf: (member) => ({
      listen: `unix://${peerSocketName(member)}`,
      peer: proxies.get(member)!.url,
    }),
    commandOn: (_member, command) => command,
  });
  try {
    for (const member of memberNames) {
      const socketPath = join(cluster.directory, peerSocketName(member));
      const proxy = await startPeerProxy(socketPath, (toId, bytes, send) =>
        delayer.intercept(member, toId, bytes, send),
      );
      proxies.set(member, proxy);
    }
    for (const member of memberNames) cluster.start(member);
    return await followCounterexample(cluster, delayer);
  } finally {
    await cluster.close();
    for (const proxy of proxies.values()) proxy.close();
  }
}

async function followCounterexample(
  cluster: EtcdCluster,
  delayer: MessageDelayer,
): Promise<ReadOutcome> {
  const timeoutMs = clientTimeouts * cluster.settings.electionMs;
  const events: string[] = [];
  /** Records an invocation by a new process, and returns the function that records its result. */
  const invoke = (f: string, argument: string | null) => {
    const process = events.length;
    const record = (type: string, value: string | null): void =>
      void events.push(JSON.stringify({ process, type, f, value }));
    record("invoke", argument);
    return record;
  };
  const write = async (member: MemberName, value: string): Promise<void> => {
    for (let attempt = 0; attempt < maxWriteAttempts; attempt += 1) {
      const complete = invoke("write", value);
      const isAcknowledged = await cluster.write(member, value, timeoutMs);
      complete(isAcknowledged ? "ok" : "info", value);
      if (isAcknowledged) return;
    }
    throw new Error(`${member} did not acknowledge a write`);
  };
  const read = async (member: MemberName): Promise<string | null> => {
    const complete = invoke("read", null);
    const value = await cluster.read(member, timeoutMs);
    complete(value === null ? "fail" : "ok", value);
    return value;
  };
  const findLatestElection = (): ObservedLine =>
    cluster.lines.findLast(({ raft }) => raft?.kind === "becameLeader")!;

  const oldLeader = await cluster.waitForStableLeader();
  const reader = memberNames.find((name) => name !== oldLeader)!;
  await write(oldLeader, "old");
  delayer.delay(reader, oldLeader, loggingMemberIdOf(findLatestElection().raft!));
  const earlyRead = read(reader);
  await cluster.waitFor("a ReadIndex request", () => delayer.isDelaying() || undefined);
  await sleep(retryWaitMs);

  const pausedAtMs = performance.now();
  cluster.setPaused(oldLeader, true);
  const newLeader = await cluster.waitFor("another leader", () => {
    const { member } = findLatestElection();
    return member === oldLeader ? undefined : member;
  });
  await write(newLeader, "new");

  cluster.setPaused(oldLeader, false);
  const lateRead = read(oldLeader);
  await sleep(readWaitMs);
  delayer.release(reader, pausedAtMs);
  await sleep(deliveryWaitMs);
  delayer.end();
  const [value] = await Promise.all([lateRead, earlyRead]);
  const { histories } = await validateHistories([{ name: "drill", text: events.join("\n") }]);
  if (histories[0]!.verdict === "not-linearizable") return "stale";
  return value === null ? "failed" : "current";
}
