/**
 * Shows where another variant departs from a trace, for `replay --on`:
 *
 *       step 12   trace   mn-1 becomes a candidate in term 153.
 *                 replay  mn-1 becomes a pre-candidate.
 *
 *     In the replay, sn-2 leads term 151 throughout.
 *
 * Once one step differs, most later ones do too. So we show at most three, which explain the rest.
 */

import { compact, groupBy, mapValues, maxBy, omit, pick, uniq } from "es-toolkit";

import type { ComparedSteps } from "#checker/library/replay/other-variant.ts";
import { selectLiveValues } from "#model/cluster/member-transition.ts";
import type { Trace } from "#traces/format/documents.ts";
import { describeTraceConfiguration } from "#traces/render/configuration.ts";
import { describeWrites } from "#traces/render/disk.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { computeMembership } from "#traces/render/member-state.ts";
import { receivedMessageOf } from "#traces/render/messages.ts";
import type { TraceTimelineStep } from "#traces/render/trace-timeline.ts";
import { formatMessageFields, formatValue } from "#traces/render/values.ts";
import { formatDuration, wrapText } from "#traces/util/format.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

interface StepDifference {
  /** The number of the step in the original trace, from 1. */
  readonly step: number;
  /** The step in words, in the trace and on the other variant. */
  readonly before: string;
  readonly now: string;
  /** Whether the others can notice it, by a role, a term or a kind of message. If not, a state differs. */
  readonly isEvent: boolean;
  /** Whether the usual descriptions of the step differ. If not, `before` and `now` name a field. */
  readonly isNarrated: boolean;
}

export interface DifferenceReport {
  /** One sentence that says where the first difference is. */
  readonly summary: string;
  /** The lines that show the differences. If there are any, the first is blank. */
  readonly details: readonly string[];
  readonly hasDifferences: boolean;
}

/** Compares the steps of a trace with those that another variant takes for the same actions. */
export function reportDifferences(original: Trace, comparison: ComparedSteps): DifferenceReport {
  const all = compareAllSteps(original, comparison);
  const event = all.find(({ isEvent }) => isEvent);
  const first = event ?? all[0];
  const overrides = describeOverrides(original, comparison.trace);
  if (first === undefined)
    return { summary: "No step of the trace differs.", details: overrides, hasDifferences: false };

  const steps = event
    ? explainEvent(event, all, findUnsentStep(original, comparison))
    : uniq(compact([first, all.find(({ isNarrated }) => isNarrated)])).flatMap(formatDifference);
  const outcome = wrapText(describeLastLeader(listSteps(comparison.trace)), "", "");
  return {
    summary: `The first ${event ? "event" : "state"} that differs is at step ${first.step}.`,
    details: ["", ...steps, "", ...outcome, ...overrides],
    hasDifferences: true,
  };
}

/**
 * Formats the first event that differs. Then come the later step that no longer sends a message which
 * the trace needs, and an earlier difference in state, which may be the cause of both.
 */
function explainEvent(
  event: StepDifference,
  all: readonly StepDifference[],
  unsentStep: number | null,
): string[] {
  const unsent = all.find(({ step }) => step === unsentStep && step > event.step);
  const lines = compact([event, unsent]).flatMap(formatDifference);

  const earlier = all.filter(({ step }) => step < event.step);
  const cause = earlier.find(({ isNarrated }) => isNarrated) ?? earlier[0];
  if (cause === undefined) return lines;
  return [...lines, "", "  Before that, only a state differs:", ...formatDifference(cause)];
}

/** If the first step that is skipped delivers a message, returns the number of the step that sent it. */
function findUnsentStep({ steps }: Trace, { positions }: ComparedSteps): number | null {
  const skipped = steps.find((_, i) => positions[i] === null);
  const message = skipped && receivedMessageOf(skipped);
  if (!message) return null;

  const index = steps.findIndex(({ sent }) => sent.some(({ id }) => id === message.id));
  return index === -1 ? null : index + 1;
}

function formatDifference({ step, before, now }: StepDifference): string[] {
  const start = `  step ${step}`.padEnd("  step 100  ".length);
  const margin = " ".repeat(start.length);
  const indent = margin + " ".repeat("trace   ".length);
  return [
    ...wrapText(before, `${start}trace   `, indent),
    ...wrapText(now, `${margin}replay  `, indent),
  ];
}

/** A member with overrides keeps them on the other variant, which may explain why it does not differ. */
function describeOverrides(original: Trace, repeated: Trace): string[] {
  if (!original.scenarioSettings.memberOverrides) return [];
  const { Overrides } = describeTraceConfiguration(repeated);
  return ["", ...wrapText(`The scenario overrides its rules: ${Overrides}.`, "", "")];
}

/** Says who leads once the variant has taken those actions of the trace that it can, and since when. */
function describeLastLeader(steps: readonly TraceTimelineStep[]): string {
  const last = steps.at(-1);
  if (last === undefined) return "It can take none of the trace's actions.";

  const leader = nameLeader(last.after);
  const change = steps.findLast(({ before }) => nameLeader(before) !== leader);
  if (change === undefined) return `In the replay, ${leader} throughout.`;

  const since = change.timeMs ? `after ${formatDuration(change.timeMs)}` : "at the end";
  return `In the replay, ${leader} ${since}.`;
}

function nameLeader(states: TraceTimelineStep["after"]): string {
  const leaders = [...states].filter(([, { up, role }]) => up && role === "leader");
  const leader = maxBy(leaders, ([, { term }]) => term!);
  return leader ? `${leader[0]} leads term ${leader[1].term}` : "no member leads";
}

// Comparing the steps

function compareAllSteps(original: Trace, { trace, positions }: ComparedSteps): StepDifference[] {
  const repeated = listSteps(trace);

  return listSteps(original).flatMap((old, i) => {
    const step = i + 1;
    const position = positions[i];
    if (position === null) {
      const now = "Skipped: the model offers no such action here.";
      return { step, before: old.description, now, isEvent: true, isNarrated: true };
    }
    // The repetition may have ended before the trace does.
    const other = position === undefined ? undefined : repeated[position];
    return (other && compareStep(step, old, other)) ?? [];
  });
}

function compareStep(
  step: number,
  old: TraceTimelineStep,
  other: TraceTimelineStep,
): StepDifference | null {
  const isEvent = !isJsonEqual(outlineEvent(old), outlineEvent(other));
  if (old.description !== other.description)
    return { step, before: old.description, now: other.description, isEvent, isNarrated: true };

  const [before, now] = [listEffects(old), listEffects(other)];
  const field = Object.keys({ ...before, ...now }).find(
    (key) => !isJsonEqual(before[key], now[key]),
  );
  if (field === undefined) return null;

  const show = (value: unknown) => `${old.description} ${field}: ${formatValue(value)}`;
  return { step, before: show(before[field]), now: show(now[field]), isEvent, isNarrated: false };
}

/** Narrates the steps of a trace without regard to its claim or its base. */
const listSteps = (trace: Trace): readonly TraceTimelineStep[] =>
  buildTraceTimeline({
    ...trace,
    claim: { kind: "walk", property: trace.claim.property },
    steps: trace.steps.map((step) => omit(step, ["differs"])),
  }).steps;

/** Returns what the other members can notice of a step. */
function outlineEvent({ member, after, traceStep }: TraceTimelineStep) {
  const { up, role, term } = after.get(member)!;
  return [up, role, term, traceStep.sent.map(({ type, to, reject }) => [type, to, reject])];
}

/** Returns what a step sends and the state that it leaves, apart from a module's own state. */
function listEffects({ member, after, traceStep }: TraceTimelineStep): Record<string, unknown> {
  const state = after.get(member)!;
  const sent = groupBy(traceStep.sent, ({ type, to }) => `${type} to ${to}`);

  // Of a leader's own progress, only the match index has an effect.
  const progress: Record<string, string> = {};
  for (const { member: peer, ...all } of state.progress ?? [])
    progress[`progress of ${peer}`] = formatValue(peer === member ? pick(all, ["match"]) : all);

  return {
    ...mapValues(sent, (messages) => messages.map(formatMessageFields)),
    "separate writes": state.disk && describeWrites(state.disk),
    ...omit(state, ["own", "version", "inbox", "timeoutOpen", "undrawn", "progress"]),
    // Built-in rules clear the values that no step reads again, and modules do not.
    ...selectLiveValues(state as Parameters<typeof selectLiveValues>[0]),
    membership: computeMembership(state),
    ...progress,
  };
}
