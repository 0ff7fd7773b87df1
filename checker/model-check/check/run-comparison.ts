/** Answers the task that compares a change with its base. The core checks one model, so it has no part in that. */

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

/** Returns the comparison. If a member of the change panics, it returns a result for NoPanic too. */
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

function decidePanic(trace: Trace | null, reason: string): Decision {
  const finding = trace && confirmFinding(claimViolation(noPanicInvariant, trace));
  return finding !== null && isViolated(finding)
    ? { verdict: "violated", reason: finding.violation, trace: finding.trace }
    : { verdict: "unknown", reason, cause: "suspicion" };
}
