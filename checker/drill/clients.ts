/**
 * Clients that write and read one key at every member during a drill. A read is stale if any client
 * had observed a later revision before the read was invoked.
 */

import { request } from "node:http";

import type { DrillConfigurationResult, StaleReadStatistics } from "../../traces/schema/drill.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";

/** An entry of a Jepsen-style history. Each operation has an invocation and a completion. */
export interface ClientOperation {
  readonly process: number;
  /** As in Jepsen, "info" means that the outcome of a write is unknown. */
  readonly type: "invoke" | "ok" | "fail" | "info";
  readonly f: "read" | "write";
  readonly value: number | null;
  /** Nanoseconds since the start of the history. */
  readonly time: number;
  readonly member: DrillMemberName;
  /** A serializable read is served locally, without a quorum. */
  readonly isSerializable: boolean;
  /** The key's revision: 0 if it was never written, null unless the operation succeeded. */
  readonly revision: number | null;
}

type ClientRequest = Pick<ClientOperation, "process" | "f" | "member" | "isSerializable">;

export interface OperationRecorder {
  readonly history: readonly ClientOperation[];
  /** Performs and records an operation. Returns its completion. */
  readonly perform: (question: ClientRequest) => Promise<ClientOperation>;
}

export function createOperationRecorder(
  socketOf: (member: DrillMemberName) => string,
  timeoutMs: number,
): OperationRecorder {
  const history: ClientOperation[] = [];
  const beganMs = performance.now();
  let written = 0;
  const record = (operation: Omit<ClientOperation, "time">): ClientOperation => {
    const { process, type, f, value, ...more } = operation;
    const time = Math.round((performance.now() - beganMs) * 1e6);
    const made = { process, type, f, value, time, ...more };
    history.push(made);
    return made;
  };
  return {
    history,
    perform: async (request) => {
      const { f, member, isSerializable } = request;
      const value = f === "write" ? (written += 1) : null;
      record({ ...request, type: "invoke", value, revision: null });
      const found = await sendRequest(socketOf(member), { value, isSerializable }, timeoutMs);
      const type = found !== null ? "ok" : f === "read" ? "fail" : "info";
      return record({ ...request, type, value, revision: null, ...found });
    },
  };
}

/** Starts a writer and two readers for each member. `stop` returns their combined history. */
export function startClients(
  socketOf: (member: DrillMemberName) => string,
  timeoutMs: number,
): { readonly stop: () => Promise<readonly ClientOperation[]> } {
  const { history, perform } = createOperationRecorder(socketOf, timeoutMs);
  let [isOver, processes] = [false, 0];
  const client = async (
    member: DrillMemberName,
    f: ClientOperation["f"],
    isSerializable: boolean,
  ): Promise<void> => {
    let process = processes++;
    while (!isOver) {
      const { type } = await perform({ process, f, member, isSerializable });
      // Jepsen retires a process after an indeterminate operation.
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

interface KeyState {
  readonly value: number | null;
  readonly revision: number;
}

/** Sends a read or a write. Returns null if it fails or times out. */
function sendRequest(
  socketPath: string,
  { value, isSerializable }: { readonly value: number | null; readonly isSerializable: boolean },
  timeoutMs: number,
): Promise<KeyState | null> {
  const isRead = value === null;
  const body = isRead ? { key, serializable: isSerializable } : { key, value: btoa(String(value)) };
  return new Promise((done) => {
    const sent = request(
      { socketPath, path: isRead ? "/v3/kv/range" : "/v3/kv/put", method: "POST" },
      (answer) => {
        let text = "";
        answer.setEncoding("utf8").on("data", (part: string) => (text += part));
        answer.on("error", () => done(null));
        answer.on("end", () => done(answer.statusCode === 200 ? parseResponse(text, value) : null));
      },
    );
    const late = setTimeout(() => sent.destroy(), timeoutMs);
    sent.on("close", () => clearTimeout(late));
    sent.on("error", () => done(null));
    sent.end(JSON.stringify(body));
  });
}

/** A response of etcd's JSON gateway, which encodes 64-bit integers as strings. */
interface GatewayResponse {
  readonly header?: { readonly revision?: string };
  readonly kvs?: readonly { readonly mod_revision: string; readonly value: string }[];
}

function parseResponse(text: string, written: number | null): KeyState | null {
  const { header, kvs: [entry] = [] } = JSON.parse(text) as GatewayResponse;
  if (written !== null) return { value: written, revision: Number(header?.revision) };
  if (entry === undefined) return { value: null, revision: 0 };
  return { value: Number(atob(entry.value)), revision: Number(entry.mod_revision) };
}

/** Counts the serializable or the linearizable reads, and how many of them were stale. */
export function countStaleReads(
  histories: readonly (readonly ClientOperation[])[],
  isSerializable: boolean,
): StaleReadStatistics {
  const all = histories.map((history) => analyzeReads(history, isSerializable));
  const sum = (of: (one: StaleReadStatistics) => number): number =>
    all.reduce((so, one) => so + of(one), 0);
  return {
    reads: sum(({ reads }) => reads),
    stale: sum(({ stale }) => stale),
    maxStalenessMs: Math.max(0, ...all.map(({ maxStalenessMs }) => maxStalenessMs)),
  };
}

function analyzeReads(
  history: readonly ClientOperation[],
  isSerializable: boolean,
): StaleReadStatistics {
  /** The first observation of each new highest revision, in ascending order. */
  const observations: { readonly time: number; readonly revision: number }[] = [];
  const askedAt = new Map<number, number>();
  let [reads, stale, maxStalenessMs] = [0, 0, 0];
  for (const { process, type, f, time, revision, ...one } of history) {
    if (type === "invoke") askedAt.set(process, time);
    if (type !== "ok" || revision === null) continue;
    if (f === "read" && one.isSerializable === isSerializable) {
      const asked = askedAt.get(process) ?? time;
      const newer = observations.find((observation) => observation.revision > revision);
      reads += 1;
      if (newer !== undefined && newer.time < asked) {
        stale += 1;
        maxStalenessMs = Math.max(maxStalenessMs, (asked - newer.time) / 1e6);
      }
    }
    if (revision > (observations.at(-1)?.revision ?? 0)) observations.push({ time, revision });
  }
  return { reads, stale, maxStalenessMs: Math.round(maxStalenessMs) };
}

/** Formats all writes and one kind of read as JSON Lines, for Knossos, Elle or Porcupine. */
export const formatClientHistory = (
  history: readonly ClientOperation[],
  isSerializable: boolean,
): string =>
  history
    .filter(({ f, isSerializable: isOther }) => f === "write" || isOther === isSerializable)
    .map((operation) => `${JSON.stringify(operation)}\n`)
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
export const hasInconclusiveClients = ({
  clients,
}: Pick<DrillConfigurationResult, "clients">): boolean =>
  clients?.linearizable.stale === 0 && (clients.writes === 0 || clients.linearizable.reads === 0);
