/**
 * Builds the timeline of a run of real code, from which the table and the page are made. Its steps have the
 * numbers of the saved run's, and those of the recovery count on from there. A saved run has only the beginning
 * of a long recovery, so one last step stands for the rest of it.
 */

import { compact, range, uniq } from "es-toolkit";

import type { SavedRecovery } from "#checker/real-code/failures/saved-run.ts";
import { describeGaps, findGaps } from "#checker/real-code/run/gaps.ts";
import type {
  GroupedTimeline,
  MemberStatesByName,
  SequenceDiagramMessage,
  TimelineEvent,
  TimelineStep,
} from "#traces/render/timeline.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { isElected } from "./effects.ts";
import { groupSteps, isRoutine, type RunRange } from "./events.ts";
import { describeStep } from "./sentences.ts";
import { toTimelineStates } from "./states.ts";
import {
  applyOutcomes,
  placeSteps,
  stateAfter,
  stateBefore,
  type PlacedStep,
  type SentMessage,
  type ShownRun,
} from "./steps.ts";

export function buildRunTimeline(run: ShownRun): GroupedTimeline {
  const { recovery, property, setup } = run;
  const placed = placeSteps(run);
  const initial = toTimelineStates(placed.initial);
  const absence = findAbsence(run, placed.steps);
  const markers = recovery ? listMarkers(recovery, placed.steps, run.steps.length, absence) : [];
  const ranges = groupSteps(placed.steps, uniq(markers.map(({ step }) => step)));
  const steps = convertSteps(placed.steps, ranges, initial, absence);

  if (recovery !== undefined) {
    const outcomes = recovery.finalStates.map((state, i) => ({ member: i + 1, state }));
    const end = applyOutcomes(placed.steps.at(-1)?.after ?? placed.initial, outcomes);
    const ending = createEnding(recovery, steps, initial, toTimelineStates(end, recovery.down));
    steps.push(ending);
    ranges.push({
      kind: "event",
      firstStep: ending.index,
      lastStep: ending.index,
      description: ending.description,
    });
  }
  const last = steps.pop();
  if (last)
    steps.push({
      ...last,
      events: [...last.events, { kind: "violated", member: last.member, property }],
    });

  return {
    members: range(1, setup.members + 1).map((id) => ({ name: String(id), id: String(id) })),
    initial,
    steps,
    ranges,
    markers,
    arrows: placed.messages.flatMap((message) => listArrows(message, placed.steps)),
    eventNumbers: numberSteps(ranges),
    violation: { step: steps.length - 1, hasCommonTime: false },
    cycleStart: null,
    tickMs: 0,
    timerRules: [],
  };
}

/** The members that are down during a recovery, from the step with the index `start` on. */
interface Absence {
  readonly down: readonly number[];
  readonly start: number;
}

/** A recovery first ends every stall and restarts every stopped member, even one that it then does without. */
function findAbsence({ steps, recovery }: ShownRun, placed: readonly PlacedStep[]): Absence {
  const down = recovery?.down ?? [];
  const last = placed.findLastIndex(({ member }) => down.includes(member));
  return { down, start: Math.max(steps.length, last + 1) };
}

function listMarkers(
  { marks }: SavedRecovery,
  steps: readonly PlacedStep[],
  start: number,
  absence: Absence,
) {
  const later = marks.map(({ step, text }) => ({
    step: steps.findIndex(({ id }) => id === step),
    text,
  }));
  // The others lie in the part of the recovery that was not saved.
  return [...markEndOfFaults(start, absence), ...later.filter(({ step }) => step >= start)];
}

function markEndOfFaults(step: number, { down, start: downStep }: Absence) {
  const stop = { step, text: "faults stop" };
  if (down.length === 0) return [stop];

  const names = formatList(down.map(String));
  const [go, stay] = down.length === 1 ? ["goes", "stays"] : ["go", "stay"];
  if (downStep === step) return [{ step, text: `faults stop, but ${names} ${stay} down` }];
  return [stop, { step: downStep, text: `${names} ${go} down for good` }];
}

const numberSteps = (ranges: readonly RunRange[]): Map<number, number> =>
  new Map(
    ranges.flatMap(({ firstStep, lastStep, number }) =>
      number === undefined
        ? []
        : range(firstStep, lastStep + 1).map((index) => [index, number] as const),
    ),
  );

function convertSteps(
  placed: readonly PlacedStep[],
  ranges: readonly RunRange[],
  initial: MemberStatesByName,
  absence: Absence,
): TimelineStep[] {
  const steps: TimelineStep[] = [];
  const clocks = new Map<number, number>();
  for (const { firstStep, lastStep, isRepetition = false } of ranges) {
    for (const step of placed.slice(firstStep, lastStep + 1)) {
      const { index, op, member, arg } = step;
      if (op === "tick" && step.isRecovery) clocks.set(member, (clocks.get(member) ?? 0) + arg);
      const isNotable = !isRoutine(step);
      steps.push({
        index,
        member: String(member),
        tick: Math.max(0, ...clocks.values()),
        timeMs: null,
        events: listEvents(step, placed),
        description: describeStep(step),
        lines: [],
        before: steps.at(-1)?.after ?? initial,
        after: toTimelineStates(step.after, index >= absence.start ? absence.down : []),
        isNotable,
        holdsPlayback: isNotable,
        isMinor: isRepetition || (!isNotable && op === "tick"),
      });
    }
  }
  return steps;
}

/** Lists the events that have an icon. */
function listEvents(step: PlacedStep, all: readonly PlacedStep[]): TimelineEvent[] {
  const [before, after] = [stateBefore(step), stateAfter(step)];
  const [member, term] = [String(step.member), after.term ?? 0];
  if (step.op === "restart") return [{ kind: "restarted", member, advance: 0 }];
  return compact<TimelineEvent | false | undefined>([
    step.op === "stall" && { kind: "stallDisk", member },
    step.op === "disconnect" && { kind: "cut", member, to: String(step.arg) },
    isElected(before, after) && { kind: "elected", member, term, voters: listVoters(step, all) },
    before.leader &&
      !after.leader && { kind: "deposed", member, term: before.term ?? 0, newTerm: term, by: null },
    after.candidate &&
      after.term !== before.term && { kind: "campaign", member, term, by: "timeout" },
  ]);
}

/** Lists the members from which a new leader has heard since they recorded their vote for it. */
function listVoters(election: PlacedStep, all: readonly PlacedStep[]): string[] {
  const { term } = stateAfter(election);
  const voters = all.slice(0, election.index + 1).flatMap(({ delivered }) => {
    if (delivered?.to !== election.member || delivered.from === delivered.to) return [];
    const sender = delivered.states.get(delivered.from)!;
    return sender.term === term && sender.vote === election.member ? String(delivered.from) : [];
  });
  return uniq(voters);
}

/** A message that arrives several times has an arrow for each. */
function listArrows(message: SentMessage, steps: readonly PlacedStep[]): SequenceDiagramMessage[] {
  const { type, note, sendStep, states, deliveries, loss } = message;
  const isIdle = (index: number): boolean => index >= 0 && isRoutine(steps[index]!);
  const isPeriodic = [sendStep, ...deliveries].every(isIdle);
  const arrow = {
    from: String(message.from),
    to: String(message.to),
    type,
    label: type.replace(/^Msg(?=[A-Z])/, ""),
    details: compact([note]),
    // The message may carry another term than its sender's, which therefore only gives the color.
    term: states.get(message.from)!.term ?? 0,
    sendStep,
    isRoutine: isPeriodic,
    isPeriodic,
  };
  if (deliveries.length > 0)
    return deliveries.map((endStep) => ({ ...arrow, endStep, outcome: "delivered" }));
  return [{ ...arrow, endStep: loss ?? null, outcome: loss === undefined ? "inFlight" : "lost" }];
}

function createEnding(
  recovery: SavedRecovery,
  steps: readonly TimelineStep[],
  initial: MemberStatesByName,
  after: MemberStatesByName,
): TimelineStep {
  const { omittedSteps } = recovery;
  const gaps = listRecoveryGaps(recovery);
  const when =
    omittedSteps === 0
      ? "at the end"
      : `${formatWithThousandsSeparators(omittedSteps)} steps later`;
  const lacks = describeGaps(gaps).join("; ");
  const last = steps.at(-1);
  const ends = uniq(gaps.flatMap(({ leader, member }) => [String(leader), String(member)]));
  const endingOf = ends.length > 0 ? ends.toSorted() : [...after.keys()];
  return {
    index: steps.length,
    member: endingOf[0]!,
    endingOf,
    tick: last?.tick ?? 0,
    timeMs: null,
    events: [],
    description:
      lacks === "" ? `the run ends${omittedSteps === 0 ? "" : ` ${when}`}` : `${when}, ${lacks}`,
    lines: [],
    before: last?.after ?? initial,
    after,
    isNotable: true,
    holdsPlayback: true,
    isMinor: false,
  };
}

export function listRecoveryGaps({ finalStates, down }: SavedRecovery) {
  const states = finalStates.map(({ leader, term, first = 1, log, commit, voters }, i) => {
    const state = { isLeader: leader, term, log: log && { first, terms: log }, commit, voters };
    return [i + 1, state] as const;
  });
  return findGaps(new Map(states.filter(([id]) => !down.includes(id))));
}

/** Says what a stuck cluster does instead of recovering, as in "1 sends 7 Append to 2 (term 4)". */
export function listLastMessages({ property, recovery }: ShownRun): string[] {
  if (recovery === undefined || property === "ElectionRounds") return [];
  if (recovery.lastMessages.length === 0) return ["nobody sends anything"];
  return recovery.lastMessages.map(({ from, to, type, note, count }) => {
    const text = `${from} sends ${count} ${toPlainLine(type)} to ${to}`;
    return note === undefined ? text : `${text} (${note})`;
  });
}
