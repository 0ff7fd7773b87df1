/**
 * Clients that write and read one key at every member while faults are injected. A read is stale if
 * any client had observed a later revision before the read was invoked.
 */

import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

import { sumBy } from "es-toolkit";

import type { DrillConfigurationResult, StaleReadStatistics } from "../../traces/schema/drill.ts";
import { drillMemberNames } from "./network.ts";
import type { DrillMemberName } from "./network.ts";

/** An entry of a Jepsen-style history. Each operation has an invocation and a completion. */
export interface ClientHistoryEntry {
  readonly process: number;
  /** The type of the entry. As in Jepsen, "info" marks a write whose outcome is unknown. */
  readonly type: "invoke" | "ok" | "fail" | "info";
  readonly f: "read" | "write";
  readonly value: number | null;
  /** Nanoseconds since the start of the history. */
  readonly time: number;
  readonly member: DrillMemberName;
  /** Whether the read is serializable, which means that it is served locally without a quorum. */
  readonly isSerializable: boolean;
  /**
   * The key's revision, or 0 if the key was never written. This field is null unless the operation
   * succeeded.
   */
  readonly revision: number | null;
}

type ClientRequest = Pick<ClientHistoryEntry, "process" | "f" | "member" | "isSerializable">;

interface OperationRecorder {
  readonly history: readonly ClientHistoryEntry[];
  /** Performs and records an operation. Returns the history entry of its completion. */
  readonly perform: (request: ClientRequest) => Promise<ClientHistoryEntry>;
}

/** Creates a client that sends requests to members and records them in a history. */
export function createClientHistoryRecorder(
  socketOf: (member: DrillMemberName) => string,
  timeoutMs: number,
): OperationRecorder {
  const history: ClientHistoryEntry[] = [];
  const startMs = performance.now();
  let written = 0;
  const record = (operation: Omit<ClientHistoryEntry, "time">): ClientHistoryEntry => {
    const { process, type, f, value, ...rest } = operation;
    const time = Math.round((performance.now() - startMs) * 1e6);
    const entry = { process, type, f, value, time, ...rest };
    history.push(entry);
    return entry;
  };
  return {
    history,
    perform: async (request) => {
      const { f, member, isSerializable } = request;
      const value = f === "write" ? (written += 1) : null;
      record({ ...request, type: "invoke", value, revision: null });
      const response = await sendRequest(socketOf(member), { value, isSerializable }, timeoutMs);
      const failure = f === "read" ? "fail" : "info";
      const type = response === null ? failure : "ok";
      return record({ ...request, type, value, revision: null, ...response });
    },
  };
}

/** Starts a writer and two readers for each member. `stop` returns their combined history. */
export function startDrillClients(
  socketOf: (member: DrillMemberName) => string,
  timeoutMs: number,
): { readonly stop: () => Promise<readonly ClientHistoryEntry[]> } {
  const { history, perform } = createClientHistoryRecorder(socketOf, timeoutMs);
  let [isStopped, nextProcess] = [false, 0];
  const runClient = async (
    member: DrillMemberName,
    f: ClientHistoryEntry["f"],
    isSerializable: boolean,
  ): Promise<void> => {
    let process = nextProcess++;
    while (!isStopped) {
      const { type } = await perform({ process, f, member, isSerializable });
      // As in Jepsen, a process ID is not reused after an operation whose outcome is unknown.
      if (type === "info") process = nextProcess++;
      await sleep(requestIntervalMs);
    }
  };
  const clients = drillMemberNames.flatMap((member) => [
    runClient(member, "write", false),
    runClient(member, "read", false),
    runClient(member, "read", true),
  ]);
  return {
    stop: async () => {
      isStopped = true;
      await Promise.all(clients);
      return history;
    },
  };
}

const requestIntervalMs = 20;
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
  return new Promise((resolve) => {
    const outgoing = request(
      { socketPath, path: isRead ? "/v3/kv/range" : "/v3/kv/put", method: "POST" },
      (response) => {
        let text = "";
        response.setEncoding("utf8").on("data", (chunk: string) => (text += chunk));
        response.on("error", () => resolve(null));
        response.on("end", () =>
          resolve(response.statusCode === 200 ? parseResponse(text, value) : null),
        );
      },
    );
    const timer = setTimeout(() => outgoing.destroy(), timeoutMs);
    outgoing.on("close", () => clearTimeout(timer));
    outgoing.on("error", () => resolve(null));
    outgoing.end(JSON.stringify(body));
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
  histories: readonly (readonly ClientHistoryEntry[])[],
  isSerializable: boolean,
): StaleReadStatistics {
  const statistics = histories.map((history) => analyzeReads(history, isSerializable));
  return {
    reads: sumBy(statistics, ({ reads }) => reads),
    stale: sumBy(statistics, ({ stale }) => stale),
    maxStalenessMs: Math.max(0, ...statistics.map(({ maxStalenessMs }) => maxStalenessMs)),
  };
}

function analyzeReads(
  history: readonly ClientHistoryEntry[],
  isSerializable: boolean,
): StaleReadStatistics {
  /** The first observation of each new highest revision, in ascending order. */
  const observations: { readonly time: number; readonly revision: number }[] = [];
  const invocationTimes = new Map<number, number>();
  let [reads, stale, maxStalenessMs] = [0, 0, 0];
  for (const { process, type, f, time, revision, ...operation } of history) {
    if (type === "invoke") invocationTimes.set(process, time);
    if (type !== "ok" || revision === null) continue;
    if (f === "read" && operation.isSerializable === isSerializable) {
      const invokedAt = invocationTimes.get(process) ?? time;
      const newer = observations.find((observation) => observation.revision > revision);
      reads += 1;
      if (newer !== undefined && newer.time < invokedAt) {
        stale += 1;
        maxStalenessMs = Math.max(maxStalenessMs, (invokedAt - newer.time) / 1e6);
      }
    }
    if (revision > (observations.at(-1)?.revision ?? 0)) observations.push({ time, revision });
  }
  return { reads, stale, maxStalenessMs: Math.round(maxStalenessMs) };
}

/**
 * Formats all writes, and either the serializable or the linearizable reads, as JSON Lines for
 * Knossos, Elle or Porcupine.
 */
export const formatClientHistory = (
  history: readonly ClientHistoryEntry[],
  isSerializable: boolean,
): string =>
  history
    .filter((operation) => operation.f === "write" || operation.isSerializable === isSerializable)
    .map((operation) => `${JSON.stringify(operation)}\n`)
    .join("");

/** Counts the acknowledged writes, and the operations that failed or timed out. */
export function countClientOperationOutcomes(history: readonly ClientHistoryEntry[]): {
  writes: number;
  failedWrites: number;
  failedReads: number;
} {
  const count = (f: ClientHistoryEntry["f"], type: ClientHistoryEntry["type"]): number =>
    history.filter((operation) => operation.f === f && operation.type === type).length;
  return {
    writes: count("write", "ok"),
    failedWrites: count("write", "info"),
    failedReads: count("read", "fail"),
  };
}

/**
 * Returns whether the absence of stale reads proves nothing, because either all writes or all
 * linearizable reads failed.
 */
export const isStaleReadCheckInconclusive = ({
  clients,
}: Pick<DrillConfigurationResult, "clients">): boolean =>
  clients?.linearizable.stale === 0 && (clients.writes === 0 || clients.linearizable.reads === 0);
