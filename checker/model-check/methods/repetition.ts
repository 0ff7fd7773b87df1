/**
 * Replays a counterexample on another variant, to see whether that variant fixes it. For example, a
 * trace shows two leaders under a module, and `replay --on fixed.mjs` takes the same actions with the
 * fix.
 *
 * Every step that we take is a step of the model (follow-trace.ts), so a violation is real. Without
 * one, the property is only undecided, because other actions may still violate it.
 */

import { describeTrap, searchWayOut } from "#checker/core/exhaustive/progress/trap.ts";
import {
  claimViolation,
  isViolated,
  leaveUndecided,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import { findOtherViolations } from "#checker/core/judge/judge.ts";
import { findProperty, type Property } from "#checker/core/properties/properties.ts";
import {
  isGoalRequired,
  recoveryGoals,
  type RecoveryGoal,
} from "#checker/core/properties/recovery.ts";
import { withObservationFor } from "#checker/core/properties/user-code/user-property.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Trace } from "#traces/format/documents.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { followTrace, type FollowedTrace, type ClaimWithReason } from "./follow-trace.ts";
import type { TraceScope } from "./scopes.ts";

/**
 * Tests whether it makes sense to replay a trace on another variant. It must be a finite list of
 * actions that were chosen to violate a property. We exclude counts of rounds or step-downs, because
 * any change of timing alters those.
 */
export const isRepeatable = ({ claim: { kind, property }, history }: Trace): boolean =>
  history === undefined &&
  (kind === "counterexample" || kind === "trap") &&
  findProperty(property)?.kind !== "counter";

export const repetition: Method<Property, TraceScope> = {
  name: "repetition",
  kind: "sample",
  // The caller asks only about the property that the trace violates, whatever its kind.
  accepts: () => true,

  async run({ scope: { trace }, setup: { variant }, properties }, limits) {
    await limits.pollOrThrow(0);
    const property = properties[0]!;
    let finding = repeatCounterexample(trace, variant, property);
    if (trace.claim.kind === "trap" && !isViolated(finding))
      finding = findTrapForOtherGoal(trace, variant, property) ?? finding;

    const search = { states: trace.steps.length, stopReason: null };
    return { findings: [finding], searches: [search] };
  },
};

/** Returns the violation that the actions of a trace cause on a variant, or why there is none. */
export function repeatCounterexample(
  original: Trace,
  variant: RaftVariant,
  property: Property,
): Finding {
  const followed = followTrace(original, variant, property);
  const goal = recoveryGoals.find(({ name }) => name === original.claim.goal);

  if ("checkState" in property) {
    const cluster = withObservationFor([property], followed.cluster);
    const [found] = findViolations(cluster, followed.path, [property]);
    if (found !== undefined)
      return claimViolation(property, recordUpToClaim(followed, withPropertyFile(found, original)));
  } else if (goal !== undefined) {
    return repeatTrap(original, followed, goal, property);
  }
  return reportNotReproduced(original, followed, property);
}

/**
 * Decides whether the state in which the faults stop is still a trap: one from which no execution
 * reaches `goal`.
 */
function repeatTrap(
  original: Trace,
  followed: FollowedTrace,
  goal: RecoveryGoal,
  property: Property,
): Finding {
  const { setup, path } = followed;
  const stop = path.steps.findIndex(({ action }) => action.kind === "stopFaults");
  const members = path.steps[stop]?.after.localStates;
  const quorum = findDeclaredQuorum(setup.variant.rules);
  if (members === undefined || !isGoalRequired(goal, members, quorum))
    return leaveUndecided(property, { kind: "otherActions" });

  const search = searchWayOut(setup, members, goal);
  if (search.outcome === "undecided") return leaveUndecided(property, { kind: "trapTooLarge" });
  const found = describeTrap(search, goal, stop);
  if (found === null) return reportNotReproduced(original, followed, property);
  return claimViolation(property, followed.record(withPropertyFile(found, original)));
}

/**
 * Tries the other recovery goals. A variant may reach the original goal only because it now fails at
 * another.
 */
function findTrapForOtherGoal(trace: Trace, variant: RaftVariant, property: Property) {
  const steps = trace.steps.slice(0, trace.claim.step);
  return recoveryGoals
    .filter(({ name }) => name !== trace.claim.goal)
    .filter(({ request }) => request !== "read" || supports(variant.rules, "reads"))
    .map(({ name: goal }) => ({ ...trace, claim: { ...trace.claim, goal }, steps }))
    .map((other) => repeatCounterexample(other, variant, property))
    .find(isViolated);
}

/**
 * Reports that the violation did not occur. If the same actions now violate another property, the
 * finding gets that trace.
 */
function reportNotReproduced(
  original: Trace,
  followed: FollowedTrace,
  property: Property,
): Finding {
  const notReproduced = leaveUndecided(property, { kind: "otherActions" });
  const others = findOtherViolations(followed, original.claim);
  // Prefer a violation after the initial state. One in the initial state may be ignored, and must not
  // hide a later one.
  const other = others.find(({ claim }) => claim.step !== 0) ?? others[0];
  return other === undefined
    ? notReproduced
    : { ...notReproduced, trace: recordUpToClaim(followed, other) };
}

function recordUpToClaim(followed: FollowedTrace, found: ClaimWithReason): Trace {
  return followed.record(found, found.claim.step ?? 0);
}

/** The trace of a user's property must name the file that defines it, or it could not be replayed. */
const withPropertyFile = (
  { claim, reason }: ClaimWithReason,
  original: Trace,
): ClaimWithReason => ({
  claim: { ...pickDefined(original.claim, ["propertyFile"]), ...claim },
  reason,
});
