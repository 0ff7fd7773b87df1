/**
 * Converts a saved run of real code into a timeline, the form that the table and the viewer read.
 *
 * The timeline has one step for each step of the run, followed by those of the liveness check. A liveness
 * check can take 10,000 steps, of which the file keeps only the first ones. So one extra step at the end,
 * "The run ends 9,000 steps later", leads to the final states.
 */

import { compact, range, uniq } from "es-toolkit";

import type { SavedRecovery } from "#checker/real-code/failures/saved-run.ts";
import { labelMember, labelMembers } from "#checker/real-code/run/labels.ts";
import { isRestartOp } from "#checker/real-code/run/schedule.ts";
import type {
  GroupedTimeline,
  MemberStatesByName,
  SequenceDiagramMessage,
  TimelineEvent,
  TimelineStep,
} from "#traces/render/timeline.ts";
import { formatWithThousandsSeparators } from "#traces/util/format.ts";
import { findFinalGaps } from "./diagnose.ts";
import { isElected } from "./effects.ts";
import { groupSteps, isRoutine, type RunRange } from "./events.ts";
import { describeStep } from "./sentences.ts";
import { toTimelineStates } from "./states.ts";
import {
  applyOutcomes,
  annotateSteps,
  stateAfter,
  stateBefore,
  type AnnotatedStep,
  type SentMessage,
  type ShownRun,
} from "./steps.ts";

export function buildRunTimeline(run: ShownRun): GroupedTimeline {
  const { recovery, property, setup } = run;
  const annotated = annotateSteps(run);
  const initial = toTimelineStates(annotated.initial);
  const downtime = findDowntime(run, annotated.steps);
  const markers = recovery
    ? listMarkers(recovery, annotated.steps, run.steps.length, downtime)
    : [];
  const ranges = groupSteps(annotated.steps, uniq(markers.map(({ step }) => step)));
  const steps = convertSteps(annotated.steps, ranges, initial, downtime);

  if (recovery !== undefined) {
    const outcomes = recovery.finalStates.map((state, i) => ({ member: i + 1, state }));
    const end = applyOutcomes(annotated.steps.at(-1)?.after ?? annotated.initial, outcomes);
    const finalStep = createFinalStep(
      recovery,
      steps,
      initial,
      toTimelineStates(end, recovery.down),
    );
    steps.push(finalStep);
    ranges.push({
      kind: "event",
      firstStep: finalStep.index,
      lastStep: finalStep.index,
      description: finalStep.description,
    });
  }
  const last = steps.pop();
  if (last)
    steps.push({
      ...last,
      events: [...last.events, { kind: "violated", member: last.member, property }],
    });

  return {
    members: range(1, setup.members + 1).map((id) => ({ name: labelMember(id), id: String(id) })),
    initial,
    steps,
    ranges,
    markers,
    arrows: annotated.messages.flatMap((message) => listArrows(message, annotated.steps)),
    eventNumbers: numberSteps(ranges),
    violation: { step: steps.length - 1, hasCommonTime: false },
    cycleStart: null,
    tickMs: 0,
    timerRules: [],
  };
}

/** The members that are down during the liveness check, from the step with the index `start` on. */
interface Downtime {
  readonly down: readonly number[];
  readonly start: number;
}

/** The liveness check first ends every stall and restarts every member, so some go down only after a few steps. */
function findDowntime(
  { steps, recovery }: ShownRun,
  annotated: readonly AnnotatedStep[],
): Downtime {
  const down = recovery?.down ?? [];
  const last = annotated.findLastIndex(({ member }) => down.includes(member));
  return { down, start: Math.max(steps.length, last + 1) };
}

function listMarkers(
  { marks }: SavedRecovery,
  steps: readonly AnnotatedStep[],
  start: number,
  downtime: Downtime,
) {
  const recorded = marks.map(({ step, text }) => ({
    step: steps.findIndex(({ id }) => id === step),
    text,
  }));
  // A mark has the index -1 if it lies in the part of the liveness check that was not saved.
  return [...markEndOfFaults(start, downtime), ...recorded.filter(({ step }) => step >= start)];
}

function markEndOfFaults(step: number, { down, start: downStep }: Downtime) {
  const stop = { step, text: "Faults stop here, and the liveness check begins." };
  if (down.length === 0) return [stop];

  const names = labelMembers(down);
  const [go, stay] = down.length === 1 ? ["goes", "stays"] : ["go", "stay"];
  if (downStep === step) return [{ step, text: `Faults stop here, but ${names} ${stay} down.` }];
  return [stop, { step: downStep, text: `${names} ${go} down for the rest of the run.` }];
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
  annotated: readonly AnnotatedStep[],
  ranges: readonly RunRange[],
  initial: MemberStatesByName,
  downtime: Downtime,
): TimelineStep[] {
  const steps: TimelineStep[] = [];
  const clocks = new Map<number, number>();
  for (const { firstStep, lastStep, isRepetition = false } of ranges) {
    for (const step of annotated.slice(firstStep, lastStep + 1)) {
      const { index, op, member, arg } = step;
      if (op === "tick" && step.isRecovery) clocks.set(member, (clocks.get(member) ?? 0) + arg);
      const isNotable = !isRoutine(step);
      steps.push({
        index,
        member: labelMember(member),
        tick: Math.max(0, ...clocks.values()),
        timeMs: null,
        events: listEvents(step, annotated),
        description: describeStep(step),
        lines: [],
        before: steps.at(-1)?.after ?? initial,
        after: toTimelineStates(step.after, index >= downtime.start ? downtime.down : []),
        isNotable,
        holdsPlayback: isNotable,
        isMinor: !isNotable && op === "tick",
        isRepetition,
      });
    }
  }
  return steps;
}

/** Lists the events that have an icon. */
function listEvents(step: AnnotatedStep, all: readonly AnnotatedStep[]): TimelineEvent[] {
  const [before, after] = [stateBefore(step), stateAfter(step)];
  const [member, term] = [labelMember(step.member), after.term ?? 0];
  if (isRestartOp(step.op)) return [{ kind: "restarted", member, advance: 0 }];
  return compact<TimelineEvent | false | undefined>([
    step.op === "stall" && { kind: "stallDisk", member },
    step.op === "disconnect" && { kind: "cut", member, to: labelMember(step.arg) },
    isElected(before, after) && { kind: "elected", member, term, voters: listVoters(step, all) },
    before.leader &&
      !after.leader && { kind: "deposed", member, term: before.term ?? 0, newTerm: term, by: null },
    after.candidate &&
      after.term !== before.term && { kind: "campaign", member, term, by: "timeout" },
  ]);
}

/** Lists the members from which a new leader has heard since they recorded their vote for it. */
function listVoters(election: AnnotatedStep, all: readonly AnnotatedStep[]): string[] {
  const { term } = stateAfter(election);
  const voters = all.slice(0, election.index + 1).flatMap(({ delivered }) => {
    if (delivered?.to !== election.member || delivered.from === delivered.to) return [];
    const sender = delivered.states.get(delivered.from)!;
    return sender.term === term && sender.vote === election.member
      ? labelMember(delivered.from)
      : [];
  });
  return uniq(voters);
}

/** A message that arrives several times has an arrow for each. */
function listArrows(
  message: SentMessage,
  steps: readonly AnnotatedStep[],
): SequenceDiagramMessage[] {
  const { type, note, sendStep, states, deliveries, loss } = message;
  const isIdle = (index: number): boolean => index >= 0 && isRoutine(steps[index]!);
  const isPeriodic = [sendStep, ...deliveries].every(isIdle);
  const arrow = {
    from: labelMember(message.from),
    to: labelMember(message.to),
    type,
    label: type.replace(/^Msg(?=[A-Z])/, ""),
    details: compact([note]),
    // We cannot read the message's own term, so we color the arrow by its sender's term.
    term: states.get(message.from)!.term ?? 0,
    sendStep,
    isRoutine: isPeriodic,
    isPeriodic,
  };
  if (deliveries.length > 0)
    return deliveries.map((endStep) => ({ ...arrow, endStep, outcome: "delivered" }));
  return [{ ...arrow, endStep: loss ?? null, outcome: loss === undefined ? "inFlight" : "lost" }];
}

function createFinalStep(
  recovery: SavedRecovery,
  steps: readonly TimelineStep[],
  initial: MemberStatesByName,
  after: MemberStatesByName,
): TimelineStep {
  const { omittedSteps } = recovery;
  const description =
    omittedSteps === 0
      ? "The run ends."
      : `The run ends ${formatWithThousandsSeparators(omittedSteps)} steps later.`;
  const last = steps.at(-1);

  // The diagram marks the leader and its lagging followers, or all members if nobody lags.
  const marked = uniq(findFinalGaps(recovery).flatMap(({ leader, member }) => [leader, member]));
  const endingOf = marked.length > 0 ? marked.map(labelMember).sort() : [...after.keys()];
  return {
    index: steps.length,
    member: endingOf[0]!,
    endingOf,
    tick: last?.tick ?? 0,
    timeMs: null,
    events: [],
    description,
    lines: [],
    before: last?.after ?? initial,
    after,
    isNotable: true,
    holdsPlayback: true,
    isMinor: false,
  };
}
