/** Words what a member does in one or several of its steps, as in "overwrites entries 3 to 4". */

import { compact, range, uniq } from "es-toolkit";

import type { SavedState } from "#checker/real-code/failures/saved-run.ts";
import { formatNumberRuns } from "#traces/render/values.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { stateAfter, stateBefore, type PlacedStep } from "./steps.ts";

export const isElected = (before: SavedState, after: SavedState): boolean =>
  after.leader && (!before.leader || after.term !== before.term);

/**
 * Returns a verb phrase for each effect.
 *
 * @param isBrief - Leaves out what the cells of a table show at a glance, such as new entries.
 */
export function listEffects(steps: readonly PlacedStep[], isBrief: boolean): string[] {
  const [first, last] = [steps[0]!, steps.at(-1)!];
  if (last.panics) return ["panics"];
  if (last.outcomes.length === 0) return [];

  const [before, after] = [stateBefore(first), stateAfter(last)];
  const isRestart = first.op === "restart";
  return compact([
    ...(isRestart ? [] : listElectionEffects(first.member, before, after)),
    ...listLogEffects(before, after, isBrief),
    !isRestart && after.commit! > before.commit! && `commits up to ${after.commit}`,
    ...listClientEffects(
      steps,
      isRestart ? [] : after.applied.filter((write, i) => write !== before.applied[i]),
    ),
    !isRestart && describeNewVoters(before, after),
    after.stopped && !before.stopped && "shuts down",
  ]);
}

function listElectionEffects(member: number, before: SavedState, after: SavedState): string[] {
  const { term, vote } = after;
  if (isElected(before, after)) return [term === undefined ? "is elected" : `wins term ${term}`];

  const isNewTerm = term !== before.term;
  return compact([
    before.leader && !after.leader && "steps down",
    after.candidate && isNewTerm && `campaigns in term ${term}`,
    vote && vote !== member && (isNewTerm || vote !== before.vote) && `votes for ${vote}`,
  ]);
}

function describeNewVoters(before: SavedState, after: SavedState): string | null {
  const [old, current] = [before, after].map(({ voters, outgoing = [] }) => {
    const joint = outgoing.length > 0 ? ` jointly with ${outgoing.toSorted().join(", ")}` : "";
    return voters && voters.toSorted().join(", ") + joint;
  });
  return old && current && old !== current ? `now has the voters ${current}` : null;
}

function listLogEffects(before: SavedState, after: SavedState, isBrief: boolean): string[] {
  if (before.log === undefined || after.log === undefined) return [];
  const termAt = ({ first = 1, log }: SavedState, index: number) => log![index - first];
  const [oldEnd, newEnd] = [before, after].map(({ first = 1, log }) => first + log!.length) as [
    number,
    number,
  ];
  const [oldFirst, newFirst] = [before.first ?? 1, after.first ?? 1];

  const kept = range(Math.max(oldFirst, newFirst), oldEnd);
  const overwritten = kept.filter(
    (index) => index < newEnd && termAt(before, index) !== termAt(after, index),
  );
  const dropped = kept.filter((index) => index >= newEnd);
  const appended = range(Math.max(oldEnd, newFirst), newEnd);
  // After a compaction, a log begins with the last entry of its snapshot.
  const hasNewSnapshot =
    newFirst > oldFirst && termAt(before, newFirst) !== termAt(after, newFirst);
  if (hasNewSnapshot) return [`installs a snapshot at ${newFirst}`];
  return compact([
    overwritten.length > 0 && `overwrites ${nameNumbered("entry", "entries", overwritten)}`,
    dropped.length > 0 && `loses ${nameNumbered("entry", "entries", dropped)}`,
    !isBrief && appended.length > 0 && `appends ${nameNumbered("entry", "entries", appended)}`,
  ]);
}

function listClientEffects(steps: readonly PlacedStep[], applied: readonly number[]): string[] {
  const outcomes = steps.flatMap((step) =>
    step.outcomes.filter(({ member }) => member === step.member),
  );
  const acked = outcomes.flatMap((outcome) => outcome.acked ?? []);
  const refused = outcomes.flatMap((outcome) => outcome.refused ?? []);
  const unknown = outcomes.flatMap((outcome) => outcome.unknown ?? []);
  const reads = outcomes.flatMap((outcome) => outcome.reads ?? []);
  const onlyApplied = applied.filter((write) => !acked.includes(write));

  return compact([
    onlyApplied.length > 0 && `applies ${nameNumbered("write", "writes", onlyApplied)}`,
    acked.length > 0 && `acknowledges ${nameNumbered("write", "writes", acked)}`,
    refused.length > 0 && `refuses ${nameNumbered("write", "writes", refused)}`,
    unknown.length > 0 && `gives up on ${nameNumbered("request", "requests", unknown)}`,
    ...uniq(
      reads.map(([, length]) => `answers a read with ${formatCountWithNoun(length!, "write")}`),
    ),
  ]);
}

const nameNumbered = (singular: string, plural: string, numbers: readonly number[]): string =>
  `${numbers.length === 1 ? singular : plural} ${formatNumberRuns(numbers)}`;
