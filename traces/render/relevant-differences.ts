/**
 * Selects the differences from the base variant that can matter to a violation.
 *
 * A model of another library differs from etcd in nearly every step, because its bookkeeping is different.
 * Of these two rows, only the first can explain a lost entry:
 *
 *     commit is 2 (base: 1)
 *     progress of b is state probe, recentActive false (base: state replicate, recentActive true)
 *
 * The selection changes only what a table shows. A trace keeps all differences, and `--verbose` shows them.
 */

import { countBy, isEqual, uniq } from "es-toolkit";

import type { Trace, TraceStep } from "#traces/format/documents.ts";
import type { TraceMemberState, TraceMessage } from "#traces/format/model-schema.ts";
import { findTerm } from "./member-state.ts";
import type { TraceTimeline, TraceTimelineStep } from "./trace-timeline.ts";

type Difference = NonNullable<TraceStep["differences"]>[number];

/** Returns the timeline with only those differences. If none is left, any may be the cause, so all stay. */
export function keepRelevantDifferences({ claim }: Trace, timeline: TraceTimeline): TraceTimeline {
  const routineTopics = listRoutineTopics(timeline.steps);
  const isAboutSafety = safetyProperties.includes(claim.property);

  const steps = timeline.steps.map((step) => {
    const { differences } = step.traceStep;
    // Older traces have only the names of the fields.
    if (differences === undefined) return step;
    const significant = differences.filter((each) => !differsInRefusals(each));
    // Whatever else happens in a cycle may be what undoes all progress.
    if (step.index >= (timeline.cycleStart ?? Infinity)) return withDifferences(step, significant);

    const relevant = isAboutSafety ? selectRiskyDifferences(significant, step) : significant;
    const isRoutine = (each: Difference) =>
      routineTopics.includes(getTopic(each)) && !(isAboutSafety && getTopic(each) === "progress");
    return withDifferences(
      step,
      relevant.filter((each) => !isRoutine(each)),
    );
  });
  return steps.some(({ traceStep }) => traceStep.differs) ? { ...timeline, steps } : timeline;
}

function withDifferences(step: TraceTimelineStep, kept: readonly Difference[]): TraceTimelineStep {
  const { differs, differences, ...others } = step.traceStep;
  const traceStep = kept.length > 0 ? { ...step.traceStep, differences: kept } : others;
  return { ...step, traceStep };
}

// Any violation

const bookkeepingTopics = ["own", "votes", "progress"];

/** Bookkeeping that differs in this many steps is simply how the module works, so it explains nothing. */
const minRoutineSteps = 5;

/** Returns the first word of a field, as in "progress" for "progress of mn-1". */
const getTopic = ({ field }: Difference): string => field.split(" ")[0]!;

function listRoutineTopics(steps: readonly TraceTimelineStep[]): string[] {
  const topics = steps.flatMap(({ traceStep }) => uniq(traceStep.differences?.map(getTopic) ?? []));
  const counts = countBy(topics, (topic) => topic);
  return bookkeepingTopics.filter((topic) => (counts[topic] ?? 0) >= minRoutineSteps);
}

/** Most libraries record only the votes that were granted. */
function differsInRefusals({ field, value, base }: Difference): boolean {
  const listGrants = (votes: string) => votes.match(/\{[^{}]*, granted\}/g);
  return field === "votes" && isEqual(listGrants(value), listGrants(base));
}

// A violation of safety

/** These hold in Raft regardless of timers and lost messages. LinearizableReads is missing, since a lease read depends on a clock. */
const safetyProperties = [
  "ElectionSafety",
  "LeaderAppendOnly",
  "LogMatching",
  "LeaderCompleteness",
  "StateMachineSafety",
  "VoteOncePerTerm",
  "TermMonotonic",
  "CommitMonotonic",
  "CommittedEntriesSurvive",
];

/** These fields determine only when a member acts. What it then does shows in its other fields, or in its messages. */
const timingTopics = ["electionElapsed", "heartbeatElapsed", "timeout", "lead", "leadTransferee"];

/** Keeps the differences by which a member stores, claims or believes something that its base would not. */
function selectRiskyDifferences(
  differences: readonly Difference[],
  step: TraceTimelineStep,
): Difference[] {
  // Only a timeline of log lines has partial states.
  const sender = step.after.get(step.member) as TraceMemberState;
  const appends = step.traceStep.sent.filter(({ type }) => type === "MsgApp");
  const areAppendsValid = appends.every((append) => isValidAppend(append, sender));

  return differences.flatMap((difference) => {
    const topic = getTopic(difference);
    if (topic === "progress") return selectHigherMatch(difference);
    const isValid = topic === "MsgApp" && areAppendsValid;
    return isValid || promisesLess(difference) || timingTopics.includes(topic) ? [] : [difference];
  });
}

/** A message that the module omits could have been lost anyway, and a refusal promises nothing. */
const promisesLess = ({ field, value }: Difference): boolean =>
  field.startsWith("Msg") && (value === "none" || value.includes("reject true"));

/** Of a peer's progress, only the match index affects what is committed. The rest is flow control. */
function selectHigherMatch({ field, value, base }: Difference): Difference[] {
  const [match, baseMatch] = [value, base].map((text) =>
    Number(/\bmatch (\d+)/.exec(text)?.[1] ?? 0),
  );
  return match! > baseMatch!
    ? [{ field, value: `match ${match}`, base: `match ${baseMatch}` }]
    : [];
}

/** A leader may send any part of its log at any time, with any commit index that it has reached. */
function isValidAppend(append: TraceMessage, sender: TraceMemberState): boolean {
  const { term, index = 0, logTerm = 0, entries = [], commit = 0 } = append;
  if (sender.role !== "leader" || term !== sender.term || commit > sender.commit) return false;
  if (findTerm(sender, index) !== logTerm) return false;

  return entries.every((run, i) => {
    const first = (entries[i - 1]?.last ?? index) + 1;
    return findTerm(sender, first) === run.term && findTerm(sender, run.last) === run.term;
  });
}
