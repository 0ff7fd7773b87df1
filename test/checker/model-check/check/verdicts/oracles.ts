/**
 * Oracles for differential tests. Each computes the same results in two ways, asserts that they
 * agree, and returns the number of results compared.
 */

import { expect } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import { worstOf } from "#test/checker/model-check/check/support.ts";
import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { checkSetup } from "#test/support/plan.ts";
import {
  tryResolveModel,
  withSearchOverrides,
  type RandomModelConfig,
} from "#test/support/random-config.ts";
import {
  computeKsDistance,
  computeMaxSamplingError,
  sampleRecoveryTicks,
} from "./sample-recovery.ts";

export type DifferentialTestFunction = (config: RandomModelConfig) => Promise<number>;

interface PropertyGroup {
  readonly properties: readonly string[];
  readonly bounds: SearchConfigOverrides;
  /** The overrides that disable the reductions. */
  readonly off: SearchConfigOverrides;
}

const off = { por: false, symmetry: false, abstraction: "none", timeouts: "eager" } as const;

export const oraclePropertyGroups: Readonly<Record<"safety" | "progress", PropertyGroup>> = {
  safety: {
    properties: ["safety", "StepDowns:0", "ElectionRounds:1"],
    bounds: { maxCampaigns: 2 },
    off: { ...off, termNormalization: false },
  },
  // Term normalization stays enabled, because a livelock has infinitely many states without it.
  progress: {
    properties: [
      "ElectionRounds",
      "StepDowns",
      "TimeToStableLeader",
      "EventuallyStableLeader",
      "StableLeaderReachable",
      "EventuallyFollowed",
      "EventuallyCaughtUp",
    ],
    bounds: {},
    off,
  },
};

interface DecidedResult {
  readonly verdict: string;
  /** The worst case, or null if it is unknown or the property has none. */
  readonly worst: number | string | null;
}

/**
 * Checks the properties and asserts that every resulting trace can be replayed. Returns the results
 * by property name, omitting those whose verdict is unknown.
 */
async function decideProperties(
  config: RandomModelConfig,
  { properties, bounds }: PropertyGroup,
  reductions: SearchConfigOverrides,
  maxStates: number,
): Promise<ReadonlyMap<string, DecidedResult>> {
  const setup = withSearchOverrides(
    tryResolveModel(config) ?? expect.fail("invalid configuration"),
    {
      ...bounds,
      ...reductions,
    },
  );
  const context = new Limits({ maxStates });
  const { results, traces } = await checkSetup(setup, properties, context);
  for (const trace of Object.values(traces)) {
    const found = verifyTrace(trace, findInvariant(trace.claim.property));
    expect(
      found.ok,
      found.ok ? "" : `${trace.claim.property}: its trace does not replay: ${found.error}`,
    ).toBe(true);
  }
  const decided = results.filter(
    ({ verdict }) => verdict !== "unknown" && verdict !== "not checked",
  );
  return new Map(
    decided.map((result) => [
      result.property,
      { verdict: result.verdict, worst: worstOf(result) ?? null },
    ]),
  );
}

/** Creates an oracle that compares the results with and without reductions. */
export const createReducedVsUnreducedOracle =
  (group: PropertyGroup, maxStates: number): DifferentialTestFunction =>
  async (config) => {
    const reduced = await decideProperties(config, group, {}, maxStates);
    if (reduced.size === 0) return 0;
    const unreduced = await decideProperties(config, group, group.off, 8 * maxStates);
    const both = [...reduced].flatMap(([property, withReductions]) => {
      const withoutReductions = unreduced.get(property);
      return withoutReductions === undefined
        ? []
        : [{ property, withReductions, withoutReductions }];
    });
    for (const { property, withReductions, withoutReductions } of both) {
      // An incomplete search can find a violation without finding the worst case.
      const worst =
        withReductions.worst === null || withoutReductions.worst === null
          ? withoutReductions.worst
          : withReductions.worst;
      expect(
        { ...withReductions, worst },
        `${property} differs with and without reductions`,
      ).toStrictEqual(withoutReductions);
    }
    return both.length;
  };

/**
 * Creates an oracle that compares the simulated recovery times with those of a separate sampler,
 * which draws timeouts eagerly and has no cache of steps. The sample size is increased until the two either agree or differ significantly.
 */
export const createOddsOracle =
  (runs: number): DifferentialTestFunction =>
  async (config) => {
    const resolved = tryResolveModel(config);
    if (resolved === null) return 0;
    const setup = { ...resolved, scenario: { ...resolved.scenario, budgets: zeroFaultBudgets } };
    // The separate sampler gives up too early for a cluster that recovers only after a long time.
    const pilot = await simulateRecovery(setup, { runs: 10 });
    const maxMs = 12 * setup.scenario.electionTick * setup.scenario.tickMs;
    if ((pilot.meanMs?.value ?? Infinity) > maxMs / 2) return 0;
    for (let [sample, size] = [1, runs]; size <= 6400; [sample, size] = [sample + 1, 4 * size]) {
      // The runs of the first sample are short and may end before the last election, so only later
      // samples can fail the test.
      const patience = sample === 1 ? 1 : 5;
      const { distribution } = await simulateRecovery(setup, { runs: 10 * size, seed: sample });
      const difference = computeKsDistance(
        sampleRecoveryTicks(setup, { runs: size, seed: sample, patience }),
        distribution,
      );
      if (difference <= computeMaxSamplingError(size, 200)) return 1;
      if (patience > 1 && difference > computeMaxSamplingError(size, 1e9)) break;
    }
    expect.fail("the two samples of recovery times differ significantly");
  };
