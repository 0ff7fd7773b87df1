/** Evaluates random configurations in two independent ways and requires the results to agree. */

import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
} from "#test/support/random-config.ts";
import { extendedTest } from "#test/support/suite.ts";
import {
  createOddsOracle,
  createReducedVsUnreducedOracle,
  oraclePropertyGroups,
} from "./oracles.ts";

const [numRuns, maxStates, simulationRuns] = [6, 600, 400];

for (const [name, group] of Object.entries(oraclePropertyGroups)) {
  extendedTest(
    `disabling all reductions changes no ${name} result that a small search decides, on any kind of network`,
    (context) =>
      runComparisonOnGeneratedInputs(
        context,
        arbitraryModelConfig,
        numRuns,
        createReducedVsUnreducedOracle(group, maxStates),
      ),
  );
}

extendedTest("the simulated recovery times agree with those of a separate sampler", (context) =>
  runComparisonOnGeneratedInputs(
    context,
    arbitraryModelConfig,
    numRuns,
    createOddsOracle(simulationRuns),
  ),
);
