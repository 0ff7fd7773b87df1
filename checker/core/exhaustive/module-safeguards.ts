/**
 * Keeps searches sound when a user's module does arithmetic on terms or copies them.
 *
 * Term normalization (the reduction that renumbers terms and log indexes) makes a livelock's graph
 * finite. It assumes that the protocol treats, say, term 152 just as it treats term 2. A module can
 * break that assumption, for example by testing `term % 3`. The search then throws
 * TermNormalizationError, and we retry with a weaker reduction.
 */

import { hasReason, listReasons, weaken, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { mayCopyTerms } from "#model/cluster/variants/variant-modules.ts";
import { withoutTermNormalization } from "./reductions.ts";

/**
 * Runs `search` up to three times, until the module satisfies the assumptions of its reduction:
 *
 * 1. With term normalization as `setup` has it.
 * 2. With a normalization that allows the module to copy old terms.
 * 3. Without normalization, and with a bound on campaigns. This search cannot see a livelock, so a
 *    progress property that it leaves undecided prevents a PASS.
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
    return { findings: findings.map((each) => explainFallback(each, error.reason)), searches };
  }
}

/**
 * Tells the user why a search ran without term normalization. For an undecided progress property, that
 * becomes the main reason. Any other finding only gets a note.
 */
function explainFallback(finding: Finding, cause: string): Finding {
  if (finding.verdict !== "undecided" || finding.property.kind !== "progress") {
    const note = `term normalization is disabled, because ${cause}`;
    return { ...finding, notes: [note, ...(finding.notes ?? [])] };
  }

  const kind = hasReason(finding, "campaigns") ? "blindToLivelock" : "notNormalized";
  return weaken(finding, [{ kind, cause }, ...listReasons(finding)]);
}
