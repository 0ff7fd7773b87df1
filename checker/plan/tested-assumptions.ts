/**
 * Says on which assumption about a module a verdict of "holds" depends. A search that treats many
 * states as one runs the module in only some of them, and tests that the others give the same result.
 */

import type { PropertyResult } from "../../traces/format/documents.ts";
import type { MethodRun } from "../methods/method.ts";

/** See variants/normalization-audit.ts and methods/proofs/any-network/simulation-audit.ts. */
const comparesOnly = "the module only compares terms and indexes";
/** See methods/proofs/untimed/module.ts. The proof on any network forgets timers and IDs too. */
const hasNoRareRule = "no step needs a rare mix of timers, IDs and terms";

/** Returns undefined if the rules are built in, or the run took every step that it speaks of. */
export function findTestedAssumption(run: MethodRun): PropertyResult["assumes"] {
  const { method, searches, auditedSteps } = run;
  if (auditedSteps === undefined) return undefined;
  if (method === "term-by-term") {
    const assumption = `${comparesOnly}, and ${hasNoRareRule}`;
    return { assumption, testedSteps: searches[0]!.testedSteps! };
  }
  if (method === "untimed") return { assumption: hasNoRareRule, testedSteps: auditedSteps };
  const renumbers = searches.some(({ reductions }) => reductions?.includes("term normalization"));
  return renumbers ? { assumption: comparesOnly, testedSteps: auditedSteps } : undefined;
}
