/**
 * Defines the facts on which every explanation rests.
 *
 * Real logs have missing lines, so we cannot rebuild each member's state from its whole log. Instead,
 * we read what the few lines of one Raft step prove by themselves, and call that a fact. For example,
 * `a1 became leader at term 8` gives the fact "elected", whatever else is missing. Facts identify
 * members by name.
 */

import { maxBy, uniqBy } from "es-toolkit";
import sortedIndexBy from "es-toolkit/compat/sortedIndexBy";
import sortedLastIndexBy from "es-toolkit/compat/sortedLastIndexBy";

import type { HistoryEvent } from "#checker/analysis/logs/history/causal-order.ts";
import type { LogLine } from "#checker/analysis/logs/history/history.ts";

export type Fact = FactDetails & {
  readonly member: string;
  readonly source: HistoryEvent;
  /** The line to cite, if it is not the source. "became follower", for example, does not say why. */
  readonly proof?: LogLine | undefined;
  /** The time on a clock that is common to all members. */
  readonly timeMs: number;
};

export type FactDetails =
  // What happens to a process. A leader that is "stopped" can serve for seconds until it has "exited".
  | { readonly kind: "started"; readonly term: number }
  | { readonly kind: "stopped" | "exited" | "failed" }
  | { readonly kind: "stalled"; readonly durationMs: number; readonly isDisk: boolean }
  | { readonly kind: "connected"; readonly peer: string }
  | {
      readonly kind: "disconnected";
      readonly peer: string;
      readonly isClosedByPeer: boolean;
      readonly error?: string | undefined;
      readonly isProbe: boolean;
      /** Whether the process had not reached the peer since its start, or since an earlier failure. */
      readonly wasOutOfContact: boolean;
    }
  // What happens in an election. A pre-vote has the member's own term, and not the one that it asks for.
  | {
      readonly kind: "campaign" | "preCampaign";
      readonly term: number;
      readonly by: CampaignReason;
      /** The term of its last entry, if a request shows that. */
      readonly logTerm?: number | undefined;
    }
  | { readonly kind: "enteredTerm"; readonly term: number; readonly from: string }
  | {
      readonly kind: "refused";
      readonly candidate: string;
      readonly reason: RefusalReason;
      readonly isPreVote: boolean;
    }
  | { readonly kind: "elected"; readonly term: number }
  | { readonly kind: "follows"; readonly term: number; readonly leader: string }
  // What happens to a leader.
  | { readonly kind: "lostQuorum"; readonly term: number }
  | {
      readonly kind: "deposed";
      readonly oldTerm: number;
      readonly term: number;
      readonly from: string;
      /** True if a reply forced the step-down. A vote request can do so only in a leadership transfer. */
      readonly isReply: boolean;
      /** The line in which it takes the sender of that reply for the new leader, as before etcd 3.3. */
      readonly mistake?: LogLine | undefined;
    };

export type CampaignReason = "timeout" | "wonPreVotes" | "transfer";
export type RefusalReason = "staleLog" | "lease" | "otherVote" | "oldTerm";

export type FactOf<Kind extends Fact["kind"]> = Fact & { readonly kind: Kind };

export const isKind = <Kind extends Fact["kind"]>(
  fact: Fact,
  ...kinds: readonly Kind[]
): fact is FactOf<Kind> => (kinds as readonly string[]).includes(fact.kind);

export const selectFacts = <Kind extends Fact["kind"]>(
  facts: readonly Fact[],
  ...kinds: readonly Kind[]
): FactOf<Kind>[] => facts.filter((fact) => isKind(fact, ...kinds));

/** Returns the leader that a fact shows to be in charge, or null if it shows none. */
export function leaderOf(fact: Fact): string | null {
  if (fact.kind === "follows") return fact.leader;
  return fact.kind === "elected" ? fact.member : null;
}

/** Tests whether a stall, which is logged when it ends, took up any of a period. */
export const overlaps = (stall: FactOf<"stalled">, startMs: number, endMs: number): boolean =>
  stall.timeMs >= startMs && stall.timeMs - stall.durationMs <= endMs;

/**
 * Selects the longest disk stall or, if there is none, the longest late heartbeat. A disk stall is
 * preferred because it names a cause.
 */
export function selectWorstStall<Stall extends { isDisk: boolean; durationMs: number }>(
  stalls: readonly Stall[],
) {
  const ofDisk = stalls.filter(({ isDisk }) => isDisk);
  return maxBy(ofDisk.length > 0 ? ofDisk : stalls, ({ durationMs }) => durationMs);
}

/**
 * Selects one report for each pair of member and peer. A closed connection is preferred, because it
 * suggests that the peer exited.
 */
export function selectFirstReports(reports: readonly FactOf<"disconnected">[]) {
  const closed = reports.filter(({ isClosedByPeer }) => isClosedByPeer);
  return uniqBy([...closed, ...reports], ({ member, peer }) => `${member} ${peer}`);
}

/** Tests whether a fact shows that its member runs, and has no leader. */
export const lacksLeader = (fact: Fact): boolean =>
  isKind(fact, "campaign", "preCampaign", "enteredTerm", "deposed", "lostQuorum", "started");

/** Returns the items from `startMs` to `endMs`, inclusive, of a list that is sorted by time. */
export function sliceByTime<Item extends { readonly timeMs: number }>(
  items: readonly Item[],
  startMs: number,
  endMs = Infinity,
): Item[] {
  const start = sortedIndexBy(items, { timeMs: startMs }, timeOf);
  const end = sortedLastIndexBy(items, { timeMs: endMs }, timeOf);
  return items.slice(start, end);
}

/** Returns the last item up to `endMs`, inclusive, of a list that is sorted by time. */
export const findLastByTime = <Item extends { readonly timeMs: number }>(
  items: readonly Item[],
  endMs: number,
): Item | undefined => items[sortedLastIndexBy(items, { timeMs: endMs }, timeOf) - 1];

/** The key of a binary search, which a long log needs, since it has thousands of outages among its facts. */
const timeOf = ({ timeMs }: { readonly timeMs: number }): number => timeMs;

/** Term 1 has no leader, so a member that campaigns from there has never had one. */
export const isFirstCampaign = (fact: Fact): boolean =>
  (fact.kind === "preCampaign" && fact.term === 1) || (fact.kind === "campaign" && fact.term === 2);
