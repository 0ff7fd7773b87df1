/**
 * Diagnoses a cluster that does not recover after the faults have stopped.
 *
 * Such a run ends in thousands of identical steps, and none of them is the one that went wrong. What
 * helps a reader is the final state, and the faults that came before it. For example:
 *
 *     n1 is the leader, and has index 9.
 *     n2 still lacks the leader's entry at index 9.
 *     Before that: n2's 8 Stored messages to n1 are lost.
 */

import { compact, maxBy, range, uniqBy } from "es-toolkit";

import type { SavedRecovery, SavedState } from "#checker/real-code/failures/saved-run.ts";
import { findGaps, type LogGap } from "#checker/real-code/run/gaps.ts";
import { labelMember, labelMembers } from "#checker/real-code/run/labels.ts";
import { isRestartOp, opsAboutMembers } from "#checker/real-code/run/schedule.ts";
import type { GroupedTimeline, StepStatement } from "#traces/render/timeline.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import type { AnnotatedStep, ShownRun } from "./steps.ts";

/** A fact about one member's final state. */
export interface FinalStateFact {
  readonly member: number;
  /** A verb phrase, such as "still lacks index 9". */
  readonly text: string;
  /** The log indexes to highlight. */
  readonly indexes?: readonly number[];
}

/** Returns no facts if there is a leader, and its followers have caught up with it. */
export function diagnoseFinalState(recovery: SavedRecovery): FinalStateFact[] {
  const running = listRunningMembers(recovery);
  if (!running.values().some(({ leader }) => leader)) return describeLeaderlessCluster(recovery);

  // We highlight a missing entry at the leader too, since either end may have the bug.
  const gaps = findFinalGaps(recovery);
  const leaderFacts = gaps.map(({ leader, lacks, index }) => ({
    member: leader,
    text: `is the leader, and has ${lacks === "entry" ? "" : "committed "}index ${index}`,
    indexes: [index],
  }));
  return [...uniqBy(leaderFacts, ({ text }) => text), ...gaps.map(describeFollowerGap)];
}

/** Finds the first thing that each running follower has not received from the leader. */
export function findFinalGaps(recovery: SavedRecovery): LogGap[] {
  const states = listRunningMembers(recovery)
    .entries()
    .map(([id, { leader, term, first = 1, log, commit, voters }]) => {
      const state = { isLeader: leader, term, log: log && { first, terms: log }, commit, voters };
      return [id, state] as const;
    });
  return findGaps(new Map(states));
}

function listRunningMembers({ finalStates, down }: SavedRecovery): Map<number, SavedState> {
  const states = finalStates.map((state, i) => [i + 1, state] as const);
  return new Map(states.filter(([id, { stopped }]) => !down.includes(id) && !stopped));
}

const describeFollowerGap = ({ member, lacks, index }: LogGap): FinalStateFact => ({
  member,
  text:
    lacks === "entry"
      ? `still lacks the leader's entry at index ${index}`
      : `still does not know that index ${index} is committed`,
  indexes: [index],
});

/** Says for each member what stands between it and winning an election. */
function describeLeaderlessCluster(recovery: SavedRecovery): FinalStateFact[] {
  const running = listRunningMembers(recovery);
  return recovery.finalStates.map((state, i) => {
    const member = i + 1;
    if (!running.has(member)) return { member, text: "is down" };

    const term = state.term === undefined ? "" : ` in term ${state.term}`;
    const role = state.candidate ? `is a candidate${term}` : `has no leader${term}`;
    const missing = findMissingEntry(state, running);
    const phrases = compact([
      role,
      missing && `lacks ${labelMember(missing.holder)}'s entry at index ${missing.index}`,
      describeVoteRequirement(member, state, running),
    ]);
    return { member, text: formatList(phrases), ...(missing && { indexes: [missing.index] }) };
  });
}

/** Compares a log with the most up-to-date log among the running members, as a voter would. */
function findMissingEntry({ first = 1, log }: SavedState, running: Map<number, SavedState>) {
  if (log === undefined) return undefined;
  const lastTerm = (state: SavedState) => state.log?.at(-1) ?? 0;
  const nextIndex = (state: SavedState) => (state.first ?? 1) + (state.log?.length ?? 0);

  const latestTerm = Math.max(...running.values().map(lastTerm));
  const contenders = [...running].filter(([, state]) => lastTerm(state) === latestTerm);
  const [holder, best] = maxBy(contenders, ([, state]) => nextIndex(state))!;

  const bestFirst = best.first ?? 1;
  const index = range(Math.max(first, bestFirst), nextIndex(best)).find(
    (each) => log[each - first] !== best.log![each - bestFirst],
  );
  return index === undefined ? undefined : { holder, index };
}

/** Returns a phrase such as "needs 2 votes from n1, n2 and n3 (n3 is down)", if that may explain something. */
function describeVoteRequirement(
  member: number,
  { voters, outgoing = [], candidate }: SavedState,
  running: Map<number, SavedState>,
): string | undefined {
  if (voters === undefined) return undefined;
  if (![...voters, ...outgoing].includes(member)) return "is not a voter in its own configuration";

  const groups = [voters, outgoing].filter((group) => group.length > 0);
  const countMajority = (group: readonly number[]) => Math.floor(group.length / 2) + 1;
  const listDown = (group: readonly number[]) => group.filter((id) => !running.has(id));
  const hasQuorum = groups.every(
    (group) => group.length - listDown(group).length >= countMajority(group),
  );
  if (hasQuorum && !candidate) return undefined;

  const requirements = groups.map((group) => {
    const votes = `${formatCountWithNoun(countMajority(group), "vote")} from ${labelMembers(group)}`;
    const down = listDown(group);
    if (down.length === 0) return votes;
    return `${votes} (${labelMembers(down)} ${down.length === 1 ? "is" : "are"} down)`;
  });
  return `needs ${requirements.join(" as well as ")}`;
}

/** Lists the events before the liveness check that inject a fault, lose a message or change the membership. */
export function listFaultEvents(
  { ranges, steps: timelineSteps }: GroupedTimeline,
  steps: readonly AnnotatedStep[],
): StepStatement[] {
  return ranges
    .filter(({ firstStep, lastStep }) => steps.slice(firstStep, lastStep + 1).some(isFault))
    .map(({ lastStep, description }) => ({ step: timelineSteps[lastStep], text: description }));
}

function isFault({ op, isRecovery, lost, delayed, arrival }: AnnotatedStep): boolean {
  if (isRecovery) return false;
  const disturbsNetwork = lost.length > 0 || delayed.length > 0 || arrival !== undefined;
  const disturbsMember = isRestartOp(op) || op === "stall" || op === "fail";
  return disturbsNetwork || disturbsMember || opsAboutMembers.includes(op);
}

/** Says what a stuck cluster does instead of recovering, as in "n1 sends 7 Append messages to n2". */
export function listLastMessages({ property, recovery }: ShownRun): string[] {
  if (recovery === undefined || property === "ElectionRounds") return [];
  if (recovery.lastMessages.length === 0) return ["No member sends anything."];

  return recovery.lastMessages.map(({ from, to, type, note, count }) => {
    const messages = formatCountWithNoun(count, `${toPlainLine(type)} message`);
    const text = `${labelMember(from)} sends ${messages} to ${labelMember(to)}`;
    return note === undefined ? `${text}.` : `${text} (${note}).`;
  });
}
