/** Compares the search with the reference checker on tiny rollouts. `check --from` has none that small. */

import { expect } from "vitest";

import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { buildModel, resolveVariant } from "#checker/model-check/options/setup.ts";
import type { UpgradeRule } from "#model/cluster/variants/upgrades.ts";
import { findCase } from "#test/support/corpus.ts";
import { checkSetup } from "#test/support/plan.ts";
import { extendedTest } from "#test/support/suite.ts";
import { isDecided, listDisagreements } from "./compare.support.ts";
import type { ModelSetup } from "./model.ts";
import { decide } from "./reference.ts";

const maxStates = 60_000;

/** Returns a healthy cluster of three old members under the first. A timeout of 3 ticks keeps it small. */
function buildTinyRollout(
  [to, from]: readonly [string, string],
  upgrades: UpgradeRule,
  restarts: number,
): ModelSetup {
  const load = (name: string) => resolveVariant(name.startsWith("etcd-") ? name : findCase(name));
  const common = { term: 1, vote: "a", commit: 1, log: [{ term: 1, last: 1 }] };
  const cluster = [
    { ...common, name: "a", role: "leader" as const },
    { ...common, name: "b", lead: "a" },
    { ...common, name: "c", lead: "a" },
  ];
  const budgets = { crashes: restarts, restarts };
  const setup = buildModel(buildRollout(load(from), load(to)), {
    scenario: {
      format: "quorate-scenario",
      version: 2,
      name: "tiny-rollout",
      electionTick: 3,
      targets: ["a", "b", "c"],
      budgets,
      cluster,
    },
  });
  return { ...setup, scenario: { ...setup.scenario, upgrades } };
}

extendedTest.for([
  ["etcd-3.6", "etcd-3.5", "leaderLast", 3, "ElectionRounds:1", "holds"],
  ["etcd-3.6", "etcd-3.5", "anyOrder", 1, "ElectionRounds:0", "violated"],
  ["signed-writes", "etcd-3.5", "anyOrder", 1, "EventuallyCommitted", "violated"],
  ["tagged-entries", "etcd-3.5", "leaderLast", 1, "EventuallyCommitted", "violated"],
] as const)(
  "both checkers agree on %s from %s with %s and %i restarts, where %s: %s",
  async ([to, from, upgrades, restarts, name, verdict]) => {
    const setup = buildTinyRollout([to, from], upgrades, restarts);
    const answers = Object.entries(decide(setup, maxStates)).filter(([, each]) => each.verdict);
    const { byProperty } = await checkSetup(
      setup,
      answers.map(([property]) => property),
    );

    const pair = { variant: setup.variant.name, scenario: setup.scenario.name };
    const comparisons = answers.map(([property, expected]) => {
      return { pair, property, expected, actual: byProperty[property] ?? null };
    });
    expect(listDisagreements(comparisons)).toStrictEqual([]);
    const decided = comparisons.filter(isDecided);
    expect(decided.find(({ property }) => property === name)?.expected.verdict).toBe(verdict);
    expect(decided.length).toBeGreaterThan(15);
  },
);
