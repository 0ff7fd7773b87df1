/**
 * Says on which assumption about a module a verdict of "holds" depends. A search that treats many
 * states as one runs the module in only some of them, and tests that the others give the same result.
 */

import type { MethodRun } from "#checker/core/findings/method.ts";
import { runsModule, type RaftVariant } from "#model/cluster/variants/variants.ts";

/** See variants/step/normalization-audit.ts and proofs/any-network/simulation-audit.ts. */
export const comparesOnly =
  "the module only compares terms and indexes, and never depends on their size";
/** See proofs/untimed/module.ts. The proof on any network forgets timers and IDs too, and what a leader has in flight. */
export const hasNoRareRule =
  "the module has no bug that shows only at one particular timer value, term, member ID or number of appends in flight";

/** Returns undefined if the rules are built in, or the run took every step that it speaks of. */
export function findTestedAssumptions(
  run: MethodRun,
  variant: RaftVariant,
): readonly string[] | undefined {
  if (!runsModule(variant)) return undefined;
  const renumbers = run.searches.some(({ reductions }) =>
    reductions?.includes("term normalization"),
  );
  return run.moduleAssumptions ?? (renumbers ? [comparesOnly] : undefined);
}
