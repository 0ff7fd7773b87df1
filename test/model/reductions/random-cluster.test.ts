/**
 * Tests on random setups that the explorer agrees with a naive reference search, and that
 * reductions do not change the results.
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
} from "../../checker/explore/compare-searches.ts";

test("the explorer agrees with the naive search", (context) =>
  assertForRandomSetups(context, isSlowSuite ? 10 : 3, async (setup) => {
    await assertExplorerMatchesNaiveSearch(setup, isSlowSuite ? 3000 : 1000);
  }));

test("disabling a reduction does not change any result", (context) =>
  runComparisonOnGeneratedInputs(context, arbitraryModelSetup, isSlowSuite ? 6 : 1, (setup) =>
    assertReductionsPreserveResults(setup, isSlowSuite ? 3000 : 1000),
  ));
