/**
 * Finds the first difference between two runs of the same steps, and describes it. For example:
 *
 *     n1 sends nothing instead of Granted to n3
 *
 * Between two builds, this shows where a fix takes effect. Within one build, it shows that the adapter is not
 * deterministic. We ignore the bodies and the order of messages, since a library's threads can change those.
 */

import { isEqual, maxBy } from "es-toolkit";

import { labelMember, labelMembers } from "#checker/real-code/run/labels.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import type { Outcome, RunRecord, SavedState, SavedStep } from "./saved-run.ts";

/** What one member did in one step, with its full state before and after. */
export interface StepResponse extends Outcome {
  /** Undefined for the member's first start. */
  readonly step: SavedStep | undefined;
  readonly before: SavedState | undefined;
  readonly after: SavedState;
}

export interface RunDifference {
  /** The position of the step in the first run, counted from 1. It is 0 for the start of the members. */
  readonly step: number;
  /** What the first run did there. Undefined if the second run could not take the step at all. */
  readonly response?: StepResponse;
  readonly text: string;
}

/** Returns one list for the start of the members, and then one for each step. That of a panic is empty. */
export function listStepResponses({ start, steps }: RunRecord): StepResponse[][] {
  const states = new Map<number, SavedState>();
  return [undefined, ...steps].map((step) =>
    (step?.outcomes ?? start).flatMap((outcome) => {
      const before = states.get(outcome.member);
      const after = outcome.state ?? before ?? { leader: false, applied: [] };
      states.set(outcome.member, after);
      return { ...outcome, step, before, after };
    }),
  );
}

export const findDifference = (first: RunRecord, second: RunRecord): RunDifference | null =>
  compareRuns(first, second, (a, b) => compareMembers(a, b) ?? compareClients(a, b));

/** Like {@link findDifference}, but ignores what clients were told, on which no later step depends. */
export const findDivergence = (first: RunRecord, second: RunRecord): RunDifference | null =>
  compareRuns(first, second, compareMembers);

/**
 * Selects the result of the replay that matched the original for longest, which is null if one matched fully.
 * In a library with threads, some replays may differ by chance.
 */
export const selectLatest = (
  differences: readonly (RunDifference | null)[],
): RunDifference | null => maxBy(differences, (difference) => difference?.step ?? Infinity) ?? null;

function compareRuns(
  first: RunRecord,
  second: RunRecord,
  compare: (original: StepResponse, replay: StepResponse) => string | null,
): RunDifference | null {
  const secondByStepId = new Map(
    listStepResponses(second).map((responses, i) => [second.steps[i - 1]?.id, responses]),
  );
  for (const [position, responses] of listStepResponses(first).entries()) {
    const step = first.steps[position - 1];
    const others = secondByStepId.get(step?.id);
    if (others === undefined) return { step: position, text: describeImpossibleStep(step!) };

    for (const response of responses) {
      const other = others.find(({ member }) => member === response.member);
      const text = other && compare(response, other);
      if (text) return { step: position, response, text: toPlainLine(text) };
    }
  }
  return null;
}

function describeImpossibleStep({ op, member, message, job }: SavedStep): string {
  if (message)
    return `no ${toPlainLine(message.type)} from ${labelMember(message.from)} can arrive`;
  return job ? `${labelMember(member)} has no such ${job.kind} pending` : `"${op}" is not possible`;
}

function compareMembers(original: StepResponse, replay: StepResponse): string | null {
  const [originalSent, replaySent] = [describeSent(original), describeSent(replay)];
  if (originalSent !== replaySent)
    return `${labelMember(original.member)} sends ${replaySent} instead of ${originalSent}`;
  return compareFields(original.member, toComparable(original.after), toComparable(replay.after));
}

function compareClients(original: StepResponse, replay: StepResponse): string | null {
  const listEvents = ({ acked = [], refused = [], reads = [] }: StepResponse) => ({
    acked: acked.toSorted(),
    refused: refused.toSorted(),
    reads: reads.map((read) => read.join(":")).sort(),
  });
  return compareFields(original.member, listEvents(original), listEvents(replay));
}

/** For example: "Vote to n1 and n3, and Stale to n2". */
function describeSent({ sent = [] }: StepResponse): string {
  const kinds = Array.from(
    Map.groupBy(sent, ({ type }) => type),
    ([type, messages]) => `${type} to ${labelMembers(messages.map(({ to }) => to))}`,
  );
  return kinds.sort().join(", and ") || "nothing";
}

const toComparable = ({ note, voters, outgoing, learners, jobs, ...state }: SavedState) => ({
  ...state,
  voters: voters?.toSorted(),
  outgoing: outgoing?.toSorted(),
  learners: learners?.toSorted(),
  jobs: jobs?.map(({ kind }) => kind),
});

/** Compares only the fields of the first run, because an adapter may have learned to report more since. */
function compareFields(
  member: number,
  original: Readonly<Record<string, unknown>>,
  replay: Readonly<Record<string, unknown>>,
): string | null {
  const name = Object.keys(original).find(
    (each) => original[each] !== undefined && !isEqual(original[each], replay[each]),
  );
  if (name === undefined) return null;
  if (replay[name] === undefined) return `${labelMember(member)} does not report "${name}"`;
  return `on ${labelMember(member)}, "${name}" is ${JSON.stringify(replay[name])} instead of ${JSON.stringify(original[name])}`;
}
