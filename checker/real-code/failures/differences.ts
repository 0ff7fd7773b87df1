/**
 * Finds where two runs of the same steps differ. The bodies and the order of messages do not count, since a
 * library's threads can change those from one run to the next.
 */

import { isEqual } from "es-toolkit";

import { toPlainLine } from "#traces/util/escape.ts";
import { formatList } from "#traces/util/format.ts";
import type { Outcome, RunRecord, SavedState, SavedStep } from "./saved-run.ts";

/** What one member did in one step. */
export interface StepResponse extends Outcome {
  /** It is undefined for the first start. */
  readonly step: SavedStep | undefined;
  readonly before: SavedState | undefined;
  readonly after: SavedState;
}

export interface RunDifference {
  /** The position of the step among those of the first run, from 1. It is 0 for the start. */
  readonly step: number;
  /** What the first run did there. It is undefined if the second could not take the step. */
  readonly reaction?: StepResponse;
  readonly text: string;
}

/** Returns the reactions of the start, and then those of each step. One that ended in a panic has none. */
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

/** Returns the first place where a replay differs from a run, or null. */
export const findDifference = (first: RunRecord, second: RunRecord): RunDifference | null =>
  compareRuns(first, second, (a, b) => compareMembers(a, b) ?? compareClients(a, b));

/** Like {@link findDifference}, but ignores what clients were told, on which no later step depends. */
export const findDivergence = (first: RunRecord, second: RunRecord): RunDifference | null =>
  compareRuns(first, second, compareMembers);

function compareRuns(
  first: RunRecord,
  second: RunRecord,
  compare: (then: StepResponse, now: StepResponse) => string | null,
): RunDifference | null {
  const repeated = new Map(
    listStepResponses(second).map((reactions, i) => [second.steps[i - 1]?.id, reactions]),
  );
  for (const [position, reactions] of listStepResponses(first).entries()) {
    const step = first.steps[position - 1];
    const others = repeated.get(step?.id);
    if (others === undefined) return { step: position, text: describeOmission(step!) };

    for (const reaction of reactions) {
      const other = others.find(({ member }) => member === reaction.member);
      const text = other && compare(reaction, other);
      if (text) return { step: position, reaction, text: toPlainLine(text) };
    }
  }
  return null;
}

function describeOmission({ op, member, message, job }: SavedStep): string {
  if (message) return `no ${toPlainLine(message.type)} from member ${message.from} can arrive`;
  return job ? `member ${member} has no such ${job.kind} pending` : `"${op}" is not possible`;
}

/** An adapter may report more today than it did then. */
function compareMembers(then: StepResponse, now: StepResponse): string | null {
  const [sentThen, sentNow] = [describeSent(then), describeSent(now)];
  if (sentThen !== sentNow) return `member ${then.member} sends ${sentNow} instead of ${sentThen}`;
  return compareFields(then.member, toComparable(then.after), toComparable(now.after));
}

function compareClients(then: StepResponse, now: StepResponse): string | null {
  const listEvents = ({ acked = [], refused = [], reads = [] }: StepResponse) => ({
    acked: acked.toSorted(),
    refused: refused.toSorted(),
    reads: reads.map((read) => read.join(":")).sort(),
  });
  return compareFields(then.member, listEvents(then), listEvents(now));
}

/** For example: "Vote to 1 and 3, and Stale to 2". */
function describeSent({ sent = [] }: StepResponse): string {
  const kinds = Array.from(
    Map.groupBy(sent, ({ type }) => type),
    ([type, own]) => `${type} to ${formatList(own.map(({ to }) => String(to)).sort())}`,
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

function compareFields(
  member: number,
  then: Readonly<Record<string, unknown>>,
  now: Readonly<Record<string, unknown>>,
): string | null {
  const name = Object.keys(then).find(
    (each) => then[each] !== undefined && !isEqual(then[each], now[each]),
  );
  if (name === undefined) return null;
  if (now[name] === undefined) return `member ${member} does not report "${name}"`;
  return `at member ${member}, "${name}" is ${JSON.stringify(now[name])} instead of ${JSON.stringify(then[name])}`;
}
