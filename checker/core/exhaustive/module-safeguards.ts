/** Ensures that searches remain sound when the variant is a user-supplied module. */

import { hasReason, listReasons, weaken, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { mayCopyTerms } from "#model/cluster/variants/variant-modules.ts";
import { withoutTermNormalization } from "./reductions.ts";

/**
 * Runs `search`. If a variant module violates an assumption of term normalization (the reduction
 * that renumbers terms and log indexes), `search` is called again, and lets it copy old terms. If that fails
 * too, it runs without normalization and with a bound on campaigns. Such a search cannot see a livelock, so
 * it must decide progress for a check to pass.
 */
export async function searchWithModuleSafeguards(
  setup: ModelSetup,
  search: (setup: ModelSetup) => Promise<MethodOutcome>,
): Promise<MethodOutcome> {
  try {
    return await search(setup);
  } catch (error) {
    if (!(error instanceof TermNormalizationError)) throw error;
    if (!mayCopyTerms(setup))
      return searchWithModuleSafeguards({ ...setup, copiesTerms: true }, search);
    const searchConfig = withoutTermNormalization(setup.searchConfig);
    const { findings, searches } = await search({ ...setup, searchConfig });
    const note = `term normalization is disabled, because ${error.reason}`;
    const explain = (finding: Finding): Finding => {
      if (finding.verdict !== "undecided" || finding.property.kind !== "progress")
        return { ...finding, notes: [note, ...(finding.notes ?? [])] };
      const kind = hasReason(finding, "campaigns") ? "blindToLivelock" : "notNormalized";
      return weaken(finding, [{ kind, cause: error.reason }, ...listReasons(finding)]);
    };
    return { findings: findings.map(explain), searches };
  }
}
