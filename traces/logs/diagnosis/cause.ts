/** A cause that lines support, and what is needed to find one. */

import type { History, ServerEvent } from "../history/history.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import type { SlowOperation, LogAnalysis, MemberSummary } from "../history/member-summary.ts";
import { groupToMap } from "../ingest/members.ts";
import { reasonAmong, reasonOf } from "./outages.ts";
import type { Reason, Unreached } from "./outages.ts";

export const kinds = [
  "slowLeader",
  "slowFollower",
  "peersUnreachable",
  "linkLost",
  "lostQuorum",
  "splitVote",
  "rejoinerWithHigherTerm",
  "staleCandidate",
  "falseLeadLivelock",
  "plannedTransfer",
  "restart",
  "bootstrap",
  "clusterIdMismatch",
  "wrongInitialCluster",
  "memberRemoved",
  "logLost",
  "dataCorrupt",
  "outOfSpace",
  "crashLoop",
  "unknown",
  "addressesChanged",
  "neverBootstrapped",
  "sealed",
  "none",
] as const;
export type Kind = (typeof kinds)[number];

export interface FoundCause {
  readonly kind: Kind;
  /** The culprits, by id. */
  readonly members: readonly string[];
  readonly reason: Reason | "disk" | "load" | null;
  /**
   * What a line says about it: an error, a panic. Of a restart: how the process before it ended. Of a first
   * start: "waiting" for a leader when the log ends, or "joined" a cluster that has one.
   */
  readonly error: string | null;
  /** How long the slowest sync or heartbeat took. */
  readonly tookMs: number | null;
  readonly lines: readonly HistoryEvent[];
}

/** The logs, and what each member's lines show. */
export interface Scene {
  readonly history: History;
  readonly story: LogAnalysis;
  readonly views: readonly MemberSummary[];
  readonly unreached: readonly Unreached[];
}

export const found = (
  kind: Kind,
  members: readonly string[],
  lines: readonly HistoryEvent[],
  more: Partial<Pick<FoundCause, "reason" | "error" | "tookMs">> = {},
): FoundCause => ({
  kind,
  members: [...new Set(members)],
  lines,
  reason: null,
  error: null,
  tookMs: null,
  ...more,
});

export const unreachedFound = ({ members, reason, error, lines }: Unreached): FoundCause =>
  found(reason === null ? "linkLost" : "peersUnreachable", members, lines, { reason, error });

/** A cause for each reason, if one peer was missed for another reason than the next. */
export function byReason(cause: FoundCause): readonly FoundCause[] {
  const errorsOf = (id: string): readonly string[] =>
    cause.lines.flatMap(({ line }) => {
      if (!(line.source === "server") || !("peer" in line.event) || !("error" in line.event))
        return [];
      return line.event.peer === id && line.event.error !== null ? [line.event.error] : [];
    });
  const parts = groupToMap(cause.members, (id) => reasonAmong(errorsOf(id)));
  if (cause.kind !== "peersUnreachable" || parts.size < 2 || parts.has(null)) return [cause];
  return [...parts].map(([reason, members]) => {
    const error = errorsOf(members[0] ?? "").findLast((one) => reasonOf(one) === reason) ?? null;
    return { ...cause, members, reason, error };
  });
}

/** Who stands for election, as a line shows it; null: it does not. */
export function candidateIn({ member, line }: HistoryEvent): string | null {
  if (!(line.source === "raft")) return null;
  const { kind, fields } = line.parsed;
  if (kind === "leaseNotExpired") return fields.from;
  if (kind === "higherTerm") return /Vote$/.test(fields.type) ? fields.from : null;
  return kind === "startingElection" || kind === "becamePreCandidate" ? member.id : null;
}

/** Connections that are refused for a certificate; null: there are none. */
export function refusedIn(moments: readonly HistoryEvent[]): FoundCause | null {
  const lines = moments.filter(
    (moment) => reasonOf(refusalIn(moment)?.error ?? "") === "certificate",
  );
  const errors = lines.map((moment) => refusalIn(moment)?.error ?? "");
  // The other side only says "bad certificate"; this one knows why.
  const error = errors.findLast((one) => one.includes("x509")) ?? errors.at(-1) ?? null;
  return error === null
    ? null
    : found("peersUnreachable", [], lines, { reason: "certificate", error });
}

type Refusal = Extract<ServerEvent, { readonly kind: "connectionRejected" }>;

const refusalIn = ({ line }: HistoryEvent): Refusal | null =>
  line.source === "server" && line.event.kind === "connectionRejected" ? line.event : null;

/** Whose connections are refused, by address. */
export const callersIn = ({ lines }: FoundCause): readonly string[] =>
  [...new Set(lines.flatMap((moment) => refusalIn(moment)?.from ?? []))].toSorted();

/** The one that the cause's error is about. */
export const refusedFrom = (cause: FoundCause): string | null =>
  cause.lines.map(refusalIn).findLast((one) => one?.error === cause.error)?.from ??
  callersIn(cause).at(-1) ??
  null;

/** The leader does not reach it, though it reaches the voters that ignore it. */
export const isUnheard = ({ lines }: FoundCause): boolean =>
  lines.length > 0 &&
  lines.every(({ line }) => line.source === "raft" && line.parsed.kind === "leaseNotExpired");

export const isOfConnections = ({ kind }: FoundCause): boolean =>
  kind === "peersUnreachable" || kind === "linkLost";

/** Followers notice late that their leader has gone; broken connections show it sooner. */
export function beganWith(
  cause: FoundCause,
  noticed: HistoryEvent,
  electionMs: number,
): HistoryEvent {
  const { ms: noticedMs } = noticed;
  if (noticedMs === null || (!isOfConnections(cause) && cause.kind !== "memberRemoved"))
    return noticed;
  const earliest = noticedMs - 3 * electionMs;
  return cause.lines.find(({ ms }) => ms !== null && ms >= earliest && ms <= noticedMs) ?? noticed;
}

export function slowFound(
  id: string,
  delays: readonly SlowOperation[],
  isLeader: boolean,
): FoundCause | null {
  if (delays.length === 0) return null;
  const worst = (["disk", "heartbeat", "apply"] as const).find((what) =>
    delays.some(({ of }) => of === what),
  );
  const counted = delays.filter(({ of }) => of === worst);
  const tookMs = counted.reduce<number | null>(
    (most, { tookMs: ms }) => (ms === null ? most : Math.max(most ?? 0, ms)),
    null,
  );
  const lines = delays.map(({ moment }) => moment);
  const reason = worst === "disk" ? "disk" : "load";
  return found(isLeader ? "slowLeader" : "slowFollower", [id], lines, { reason, tookMs });
}
