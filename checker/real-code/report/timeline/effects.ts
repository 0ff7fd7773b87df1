/**
 * Describes what a step did to its member.
 *
 * quorate cannot read a library's messages, so it cannot know what "MsgApp" means. But it can compare
 * the states that the adapter reported before and after the step. If the log went from [1, 1] to
 * [1, 2, 2], for example, the member "overwrites index 2" and "appends index 3".
 */

import { compact, maxBy, range, uniq } from "es-toolkit";

import type { SavedState } from "#checker/real-code/failures/saved-run.ts";
import { labelMember, labelMembers } from "#checker/real-code/run/labels.ts";
import { isRestartOp } from "#checker/real-code/run/schedule.ts";
import { formatNumberRuns, formatWrittenValues } from "#traces/render/values.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { listOwnOutcomes, stateAfter, stateBefore, type AnnotatedStep } from "./steps.ts";

/** Returns a verb phrase for each effect of one step, or of consecutive steps of one member. */
export function listEffects(steps: readonly AnnotatedStep[]): string[] {
  const [first, last] = [steps[0]!, steps.at(-1)!];
  if (last.panics) return ["panics"];
  if (last.outcomes.length === 0) return [];

  const [before, after] = [stateBefore(first), stateAfter(last)];
  const logEffects = listLogEffects(last, before, after);
  const shutdown = after.stopped && !before.stopped ? ["shuts down"] : [];
  // A restart rebuilds the role, the commit index and the applied values, so their changes are no news.
  if (isRestartOp(first.op)) return [...logEffects, ...listClientEffects(steps, []), ...shutdown];

  const newlyApplied = after.applied.filter((value, i) => value !== before.applied[i]);
  return compact([
    ...listElectionEffects(first.member, before, after),
    ...logEffects,
    after.commit! > before.commit! && `commits index ${after.commit}`,
    ...listClientEffects(steps, newlyApplied),
    describeMembershipChange(first.member, before, after),
    ...shutdown,
  ]);
}

export const isElected = (before: SavedState, after: SavedState): boolean =>
  after.leader && (!before.leader || after.term !== before.term);

function listElectionEffects(member: number, before: SavedState, after: SavedState): string[] {
  const { term, vote } = after;
  if (isElected(before, after))
    return [term === undefined ? "wins the election" : `wins the election for term ${term}`];

  const isNewTerm = term !== before.term;
  const castsVote = vote && vote !== member && (isNewTerm || vote !== before.vote);
  return compact([
    before.leader && !after.leader && "steps down",
    after.candidate && isNewTerm && `becomes a candidate in term ${term}`,
    castsVote && `votes for ${labelMember(vote)}`,
  ]);
}

function describeMembershipChange(
  member: number,
  before: SavedState,
  after: SavedState,
): string | null {
  const [old, current] = [describeVoters(before), describeVoters(after)];
  if (old === null || current === null || old === current) return null;

  // A leader that has removed itself is behind many bugs, and is easy to overlook in a list of voters.
  const isVoter = [...after.voters!, ...(after.outgoing ?? [])].includes(member);
  if (after.leader && !isVoter) return "is no longer a voter, but is still the leader";
  return `switches to ${current}`;
}

function describeVoters({ voters, outgoing = [] }: SavedState): string | null {
  if (voters === undefined) return null;
  if (outgoing.length > 0) return "a joint configuration";
  if (voters.length === 0) return "a configuration without voters";
  return `the ${voters.length === 1 ? "single voter" : "voters"} ${labelMembers(voters)}`;
}

const firstIndex = ({ first = 1 }: SavedState): number => first;
const nextIndex = (state: SavedState): number => firstIndex(state) + state.log!.length;
const termAt = (state: SavedState, index: number) => state.log![index - firstIndex(state)];

function listLogEffects(step: AnnotatedStep, before: SavedState, after: SavedState): string[] {
  if (before.log === undefined || after.log === undefined) return [];
  if (installsSnapshot(step, before, after))
    return [`installs a snapshot up to index ${firstIndex(after)}`];

  const oldIndexes = range(Math.max(firstIndex(before), firstIndex(after)), nextIndex(before));
  const overwritten = oldIndexes.filter(
    (index) => index < nextIndex(after) && termAt(before, index) !== termAt(after, index),
  );
  const lost = oldIndexes.filter((index) => index >= nextIndex(after));
  const appended = range(Math.max(nextIndex(before), firstIndex(after)), nextIndex(after));
  const compacts = firstIndex(after) > firstIndex(before) && step.op !== "compact";
  return compact([
    overwritten.length > 0 && `overwrites ${nameIndexes(overwritten)}`,
    lost.length > 0 && `loses ${nameIndexes(lost)}`,
    appended.length > 0 && `appends ${nameIndexes(appended)}`,
    compacts && "compacts its log",
  ]);
}

/** Returns a text such as "index 3" or "indexes 3 to 7". */
function nameIndexes(indexes: readonly number[]): string {
  if (indexes.length === 1) return `index ${indexes[0]}`;
  return `indexes ${indexes.length === 2 ? indexes.join(" and ") : formatNumberRuns(indexes)}`;
}

/**
 * Tests whether the member has replaced its log with another member's snapshot.
 *
 * A compacted log begins with the last entry of its snapshot, so the sign is a first entry that the old
 * log lacked. But a member that appends entries and takes its own snapshot in one step shows the same
 * sign. We therefore also require that a peer had compacted away entries that this member still needed.
 */
function installsSnapshot(step: AnnotatedStep, before: SavedState, after: SavedState): boolean {
  const snapshotIndex = firstIndex(after);
  const hasUnknownFirstEntry =
    snapshotIndex > firstIndex(before) &&
    termAt(before, snapshotIndex) !== termAt(after, snapshotIndex);
  if (!hasUnknownFirstEntry || after.leader || step.op === "compact") return false;

  const peers = [...(step.delivered?.states ?? step.before)].filter(([id]) => id !== step.member);
  return peers.some(([, peer]) => {
    if (peer.log === undefined || firstIndex(peer) === 1) return false;
    return termAt(before, firstIndex(peer)) !== termAt(peer, firstIndex(peer));
  });
}

function listClientEffects(steps: readonly AnnotatedStep[], applied: readonly number[]): string[] {
  const outcomes = steps.flatMap(listOwnOutcomes);
  const acked = outcomes.flatMap((outcome) => outcome.acked ?? []);
  const refused = outcomes.flatMap((outcome) => outcome.refused ?? []);
  const unknown = outcomes.flatMap((outcome) => outcome.unknown ?? []);
  const readLengths = outcomes.flatMap(({ reads = [] }) => reads.map(([, length]) => length!));
  const onlyApplied = applied.filter((value) => !acked.includes(value));

  return compact([
    onlyApplied.length > 0 && `applies ${formatWrittenValues(onlyApplied)}`,
    acked.length > 0 && `acknowledges ${formatWrittenValues(acked)}`,
    refused.length > 0 && `refuses ${formatWrittenValues(refused)}`,
    unknown.length > 0 && `gives up on ${formatCountWithNoun(unknown.length, "client request")}`,
    ...uniq(readLengths).map(
      (length) => `serves a read with the result ${formatReadResult(steps.at(-1)!, length)}`,
    ),
  ]);
}

/** An adapter reports only how many values a read saw. They are a prefix of what the members have applied. */
export function formatReadResult({ after }: AnnotatedStep, length: number): string {
  const { applied } = maxBy([...after.values()], (state) => state.applied.length)!;
  if (length > applied.length) return `[${formatCountWithNoun(length, "value")}]`;
  return `[${formatWrittenValues(applied.slice(0, length))}]`;
}
