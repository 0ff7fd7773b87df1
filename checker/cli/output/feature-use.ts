/** Reads from a counterexample how a module treats a feature, so that a hint is given only where it fits. */

import { comparedNodeFields } from "#checker/core/variant-steps/compare-steps.ts";
import type { OptionalFeature } from "#model/cluster/variants/unsupported.ts";
import type { Trace, TraceStep } from "#traces/format/documents.ts";

/**
 * Returns a feature that the module seems not to have: it does nothing, or panics, whenever the trace gives it
 * such an input, although its base would have acted.
 */
export function findRefusedFeature({ steps }: Trace): OptionalFeature | undefined {
  return refusableFeatures.find((feature) => {
    const uses = steps.filter(usesFeature[feature]);
    return uses.every(hasNoEffect) && uses.some(({ differs }) => differs !== undefined);
  });
}

/** A transport's duplicates are no request that a module could refuse. */
const refusableFeatures = ["reads", "snapshots", "membership"] as const;

const usesFeature: Record<(typeof refusableFeatures)[number], (step: TraceStep) => boolean> = {
  reads: (step) => asksForRead(step),
  snapshots: (step) => findDelivered(step)?.type === "MsgSnap",
  membership: ({ action }) => action.kind === "change",
};

function hasNoEffect({ member, sent, changes, differs }: TraceStep): boolean {
  if (differs?.includes("panic")) return true;
  const changed = changes.members[member] ?? {};
  return sent.length === 0 && !comparedNodeFields.some((field) => field in changed);
}

/**
 * Tests whether the stale read at the end of a trace was answered as a lease would answer it: in the very step
 * in which the request arrived, where a base without a lease would first have asked a quorum.
 */
export function answersLikeLease({ steps, claim, rules }: Trace): boolean {
  const answering = findImmediateAnswer(steps.slice(0, claim.step));
  if (answering === undefined) return false;
  return answering.differs !== undefined || rules.readOnly === "leaseBased";
}

/** Returns the step that both got the last read and answered it, if there is one. */
function findImmediateAnswer(steps: readonly TraceStep[]): TraceStep | undefined {
  const last = steps.at(-1);
  if (last === undefined || asksForRead(last)) return last;

  // A follower has forwarded the read.
  const answer = findDelivered(last);
  if (answer?.type !== "MsgReadIndexResp") return undefined;
  const answering = steps.find(({ sent }) => sent.some(({ id }) => id === answer.id));
  return answering && findDelivered(answering)?.type === "MsgReadIndex" ? answering : undefined;
}

const asksForRead = ({ action }: TraceStep): boolean =>
  action.kind === "read" || action.kind === "retryRead";

const findDelivered = ({ action }: TraceStep) =>
  action.kind === "deliver" || action.kind === "duplicate" ? action.message : undefined;
