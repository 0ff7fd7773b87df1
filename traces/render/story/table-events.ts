/**
 * Selects the steps that appear in a counterexample's table, and joins them into its events.
 *
 * Most steps are ticks and heartbeats that change nothing, so we omit them. A table event is either one
 * of the remaining steps, or several steps of one election. For example, "a campaigns; b and c reject it"
 * is one table event that consists of three steps. Do not confuse it with a TimelineEvent (timeline.ts),
 * which is one of the smaller things that happen within a step.
 */

import { difference, isEqual, isNumber, partition } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import { narrate } from "#traces/render/narration.ts";
import { groupByCampaign, isNotable } from "#traces/render/summarize.ts";
import type { StateField } from "#traces/render/table/layout.ts";
import { logField } from "#traces/render/table/state-fields.ts";
import type { TimelineEventKind } from "#traces/render/timeline.ts";
import type { TraceTimeline, TraceTimelineStep } from "#traces/render/trace-timeline.ts";
import { classifyEvent, type EventSubject } from "./event-kinds.ts";

export interface TableEvent extends EventSubject {
  readonly first: TraceTimelineStep;
  readonly last: TraceTimelineStep;
  /** The indexes of its steps. */
  readonly steps: readonly number[];
  readonly text: string;
  /** Whether it is listed only because it differs from the base. */
  readonly isRoutine: boolean;
  /** Whether it changes a part of a member's state that the table shows. */
  readonly changesShownState: boolean;
}

export function listTableEvents(
  timeline: TraceTimeline,
  fields: readonly StateField[],
): TableEvent[] {
  const decisive = findDecisiveSteps(timeline);
  const needsRow = (step: TraceTimelineStep) =>
    decisive.has(step.index) || deservesRow(step, fields);
  const keepsLogEvents = ({ index, traceStep }: TraceTimelineStep) =>
    fields.includes(logField) || traceStep.differs !== undefined || decisive.has(index);

  const shownSteps = timeline.steps
    .map((step) => (keepsLogEvents(step) ? step : omitEvents(step, logKinds)))
    .filter((step) => needsRow(step) || step.traceStep.differs);

  const groups = splitAtCycle(groupByCampaign(shownSteps, timeline), timeline);

  return groups.map((group) => ({
    first: group[0]!,
    last: group.at(-1)!,
    steps: group.map(({ index }) => index),
    text: narrate(group, { isBrief: true }),
    ...classifyEvent(group),
    isRoutine: !group.some(needsRow),
    changesShownState: group.some((step) => changesShownState(step, fields)),
  }));
}

/**
 * If a modified variant livelocks, returns the indexes of the steps in the cycle that change a member.
 *
 * Any of them may be the step that undoes all progress, even if it changes nothing that the table shows.
 * For example, a rejection may only reset a leader's next index.
 */
function findDecisiveSteps({ steps, cycleStart }: TraceTimeline): Set<number> {
  const departsFromBase = steps.some(({ traceStep }) => traceStep.differs);
  if (cycleStart === null || !departsFromBase) return new Set();
  const changing = steps.slice(cycleStart).filter(changesMember);
  return new Set(changing.map(({ index }) => index));
}

/** Every tick or heartbeat changes these fields. */
const routineFields = ["electionElapsed", "heartbeatElapsed", "timeout", "timeoutOpen", "inbox"];

function changesMember(step: TraceTimelineStep): boolean {
  const changed = Object.keys(step.traceStep.changes.members[step.member] ?? {});
  return difference(changed, routineFields).some((field) => field !== "own" || !countsTick(step));
}

/** Tests whether a step is a tick that only counts up or down in a module's custom state, as a timer does. */
function countsTick({ member, before, after, traceStep }: TraceTimelineStep): boolean {
  const old = before.get(member)!.own ?? traceStep.declaredOwn;
  // A state lacks `own` if that has its declared value again, as after a reset.
  const current = after.get(member)!.own;
  if (traceStep.action.kind !== "tick" || !old || !current) return false;
  return Object.keys(current).every((name) => {
    const [from, to] = [old[name], current[name]];
    return isNumber(from) && isNumber(to) ? Math.abs(to - from) <= 1 : isEqual(from, to);
  });
}

/** These are described only in a table that shows logs, or in a step that is decisive or differs from the base. */
const logKinds: readonly TimelineEventKind[] = ["appended", "committed", "rejectedMessage"];

/** These are described if their step has a row anyway, but are no reason to give it one. */
const minorKinds: readonly TimelineEventKind[] = [
  "follows",
  "answeredOldLeader",
  "ignoredOldLeader",
];

const omitEvents = (
  step: TraceTimelineStep,
  kinds: readonly TimelineEventKind[],
): TraceTimelineStep => ({
  ...step,
  events: step.events.filter(({ kind }) => !kinds.includes(kind)),
});

const deservesRow = (step: TraceTimelineStep, fields: readonly StateField[]): boolean =>
  changesShownState(step, fields) || isNotable(omitEvents(step, minorKinds));

function changesShownState(
  { member, before, after }: TraceTimelineStep,
  fields: readonly StateField[],
): boolean {
  const [old, current] = [before.get(member)!, after.get(member)!];
  return fields.some(({ format }) => format(old) !== format(current));
}

/** A campaign that spans the start of a cycle is two events, because only its second part repeats there. */
function splitAtCycle(
  groups: TraceTimelineStep[][],
  { cycleStart }: TraceTimeline,
): TraceTimelineStep[][] {
  if (cycleStart === null) return groups;
  return groups
    .flatMap((group) => partition(group, ({ index }) => index < cycleStart))
    .filter((part) => part.length > 0);
}

/**
 * Adds to an election that "its first entry makes b's log stale", if b is later rejected for that reason.
 * A table without logs would not show why a member that began up to date can no longer win.
 */
export function explainStaleLog(event: TableEvent, timeline: TraceTimeline): TableEvent {
  const election = event.steps
    .map((index) => timeline.steps[index]!)
    .find(({ events }) => events.some(({ kind }) => kind === "elected"));
  const candidate = election && findOutdatedCandidate(election, timeline);
  if (candidate === undefined) return event;
  return { ...event, text: `${event.text}; its first entry makes ${candidate}'s log stale` };
}

/** Finds a candidate that has always had the winner's old log, and is rejected for lack of its new entry. */
function findOutdatedCandidate(
  election: TraceTimelineStep,
  { steps, initial }: TraceTimeline,
): string | undefined {
  const oldEnd = election.before.get(election.member)!;
  const wonTerm = election.after.get(election.member)!.term;
  const hasOldLog = (state: PartialMemberState | undefined): boolean =>
    state?.logTerm === oldEnd.logTerm && state?.index === oldEnd.index;

  for (const { events, member: voter, before } of steps.slice(election.index)) {
    const hasNewEntry = before.get(voter)!.logTerm === wonTerm;
    if (!hasNewEntry) continue;
    for (const event of events) {
      if (event.kind !== "rejected" || !event.hasStaleLog) continue;
      const { candidate } = event;
      if (hasOldLog(initial.get(candidate)) && hasOldLog(before.get(candidate))) return candidate;
    }
  }
  return undefined;
}
