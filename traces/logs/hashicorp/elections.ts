/** Infers terms, elections and contact failures from the logs of a hashicorp/raft cluster. */

import { parseGoDurationMs } from "../../util/duration.ts";
import { groupToMap } from "../../util/group.ts";
import type { LogRecord } from "../record.ts";
import type { HashicorpLine, HashicorpLineKind } from "./lines.ts";

/** A log record that was parsed as a hashicorp/raft line. */
export type ParsedHashicorpRecord = LogRecord & { readonly hashicorp: HashicorpLine };

/** A log line, with a function that resolves the IDs, addresses and names in it to member IDs. */
export interface HashicorpLineWithIdResolver {
  readonly record: ParsedHashicorpRecord;
  readonly resolveId: (text: string) => string;
}

/**
 * Maps each campaign line, and each line that states a term, to its term. hashicorp/raft logs no
 * terms before 1.0, so for those versions the term is inferred by counting campaigns.
 */
export type TermsByLogRecord = ReadonlyMap<LogRecord, number>;

/**
 * Returns the term of each line that states a term or starts a campaign. A campaign without a
 * logged term gets the highest term so far plus one.
 */
export function inferCampaignTerms(records: readonly ParsedHashicorpRecord[]): TermsByLogRecord {
  const terms = new Map<LogRecord, number>();
  let highest = 0;
  const sorted = records.toSorted((a, b) => (a.timestamp?.ms ?? 0) - (b.timestamp?.ms ?? 0));
  for (const record of sorted) {
    const { kind, values } = record.hashicorp;
    if (kind !== "candidate" && values.term === undefined) continue;
    const term = values.term === undefined ? highest + 1 : Number(values.term);
    highest = Math.max(highest, term);
    terms.set(record, term);
  }
  return terms;
}

/** An election that a server won, according to its own log. */
export interface WonElection {
  readonly lead: string;
  readonly term: number;
  readonly record: ParsedHashicorpRecord;
  readonly ms: number;
  /** When the leadership ended, or Infinity if the log does not show an end. */
  readonly endMs: number;
}

/** Lists the elections that a server won, according to its own log. */
export function findWonElections(
  id: string,
  lines: readonly HashicorpLineWithIdResolver[],
  terms: TermsByLogRecord,
): readonly WonElection[] {
  let term = 0;
  return lines.flatMap(({ record }, i): readonly WonElection[] => {
    term = Math.max(
      term,
      lineKindsWithOwnTerm.has(record.hashicorp.kind) ? (terms.get(record) ?? 0) : 0,
    );
    const ms = record.timestamp?.ms;
    if (record.hashicorp.kind !== "leader" || ms === undefined) return [];
    const end = findNextLineOfKind(leadershipEndKinds, lines, i);
    return [{ lead: id, term, record, ms, endMs: end?.record.timestamp?.ms ?? Infinity }];
  });
}

/** Returns the first line after index `i` whose kind is in `kinds`, or undefined. */
export function findNextLineOfKind(
  kinds: ReadonlySet<HashicorpLineKind>,
  lines: readonly HashicorpLineWithIdResolver[],
  i: number,
): HashicorpLineWithIdResolver | undefined {
  for (let next = i + 1; ; next += 1) {
    const line = lines[next];
    if (line === undefined || kinds.has(line.record.hashicorp.kind)) return line;
  }
}

const leadershipEndKinds: ReadonlySet<HashicorpLineKind> = new Set([
  "follower",
  "processStarted",
  "configuration",
  "stopping",
]);

/** The kinds of line that state the term of the server that logged them. */
export const lineKindsWithOwnTerm: ReadonlySet<HashicorpLineKind> = new Set([
  "candidate",
  "electionWon",
  "preVoteWon",
  "voteGranted",
]);

/** The times at which leaders failed to contact peers, and the timeouts inferred from the logs. */
export interface UnreachableFollowersAndTimeouts {
  /** The duration of the leader lease, or 0 if it is unknown. */
  readonly leaseMs: number;
  /**
   * The election timeout, inferred from the lease or from the intervals between campaigns, or null
   * if it is unknown.
   */
  readonly electionMs: number | null;
  /** The failures to contact each peer, sorted by time. */
  readonly byPeer: ReadonlyMap<string, readonly FollowerUnreachableRecord[]>;
  /** The index of each line within its list in `byPeer`. */
  readonly indexes: ReadonlyMap<ParsedHashicorpRecord, number>;
}

export interface FollowerUnreachableRecord {
  readonly record: ParsedHashicorpRecord;
  readonly ms: number;
}

/** Consul, Nomad and Vault set the leader lease to 500 ms times a multiplier of at most 10. */
const leaseStepMs = 500;
const maxRaftMultiplier = 10;

/** Collects the "failed to contact" lines of all servers, and infers the timeouts from them. */
export function findFollowerUnreachableRecords(
  records: readonly ParsedHashicorpRecord[],
): UnreachableFollowersAndTimeouts {
  const all = records.filter(({ hashicorp }) => hashicorp.kind === "contactFailed");
  const shortestMs = all
    .map(parseFailedContactDurationMs)
    .reduce((a, b) => Math.min(a, b), Infinity);
  const failures = all
    .flatMap((record): readonly FollowerUnreachableRecord[] =>
      record.timestamp === null ? [] : [{ record, ms: record.timestamp.ms }],
    )
    .toSorted((a, b) => a.ms - b.ms);
  // Prefer the lease duration that Vault logs to an inferred one. Use the last logged value,
  // because Vault temporarily triples its timeouts at startup.
  const leaseNs = records.findLast(({ hashicorp }) => hashicorp.kind === "raftConfig")?.hashicorp
    .values.lease;
  const steps = Math.max(
    1,
    Math.floor((leaseNs === undefined ? shortestMs : Number(leaseNs) / 1e6) / leaseStepMs),
  );
  const leaseMs = steps <= maxRaftMultiplier ? steps * leaseStepMs : 0;
  const byPeer = groupToMap(failures, ({ record }) => record.hashicorp.values.peer ?? "");
  const indexes = new Map(
    [...byPeer.values()].flatMap((peerFailures) =>
      peerFailures.map(({ record }, i) => [record, i] as const),
    ),
  );
  return {
    byPeer,
    indexes,
    leaseMs,
    electionMs: leaseMs > 0 ? 2 * leaseMs : estimateElectionMs(records),
  };
}

/**
 * Estimates the election timeout from the shortest wait before a campaign. A server waits for one
 * to two timeouts, and the timeout is always a whole number of seconds, so the wait is rounded
 * down.
 */
function estimateElectionMs(records: readonly ParsedHashicorpRecord[]): number | null {
  const timerLines = records.filter(({ hashicorp }) =>
    ["configuration", "candidate", "electionTimeout", "heartbeatTimeout"].includes(hashicorp.kind),
  );
  let shortestMs = Infinity;
  for (const [i, { hashicorp, timestamp, location }] of timerLines.entries()) {
    const previous = timerLines[i - 1];
    if (
      previous?.timestamp == null ||
      timestamp === null ||
      previous.location.file !== location.file
    )
      continue;
    const isFirstTimeout =
      hashicorp.kind === "heartbeatTimeout" &&
      previous.hashicorp.kind === "configuration" &&
      hashicorp.values.leader === undefined;
    const isRetry = hashicorp.kind === "electionTimeout" && previous.hashicorp.kind === "candidate";
    if (isFirstTimeout || isRetry)
      shortestMs = Math.min(shortestMs, timestamp.ms - previous.timestamp.ms);
  }
  const multiplier = Math.floor(shortestMs / 1000);
  return multiplier >= 1 && multiplier <= maxRaftMultiplier ? multiplier * 1000 : null;
}

/**
 * Returns how long the peer of a "failed to contact" line was unresponsive, in milliseconds. JSON
 * logs give this value in nanoseconds.
 */
export const parseFailedContactDurationMs = ({
  hashicorp: { values },
}: ParsedHashicorpRecord): number =>
  Number(values.took) / 1e6 || (parseGoDurationMs(values.took ?? "") ?? 0);
