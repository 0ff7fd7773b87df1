/**
 * Groups the steps of a run into numbered events, each of which is a row of the table and of the page:
 *
 *     1  member 3 times out, and wins term 2 …     an election of six steps
 *     2  clients write 1 to 9 at 3                 nine steps that are alike
 *     3  3 sends Heartbeat
 *     4  2 gets Heartbeat from 3
 *     5  events 3 to 4 repeat 7 more times         fourteen steps
 *
 * Each step before the recovery belongs to an event, because shrinking has shown that the failure needs it.
 * A recovery is mostly ticks and heartbeats that change nothing. Those are *routine*, and are only counted.
 */

import { isEqual, omit, range, takeWhile } from "es-toolkit";

import type { StepRangeSummary } from "#traces/render/timeline.ts";
import { isElected, listEffects } from "./effects.ts";
import {
  describeAlikeSteps,
  describeElection,
  describeRoutineSteps,
  isTimer,
} from "./sentences.ts";
import { stateAfter, stateBefore, type PlacedStep } from "./steps.ts";

type Steps = readonly PlacedStep[];

export interface RunRange extends StepRangeSummary {
  /** The number of the event. A routine range has none. */
  readonly number?: number;
  /** Whether it only repeats the events before it. */
  readonly isRepetition?: true;
}

/** What would be an event if nothing were repeated: an election, or one step that is not routine. */
interface Episode {
  readonly steps: Steps;
  readonly isElection: boolean;
  /** Episodes are alike if they have the same shape. */
  readonly shape: string;
}

/** Fewer repetitions are told one by one, with the notes of their messages. */
const minLaps = 3;
const maxEpisodesPerLap = 12;

export function isRoutine(step: PlacedStep): boolean {
  if (!step.isRecovery || !["tick", "suspect", "deliver"].includes(step.op)) return false;
  // An adapter's note may count ticks.
  const [before, after] = [stateBefore(step), stateAfter(step)].map((state) =>
    omit(state, ["note"]),
  );
  return isEqual(before, after) && listEffects([step], true).length === 0;
}

/** @param breaks - The indexes of the steps that must begin a range, in ascending order. */
export function groupSteps(steps: Steps, breaks: readonly number[]): RunRange[] {
  const story = new Story(steps);
  for (const [i, start] of [0, ...breaks].entries()) {
    const end = breaks[i] ?? steps.length;
    const episodes = listEpisodes(steps.slice(start, end));
    while (episodes.length > 0) story.tellNext(episodes);
    story.countRoutineUpTo(end);
  }
  return story.ranges;
}

function listEpisodes(steps: Steps): Episode[] {
  const episodes: Episode[] = [];
  for (let i = 0; i < steps.length; i += 1) {
    const election = findElection(steps, i);
    if (election === null && isRoutine(steps[i]!)) continue;
    const own = election ?? [steps[i]!];
    episodes.push({
      steps: own,
      isElection: election !== null,
      shape: own.map(describeShape).join("\n"),
    });
    i += own.length - 1;
  }
  return episodes;
}

/** Returns the steps from a timeout to the victory, if only that election's own messages arrive in between, each once. */
function findElection(steps: Steps, start: number): Steps | null {
  const timeout = steps[start]!;
  if (!isTimer(timeout) || stateBefore(timeout).leader) return null;
  const isVictory = (step: PlacedStep): boolean =>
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
    return hasAnswerWithoutVote(election) ? null : election;
  }
  return null;
}

/** The row of an election names all who have answered as its voters. A winner may have miscounted one that is not. */
function hasAnswerWithoutVote(election: Steps): boolean {
  const { member: winner, after } = election.at(-1)!;
  return election.some(({ member, message }) => {
    if (member !== winner || message === undefined) return false;
    const { term, vote } = after.get(message.from)!;
    const hasOtherVote = vote !== undefined && vote !== winner;
    return hasOtherVote || term !== after.get(winner)!.term;
  });
}

/** Leaves out what counts up from one repetition to the next: terms, indexes and the numbers of requests. */
function describeShape(step: PlacedStep): string {
  const { op, member, arg, message, arrival, job } = step;
  const isAboutMember = !["tick", "propose", "read"].includes(op);
  const effects = listEffects([step], true).map((effect) => effect.split(" ")[0]);
  const messages = [step.lost, step.delayed].map((some) =>
    some.map(({ from, to, type }) => [from, to, type]),
  );
  const sends = isTimer(step) && step.sent.map(({ type }) => type);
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

/** Finds the shortest lap with which the episodes begin often enough, and counts its repetitions. */
function findRepetition(episodes: readonly Episode[]): { length: number; laps: number } {
  for (const length of range(1, maxEpisodesPerLap + 1)) {
    const alike = takeWhile(episodes, ({ shape }, i) => shape === episodes[i % length]!.shape);
    const laps = Math.floor(alike.length / length);
    if (laps >= minLaps) return { length, laps };
  }
  return { length: 1, laps: 1 };
}

/** The ranges so far, which cover the first steps without a gap. */
class Story {
  readonly ranges: RunRange[] = [];
  #events = 0;

  constructor(private readonly steps: Steps) {}

  /** Takes the first episode from the list, together with its repetitions. */
  tellNext(episodes: Episode[]): void {
    const { length, laps } = findRepetition(episodes);
    const all = episodes.splice(0, length * laps);
    const steps = all.flatMap((episode) => episode.steps);
    const isUnbroken = steps.length === steps.at(-1)!.index - steps[0]!.index + 1;
    if (length === 1 && isUnbroken && !all[0]!.isElection) return this.#tellAlike(steps);

    for (const episode of all.slice(0, length)) {
      if (episode.isElection) this.#addEvent(episode.steps, describeElection(episode.steps));
      else this.#tellAlike(episode.steps);
    }
    if (laps === 1) return;
    const subject =
      length === 1
        ? `event ${this.#events} repeats`
        : `events ${this.#events - length + 1} to ${this.#events} repeat`;
    const rest = this.steps.slice(this.#nextStep, steps.at(-1)!.index + 1);
    this.#addEvent(rest, `${subject} ${laps - 1} more times`, { isRepetition: true });
  }

  countRoutineUpTo(end: number): void {
    const firstStep = this.#nextStep;
    if (firstStep >= end) return;
    const description = describeRoutineSteps(this.steps.slice(firstStep, end));
    this.ranges.push({ kind: "routine", firstStep, lastStep: end - 1, description });
  }

  get #nextStep(): number {
    return (this.ranges.at(-1)?.lastStep ?? -1) + 1;
  }

  #tellAlike(steps: Steps): void {
    const sendStep = steps[0]!.delivered?.sendStep ?? -1;
    const origin = this.ranges.findLast(({ firstStep }) => firstStep <= sendStep)?.number;
    this.#addEvent(
      steps,
      describeAlikeSteps(steps, origin === undefined ? undefined : `event ${origin}`),
    );
  }

  #addEvent(steps: Steps, description: string, marks: Pick<RunRange, "isRepetition"> = {}): void {
    const [firstStep, lastStep] = [steps[0]!.index, steps.at(-1)!.index];
    this.countRoutineUpTo(firstStep);
    this.#events += 1;
    this.ranges.push({
      kind: "event",
      firstStep,
      lastStep,
      description,
      number: this.#events,
      ...marks,
    });
  }
}
