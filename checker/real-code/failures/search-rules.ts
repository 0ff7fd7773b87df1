/**
 * Keeps the shrinker to runs that the search could have made.
 *
 * Removing steps can turn a sensible request into one that the search never makes. For example, take a run
 * that adds n2 to a single voter n1, demotes n1, and gets stuck. Without the addition, the only voter
 * demotes itself. That cluster is stuck too, but for a trivial reason, and the real bug would be lost.
 *
 * These rules restate those of random/requests.ts and random/liveness-phase.ts for a finished run.
 */

import { isSubset, range } from "es-toolkit";

import type { Observation } from "#checker/real-code/run/observation.ts";
import type { Run } from "#checker/real-code/run/run.ts";

/**
 * Tests whether `candidate` breaks a rule that `original` keeps. A rule that the original breaks does not
 * count, since a user's scenario may make any request.
 */
export const breaksNewRule = (candidate: Run, original: Run): boolean =>
  rules.some((isKept) => !isKept(candidate) && isKept(original));

const rules: readonly ((run: Run) => boolean)[] = [
  keepsAnInitialVoter,
  removesOnlyMembers,
  addsOnlyEligibleMembers,
  keepsAMajorityRunning,
  duplicatesNoMessage,
];

function keepsAnInitialVoter({ setup, removed }: Run): boolean {
  return !isSubset([...removed], range(1, setup.voters + 1));
}

/** The target must be a voter or a learner in the view of the member that gets the request. */
function removesOnlyMembers({ observations }: Run): boolean {
  return observations.filter(isRemoval).every(({ command, before }) => {
    if (before.voters === undefined) return true;
    const learners = command.op === "remove" ? (before.learners ?? []) : [];
    return [...before.voters, ...learners].includes(command.arg);
  });
}

/** A standby member can be added. A removed member can be added again only if the adapter lists "rejoin". */
function addsOnlyEligibleMembers({ observations, setup, options }: Run): boolean {
  const allowsRejoin = options.hello.ops?.includes("rejoin") ?? false;
  const removed = new Set<number>();
  for (const observation of observations) {
    const { op, arg: target } = observation.command;
    if (isRemoval(observation)) removed.add(target);
    if (op !== "add" && op !== "addLearner") continue;

    const isEligible = removed.has(target) ? allowsRejoin : target > setup.voters;
    if (!isEligible || observation.before.voters?.includes(target)) return false;
  }
  return true;
}

/** After a membership change, the liveness check itself decides whether the running members have a quorum. */
function keepsAMajorityRunning({ setup, recovery, hasMembershipChanges }: Run): boolean {
  if (recovery === undefined || hasMembershipChanges) return true;
  return 2 * recovery.plan.down.filter((id) => id <= setup.voters).length < setup.voters;
}

/** If a step's message is gone, a replay delivers a similar one, which may have been delivered before. */
function duplicatesNoMessage({ network }: Run): boolean {
  return network.sent.every(({ deliveries }) => deliveries <= 1);
}

function isRemoval({ command }: Observation): boolean {
  return command.op === "remove" || command.op === "demote";
}
