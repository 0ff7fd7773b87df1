/**
 * Lists the assumptions about a user's code on which a verdict of "holds" depends, for the report.
 *
 * A search that merges many states runs that code in only some of them. For example, it treats terms 5
 * and 6 like terms 1 and 2, which is wrong for a module that has a special case for term 5. We test
 * such assumptions but cannot prove them, so the user must be told.
 */

import type { MethodRun } from "#checker/core/findings/method.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { runsModule, type RaftVariant } from "#model/cluster/variants/variants.ts";

/** Tested by variants/step/normalization-audit.ts and proofs/any-network/simulation-audit.ts. */
export const comparesOnly =
  "the module only compares terms and indexes, and never depends on their size";
/**
 * Tested by proofs/untimed/module.ts. The proof for any network also abstracts from timers, IDs and
 * appends in flight.
 */
export const hasNoRareRule =
  "the module has no bug that shows only at one particular timer value, term, member ID or number of appends in flight";

/** See core/exhaustive/invariants/renumbered-search.ts. */
const invariantComparesOnly =
  "the invariant only compares terms and indexes, and never depends on their size";

/**
 * Returns nothing if the search ran no user code, or if it merged no states in a way that needs an
 * assumption.
 */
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
