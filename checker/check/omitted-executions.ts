/**
 * Downgrades verdicts for hashicorp/raft. The model omits some executions of that library, so a
 * search that finds no violation does not verify a property.
 */

import type { PropertyResult } from "../../traces/schema/documents.ts";
import type { ProgressFindings } from "../analysis/progress.ts";
import type { ModelSetup } from "./setup.ts";

export const modelOmitsExecutionsMessage =
  "the model omits some executions of hashicorp/raft, so it cannot verify properties or upper bounds for that library";

const withheldVerdict = {
  verdict: "unknown",
  reason: "no violation was found in the model",
} as const;

/**
 * Tests whether any member uses hashicorp/raft's timers. They run in continuous time, which the
 * model's ticks only approximate. See checker/README.md for the differences.
 */
export function omitsRealExecutions({ variant, scenario }: ModelSetup): boolean {
  const rules = [variant.rules, ...Object.values(scenario.memberOverrides ?? {})];
  return rules.some(({ followerTimer }) => followerTimer === "freeRunning");
}

/**
 * Changes the verdict "holds" to "unknown" if the model omits executions that could violate the
 * property.
 */
export function withholdIfModelOmitsExecutions(
  setup: ModelSetup,
  result: PropertyResult,
): PropertyResult {
  if (result.verdict !== "holds" || !omitsRealExecutions(setup)) return result;
  return {
    ...result,
    ...withheldVerdict,
    notes: [modelOmitsExecutionsMessage, ...(result.notes ?? [])],
  };
}

/** Changes finite worst cases to lower bounds, and liveness verdicts from "holds" to "unknown". */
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
