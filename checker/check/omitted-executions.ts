/** Withholds guarantees for a library whose model omits some of its real executions. */

import type { PropertyResult } from "../../traces/schema/documents.ts";
import type { ProgressFindings } from "../analysis/progress.ts";
import type { ModelSetup } from "./setup.ts";

export const omittedExecutionsNote =
  "the model lacks some executions of hashicorp/raft, so it verifies no property and gives no upper bound for that library";

const withheldVerdict = { verdict: "unknown", reason: "no violation in the model" } as const;

/**
 * Tests whether some member has the timers of hashicorp/raft. They run in continuous time, which the
 * model's ticks only approximate; checker/README.md lists the differences.
 */
export function omitsRealExecutions({ variant, scenario }: ModelSetup): boolean {
  const rules = [variant.rules, ...Object.values(scenario.memberOverrides ?? {})];
  return rules.some(({ followerTimer }) => followerTimer === "freeRunning");
}

/** Turns "holds" into "unknown" if a violation could be among the executions that the model omits. */
export function withholdIfModelOmitsExecutions(
  setup: ModelSetup,
  result: PropertyResult,
): PropertyResult {
  if (result.verdict !== "holds" || !omitsRealExecutions(setup)) return result;
  return { ...result, ...withheldVerdict, notes: [omittedExecutionsNote, ...(result.notes ?? [])] };
}

/** Turns finite worst cases into lower bounds, and liveness properties that hold into unknown ones. */
export function withholdProgressGuarantees(progress: ProgressFindings): ProgressFindings {
  const worst = progress.worst.map((finding) =>
    typeof finding.worst === "number"
      ? { ...finding, worst: null, atLeast: finding.worst }
      : finding,
  );
  const liveness = progress.liveness.map((finding) =>
    finding.verdict === "holds" ? { ...finding, ...withheldVerdict } : finding,
  );
  return { ...progress, worst, liveness };
}
