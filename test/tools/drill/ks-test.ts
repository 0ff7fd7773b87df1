/** Tests whether measured recovery times follow the distribution that the model predicts. */

import { sumBy } from "es-toolkit";

/** Each possible recovery time in ticks with its probability, in ascending order of time. */
export type TickDistribution = readonly (readonly [ticks: number, probability: number])[];

/** The probability of rejecting a correct model. */
const significanceLevel = 0.01;

interface KsTestResult {
  /** The largest difference between the empirical and the predicted cumulative distribution. */
  readonly difference: number;
  /** The critical value of `difference` at the significance level. */
  readonly criticalValue: number;
  readonly passes: boolean;
}

/** Runs a one-sample Kolmogorov-Smirnov test with the Dvoretzky-Kiefer-Wolfowitz bound. */
export function runKsTest(sample: readonly number[], distribution: TickDistribution): KsTestResult {
  let difference = 0;
  const longest = Math.max(...sample);
  for (let limit = 0; limit <= longest; limit += 1) {
    const observed = sample.filter((ticks) => ticks <= limit).length / sample.length;
    const predicted = sumBy(distribution, ([ticks, probability]) =>
      ticks <= limit ? probability : 0,
    );
    difference = Math.max(difference, Math.abs(observed - predicted));
  }
  const criticalValue = Math.sqrt(Math.log(2 / significanceLevel) / (2 * sample.length));
  return { difference, criticalValue, passes: difference <= criticalValue };
}
