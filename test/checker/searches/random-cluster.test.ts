/**
 * Compares the explorer with the naive search, and reduced with unreduced searches, on random
 * setups.
 */

import test from "node:test";

import {
  arbitraryModelSetup,
  runComparisonOnGeneratedInputs,
  assertForRandomSetups,
} from "../../support/random-config.ts";
import { isSlowSuite } from "../../support/suite.ts";
import {
  assertExplorerMatchesNaiveSearch,
  assertReductionsPreserveResults,
} from "./compare-searches.ts";

test("the explorer agrees with the naive search", (context) =>
  assertForRandomSetups(context, isSlowSuite ? 10 : 3, async (setup) => {
    await assertExplorerMatchesNaiveSearch(setup, isSlowSuite ? 3000 : 1000);
  }));

test("disabling a reduction changes no result", (context) =>
  runComparisonOnGeneratedInputs(context, arbitraryModelSetup, isSlowSuite ? 6 : 1, (setup) =>
    assertReductionsPreserveResults(setup, isSlowSuite ? 3000 : 1000),
  ));
