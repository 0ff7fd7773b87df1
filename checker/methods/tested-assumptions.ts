/**
 * Says on which assumption about a module a verdict of "holds" depends. A search that treats many
 * states as one runs the module in only some of them, and tests that the others give the same result.
 */

import type { PropertyResult } from "#checker/reports/check-schema.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";

/** See variants/normalization-audit.ts and proofs/any-network/simulation-audit.ts. */
export const comparesOnly = "the module compares terms and indexes only with each other";
/** See proofs/untimed/module.ts. The proof on any network forgets timers and IDs too. */
export const hasNoRareRule = "no step needs a rare mix of timers, IDs and terms";

/** Returns undefined if the rules are built in, or the run took every step that it speaks of. */
export function findTestedAssumption(run: MethodRun): PropertyResult["assumes"] {
  const { searches, auditedSteps } = run;
  const renumbers = searches.some(({ reductions }) => reductions?.includes("term normalization"));
  const assumption = run.moduleAssumption ?? (renumbers ? comparesOnly : undefined);
  if (auditedSteps === undefined || assumption === undefined) return undefined;
  return { assumption, testedSteps: searches[0]!.testedSteps ?? auditedSteps };
}
