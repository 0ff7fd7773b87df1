/**
 * Clients that write one key and read it at every member while a drill goes on. etcd answers with revisions,
 * so two operations prove a stale read: somebody had been told a later revision before it was asked.
 */

import { request } from "node:http";

import type { DrillRow, ReadStatistics } from "../../traces/schema/drill.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";

/** With Jepsen's fields first. An operation has an entry when it is invoked, and one when it ends. */
export interface ClientOperation {
  readonly process: number;
  /** "info": nobody knows whether the write was done. */
  readonly type: "invoke" | "ok" | "fail" | "info";
  readonly f: "read" | "write";
  readonly value: number | null;
  /** ns */
  readonly time: number;
  readonly member: DrillMemberName;
  /** A serializable read is answered by the member alone. */
  readonly isSerializable: boolean;
  /** Of the key, once it is known; 0: it was never written. */
  readonly revision: number | null;
}

type Question = Pick<ClientOperation, "process" | "f" | "member" | "isSerializable">;

export interface OperationRecorder {
  readonly history: readonly ClientOperation[];
  /** Asks a server, and returns how the operation ended. */
  readonly ask: (question: Question) => Promise<ClientOperation>;
}

export function createOperationRecorder(
  socketOf: (member: DrillMemberName) => string,
  timeoutMs: number,
): OperationRecorder {
  const history: ClientOperation[] = [];
  const beganMs = performance.now();
  let written = 0;
  const noted = (operation: Omit<ClientOperation, "time">): ClientOperation => {
    const { process, type, f, value, ...more } = operation;
    const time = Math.round((performance.now() - beganMs) * 1e6);
    const made = { process, type, f, value, time, ...more };
    history.push(made);
    return made;
  };
  return {
    history,
    ask: async (question) => {
      const { f, member, isSerializable } = question;
      const value = f === "write" ? (written += 1) : null;
      noted({ ...question, type: "invoke", value, revision: null });
      const found = await asked(socketOf(member), { value, isSerializable }, timeoutMs);
      const type = found !== null ? "ok" : f === "read" ? "fail" : "info";
      return noted({ ...question, type, value, revision: null, ...found });
    },
  };
}

/** Clients at the servers with these sockets, until they are stopped. */
export function startClients(
  socketOf: (member: DrillMemberName) => string,
  timeoutMs: number,
): { readonly stop: () => Promise<readonly ClientOperation[]> } {
  const { history, ask } = createOperationRecorder(socketOf, timeoutMs);
  let [isOver, processes] = [false, 0];
  const client = async (
    member: DrillMemberName,
    f: ClientOperation["f"],
    isSerializable: boolean,
  ): Promise<void> => {
    let process = processes++;
    while (!isOver) {
      const { type } = await ask({ process, f, member, isSerializable });
      // In Jepsen's histories nothing follows an operation whose end is unknown.
      if (type === "info") process = processes++;
      await new Promise((over) => setTimeout(over, pauseMs));
    }
  };
  const all = drillMemberNames.flatMap((member) => [
    client(member, "write", false),
    client(member, "read", false),
    client(member, "read", true),
  ]);
  return {
    stop: async () => {
      isOver = true;
      await Promise.all(all);
      return history;
    },
  };
}

const pauseMs = 20;
const key = btoa("read-and-written");

interface Found {
  readonly value: number | null;
  readonly revision: number;
}

/** null: the request failed, or got no answer in time. */
function asked(
  socketPath: string,
  { value, isSerializable }: { readonly value: number | null; readonly isSerializable: boolean },
  timeoutMs: number,
): Promise<Found | null> {
  const isRead = value === null;
  const body = isRead ? { key, serializable: isSerializable } : { key, value: btoa(String(value)) };
  return new Promise((done) => {
    const sent = request(
      { socketPath, path: isRead ? "/v3/kv/range" : "/v3/kv/put", method: "POST" },
      (answer) => {
        let text = "";
        answer.setEncoding("utf8").on("data", (part: string) => (text += part));
        answer.on("error", () => done(null));
        answer.on("end", () => done(answer.statusCode === 200 ? foundIn(text, value) : null));
      },
    );
    const late = setTimeout(() => sent.destroy(), timeoutMs);
    sent.on("close", () => clearTimeout(late));
    sent.on("error", () => done(null));
    sent.end(JSON.stringify(body));
  });
}

/** Numbers of 64 bits are texts in etcd's JSON. */
interface Answer {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly { readonly mod_revision: string; readonly value: string }[];
}

function foundIn(text: string, written: number | null): Found | null {
  const { header, kvs: [entry] = [] } = JSON.parse(text) as Answer;
  if (written !== null) return { value: written, revision: Number(header?.revision) };
  if (entry === undefined) return { value: null, revision: 0 };
  return { value: Number(atob(entry.value)), revision: Number(entry.mod_revision) };
}

/** The reads of one kind in several histories, and how many are proved stale. */
export function countStaleReads(
  histories: readonly (readonly ClientOperation[])[],
  isSerializable: boolean,
): ReadStatistics {
  const all = histories.map((history) => readsSeen(history, isSerializable));
  const sum = (of: (one: ReadStatistics) => number): number =>
    all.reduce((so, one) => so + of(one), 0);
  return {
    reads: sum(({ reads }) => reads),
    stale: sum(({ stale }) => stale),
    behindMs: Math.max(0, ...all.map(({ behindMs }) => behindMs)),
  };
}

function readsSeen(history: readonly ClientOperation[], isSerializable: boolean): ReadStatistics {
  /** What clients had been told, each time that it was news: ascending in both. */
  const news: { readonly time: number; readonly revision: number }[] = [];
  const askedAt = new Map<number, number>();
  let [reads, stale, behindMs] = [0, 0, 0];
  for (const { process, type, f, time, revision, ...one } of history) {
    if (type === "invoke") askedAt.set(process, time);
    if (type !== "ok" || revision === null) continue;
    if (f === "read" && one.isSerializable === isSerializable) {
      const asked = askedAt.get(process) ?? time;
      const newer = news.find((told) => told.revision > revision);
      reads += 1;
      if (newer !== undefined && newer.time < asked) {
        stale += 1;
        behindMs = Math.max(behindMs, (asked - newer.time) / 1e6);
      }
    }
    if (revision > (news.at(-1)?.revision ?? 0)) news.push({ time, revision });
  }
  return { reads, stale, behindMs: Math.round(behindMs) };
}

/** As Knossos, Elle or Porcupine can read it: all writes, and the reads of one kind. */
export const formatClientHistory = (
  history: readonly ClientOperation[],
  isSerializable: boolean,
): string =>
  history
    .filter(({ f, isSerializable: isOther }) => f === "write" || isOther === isSerializable)
    .map((one) => `${JSON.stringify(one)}\n`)
    .join("");

/** Counts the acknowledged writes, and the operations that were refused or timed out. */
export function countOperations(history: readonly ClientOperation[]): {
  writes: number;
  failedWrites: number;
  failedReads: number;
} {
  const count = (f: ClientOperation["f"], type: ClientOperation["type"]): number =>
    history.filter((operation) => operation.f === f && operation.type === type).length;
  return {
    writes: count("write", "ok"),
    failedWrites: count("write", "info"),
    failedReads: count("read", "fail"),
  };
}

/** Without a successful write and a successful read, no read can be shown to be stale. */
export const hasInconclusiveClients = ({ clients }: Pick<DrillRow, "clients">): boolean =>
  clients?.linearizable.stale === 0 && (clients.writes === 0 || clients.linearizable.reads === 0);
