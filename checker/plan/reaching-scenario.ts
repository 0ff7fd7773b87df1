/** Looks for a built-in scenario in which some statements of a module run. */

import { scenarioNames } from "#model/cluster/scenarios.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import { createCluster } from "#model/reductions/compose.ts";
import type { ModelOptions } from "./options/schema.ts";
import { toCliArguments } from "./options/flags.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { Limits } from "#checker/explore/limits.ts";
import { exploreStateGraph } from "#checker/methods/exhaustive/finished-search.ts";
import { withoutStateSpaceReductions } from "#checker/methods/exhaustive/reductions.ts";
import { recordCoverage } from "#checker/variants/coverage.ts";
import { isStartAllowed } from "#checker/variants/design.ts";
import type { ModuleStatement } from "#checker/variants/instrument.ts";
import { buildModel } from "./options/setup.ts";

/** The last two have the inputs that no scenario has by itself. */
const candidates: readonly ModelOptions[] = [
  ...scenarioNames.map((scenario) => ({ scenario })),
  { scenario: "bootstrap", crashes: 0, restarts: 0, proposals: 1, transfers: 1, dup: 1 },
  { scenario: "partition", inputs: 1 },
];

/** Each candidate is searched for a fraction of a second. */
const maxStates = 3000;

/** Returns the options of the first scenario that runs any of the statements, and those that it runs. */
export async function findReachingScenario(
  variant: RaftVariant,
  statements: readonly ModuleStatement[],
  limits: Limits,
): Promise<{ options: string; reached: ModuleStatement[] } | null> {
  for (const options of candidates) {
    const [search, coverage] = recordCoverage(async () => {
      const setup = buildModel(variant, options);
      const searchConfig = withoutStateSpaceReductions(setup.searchConfig);
      if (!isStartAllowed(setup)) return;
      await exploreStateGraph(
        createCluster({ ...setup, searchConfig }),
        limits.with({ maxStates }),
      );
    });
    // The user has not asked about this scenario, so it is no error if the module fails in it.
    await search.catch((error: unknown) => {
      if (!(error instanceof UsageError)) throw error;
    });
    const reached = statements.filter(({ bit }) => (coverage.statements & bit) !== 0n);
    if (reached.length > 0) return { options: toCliArguments(options).join(" "), reached };
  }
  return null;
}
