/** Shared by false-verdicts.test.ts and false-verdicts.slow.test.ts. */

import { test } from "vitest";

import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
} from "../../../support/random-config.ts";
import {
  oraclePropertyGroups,
  createOddsOracle,
  createReducedVsUnreducedOracle,
} from "./oracles.ts";

export function testOracles({
  numRuns,
  maxStates,
  simulationRuns,
}: {
  numRuns: number;
  maxStates: number;
  simulationRuns: number;
}): void {
  for (const [name, group] of Object.entries(oraclePropertyGroups)) {
    test(`disabling all reductions does not change any ${name} verdict`, (context) =>
      runComparisonOnGeneratedInputs(
        context,
        arbitraryModelConfig,
        numRuns,
        createReducedVsUnreducedOracle(group, maxStates),
      ));
  }

  test("the simulated recovery times agree with those of a separate sampler", (context) =>
    runComparisonOnGeneratedInputs(
      context,
      arbitraryModelConfig,
      numRuns,
      createOddsOracle(simulationRuns),
    ));
}
