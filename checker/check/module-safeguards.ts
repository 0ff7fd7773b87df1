/** Ensures that searches remain sound and terminate when the variant is a user-supplied module. */

import { TermNormalizationError } from "../variants/normalization-audit.ts";
import { withoutTermNormalization } from "./plan.ts";
import { startSearchClock } from "../explore/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

/**
 * The default state limit for a variant module. Its search might otherwise never end, because most
 * reductions are disabled and the module may have an unbounded counter.
 */
const defaultMaxStates = 3_000_000;

/**
 * Runs `search`, with two safeguards if the variant is a module. First, a default state limit
 * applies unless the user has set a state or time limit. Second, if the module violates an
 * assumption of term normalization (the reduction that renumbers terms and log indexes), `search`
 * is called again with normalization disabled and with a bound on campaigns. The second call also
 * receives a note to include in the report.
 *
 * @throws TermNormalizationError if the module violates such an assumption and the user explicitly
 *   passed `--term-normalization`.
 */
export async function runSearchWithModuleSafeguards<T>(
  setup: ModelSetup,
  parentContext: SearchContext,
  search: (setup: ModelSetup, context: SearchContext, note?: string) => Promise<T>,
): Promise<T> {
  let context = startSearchClock(parentContext);
  if (setup.variant.rules.module === undefined) return await search(setup, context);
  const { limits } = context;
  if (limits.maxStates === Infinity && limits.maxSeconds === Infinity) {
    context = { ...context, limits: { ...limits, maxStates: defaultMaxStates } };
  }
  try {
    return await search(setup, context);
  } catch (error) {
    if (!(error instanceof TermNormalizationError) || setup.requiresTermNormalization) throw error;
    const concrete = { ...setup, searchConfig: withoutTermNormalization(setup.searchConfig) };
    return await search(
      concrete,
      context,
      `term normalization is disabled, because ${error.reason}`,
    );
  }
}
