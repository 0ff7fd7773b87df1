/** Explains the failure of a run in the panel that the page of a model's counterexample has. */

import { maxBy, uniqBy } from "es-toolkit";

import type { SavedRecovery, SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { describeGap } from "#checker/real-code/run/gaps.ts";
import type { InvolvedMember } from "#traces/format/involved-member.ts";
import type {
  DatedInvolvedMember,
  ExecutionTimeline,
  ExplainedViolation,
  TimelineStep,
} from "#traces/render/timeline.ts";
import { explainViolation } from "#traces/render/violation.ts";
import { endSentence, truncate } from "#traces/util/format.ts";
import { listRecoveryGaps } from "./from-run.ts";
import { placeSteps, stateAfter, type PlacedStep, type ShownRun } from "./steps.ts";

const maxReasonLength = 200;

/** @param involved - The members that an invariant of the model names, if one has failed. */
export function explainRun(
  run: ShownRun & Pick<SavedRun, "reason">,
  timeline: ExecutionTimeline,
  involved: readonly InvolvedMember[],
): ExplainedViolation {
  const { property, recovery, reason } = run;
  const { steps } = timeline;
  const claim = { property, step: steps.length };
  const violation = explainViolation(timeline, { claim, involvedMembers: involved });
  // Two facts contradict each other. One alone does not say what is wrong with it.
  if (involved.length > 1) return violation;

  const conclusion = { step: steps.at(-1), text: endSentence(truncate(reason, maxReasonLength)) };
  if (involved.length === 1) return { ...violation, conclusion };
  if (recovery === undefined) {
    const involvedMembers = listClientFacts(run).map(({ index, text }) => {
      const step = steps[index]!;
      return { member: step.member, step, state: step.after.get(step.member)!, text };
    });
    return { ...violation, involvedMembers, conclusion };
  }

  const gaps = listGapFacts(recovery, steps.at(-1)!);
  if (gaps.length === 0) return { ...violation, conclusion };
  return { ...violation, involvedMembers: gaps, markMeaning: "not passed on" };
}

/** Marks an entry that is not passed on at both ends, since either may be at fault. */
function listGapFacts(recovery: SavedRecovery, ending: TimelineStep): DatedInvolvedMember[] {
  const createFact = (id: number, index: number, text: string) => {
    const member = String(id);
    return { member, step: ending, state: ending.after.get(member)!, text, indexes: [index] };
  };
  const gaps = listRecoveryGaps(recovery);
  const ofLeader = gaps.map(({ leader, lacks, index }) =>
    createFact(leader, index, `${lacks === "entry" ? "has" : "has committed"} entry ${index}`),
  );
  return [
    ...uniqBy(ofLeader, ({ text }) => text),
    ...gaps.map((gap) => createFact(gap.member, gap.index, describeGap(gap))),
  ];
}

/** What the member of the step with this index does. */
interface StepFact {
  readonly index: number;
  readonly text: string;
}

/** Tells the earlier steps that the last one contradicts, such as the acknowledgment of a write that is lost. */
function listClientFacts(run: ShownRun): StepFact[] {
  const { steps } = placeSteps(run);
  if (steps.length === 0) return [];
  const { applied } = stateAfter(steps.at(-1)!);
  switch (run.property) {
    case "StateMachineSafety":
      return findWrite(steps, "applies", (step) =>
        stateAfter(step).applied.find((write, i) => write !== (applied[i] ?? write)),
      );
    case "AckedWritesSurvive":
      return findMissedAck(steps, applied);
    case "RefusedWritesVanish":
      return findWrite(steps, "refuses", (step) =>
        getOutcome(step)?.refused?.find((write) => applied.includes(write)),
      );
    case "LinearizableReads":
      return findStaleRead(steps);
    default:
      return [];
  }
}

/** Tells the arrival of a read that the last step answers, and what a client had seen before that. */
function findStaleRead(steps: readonly PlacedStep[]): StepFact[] {
  const chosen = maxBy(steps.map(stateAfter), ({ applied }) => applied.length)!.applied;
  for (const [id, length] of getOutcome(steps.at(-1)!)?.reads ?? []) {
    const arrival = steps.findIndex(({ op, arg }) => op === "read" && arg === id);
    const earlier = steps.slice(0, arrival);
    const [missed] = [
      ...findMissedAck(earlier, chosen.slice(0, length)),
      ...findWrite(earlier, "answers a read with", (step) =>
        getOutcome(step)?.reads?.some(([, seen]) => seen! > length!) ? chosen[length!] : undefined,
      ),
    ];
    if (missed) return [missed, { index: arrival, text: "gets a client's read" }];
  }
  return [];
}

const findMissedAck = (steps: readonly PlacedStep[], writes: readonly number[]): StepFact[] =>
  findWrite(steps, "acknowledges", (step) =>
    getOutcome(step)?.acked?.find((write) => !writes.includes(write)),
  );

/** Tells the first step in which `select` finds a write, if there is one. */
function findWrite(
  steps: readonly PlacedStep[],
  verb: string,
  select: (step: PlacedStep) => number | undefined,
): StepFact[] {
  const step = steps.find((each) => select(each) !== undefined);
  return step ? [{ index: step.index, text: `${verb} write ${select(step)}` }] : [];
}

const getOutcome = ({ outcomes, member }: PlacedStep) =>
  outcomes.find((outcome) => outcome.member === member);
