/**
 * Says what a check may expect of a variant, so that it need not ask how that is implemented.
 * model/cluster/guarantees.ts says what a search may assume about its steps.
 */

import type { RaftVariant } from "../../model/cluster/variants.ts";
import { isLibraryVariant } from "./load.ts";
import { hasUserModule } from "./mutants.ts";

export interface VariantTraits {
  /** Whether its steps are code of its own, which may read anything, and which searches audit. */
  readonly isAudited: boolean;
  /** Whether a step may never return. */
  readonly mayHang: boolean;
  /** The fraction of the usual sample that it can afford, if steps are taken in batches or singly. */
  readonly sampleSize: { readonly batched: number; readonly single: number };
  /** The factor for a default time limit. */
  readonly timeFactor: number;
}

export function getVariantTraits(variant: RaftVariant): VariantTraits {
  // etcd's library runs in another process. A step takes over ten times as long as one of a module,
  // and about four times as long in a batch.
  const isSlow = isLibraryVariant(variant);
  return {
    isAudited: variant.rules.module !== undefined,
    mayHang: hasUserModule(variant.rules),
    sampleSize: isSlow ? { batched: 0.5, single: 0.1 } : { batched: 1, single: 1 },
    timeFactor: isSlow ? 3 : 1,
  };
}
