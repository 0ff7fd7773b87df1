/**
 * Judges the claim that an execution violates a progress property by going on forever.
 *
 * Such a trace is a *lasso*: a path, and then a cycle. For example, a member with a stale log forces
 * the leader to step down, another member wins, and the stale one disrupts that leader too. The claim
 * stands if the answer to three questions is yes:
 *
 * 1. Would repeating the cycle violate the property? For liveness, the cycle must also be *fair*: time
 *    passes on it, and no fault occurs.
 * 2. Can it be repeated forever, although its terms grow? (cycle.ts)
 * 3. Does it go on even with random timeouts, instead of needing the same split vote forever? If the
 *    cycle alone does not show that (collisions.ts), the ruling says so, and a further search must
 *    decide.
 */

import { repeatCycle } from "#checker/core/properties/growing-cycle.ts";
import {
  hasLeaderWithQuorum,
  listMembersLinkedToLeader,
} from "#checker/core/properties/leaders.ts";
import type { ProgressProperty } from "#checker/core/properties/progress-properties.ts";
import { dependsOnFairTimeouts, submitsWrite } from "#checker/core/properties/properties.ts";
import type { UserLivenessProperty } from "#checker/core/properties/user-code/user-property.ts";
import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import type { Member } from "#model/cluster/member.ts";
import type { Path } from "#model/cluster/path.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import type { TraceClaim } from "#traces/format/documents.ts";
import { findRandomCollisions } from "./collisions.ts";
import { repeatForever, type Iteration, type Repetition } from "./cycle.ts";
import { judgeUnreachableLeader } from "./dead-end-claims.ts";
import { confirmPendingWrite, findPendingWrite } from "./pending-write.ts";
import {
  confirmLiveness,
  doubt,
  getQuorum,
  hasLabel,
  refute,
  type ModelExecution,
  type LivenessProperty,
  type Ruling,
} from "./ruling.ts";

/** What an iteration shows about a property, if it is repeated forever. */
type Evidence =
  | "nothing"
  | "violation"
  /**
   * Time passes under one leader. That counts as time without a stable leader only if that leader can
   * still be lost.
   */
  | "timeUnderOneLeader"
  /** A client's write stays pending. Whether that is a violation depends on when it was submitted. */
  | "pendingWrite"
  /** The cycle is fair. The property is violated if no stable leader can be reached from it. */
  | "fairCycle";

/** Judges an execution that ends with the claimed cycle, and then a second iteration (see `repeatOnce`). */
export function judgeLasso(
  execution: ModelExecution,
  { kind, property: name, cycle }: TraceClaim,
  property: LivenessProperty,
): Ruling {
  const { firstStep, lastStep } = cycle!;
  const first = execution.path.steps.slice(firstStep - 1, lastStep);
  const second = execution.path.steps.slice(lastStep);

  const evidence = examineIteration(execution, second, property);
  if (evidence === "nothing") return refute(`the cycle does not violate ${name}`);

  const repetition = repeatForeverCached(execution, first, second);
  if (repetition.outcome !== "endless") {
    const times = `${repetition.iterations.toLocaleString("en")} times`;
    return repetition.outcome === "ends"
      ? refute(`the cycle cannot be repeated more than ${times}`)
      : doubt(`the cycle was repeated ${times}, which does not show that it is endless`);
  }
  if (repetition.later.some((steps) => examineIteration(execution, steps, property) !== evidence))
    return refute(`later iterations of the cycle do not violate ${name}`);

  const claim = { kind, property: name, cycle: { firstStep, lastStep } };
  const ruling = ruleOnEvidence(execution, claim, property, evidence);
  if (ruling.outcome !== "confirmed" || !assumesThatCollisionsStop(execution, property))
    return ruling;

  const randomCollisions = findRandomCollisions(execution, [second, ...repetition.later].flat());
  return randomCollisions === null ? ruling : { ...ruling, randomCollisions };
}

function ruleOnEvidence(
  execution: ModelExecution,
  claim: TraceClaim,
  property: LivenessProperty,
  evidence: Exclude<Evidence, "nothing">,
): Ruling {
  const second = execution.path.steps.slice(claim.cycle!.lastStep);
  switch (evidence) {
    case "violation":
      return confirmLiveness(claim, property);
    case "timeUnderOneLeader":
      return { ...confirmLiveness(claim, property), obligation: "leaderIsUnstable" };
    case "pendingWrite":
      return confirmPendingWrite(execution, claim, findPendingWrite(execution, second)!);
    case "fairCycle":
      return judgeUnreachableLeader(execution, claim, property);
  }
}

const assumesThatCollisionsStop = (
  { setup }: ModelExecution,
  property: LivenessProperty,
): boolean =>
  assumesFairTimeouts(setup.searchConfig.network) &&
  (property === null || dependsOnFairTimeouts(property));

const getRepetitionsOfPath = memoizeByObject<Path, Record<string, Repetition>>(() => ({}));

/** Caches {@link repeatForever}, because several properties are often judged on one cycle of one path. */
function repeatForeverCached(
  { setup, path }: ModelExecution,
  first: Iteration,
  second: Iteration,
): Repetition {
  const known = getRepetitionsOfPath(path);
  return (known[`${first.length} ${second.length}`] ??= repeatForever(setup, [first, second]));
}

function examineIteration(
  execution: ModelExecution,
  steps: Iteration,
  property: LivenessProperty,
): Evidence {
  // A bound on a count applies to every execution, so its cycle need not be fair.
  if (property?.kind === "progress" && property.expectation === "boundedCount")
    return violatesIf(steps.some(hasLabel(property.label)));

  const isFair =
    steps.some(hasLabel(edgeLabelFlags.time)) && !steps.some(hasLabel(faultOrRepairLabels));
  if (!isFair) return "nothing";

  // Without the file of a user's property, fairness is all that can be judged.
  if (property === null) return "violation";
  if (property.kind === "eventually") return violatesIf(staysFalse(execution, steps, property));
  return examineFairIteration(execution, steps, property);
}

const violatesIf = (condition: boolean): Evidence => (condition ? "violation" : "nothing");

/** Tests whether a user's `eventually` stays false. It may read terms, so we also test it as they grow. */
function staysFalse(
  { cluster, path }: ModelExecution,
  steps: Iteration,
  property: UserLivenessProperty,
): boolean {
  const isGoal = property.createGoal(cluster);
  if (steps.some(({ after }) => isGoal(after))) return false;
  const twoIterations = path.states.slice(-2 * steps.length - 1);
  return repeatCycle(property, twoIterations, cluster) !== "unconfirmed";
}

function examineFairIteration(
  execution: ModelExecution,
  steps: Iteration,
  property: Exclude<ProgressProperty, { expectation: "boundedCount" }>,
): Evidence {
  const quorum = getQuorum(execution);
  const states = steps.map(({ after }) => after.localStates);
  const changesLeader = steps.some(hasLabel(leaderChangeLabels));

  switch (property.expectation) {
    case "eventuallyAlways":
      return violatesIf(changesLeader || states.some((members) => !property.goal(members, quorum)));

    case "alwaysEventually": {
      const reachesGoal = states.some((members) => property.goal(members, quorum));
      if (!reachesGoal && !keepsUp(steps, property.getPosition, quorum)) return "violation";
      const write = submitsWrite(property) ? findPendingWrite(execution, steps) : undefined;
      return write === undefined ? "nothing" : "pendingWrite";
    }

    case "boundedTime": {
      const alwaysHasLeader = states.every((members) => hasLeaderWithQuorum(members, quorum));
      return alwaysHasLeader && !changesLeader ? "timeUnderOneLeader" : "violation";
    }

    case "alwaysReachable":
      return "fairCycle";
  }
}

/**
 * Tests whether there is a leader, and all members connected to it advance during an iteration. That is
 * not a violation: if a leader keeps appending entries, its followers may never have its whole log,
 * although each entry reaches them.
 */
function keepsUp(
  steps: Iteration,
  getPosition: ((member: Member) => number) | undefined,
  quorum: QuorumRule | undefined,
): boolean {
  const before = steps[0]!.before.localStates;
  const linked = listMembersLinkedToLeader(steps.at(-1)!.after.localStates, quorum);
  if (getPosition === undefined || linked.length === 0) return false;
  return linked.every((member) => getPosition(member) > getPosition(before[member.node.id - 1]!));
}
