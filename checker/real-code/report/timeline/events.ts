/**
 * Groups the steps of a run into numbered events. Each event is one row of the table and of the page.
 *
 * A row for every step would hide the few that matter, so one event can cover many steps:
 *
 *     1  n3 starts an election and wins it with n1's vote.     the six steps of an election
 *     2  Clients write v1 to v9 to n3.                         nine similar steps
 *     3  Time passes on n3. n3 sends Heartbeat to n2.
 *     4  n2 receives Heartbeat from n3.
 *     5  Events 3 to 4 repeat 7 more times.                    fourteen steps
 *
 * Every step before the liveness check belongs to an event, because shrinking has shown that the failure
 * needs it. The liveness check itself is mostly ticks and heartbeats that change nothing. We call those
 * steps routine, and only count them.
 */

import { isEqual, omit, range, takeWhile } from "es-toolkit";

import type { StepRangeSummary } from "#traces/render/timeline.ts";
import { isElected, listEffects } from "./effects.ts";
import {
  describeSimilarSteps,
  describeElection,
  describeRoutineSteps,
  findAdapterNote,
} from "./sentences.ts";
import { isTimerStep, stateAfter, stateBefore, type AnnotatedStep } from "./steps.ts";

type Steps = readonly AnnotatedStep[];

export interface RunRange extends StepRangeSummary {
  /** The number of the event. A routine range has none. */
  readonly number?: number;
}

/** An election, or one step that is not routine. It becomes an event, unless it repeats earlier groups. */
interface StepGroup {
  readonly steps: Steps;
  readonly isElection: boolean;
  /** A group repeats another one if both have the same signature. */
  readonly signature: string;
}

/** Fewer repetitions than this are listed one by one, with the adapter's notes on their messages. */
const minRepetitions = 3;
const maxRepeatedGroups = 12;

export function isRoutine(step: AnnotatedStep): boolean {
  if (!step.isRecovery || !["tick", "suspect", "deliver"].includes(step.op)) return false;
  // An adapter's note may include a tick counter, which would make every tick look like a change.
  const [before, after] = [stateBefore(step), stateAfter(step)].map((state) =>
    omit(state, ["note"]),
  );
  return isEqual(before, after) && listEffects([step]).length === 0;
}

/** @param breaks - The indexes of the steps that must begin a range, in ascending order. */
export function groupSteps(steps: Steps, breaks: readonly number[]): RunRange[] {
  const builder = new RangeBuilder(steps);
  for (const [i, start] of [0, ...breaks].entries()) {
    const end = breaks[i] ?? steps.length;
    const groups = listStepGroups(steps.slice(start, end));
    while (groups.length > 0) builder.addNextGroup(groups);
    builder.addRoutineStepsUpTo(end);
  }
  return builder.ranges;
}

function listStepGroups(steps: Steps): StepGroup[] {
  const groups: StepGroup[] = [];
  for (let i = 0; i < steps.length; i += 1) {
    const election = findElection(steps, i);
    if (election === null && isRoutine(steps[i]!)) continue;
    const grouped = election ?? [steps[i]!];
    groups.push({
      steps: grouped,
      isElection: election !== null,
      signature: grouped.map(computeSignature).join("\n"),
    });
    i += grouped.length - 1;
  }
  return groups;
}

/** Returns the steps of an uneventful election that begins at `start`: only its own messages arrive, each once. */
function findElection(steps: Steps, start: number): Steps | null {
  const timeout = steps[start]!;
  if (!isTimerStep(timeout) || stateBefore(timeout).leader) return null;
  const isVictory = (step: AnnotatedStep): boolean =>
    step.member === timeout.member && isElected(stateBefore(step), stateAfter(step));
  if (timeout.sent.length === 0) return isVictory(timeout) ? [timeout] : null;

  for (let i = start + 1; i < steps.length; i += 1) {
    const step = steps[i]!;
    const isConsequence =
      (step.delivered?.sendStep ?? -1) >= timeout.index && step.arrival !== "again";
    const isSilentTick = step.op !== "deliver" && step.sent.length === 0 && isRoutine(step);
    if (!isConsequence && !isSilentTick) return null;
    if (!isVictory(step)) continue;
    const election = steps.slice(start, i + 1);
    return hasReplyWithoutVote(election) ? null : election;
  }
  return null;
}

/**
 * An election's sentence lists every member that replied as a voter. If one of them did not vote for the
 * winner, the winner may have miscounted, and the reader must see each step.
 */
function hasReplyWithoutVote(election: Steps): boolean {
  const { member: winner, after } = election.at(-1)!;
  return election.some(({ member, message }) => {
    if (member !== winner || message === undefined) return false;
    const { term, vote } = after.get(message.from)!;
    const hasOtherVote = vote !== undefined && vote !== winner;
    return hasOtherVote || term !== after.get(winner)!.term;
  });
}

/** Omits what counts up from one repetition to the next: terms, indexes and the numbers of requests. */
function computeSignature(step: AnnotatedStep): string {
  const { op, member, arg, message, arrival, job } = step;
  const isAboutMember = !["tick", "propose", "read"].includes(op);
  const effects = listEffects([step]).map((effect) => effect.split(" ")[0]);
  const messages = [step.lost, step.delayed].map((some) =>
    some.map(({ from, to, type }) => [from, to, type]),
  );
  const sends = isTimerStep(step) && step.sent.map(({ type }) => type);
  return JSON.stringify([
    op,
    member,
    isAboutMember && arg,
    message?.from,
    message?.type,
    arrival,
    job?.kind,
    effects,
    messages,
    sends,
  ]);
}

/** Finds the shortest sequence that repeats often enough at the start of `groups`, and counts its repetitions. */
function findRepetition(groups: readonly StepGroup[]): { length: number; repetitions: number } {
  for (const length of range(1, maxRepeatedGroups + 1)) {
    const matching = takeWhile(
      groups,
      ({ signature }, i) => signature === groups[i % length]!.signature,
    );
    const repetitions = Math.floor(matching.length / length);
    if (repetitions >= minRepetitions) return { length, repetitions };
  }
  return { length: 1, repetitions: 1 };
}

/** Collects ranges in order, so that every step belongs to exactly one. */
class RangeBuilder {
  readonly ranges: RunRange[] = [];
  #eventCount = 0;

  constructor(private readonly steps: Steps) {}

  /** Removes the first group and its repetitions from the list, and adds their events. */
  addNextGroup(groups: StepGroup[]): void {
    const { length, repetitions } = findRepetition(groups);
    const all = groups.splice(0, length * repetitions);
    const steps = all.flatMap((group) => group.steps);
    const isContiguous = steps.length === steps.at(-1)!.index - steps[0]!.index + 1;
    if (length === 1 && isContiguous && !all[0]!.isElection) return this.#addSimilarSteps(steps);

    for (const group of all.slice(0, length)) {
      if (group.isElection)
        this.#addEvent(group.steps, { description: describeElection(group.steps) });
      else this.#addSimilarSteps(group.steps);
    }
    if (repetitions === 1) return;
    const subject =
      length === 1
        ? `Event ${this.#eventCount} repeats`
        : `Events ${this.#eventCount - length + 1} to ${this.#eventCount} repeat`;
    const rest = this.steps.slice(this.#nextStep, steps.at(-1)!.index + 1);
    const description = `${subject} ${repetitions - 1} more times.`;
    this.#addEvent(rest, { description, isRepetition: true });
  }

  addRoutineStepsUpTo(end: number): void {
    const firstStep = this.#nextStep;
    if (firstStep >= end) return;
    const description = describeRoutineSteps(this.steps.slice(firstStep, end));
    this.ranges.push({ kind: "routine", firstStep, lastStep: end - 1, description });
  }

  get #nextStep(): number {
    return (this.ranges.at(-1)?.lastStep ?? -1) + 1;
  }

  #addSimilarSteps(steps: Steps): void {
    const sendStep = steps[0]!.delivered?.sendStep ?? -1;
    const origin = this.ranges.findLast(({ firstStep }) => firstStep <= sendStep)?.number;
    this.#addEvent(steps, {
      description: describeSimilarSteps(
        steps,
        origin === undefined ? undefined : `event ${origin}`,
      ),
      detail: findAdapterNote(steps),
    });
  }

  #addEvent(steps: Steps, text: Pick<RunRange, "description" | "detail" | "isRepetition">): void {
    const [firstStep, lastStep] = [steps[0]!.index, steps.at(-1)!.index];
    this.addRoutineStepsUpTo(firstStep);
    this.#eventCount += 1;
    this.ranges.push({ kind: "event", firstStep, lastStep, number: this.#eventCount, ...text });
  }
}
