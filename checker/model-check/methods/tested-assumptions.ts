/**
 * Says on which assumptions about a user's code a verdict of "holds" depends. A search that treats many
 * states as one runs that code in only some of them, and tests that the others give the same result.
 */

import type { MethodRun } from "#checker/core/findings/method.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { runsModule, type RaftVariant } from "#model/cluster/variants/variants.ts";

/** See variants/step/normalization-audit.ts and proofs/any-network/simulation-audit.ts. */
export const comparesOnly =
  "the module only compares terms and indexes, and never depends on their size";
/** See proofs/untimed/module.ts. The proof on any network forgets timers and IDs too, and what a leader has in flight. */
export const hasNoRareRule =
  "the module has no bug that shows only at one particular timer value, term, member ID or number of appends in flight";

/** See core/exhaustive/invariants/renumbered-search.ts. */
const invariantComparesOnly =
  "the invariant only compares terms and indexes, and never depends on their size";

/** Lists nothing if no code is the user's, or the run took every step that it speaks of. */
export function listTestedAssumptions(
  run: MethodRun,
  variant: RaftVariant,
  property: Property,
): string[] {
  const renumbers = run.searches.some(({ reductions }) =>
    reductions?.includes("term normalization"),
  );
  const ofModule = run.moduleAssumptions ?? (renumbers ? [comparesOnly] : []);
  const ofProperty = renumbers && property.kind === "user" ? [invariantComparesOnly] : [];
  return runsModule(variant) ? [...ofModule, ...ofProperty] : ofProperty;
}
