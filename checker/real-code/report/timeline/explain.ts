/**
 * Explains why a run fails, for the VIOLATION line of its table and the red box of its page.
 *
 * The last step of a run is seldom wrong by itself. A read that returns [] is wrong only because a
 * write was acknowledged earlier. So we find the earlier steps that the last one contradicts:
 *
 *     Step 12   n2 acknowledges v1.
 *     Step 15   n1 serves a read with the result [], which lacks v1.
 */

import { isEqual, maxBy } from "es-toolkit";

import { labelMember, labelValue } from "#checker/real-code/run/labels.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { InvolvedMember } from "#traces/format/involved-member.ts";
import type {
  DatedInvolvedMember,
  ExplainedViolation,
  GroupedTimeline,
  TimelineStep,
} from "#traces/render/timeline.ts";
import { explainViolation } from "#traces/render/violation.ts";
import { endSentence, truncate } from "#traces/util/format.ts";
import { diagnoseFinalState, listFaultEvents } from "./diagnose.ts";
import { formatReadResult } from "./effects.ts";
import {
  annotateSteps,
  listOwnOutcomes,
  stateAfter,
  type AnnotatedStep,
  type ShownRun,
} from "./steps.ts";

const maxReasonLength = 200;

/** @param involved - The conflicting facts, if the property is one of the model's invariants (see recheckRun). */
export function explainRun(
  run: ShownRun,
  timeline: GroupedTimeline,
  involved: readonly InvolvedMember[],
): ExplainedViolation {
  const { property, recovery, reason } = run;
  const claim = { property, step: timeline.steps.length };
  const violation = explainViolation(timeline, { claim, involvedMembers: involved });
  if (involved.length > 1) return violation;

  // Two facts show a conflict by themselves. With fewer, only the run's reason says what is wrong.
  const lastStep = timeline.steps.at(-1);
  const conclusion = { step: lastStep, text: endSentence(truncate(reason, maxReasonLength)) };
  if (involved.length === 1) return { ...violation, conclusion };

  const { steps } = annotateSteps(run);
  if (recovery !== undefined) {
    const facts = property === "ElectionRounds" ? [] : diagnoseFinalState(recovery);
    return {
      ...violation,
      involvedMembers: facts.map(({ member, ...fact }) => placeFact(fact, member, lastStep!)),
      markMeaning: "not replicated",
      conclusion,
      causes: listFaultEvents(timeline, steps),
    };
  }

  const staleRead = property === "LinearizableReads" ? explainStaleRead(steps) : [];
  const facts = staleRead.length > 0 ? staleRead : findContradictedStep(run, steps);
  const involvedMembers = facts.map(({ step, text }) =>
    placeFact({ text }, step.member, timeline.steps[step.index]!),
  );
  return { ...violation, involvedMembers, ...(staleRead.length === 0 && { conclusion }) };
}

function placeFact(
  fact: Pick<DatedInvolvedMember, "text" | "indexes">,
  id: number,
  step: TimelineStep,
): DatedInvolvedMember {
  const member = labelMember(id);
  const state = step.after.get(member)!;
  // While the member has the same log, the page marks the entry there, and needs no extra row for it.
  const isShownBy = ({ log, commit }: PartialMemberState) =>
    isEqual(log, state.log) && commit === state.commit;
  return { ...fact, member, step, state, isShownBy };
}

/** Something that the member of a step does, as a verb phrase. */
interface StepFact {
  readonly step: AnnotatedStep;
  readonly text: string;
}

/** Finds the earlier step that the last one contradicts, such as the acknowledgment of a lost write. */
function findContradictedStep({ property }: ShownRun, steps: readonly AnnotatedStep[]): StepFact[] {
  if (steps.length === 0) return [];
  const { applied } = stateAfter(steps.at(-1)!);
  switch (property) {
    case "StateMachineSafety":
      return findFirstValue(steps, "applies", (step) =>
        stateAfter(step).applied.find((value, i) => value !== (applied[i] ?? value)),
      );
    case "AckedWritesSurvive":
      return findFirstValue(steps, "acknowledges", (step) =>
        listAcknowledged(step).find((value) => !applied.includes(value)),
      );
    case "RefusedWritesVanish":
      return findFirstValue(steps, "refuses", (step) =>
        listOwnOutcomes(step)
          .flatMap(({ refused = [] }) => refused)
          .find((value) => applied.includes(value)),
      );
    default:
      return [];
  }
}

/** Returns what a client had seen, the later start of a read, and that read's result in the last step. */
function explainStaleRead(steps: readonly AnnotatedStep[]): StepFact[] {
  const last = steps.at(-1);
  if (last === undefined) return [];
  const { applied } = maxBy(steps.map(stateAfter), (state) => state.applied.length)!;

  for (const { id, length } of listReads(last)) {
    const start = steps.find(({ op, arg }) => op === "read" && arg === id);
    if (start === undefined) continue;
    const earlier = steps.slice(0, start.index);
    const result = applied.slice(0, length);

    const [seen] = [
      ...findFirstValue(earlier, "acknowledges", (step) =>
        listAcknowledged(step).find((value) => !result.includes(value)),
      ),
      ...findFirstValue(earlier, "serves a read that includes", (step) =>
        listReads(step).some((read) => read.length > length) ? applied[length] : undefined,
      ),
    ];
    if (seen === undefined) continue;

    const missing = labelValue(seen.value);
    const text = `serves a read with the result ${formatReadResult(last, length)}, which lacks ${missing}`;
    const startFacts = start === last ? [] : [{ step: start, text: "receives a client's read" }];
    return [seen, ...startFacts, { step: last, text }];
  }
  return [];
}

/** Returns a fact such as "acknowledges v1" for the first step in which `select` finds a value, if any. */
function findFirstValue(
  steps: readonly AnnotatedStep[],
  verb: string,
  select: (step: AnnotatedStep) => number | undefined,
): (StepFact & { readonly value: number })[] {
  for (const step of steps) {
    const value = select(step);
    if (value !== undefined) return [{ step, value, text: `${verb} ${labelValue(value)}` }];
  }
  return [];
}

const listAcknowledged = (step: AnnotatedStep): number[] =>
  listOwnOutcomes(step).flatMap(({ acked = [] }) => acked);

const listReads = (step: AnnotatedStep) =>
  listOwnOutcomes(step).flatMap(({ reads = [] }) =>
    reads.map(([id, length]) => ({ id: id!, length: length! })),
  );
