/** Shared by odds.test.ts and odds.slow.test.ts. */

import assert from "node:assert/strict";

import { sumBy } from "es-toolkit";

import { zeroFaultBudgets } from "../../../../model/cluster/budgets.ts";
import { computeRecoveryTimeOdds } from "../../../../checker/methods/probability/recovery-time.ts";
import type { OddsOptions } from "../../../../checker/methods/probability/recovery-time.ts";
import { buildModelSetup } from "../../../support/model.ts";
import type { RecoveryTimeOdds } from "../../../../traces/format/documents.ts";

export function computeOddsFor(
  variant: string,
  scenario: string,
  electionTick: number,
  options: OddsOptions = {},
): RecoveryTimeOdds {
  const setup = buildModelSetup(variant, { scenario, electionTick, budgets: zeroFaultBudgets });
  return computeRecoveryTimeOdds(setup, options);
}

export const sumProbabilities = ({
  distribution,
  truncatedProbability,
  neverStableProbability,
}: RecoveryTimeOdds): number =>
  sumBy(distribution, ([, probability]) => probability) +
  truncatedProbability +
  (neverStableProbability ?? 0);

export function assertNear(actual: number | undefined, expected: number, label = "value"): void {
  assert.ok(Math.abs((actual ?? NaN) - expected) < 1e-9, `${label}: ${actual} is not ${expected}`);
}
