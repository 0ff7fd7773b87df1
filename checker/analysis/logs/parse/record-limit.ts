/**
 * Bounds the memory that logs of any length take. A member that is partitioned for a day logs the same
 * campaign about every second, but only the beginning and the end of that day matter.
 *
 * When the limit is reached, the records that the caller does not read go first, which costs it nothing.
 * If that frees too little, the file with the most records gives some up. It begins with repetitions, so
 * that a long outage keeps its beginning. If need be, its older half goes too.
 */

import { maxBy, sumBy } from "es-toolkit";

import type { ServerLogEvent } from "#checker/analysis/logs/history/history.ts";
import { isNewestFirst, reverseMessages } from "./newest-first.ts";
import type { LogRecord } from "./record.ts";

export type RecordTest = (record: LogRecord) => boolean;

/** To free less than this part of the limit is not enough, since each pass visits all records. */
const minFreedShare = 0.01;

/** A limit that the buffers of several files share. */
export class RecordLimit {
  readonly #buffers: RecordBuffer[] = [];
  #room: number;

  /** @param isUnread - Tests whether the caller has no use for a record. */
  constructor(
    readonly maxRecords: number,
    private readonly isUnread?: RecordTest,
  ) {
    this.#room = maxRecords;
  }

  createBuffer(): RecordBuffer {
    const buffer = new RecordBuffer(this);
    this.#buffers.push(buffer);
    return buffer;
  }

  /** Makes room for one more record in any of the buffers. */
  reserve(): void {
    if (this.#room <= 0) this.#makeRoom();
    this.#room -= 1;
  }

  #makeRoom(): void {
    const { isUnread, maxRecords } = this;
    if (isUnread) this.#room += sumBy(this.#buffers, (buffer) => buffer.dropUnread(isUnread));
    if (this.#room < minFreedShare * maxRecords)
      this.#room += maxBy(this.#buffers, ({ size }) => size)!.shrink();
  }
}

/** The records of one file. */
export class RecordBuffer {
  readonly #limit: RecordLimit;
  #records: LogRecord[] = [];
  #dropped = 0;

  constructor(limit: RecordLimit) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#records.length;
  }

  add(record: LogRecord): void {
    this.#limit.reserve();
    this.#records.push(record);
  }

  /** Returns the number of records that it has removed. They do not count as dropped. */
  dropUnread(isUnread: RecordTest): number {
    const oldSize = this.size;
    this.#filter((records) => dropUnreadRepetitions(records, isUnread));
    return oldSize - this.size;
  }

  /** Drops about a quarter of the records or more, and returns their number. */
  shrink(): number {
    const oldSize = this.size;
    this.#filter((records) => {
      const kept = dropRepetitions(records);
      if (kept.length <= 0.75 * oldSize) return kept;
      return dropOlderHalf(kept, Math.min(maxStartupRecords, oldSize / 4));
    });

    this.#dropped += oldSize - this.size;
    return oldSize - this.size;
  }

  /** Returns the records with the oldest first. */
  finish(): { readonly records: readonly LogRecord[]; readonly dropped: number } {
    const records = isNewestFirst(this.#records) ? reverseMessages(this.#records) : this.#records;
    return { records, dropped: this.#dropped };
  }

  /** Gives the records to `select` with the oldest first, and keeps those that it returns. */
  #filter(select: (records: readonly LogRecord[]) => LogRecord[]): void {
    this.#records = isNewestFirst(this.#records)
      ? reverseMessages(select(reverseMessages(this.#records)))
      : select(this.#records);
  }
}

/**
 * Keeps the first and the last unread record of each kind between two starts or exits. Even an unread line shows
 * that its process ran at that time, and which peers it had.
 */
function dropUnreadRepetitions(records: readonly LogRecord[], isUnread: RecordTest): LogRecord[] {
  const repetitions = new Set<LogRecord>();
  /** The latest record of each kind, or null while there has been only one. */
  const latest = new Map<string, LogRecord | null>();
  for (const record of records) {
    if (!isUnread(record)) {
      if (record.source === "server" || record.startupStage !== null) latest.clear();
      continue;
    }
    const key = toUnreadKey(record);
    const previous = latest.get(key);
    if (previous) repetitions.add(previous);
    latest.set(key, previous === undefined ? null : record);
  }
  return records.filter((record) => !repetitions.has(record));
}

/** One file may hold the lines of several members and processes. */
function toUnreadKey(record: LogRecord): string {
  const { origin, pid, statedId } = record;
  const { kind } = record.source === "raft" ? record.parsed : record.event;
  return [origin, pid, statedId, kind, readPeer(record)].join(" ");
}

/** Returns the peer whose existence a record shows, if there is one. */
function readPeer(record: LogRecord): string | null {
  if (record.source === "server") return "peer" in record.event ? record.event.peer : null;
  const { fields } = record.parsed;
  if ("from" in fields) return fields.from;
  return "lead" in fields ? fields.lead : null;
}

/** The number of records that are kept on each side of a change, and at each end of the file. */
const recordsAroundChange = 300;

/** Keeps the records near a change. Of the others, it keeps the first of each kind after the change. */
function dropRepetitions(records: readonly LogRecord[]): LogRecord[] {
  const isNearChange = records.map((_, i) => i < recordsAroundChange);
  for (const [i, record] of records.entries()) {
    if (isChange(record) || i === records.length - 1)
      isNearChange.fill(true, Math.max(0, i - recordsAroundChange), i + recordsAroundChange);
  }

  const kept: LogRecord[] = [];
  const seenSinceChange = new Set<string>();
  let hasDroppedRaftLine = false;
  for (const [i, record] of records.entries()) {
    if (isChange(record)) seenSinceChange.clear();
    const key = toRepetitionKey(record);
    const isKept = isNearChange[i] === true || !seenSinceChange.has(key);
    seenSinceChange.add(key);

    if (record.source === "server") {
      if (isKept) kept.push(record);
      continue;
    }
    // Without this mark, the dropped lines would later be taken for a silence of the member.
    if (isKept) kept.push(hasDroppedRaftLine ? { ...record, followsDroppedLines: true } : record);
    hasDroppedRaftLine = !isKept;
  }
  return kept;
}

/** Tests whether a record shows a change of leader, process or membership. */
function isChange(record: LogRecord): boolean {
  if (record.source === "server")
    return !("peer" in record.event) && record.event.kind !== "stalled";

  const { source, kind, fields } = record.parsed;
  return source === "node" || kind === "becameLeader" || "voters" in fields;
}

/** Each different report about a peer is news. All other records count as one kind. */
const toRepetitionKey = ({ event }: LogRecord): string =>
  event !== undefined && "peer" in event ? JSON.stringify(event) : "other";

/** A server logs these only when it starts, so no later line could make up for their loss. */
const startupEventKinds: ReadonlySet<ServerLogEvent["kind"]> = new Set([
  "version",
  "name",
  "setting",
  "memberMap",
]);
const maxStartupRecords = 1000;

/** Drops the older half of the records, except for up to `maxSpared` that describe the server. */
function dropOlderHalf(records: readonly LogRecord[], maxSpared: number): LogRecord[] {
  const middle = Math.ceil(records.length / 2);
  const spared = records
    .slice(0, middle)
    .filter(({ event }) => event !== undefined && startupEventKinds.has(event.kind))
    .slice(0, maxSpared)
    // With their stages, they would look like a start just before the newer half.
    .map((record) => ({ ...record, startupStage: null }));
  return [...spared, ...records.slice(middle)];
}
