/**
 * Plans a second look at a change whose check has failed for a livelock that its base has too.
 *
 * Someone who improves etcd 3.4 wants to know whether the incident is cured. But the check stops at the
 * first of the base's many livelocks, which may have nothing to do with the change, and never gets to the
 * scenario `rejoin`. So the command then asks about that scenario, for the change and for its base, as
 * `check my-change.mjs etcd-3.4 --scenario rejoin` would. The answer does not affect the verdict.
 */

import type { PropertyResult } from "#checker/reports/check-schema.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { planQuestion } from "./comparison.ts";
import type { ModelOptions } from "#checker/check/options/schema.ts";
import { isBaseComparison, type Plan } from "./planned-task.ts";
import { isSafetyResult } from "./verdict.ts";

const properties = ["EventuallyStableLeader", "ElectionRounds", "RecoveryTime"];

/** The user's options that describe the cluster. Its further faults are not part of this question. */
const keptOptions = [
  "members",
  "electionTick",
  "electionTimeout",
  "heartbeatInterval",
  "latency",
  "seed",
] as const;

/**
 * Returns the plans for the change and for its base, or none if there is no reason to compare them.
 *
 * @param plan - The check that has ended with `results`.
 */
export function planRejoinBesideBase(
  plan: Plan,
  results: readonly PropertyResult[],
  options: ModelOptions,
): Plan[] {
  // Only a check that would have compared the two after a pass does so after a failure.
  const comparison = plan.find((task) => isBaseComparison(task) && task.skipped === undefined);
  if (comparison === undefined || !failsAsBaseDoes(results)) return [];

  const { variant } = comparison.setup;
  const question = { ...pickDefined(options, keptOptions), scenario: "rejoin", properties };
  try {
    return [variant, variant.base!].map((each) => planQuestion({ ...question, variant: each }));
  } catch (error) {
    // Some modules cannot be simulated. The user has not asked this question, so that is no error.
    if (error instanceof UsageError) return [];
    throw error;
  }
}

/** Tests whether the base shares a violation. How fast an unsafe change recovers is of no interest. */
function failsAsBaseDoes(results: readonly PropertyResult[]): boolean {
  const violations = results.filter(({ verdict }) => verdict === "violated");
  return (
    violations.some(({ base }) => base?.verdict === "violated") && !violations.some(isSafetyResult)
  );
}
