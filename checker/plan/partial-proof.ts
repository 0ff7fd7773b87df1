/**
 * Rejects a proof that never ran some of a module's code.
 *
 * A proof searches an abstraction of the cluster. If a statement never runs there, the abstraction may
 * simply lack the step that leads to it, such as a leadership transfer. Only an exact search can show
 * that no execution reaches the statement.
 */

import { coversScope, leaveUnknown } from "#checker/core/findings/finding.ts";
import type { Method, MethodRun } from "#checker/core/findings/method.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import { formatLocations, listUnreached } from "./unreached-code.ts";

type OutcomeWithCoverage = Omit<MethodRun, "method" | "kind" | "examined">;

/**
 * Makes the properties that such a proof has shown unknown again. Its violations and suspicions still
 * stand. The outcome of any other run is returned as it is.
 */
export function rejectPartialProof(
  { kind, name }: Method,
  run: OutcomeWithCoverage,
  variant: RaftVariant,
): OutcomeWithCoverage {
  if (kind !== "proof" || run.coverage === null || !run.findings.some(coversScope)) return run;
  const unreached = listUnreached(variant, [run.coverage], { includesAssertions: true });
  if (unreached.length === 0) return run;

  const failure = `it never ran the code at ${formatLocations(unreached)}`;
  const reason = { kind: "proofFailed", method: name, failure } as const;
  const findings = run.findings.map((each) =>
    coversScope(each) ? leaveUnknown(each.property, reason) : each,
  );
  const searches = run.searches.map((search) => ({ ...search, failure }));
  return { ...run, findings, searches, isUnaccepted: true };
}
