/** Infers terms, elections and contact failures from the logs of all servers. */

import { parseGoDurationMs } from "../../util/duration.ts";
import { groupToMap } from "../../util/group.ts";
import type { LogRecord } from "../record.ts";
import type { HashicorpLine, HashicorpLineKind } from "./lines.ts";

/** A record of a hashicorp/raft line. */
export type HashicorpRecord = LogRecord & { readonly hashicorp: HashicorpLine };

/** A line, with a resolver for the ids, addresses and names in it. */
export interface MemberLine {
  readonly record: HashicorpRecord;
  readonly idOf: (text: string) => string;
}

/** The terms of campaign lines. Before 1.0 no line has a term, so campaigns are counted instead. */
export type TermsByRecord = ReadonlyMap<LogRecord, number>;

export function inferTerms(records: readonly HashicorpRecord[]): TermsByRecord {
  const terms = new Map<LogRecord, number>();
  let highest = 0;
  const inOrder = records.toSorted(
    (one, other) => (one.timestamp?.ms ?? 0) - (other.timestamp?.ms ?? 0),
  );
  for (const record of inOrder) {
    const { kind, values } = record.hashicorp;
    if (kind !== "candidate" && values.term === undefined) continue;
    const term = values.term === undefined ? highest + 1 : Number(values.term);
    highest = Math.max(highest, term);
    terms.set(record, term);
  }
  return terms;
}

export interface Election {
  readonly lead: string;
  readonly term: number;
  readonly record: HashicorpRecord;
  readonly ms: number;
  /** When the leadership ended, or Infinity if the log does not show an end. */
  readonly endMs: number;
}

export function findWonElections(
  id: string,
  lines: readonly MemberLine[],
  terms: TermsByRecord,
): readonly Election[] {
  let term = 0;
  return lines.flatMap(({ record }, at): readonly Election[] => {
    term = Math.max(
      term,
      lineKindsWithOwnTerm.has(record.hashicorp.kind) ? (terms.get(record) ?? 0) : 0,
    );
    const ms = record.timestamp?.ms;
    if (record.hashicorp.kind !== "leader" || ms === undefined) return [];
    const end = findNextLine(endsLead, lines, at);
    return [{ lead: id, term, record, ms, endMs: end?.record.timestamp?.ms ?? Infinity }];
  });
}

/** Returns the first line of these kinds after line `at`. */
export function findNextLine(
  kinds: ReadonlySet<HashicorpLineKind>,
  lines: readonly MemberLine[],
  at: number,
): MemberLine | undefined {
  for (let next = at + 1; ; next += 1) {
    const line = lines[next];
    if (line === undefined || kinds.has(line.record.hashicorp.kind)) return line;
  }
}

const endsLead: ReadonlySet<HashicorpLineKind> = new Set([
  "follower",
  "booted",
  "configuration",
  "stops",
]);

/** Lines that name the writer's own term. */
export const lineKindsWithOwnTerm: ReadonlySet<HashicorpLineKind> = new Set([
  "candidate",
  "won",
  "preVoteWon",
  "granted",
]);

/** The times at which leaders failed to contact peers, and the timeouts that they imply. */
export interface ContactFailures {
  /** The leader lease, or 0 if it is unknown. */
  readonly leaseMs: number;
  /** The election timeout, if the lease or the pace of campaigns shows it. */
  readonly electionMs: number | null;
  /** The failures of each peer, in order. */
  readonly of: ReadonlyMap<string, readonly ContactFailure[]>;
  /** The index of each line in its peer's list. */
  readonly places: ReadonlyMap<HashicorpRecord, number>;
}

export interface ContactFailure {
  readonly record: HashicorpRecord;
  readonly ms: number;
}

/** The lease is a multiple of half a second. */
const leaseStepMs = 500;
const multiplierMax = 10;

export function findContactFailures(records: readonly HashicorpRecord[]): ContactFailures {
  const all = records.filter(({ hashicorp }) => hashicorp.kind === "uncontacted");
  const least = all.map(loggedDurationMs).reduce((one, other) => Math.min(one, other), Infinity);
  const missed = all
    .flatMap((record): readonly ContactFailure[] =>
      record.timestamp === null ? [] : [{ record, ms: record.timestamp.ms }],
    )
    .toSorted((one, other) => one.ms - other.ms);
  // Vault logs its timeouts too, but triples them while it starts.
  const leaseNs = records.findLast(({ hashicorp }) => hashicorp.kind === "timeouts")?.hashicorp
    .values.lease;
  const steps = Math.max(
    1,
    Math.floor((leaseNs === undefined ? least : Number(leaseNs) / 1e6) / leaseStepMs),
  );
  const leaseMs = steps <= multiplierMax ? steps * leaseStepMs : 0;
  const of = groupToMap(missed, ({ record }) => record.hashicorp.values.peer ?? "");
  const places = new Map(
    [...of.values()].flatMap((own) => own.map(({ record }, at) => [record, at] as const)),
  );
  return {
    of,
    places,
    leaseMs,
    electionMs: leaseMs > 0 ? 2 * leaseMs : estimateElectionMs(records),
  };
}

/** A candidate retries after one to two election timeouts, and the products configure whole seconds. */
function estimateElectionMs(records: readonly HashicorpRecord[]): number | null {
  const timerLines = records.filter(({ hashicorp }) =>
    ["configuration", "candidate", "retried", "timedOut"].includes(hashicorp.kind),
  );
  let shortestMs = Infinity;
  for (const [i, { hashicorp, timestamp, place }] of timerLines.entries()) {
    const previous = timerLines[i - 1];
    if (previous?.timestamp == null || timestamp === null || previous.place.file !== place.file)
      continue;
    const isFirstTimeout =
      hashicorp.kind === "timedOut" &&
      previous.hashicorp.kind === "configuration" &&
      hashicorp.values.leader === undefined;
    const isRetry = hashicorp.kind === "retried" && previous.hashicorp.kind === "candidate";
    if (isFirstTimeout || isRetry)
      shortestMs = Math.min(shortestMs, timestamp.ms - previous.timestamp.ms);
  }
  const multiplier = Math.floor(shortestMs / 1000);
  return multiplier >= 1 && multiplier <= multiplierMax ? multiplier * 1000 : null;
}

/** JSON logs give durations in nanoseconds. */
export const loggedDurationMs = ({ hashicorp: { values } }: HashicorpRecord): number =>
  Number(values.took) / 1e6 || (parseGoDurationMs(values.took ?? "") ?? 0);
