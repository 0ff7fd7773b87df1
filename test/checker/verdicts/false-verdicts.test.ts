/** Evaluates random configurations in two independent ways and requires the results to agree. */

import test from "node:test";

import fc from "fast-check";

import {
  arbitraryModelConfig,
  arbitraryVariantFile,
  runComparisonOnGeneratedInputs,
  memberNames,
} from "../../support/random-config.ts";
import { isSlowSuite } from "../../support/suite.ts";
import {
  oraclePropertyGroups,
  assertLinksCommandAgreesWithCheck,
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

test("quorate links agrees with quorate check regardless of when the links break", (context) => {
  const links = memberNames.flatMap((from) =>
    memberNames.filter((to) => to !== from).map((to) => `${from}->${to}`),
  );
  const inputs = fc.record({
    variant: arbitraryVariantFile,
    electionTick: fc.constant(3),
    broken: fc.subarray(links, { minLength: 1, maxLength: 4 }),
  });
  return runComparisonOnGeneratedInputs(
    context,
    inputs,
    numRuns,
    assertLinksCommandAgreesWithCheck,
  );
});
