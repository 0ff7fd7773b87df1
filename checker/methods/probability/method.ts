/** Decides `RecoveryTime` by solving a Markov chain (see methods/probability). */

import type { RecoveryTimeOdds } from "../../../traces/format/documents.ts";
import { formatProbability } from "../../../traces/util/format.ts";
import { probabilityTolerance } from "./distribution.ts";
import { computeRecoveryTimeOdds } from "./recovery-time.ts";
import { EndlessDeliveryError } from "./schedule.ts";
import { BudgetSpentError } from "../../explore/budget.ts";
import { stopDescriptions } from "../exhaustive/search-gaps.ts";
import type { RecoveryTimeProperty } from "../../properties/properties.ts";
import { TermNormalizationError } from "../../variants/normalization-audit.ts";
import { labelSearch } from "../exhaustive/finished-search.ts";
import { selectProperties } from "../method.ts";
import type { Finding, Method, MethodOutcome, MethodSearch } from "../method.ts";

export const markovChainAnalysis: Method<RecoveryTimeProperty> = {
  name: "markov-chain",
  kind: "exhaustive",
  scopes: ["scenario"],

  plan: (question) => [selectProperties(question, "recovery")],

  async run({ setup, properties }, budget) {
    const { maxStates } = budget.limits;
    budget.progress.note(`${labelSearch(setup)}: solving the Markov chain`);
    try {
      const odds = computeRecoveryTimeOdds(setup, {
        atLeast: properties.flatMap(({ atLeastSeconds }) => atLeastSeconds ?? []),
        maxStates: maxStates === Infinity ? undefined : maxStates,
        throwIfAborted: () => budget.throwIfSpent(),
      });
      const isTruncated = odds.truncatedProbability > probabilityTolerance;
      return {
        findings: properties.map((property) => toFinding(property, odds)),
        searches: [{ states: odds.states, stopReason: isTruncated ? "states" : null }],
      };
    } catch (error) {
      if (error instanceof BudgetSpentError) {
        const { stopReason } = error;
        return giveUp(properties, `the analysis ${stopDescriptions[stopReason]}`, [
          { states: 0, stopReason },
        ]);
      }
      if (error instanceof TermNormalizationError)
        return giveUp(properties, `the analysis requires term normalization, but ${error.reason}`);
      if (error instanceof EndlessDeliveryError) return giveUp(properties, error.message);
      throw error;
    }
  },
};

function toFinding(property: RecoveryTimeProperty, odds: RecoveryTimeOdds): Finding {
  const { approximations, truncatedProbability } = odds;
  const neverStableProbability = odds.neverStableProbability ?? 0;
  const gaps = [...approximations];
  const isTruncated = truncatedProbability > probabilityTolerance;
  if (isTruncated) {
    gaps.push(
      `executions with a total probability of ${formatProbability(truncatedProbability)} were not ` +
        "analyzed to the end; increase --max-states",
    );
  }
  // Truncation can hide executions that never stabilize, but it cannot invent any.
  const isViolated = approximations.length === 0 && neverStableProbability > probabilityTolerance;
  const chance = `${isTruncated ? "at least " : ""}${formatProbability(neverStableProbability)}`;
  const atLeast = odds.atLeast.filter(({ seconds }) => seconds === property.atLeastSeconds);
  const finding = {
    property,
    violation: isViolated ? `the probability that no leader becomes stable is ${chance}` : null,
    gaps,
    vacuity: null,
  };
  // If no execution was followed to its end, there is nothing to report.
  if (odds.distribution.length === 0 && odds.neverStableProbability === null) return finding;
  return { ...finding, recovery: { ...odds, atLeast: atLeast.slice(0, 1) } };
}

const giveUp = (
  properties: readonly RecoveryTimeProperty[],
  gap: string,
  searches: readonly MethodSearch[] = [],
): MethodOutcome => ({
  findings: properties.map((property) => ({
    property,
    violation: null,
    gaps: [gap],
    vacuity: null,
  })),
  searches,
});
