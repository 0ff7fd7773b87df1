/** Keeps the searches of a variant module sound and finite. */

import { TermNormalizationError } from "../modules/normalization-audit.ts";
import { withoutTermNormalization } from "./plan.ts";
import { startSearchClock } from "./search-context.ts";
import type { SearchContext } from "./search-context.ts";
import type { ModelSetup } from "./setup.ts";

/**
 * The default state limit for a variant module. Its search might otherwise never end, because most
 * reductions are off and the module may have an unbounded counter.
 */
const defaultMaxStates = 3_000_000;

/**
 * Runs `search`. A module gets a default state limit unless the user has set a limit. If the module
 * breaks an assumption of term normalization, everything is searched again with concrete terms and
 * a bound on election rounds, and `search` receives a note for the report.
 *
 * @throws TermNormalizationError instead, if the user gave `--term-normalization`.
 */
export async function withModuleSafeguards<T>(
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
    return await search(concrete, context, `term normalization is off, because ${error.reason}`);
  }
}
