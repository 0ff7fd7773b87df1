/** Evaluates random configurations in two independent ways and requires the results to agree. */

import test from "node:test";

import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
} from "../../../support/random-config.ts";
import { isSlowSuite } from "../../../support/suite.ts";
import {
  oraclePropertyGroups,
  createOddsOracle,
  createReducedVsUnreducedOracle,
} from "./oracles.ts";

const numRuns = isSlowSuite ? 6 : 2;

for (const [name, group] of Object.entries(oraclePropertyGroups)) {
  test(`disabling all reductions does not change any ${name} verdict`, (context) =>
    runComparisonOnGeneratedInputs(
      context,
      arbitraryModelConfig,
      numRuns,
      createReducedVsUnreducedOracle(group, isSlowSuite ? 600 : 200),
    ));
}

test("the computed recovery time distribution agrees with a simulation", (context) =>
  runComparisonOnGeneratedInputs(
    context,
    arbitraryModelConfig,
    numRuns,
    createOddsOracle(isSlowSuite ? 400 : 60),
  ));
