/**
 * Checks whether a history conforms to a variant. It does if the model can print each member's log,
 * and the logs agree on votes and leaders.
 */

import type { Rules, VersionRules } from "../../model/raft/rules.ts";
import type { Validation } from "../../traces/schema/documents.ts";
import { estimateClockSkew } from "../../traces/logs/history/clock-skew.ts";
import type { ClockSkewEstimate } from "../../traces/logs/history/clock-skew.ts";
import type { History, MemberHistory } from "../../traces/logs/history/history.ts";
import { findCrossLogContradictions, findNearMisses } from "./near-misses.ts";
import { listObservedMembers } from "./lines.ts";
import type { ObservedMember } from "./lines.ts";
import { matchMemberLog } from "./match-member.ts";
import type { MemberMatchResult, MatchContext } from "./match-member.ts";
import type { NearMiss } from "./near-misses.ts";
import {
  listRemainingLeaseTicks,
  variantNameForVersion,
} from "../../traces/logs/ingest/versions.ts";

export interface CandidateRules {
  readonly variant: { readonly name: string; readonly rules: VersionRules };
  /** The election timeout, in ticks. */
  readonly electionTick: number;
}

/** The result for one member's log. */
interface Outcome {
  readonly member: ObservedMember;
  readonly followed: MemberMatchResult;
  /** The first impossible line, or null if there is none or the time limit was reached first. */
  readonly stuck: Stuck | null;
}

interface Stuck {
  readonly at: number;
  readonly misses: readonly NearMiss[];
  readonly refutedBy: "member" | "others";
}

/**
 * Checks a history against one variant. The verdict is "unknown" if `isTimeUp` stops the check
 * before it finds an impossible line.
 */
export function validateHistory(
  history: History,
  { variant, electionTick }: CandidateRules,
  isTimeUp: () => boolean,
): Omit<Validation, "explainedBy"> {
  const members = listObservedMembers(history);
  const rules: Rules = {
    ...variant.rules,
    members: members.map(({ node }) => node),
    electionTick,
    heartbeatTick: 1,
    maxInflight: 256,
    oneEntryPerAppend: false,
  };
  const outcomes = outcomesOf(members, { rules, members, isTimeUp });
  const clocks = estimateClockSkew(history);
  const first = firstStuck(outcomes, clocks);
  const isCut = outcomes.some(({ followed }) => followed.outcome === "unknown");
  const sum = (count: (outcome: Outcome) => number): number =>
    outcomes.reduce((total, outcome) => total + count(outcome), 0);
  return {
    format: "quorate-validation",
    version: 2,
    variant: variant.name,
    verdict: first !== null ? "unexplained" : isCut ? "unknown" : "explained",
    electionTick,
    lines: {
      raft: sum(({ member }) => member.lines?.length ?? 0),
      matched: sum(reachOf),
      missing: sum(({ followed }) => followed.last?.standing.missing ?? 0),
      ignored: sum(({ member }) => member.ignored),
    },
    longestPrefix: outcomes.map((outcome) => prefixOf(outcome)),
    firstUnexplained: first === null ? null : lineAt(first.member, first.stuck.at),
    nearMisses: first?.stuck.misses ?? [],
    refutedBy: first?.stuck.refutedBy ?? null,
    steps: sum(({ followed }) => followed.steps),
    notes: [...(first === null ? missingNotes(outcomes) : []), ...clockNotes(clocks, history)],
  };
}

function outcomesOf(members: readonly ObservedMember[], setting: MatchContext): readonly Outcome[] {
  const contradictions = findCrossLogContradictions(members);
  return members
    .filter(({ lines }) => lines !== null)
    .map((member) => {
      const followed = matchMemberLog(member, setting);
      const refuted = contradictions.find((contradiction) => contradiction.member === member);
      const reached = followed.reached;
      if (refuted !== undefined && refuted.line < reached) {
        const misses = [{ action: "the logged step", guard: refuted.why }];
        return { member, followed, stuck: { at: refuted.line, misses, refutedBy: "others" } };
      }
      if (followed.outcome !== "unexplained") return { member, followed, stuck: null };
      const misses = findNearMisses(followed.refused, member.lines ?? [], setting);
      return { member, followed, stuck: { at: reached, misses, refutedBy: "member" } };
    });
}

type StuckOutcome = Outcome & { readonly stuck: Stuck };

/** Returns the member with the earliest impossible line, after correcting for clock skew. */
function firstStuck(outcomes: readonly Outcome[], clocks: ClockSkewEstimate): StuckOutcome | null {
  const msOf = ({ member, stuck }: StuckOutcome): number =>
    clocks.msOf(member.id, member.lines?.[stuck.at]?.line.timestamp ?? null) ?? 0;
  const stuck = outcomes.filter((outcome): outcome is StuckOutcome => outcome.stuck !== null);
  return stuck.toSorted((a, b) => msOf(a) - msOf(b))[0] ?? null;
}

const reachOf = ({ followed, stuck }: Outcome): number => stuck?.at ?? followed.reached;

function prefixOf(outcome: Outcome): Validation["longestPrefix"][number] {
  const { name, lines } = outcome.member;
  const matched = reachOf(outcome);
  const last = lines?.[matched - 1]?.line.place.line ?? null;
  return { member: name, lines: matched, of: lines?.length ?? 0, last };
}

function lineAt({ name, lines }: ObservedMember, at: number): Validation["firstUnexplained"] {
  const line = lines?.[at]?.line;
  return line === undefined ? null : { member: name, ...line.place, text: line.text };
}

/** Returns a note for each log that lacks lines, with the location of the first gap. */
function missingNotes(outcomes: readonly Outcome[]): readonly string[] {
  return outcomes.flatMap(({ member, followed }) => {
    const count = followed.last?.standing.missing ?? 0;
    let first = followed.last;
    for (let one = first; one !== null; one = one.before) if (one.standing.missing > 0) first = one;
    const place = first === null ? undefined : member.lines?.[first.from]?.line.place;
    if (count === 0 || place === undefined) return [];
    const lines = count === 1 ? "a line is" : `${count} lines are`;
    return [
      `${lines} missing from the log of ${member.name}, the first near ${place.file}:${place.line}`,
    ];
  });
}

const clockNotes = ({ differences }: ClockSkewEstimate, { members }: History): readonly string[] =>
  differences
    .filter(({ isContradictory }) => isContradictory)
    .map(({ member }) => {
      const name = members.find(({ id }) => id === member)?.name ?? member;
      return `the timestamps of ${name} are inconsistent: its clock was adjusted, or lines are out of order`;
    });

/** etcd's defaults are an election timeout of 1000 ms and a heartbeat interval of 100 ms. */
const defaultElectionTick = 10;
const defaultTickMs = 100;

/**
 * Returns the election timeout in ticks: the logged setting or etcd's default, raised if a logged
 * lease has more ticks remaining.
 */
export function inferElectionTick({ members }: Pick<History, "members">): number {
  const told = members.map(({ settings }) => settings);
  const tickMs = told.find(({ heartbeatMs }) => heartbeatMs !== null)?.heartbeatMs ?? defaultTickMs;
  const electionMs = told.find((settings) => settings.electionMs !== null)?.electionMs ?? null;
  const set = electionMs === null ? defaultElectionTick : Math.floor(electionMs / tickMs);
  return listRemainingLeaseTicks(members).reduce(
    (most, ticks) => Math.max(most, ticks),
    Math.max(2, set),
  );
}

/**
 * Lists the variants that may have written these logs, most likely first. A logged version decides;
 * otherwise the wording of the lines determines the order.
 */
export function rankLikelyVariants({ members }: Pick<History, "members">): readonly string[] {
  const settings = {
    preVote: preVoteOf(members),
    tickAdvance: members.some((member) => member.settings.tickAdvance === false) ? false : null,
  };
  const isSaid = ({ versionFrom }: MemberHistory): boolean =>
    versionFrom !== null && versionFrom !== "wording";
  const parsed = members.find(isSaid)?.version ?? null;
  const worded = members.find(({ version }) => version !== null)?.version ?? null;
  const namesOf = (versions: readonly (string | null)[]): readonly string[] =>
    versions.flatMap((version) => variantNameForVersion(version, settings) ?? []);
  const names = parsed === null ? [] : namesOf([parsed]);
  // Other programs use the Raft library without CheckQuorum.
  const all = names.length > 0 ? names : [...namesOf([worded, ...everyVersion]), "raft-basic"];
  return [...new Set(all)];
}

const everyVersion = ["3.5", "3.4", "3.6", "3.3", "3.1"];

/** Infers from settings or votes whether PreVote is on. Returns null if the logs do not show it. */
function preVoteOf(members: readonly MemberHistory[]): boolean | null {
  const set = members.flatMap(({ settings }) => settings.preVote ?? []);
  const asksPreVotes = members.some(({ raft }) =>
    raft.some(({ parsed }) => parsed.kind === "castVote" && parsed.fields.type === "MsgPreVote"),
  );
  if (asksPreVotes || set.includes(true)) return true;
  const campaigns = members.some(({ raft }) =>
    raft.some(({ parsed }) => parsed.kind === "startingElection"),
  );
  return campaigns || set.includes(false) ? false : null;
}
