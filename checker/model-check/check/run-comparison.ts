/**
 * Runs the task that compares a modified variant with its base, and converts the outcome into
 * results. The comparison simulates both variants in the same situations, and may find, for
 * example, that a write takes longer after the leader crashes. It bypasses the core, which checks
 * only one model at a time.
 */

import type { Decision } from "#checker/verdict/decide-verdict.ts";
import { confirmFinding } from "#checker/core/confirm.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { claimViolation, isViolated } from "#checker/core/findings/finding.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import { baseComparison } from "#checker/core/properties/properties.ts";
import { compareWithBase } from "#checker/model-check/methods/comparison/compare.ts";
import type { AgainstBaseScope } from "#checker/model-check/methods/scopes.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import type { Trace } from "#traces/format/documents.ts";
import { withSizes } from "./bounds.ts";
import { listBounds } from "./list-bounds.ts";
import { describeMeasuredDifference } from "./report/comparison.ts";
import type { Result } from "./result.ts";
import type { Task } from "./task.ts";

/**
 * Returns the result of the comparison. If a member of the modified variant panics, it adds a
 * result for NoPanic.
 */
export async function runComparison(
  task: Task & { scope: AgainstBaseScope },
  limits: Limits,
): Promise<Result[]> {
  const { search, scope, setup, maxStates = Infinity } = task;
  const outcome = await runWithoutCoverage(() =>
    compareWithBase(setup, scope, limits.with({ maxStates })),
  );
  const bounds = listBounds(scope, setup);
  const provenance = {
    search,
    method: "simulation",
    basis: "sample",
    states: outcome.steps,
    bounds,
  } as const;
  const common = { ...provenance, property: baseComparison.name };

  if (outcome.kind === "unsettled")
    return [{ ...common, verdict: "unknown", reason: outcome.reason }];
  if (outcome.kind === "panic") {
    const { reason, trace } = outcome;
    const { name } = noPanicInvariant;
    if (task.skipped.includes(name) || task.tolerates?.includes("unrecordedPanic"))
      return [
        { ...common, verdict: "unknown", reason: `${reason}; check ${name} too for a trace` },
      ];
    const panic = { ...provenance, property: name, ...decidePanic(trace, reason) };
    return [{ ...common, verdict: "unknown", reason }, panic];
  }

  const { comparison, comparedSizes, example } = outcome;
  if (comparison.cases === 0)
    return [{ ...common, verdict: "unknown", reason: "no cluster settled under one leader" }];
  const result = {
    ...common,
    verdict: "estimated",
    bounds: withSizes(bounds, comparedSizes),
    comparison,
  } as const;
  if (example === undefined) return [result];
  const reason = `${describeMeasuredDifference(example.difference, "this run, ")}; ${example.trace.reason}`;
  return [{ ...result, trace: { ...example.trace, reason } }];
}

/** Reports a panic as a violation if its trace is confirmed, and otherwise as a suspected one. */
function decidePanic(trace: Trace | null, reason: string): Decision {
  const finding = trace && confirmFinding(claimViolation(noPanicInvariant, trace));
  return finding !== null && isViolated(finding)
    ? { verdict: "violated", reason: finding.violation, trace: finding.trace }
    : { verdict: "unknown", reason, cause: "suspicion" };
}
