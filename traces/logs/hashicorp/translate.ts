/**
 * Normalizes hashicorp/raft logs to etcd's events, so that one analysis handles both. Terms and
 * leaders often have to be inferred, because hashicorp/raft rarely logs them.
 */

import { maxBy } from "es-toolkit";

import { groupToMap } from "../../util/group.ts";
import { estimateOffsetsFromAlignmentEvents } from "../history/clock-alignment.ts";
import type { MemberAlias } from "../history/history.ts";
import { inferMemberNameFromPath } from "../ingest/origin.ts";
import { dropOverlappingRecords, isLogNewestFirst } from "../ingest/processes.ts";
import type { ServerProduct } from "../products.ts";
import type { LogRecord, ParsedLogFile } from "../record.ts";
import {
  findFollowerUnreachableRecords,
  findWonElections,
  inferCampaignTerms,
} from "./elections.ts";
import type { HashicorpLineWithIdResolver, ParsedHashicorpRecord } from "./elections.ts";
import { areDifferentServers, resolveServerIdentities } from "./identity.ts";
import { translateHashicorpServerLog } from "./raft-events.ts";
import { listHashicorpClockAlignmentEvents } from "./shared-events.ts";

const isHashicorpRecord = (record: LogRecord): record is ParsedHashicorpRecord =>
  record.hashicorp !== null;

const productsByRaftPort: ReadonlyMap<string, ServerProduct> = new Map([
  ["8300", "Consul"],
  ["4647", "Nomad"],
  ["8201", "Vault"],
]);

/**
 * Returns the HashiCorp product that wrote the most lines, or null if no line is from
 * hashicorp/raft.
 */
export function detectHashicorpProduct(logs: readonly ParsedLogFile[]): ServerProduct | null {
  const records = logs.flatMap((log) => log.records).filter(isHashicorpRecord);
  if (records.length === 0) return null;
  const mentions = groupToMap(
    records.flatMap(({ hashicorp }) => hashicorp.product ?? []),
    (product) => product,
  );
  const mostMentioned = maxBy([...mentions], ([, all]) => all.length)?.[0];
  if (mostMentioned !== undefined) return mostMentioned;
  const [byPort] = records.flatMap(
    ({ text }) => productsByRaftPort.get(/:(8300|4647|8201)\b/.exec(text)?.[1] ?? "") ?? [],
  );
  return byPort ?? "hashicorp/raft";
}

/** Replaces the hashicorp/raft records of each file with the equivalent etcd records. */
export function normalizeHashicorpLogs(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const streams = joinRotatedFiles(logs).flatMap(splitIntoStreams);
  if (streams.length === 0) return logs;
  const { members: unaligned, names } = groupByServer(streams);

  // The translation compares timestamps across logs, so first correct them for clock skew.
  const offsets = estimateOffsetsFromAlignmentEvents(
    unaligned.flatMap(({ id, lines }) => listHashicorpClockAlignmentEvents(id, lines)),
  );
  const members = unaligned.map(({ id, lines }) => ({
    id,
    lines: lines.map((line) => ({ ...line, record: shiftRecord(line.record, offsets.get(id)) })),
  }));
  const records = members.flatMap(({ lines }) => lines.map(({ record }) => record));
  const terms = inferCampaignTerms(records);
  const facts = {
    terms,
    elections: members.flatMap(({ id, lines }) => findWonElections(id, lines, terms)),
    contactFailures: findFollowerUnreachableRecords(records),
  };
  const translated = members.flatMap(({ id, lines }) => {
    const offsetMs = offsets.get(id);
    const serverRecords = translateHashicorpServerLog(id, lines, facts);
    if (offsetMs === undefined || serverRecords[0] === undefined) return serverRecords;
    const event = { kind: "clockOffset", offsetMs } as const;
    return [...serverRecords, { ...serverRecords[0], stage: null, parsed: null, event }].map(
      (record) => shiftRecord(record, -offsetMs),
    );
  });
  return logs.map((log) => replaceRecords(log, translated, names));
}

function shiftRecord<Item extends LogRecord>(record: Item, offsetMs = 0): Item {
  const { timestamp } = record;
  if (timestamp === null || offsetMs === 0) return record;
  return { ...record, timestamp: { ...timestamp, ms: timestamp.ms + offsetMs } };
}

/** Consecutive lines of a log, oldest first. */
type Stream = readonly ParsedHashicorpRecord[];

/**
 * Joins the rotated files of each log, because the lines that identify the server may be in the
 * first file only.
 */
function joinRotatedFiles(logs: readonly ParsedLogFile[]): Stream[] {
  const byLog = groupToMap(logs, ({ report: { file } }) => {
    const name = inferMemberNameFromPath(file);
    return name === null ? file : `${file.replace(/[^/\\]*$/, "")} ${name}`;
  });
  const findStartMs = (records: Stream): number =>
    records.find(({ timestamp }) => timestamp !== null)?.timestamp?.ms ?? Infinity;
  return [...byLog.values()].map((files) =>
    dropOverlappingRecords(
      files
        .map(({ records }) => (isLogNewestFirst(records) ? records.toReversed() : records))
        .map((records) => records.filter(isHashicorpRecord))
        .sort((a, b) => findStartMs(a) - findStartMs(b) || b.length - a.length),
    ).flat(),
  );
}

function splitIntoStreams(records: Stream): Stream[] {
  const byOrigin = groupToMap(fillTimestamps(records), ({ origin, pid }) => `${origin} ${pid}`);
  return [...byOrigin.values()].flatMap(splitAtTimeJumps).flatMap(splitAtOtherServers);
}

/**
 * Gives each line without a timestamp the timestamp of the next line. Consul, Nomad and Vault print
 * their startup banner and the line that reports a signal without a timestamp. If the systemd
 * journal added one to such a line, it is replaced too, because it is less precise.
 */
function fillTimestamps(records: Stream): Stream {
  const next = new Map<string | null, LogRecord>();
  return records
    .toReversed()
    .map((record) => {
      const following = next.get(record.origin);
      const isBare =
        record.timestamp === null ||
        (record.outer === null && record.timestamp.basis === following?.outer?.basis);
      if (isBare) return { ...record, timestamp: following?.timestamp ?? null };
      next.set(record.origin, record);
      return record;
    })
    .reverse();
}

/** Lines that a server buffers while it starts may be out of order by this much. */
const maxReorderMs = 2000;

/**
 * Splits concatenated logs where time jumps backward. A jump starts a new stream if it occurs at a
 * startup line or goes back by more than half the duration of the preceding log. Other jumps are
 * treated as clock adjustments.
 */
function splitAtTimeJumps(records: Stream): Stream[] {
  const streams: ParsedHashicorpRecord[][] = [[]];
  let [firstMs, lastMs] = [Infinity, -Infinity];
  for (const record of records) {
    const ms = record.timestamp?.ms ?? lastMs;
    const isStart = startsServer(record) || record.hashicorp.values.own !== undefined;
    if (ms < lastMs - maxReorderMs && (isStart || ms < (firstMs + lastMs) / 2)) {
      streams.push([]);
      firstMs = ms;
    }
    streams.at(-1)!.push(record);
    firstMs = Math.min(firstMs, ms);
    lastMs = ms;
  }
  return streams;
}

const startsServer = ({ hashicorp: { kind } }: ParsedHashicorpRecord): boolean =>
  kind === "processStarted" || kind === "bootstrapExpect" || kind === "configuration";

/**
 * Splits concatenated logs at each process start that belongs to a different server than the
 * previous process.
 */
function splitAtOtherServers(records: Stream): Stream[] {
  const processes: ParsedHashicorpRecord[][] = [[]];
  let hasRaft = false;
  for (const record of records) {
    if (hasRaft && startsServer(record)) {
      processes.push([]);
      hasRaft = false;
    }
    hasRaft ||= record.hashicorp.isFromLibrary;
    processes.at(-1)!.push(record);
  }
  const toLines = (stream: Stream) => stream.map(({ hashicorp }) => hashicorp);
  const streams: ParsedHashicorpRecord[][][] = [];
  for (const [i, process] of processes.entries()) {
    if (i === 0 || areDifferentServers(toLines(processes[i - 1]!), toLines(process)))
      streams.push([]);
    streams.at(-1)!.push(process);
  }
  return streams.map((stream) => stream.flat());
}

interface ServerLines {
  readonly id: string;
  /** The lines from all of the server's files, in order. */
  readonly lines: readonly HashicorpLineWithIdResolver[];
}

function groupByServer(streams: readonly Stream[]): {
  readonly members: readonly ServerLines[];
  readonly names: readonly MemberAlias[];
} {
  const parsed = streams.map((records, i) => ({
    i,
    records,
    first: records[0]!,
    lines: records.map(({ hashicorp }) => hashicorp),
  }));
  const identities = resolveServerIdentities(parsed.map(({ lines }) => lines));
  const byWriter = groupToMap(parsed, ({ first, lines, i }) => {
    const { origin, pid, location } = first;
    // If a file contains the logs of several servers, its name does not identify the later ones.
    const isConcatenated = pid === null && parsed[i - 1]?.first.location.file === location.file;
    return (
      identities.findWriter(lines) ??
      identities.findByName(
        origin ?? (isConcatenated ? null : inferMemberNameFromPath(location.file)),
      ) ??
      origin ??
      (isConcatenated ? `${location.file}:${location.line}` : location.file)
    );
  });
  const members = [...byWriter].map(([id, unsorted]) => {
    const sorted = unsorted.toSorted(
      (a, b) => (a.first.timestamp?.ms ?? 0) - (b.first.timestamp?.ms ?? 0),
    );
    const kept = dropOverlappingRecords(sorted.map(({ records }) => records));
    const memberLines = sorted.flatMap(({ records, lines }, i) =>
      records
        .map((record, lineIndex): HashicorpLineWithIdResolver => ({
          record,
          resolveId: (alias) => identities.resolveId(lines, lineIndex, alias),
        }))
        .slice(records.length - kept[i]!.length),
    );
    return { id, lines: memberLines };
  });
  return { members, names: [...identities.names].map(([id, name]) => ({ id, name })) };
}

/**
 * The event kinds that are not specific to etcd. If a line of a HashiCorp log is parsed as any
 * other etcd event, the match is a false positive.
 */
const hostEventKinds: ReadonlySet<string> = new Set(["rebooted", "outOfMemory", "panic"]);

function replaceRecords(
  log: ParsedLogFile,
  translated: readonly LogRecord[],
  names: readonly MemberAlias[],
): ParsedLogFile {
  const fileRecords = translated.filter(({ location }) => location.file === log.report.file);
  const [first] = fileRecords;
  if (first === undefined) return log;
  const hostEvents = log.records
    .filter(({ event }) => hostEventKinds.has(event?.kind ?? ""))
    .map((record) => ({ ...record, owner: first.owner }));
  const memberMap: LogRecord = {
    ...first,
    parsed: null,
    event: { kind: "memberMap", names },
    stage: null,
  };
  const direction = isLogNewestFirst(log.records) ? -1 : 1;
  const oldestFirst = [...fileRecords, ...hostEvents, memberMap].sort(
    (a, b) => direction * (a.location.line - b.location.line),
  );
  return { ...log, records: direction === 1 ? oldestFirst : oldestFirst.reverse() };
}
