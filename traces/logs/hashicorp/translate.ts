/**
 * Normalizes hashicorp/raft logs to etcd's events, so that one analysis handles both. Terms and
 * leaders often have to be inferred, because hashicorp/raft rarely logs them.
 */

import type { MemberAlias } from "../history/history.ts";
import { groupToMap } from "../../util/group.ts";
import { inferMemberNameFromPath } from "../ingest/origin.ts";
import { isLogNewestFirst } from "../ingest/processes.ts";
import type { Product } from "../products.ts";
import type { LogRecord, ParsedLogFile } from "../record.ts";
import { findContactFailures, findWonElections, inferTerms } from "./elections.ts";
import type { HashicorpRecord, MemberLine } from "./elections.ts";
import { resolveServerIdentities } from "./identity.ts";
import { translateMemberLog } from "./raft-events.ts";

const isOwn = (record: LogRecord): record is HashicorpRecord => record.hashicorp !== null;

/** Returns the product that wrote most lines, or null for etcd. */
export function detectProduct(logs: readonly ParsedLogFile[]): Product | null {
  const own = logs.flatMap((log) => log.records).filter(isOwn);
  const named = groupToMap(
    own.flatMap(({ hashicorp }) => hashicorp.product ?? []),
    (product) => product,
  );
  const [most] = [...named].toSorted(([, one], [, other]) => other.length - one.length);
  if (most !== undefined || own.length === 0) return most?.[0] ?? null;
  const byPort = own.flatMap(
    ({ text }) => ports.get(/:(8300|4647|8201)\b/.exec(text)?.[1] ?? "") ?? [],
  );
  return byPort[0] ?? "hashicorp/raft";
}

/** The default Raft port of each product. */
const ports: ReadonlyMap<string, Product> = new Map([
  ["8300", "Consul"],
  ["4647", "Nomad"],
  ["8201", "Vault"],
]);

export function normalizeHashicorpLogs(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const records = logs.flatMap((log) => withStamps(oldestFirst(log).filter(isOwn)));
  if (records.length === 0) return logs;
  const { members, names } = groupByMember(records);
  const terms = inferTerms(records);
  const elections = members.flatMap(({ id, lines }) => findWonElections(id, lines, terms));
  const context = { terms, elections, misses: findContactFailures(records) };
  const parsed = members.flatMap(({ id, lines }) => translateMemberLog(id, lines, context));
  return logs.map((log) => withDrafts(log, parsed, names));
}

const oldestFirst = ({ records }: ParsedLogFile): readonly LogRecord[] =>
  isLogNewestFirst(records) ? records.toReversed() : records;

/** Gives start-up lines without a timestamp that of the next line that has one. */
function withStamps(records: readonly HashicorpRecord[]): readonly HashicorpRecord[] {
  let next: LogRecord["timestamp"] = null;
  const stamped = records.toReversed().map((record) => {
    next = record.timestamp ?? next;
    return record.timestamp === next ? record : { ...record, timestamp: next };
  });
  return stamped.toReversed();
}

interface MemberLines {
  readonly id: string;
  /** The lines from all of the member's files, in order. */
  readonly lines: readonly MemberLine[];
}

function groupByMember(records: readonly HashicorpRecord[]): {
  readonly members: readonly MemberLines[];
  readonly names: readonly MemberAlias[];
} {
  const byOrigin = groupToMap(
    records,
    ({ place, origin, pid }) => `${place.file} ${origin} ${pid}`,
  );
  const runs = [...byOrigin.values()].flatMap(splitAtOthers).map((own) => ({
    own,
    stream: own.map(({ hashicorp }) => hashicorp),
  }));
  const servers = resolveServerIdentities(runs.map(({ stream }) => stream));
  const byWriter = groupToMap(
    runs,
    ({ own: [first], stream }) =>
      servers.writerOf(stream) ??
      servers.findByName(first?.origin ?? inferMemberNameFromPath(first?.place.file ?? "")) ??
      first?.origin ??
      first?.place.file ??
      "",
  );
  const members = [...byWriter].map(([id, all]) => {
    const inOrder = all.toSorted((one, other) => startOf(one.own) - startOf(other.own));
    const lines = inOrder.flatMap(({ own, stream }) =>
      own.map((record, at): MemberLine => ({
        record,
        idOf: (text) => servers.idOf(stream, at, text),
      })),
    );
    return { id, lines };
  });
  return { members, names: [...servers.names].map(([id, name]) => ({ id, name })) };
}

const startOf = ([first]: readonly LogRecord[]): number => first?.timestamp?.ms ?? 0;

/** Splits concatenated logs of several servers where time goes backwards. */
function splitAtOthers(
  records: readonly HashicorpRecord[],
): readonly (readonly HashicorpRecord[])[] {
  const runs: HashicorpRecord[][] = [[]];
  let lastMs = -Infinity;
  for (const record of records) {
    const ms = record.timestamp?.ms ?? lastMs;
    const begins = record.hashicorp.kind === "booted" || record.hashicorp.values.own !== undefined;
    if (begins && ms < lastMs - backMs) runs.push([]);
    runs.at(-1)?.push(record);
    lastMs = ms;
  }
  return runs;
}
const backMs = 5000;

/** The events that apply to any product. Other etcd-like lines in such a file are false matches. */
const anyPrograms: ReadonlySet<string> = new Set(["rebooted", "outOfMemory", "panic"]);

function withDrafts(
  log: ParsedLogFile,
  all: readonly LogRecord[],
  names: readonly MemberAlias[],
): ParsedLogFile {
  const own = all.filter(({ place }) => place.file === log.report.file);
  const [first] = own;
  if (first === undefined) return log;
  const others = log.records.filter(({ event }) => anyPrograms.has(event?.kind ?? ""));
  const known: LogRecord = {
    ...first,
    parsed: null,
    event: { kind: "memberMap", names },
    stage: null,
  };
  const inOrder = [...own, ...others.map((record) => ({ ...record, owner: first.owner })), known];
  const way = isLogNewestFirst(log.records) ? -1 : 1;
  return {
    ...log,
    records: inOrder.toSorted((one, other) => way * (one.place.line - other.place.line)),
  };
}
