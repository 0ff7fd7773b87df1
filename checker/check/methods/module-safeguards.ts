/** Ensures that searches remain sound and terminate when the variant is a user-supplied module. */

import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { SearchContext } from "../../explore/search-context.ts";
import { TermNormalizationError } from "../../variants/normalization-audit.ts";
import type { MethodOutcome } from "./method.ts";
import { withoutTermNormalization } from "./reductions.ts";

/**
 * The default state limit for a variant module. Its search might otherwise never end, because most
 * reductions are disabled and the module may have an unbounded counter.
 */
const defaultMaxModuleStates = 3_000_000;

/**
 * Runs `search`, with two safeguards if the variant is a module. First, a default state limit
 * applies unless the user has set a state or time limit. Second, if the module violates an
 * assumption of term normalization (the reduction that renumbers terms and log indexes), `search`
 * is called again with normalization disabled and with a bound on campaigns.
 */
export async function searchWithModuleSafeguards<Properties>(
  search: (
    setup: ModelSetup,
    properties: Properties,
    context: SearchContext,
  ) => Promise<MethodOutcome>,
  setup: ModelSetup,
  properties: Properties,
  parentContext: SearchContext,
): Promise<MethodOutcome> {
  const { limits } = parentContext;
  const isUnlimited = limits.maxStates === Infinity && limits.maxSeconds === Infinity;
  const context =
    setup.variant.rules.module !== undefined && isUnlimited
      ? { ...parentContext, limits: { ...limits, maxStates: defaultMaxModuleStates } }
      : parentContext;
  try {
    return await search(setup, properties, context);
  } catch (error) {
    if (!(error instanceof TermNormalizationError)) throw error;
    const searchConfig = withoutTermNormalization(setup.searchConfig);
    const { findings, searches } = await search({ ...setup, searchConfig }, properties, context);
    const note =
      `term normalization is disabled and campaigns are limited to ${searchConfig.bounds.maxCampaigns}, ` +
      `because ${error.reason}`;
    return {
      findings: findings.map((finding) => ({
        ...finding,
        notes: [note, ...(finding.notes ?? [])],
      })),
      searches,
    };
  }
}
