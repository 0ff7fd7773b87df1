/** Limits what is claimed about a library that has executions which its model lacks. */

import type { ProgressFindings } from "../analysis/progress.ts";
import type { ModelSetup } from "./setup.ts";

export const omittedExecutionsNote =
  "the model lacks some executions of hashicorp/raft, so it gives no upper bound for that library";

/**
 * Tests whether some member has the timers of hashicorp/raft. They run in continuous time, which the
 * model's ticks only approximate; checker/README.md lists the differences.
 */
export function omitsRealExecutions({ variant, scenario }: ModelSetup): boolean {
  const rules = [variant.rules, ...Object.values(scenario.memberOverrides ?? {})];
  return rules.some(({ followerTimer }) => followerTimer === "freeRunning");
}

/** Turns the model's finite worst cases into lower bounds. */
export function withholdUpperBounds(progress: ProgressFindings): ProgressFindings {
  const worst = progress.worst.map((finding) =>
    typeof finding.worst === "number"
      ? { ...finding, worst: null, atLeast: finding.worst }
      : finding,
  );
  return { ...progress, worst };
}
