/** Each reduction on and off gives the same answers, and no bound turns a violation into a proof. */

import assert from "node:assert/strict";
import test from "node:test";

import { noSearchLimits } from "../../../checker/explore/explore.ts";
import { evaluateInvariants } from "../../../checker/check/evaluate.ts";
import { analyzeProgressProperties } from "../../../checker/analysis/progress.ts";
import type { ProgressFindings } from "../../../checker/analysis/progress.ts";
import { resolveSetup } from "../../../checker/check/setup.ts";
import type { SetupOptions } from "../../../checker/check/setup.ts";
import { createSilentContext } from "../../../checker/check/search-context.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import {
  measureReductionSavings,
  reductionBenchmarks,
  readGoldenReductionSavings,
} from "./reduction-savings.ts";
import { isSlowSuite, slowTest } from "../../support/suite.ts";

const asked = (electionTick: number, searchConfig: SearchConfigOverrides): SetupOptions => ({
  electionTick,
  budgets: {},
  searchConfig,
});

async function progress(
  variant: string,
  options: SetupOptions,
  maxStates = Infinity,
): Promise<{ readonly progress: ProgressFindings; readonly states: number }> {
  const answer = await evaluateInvariants(
    resolveSetup(variant, options),
    [],
    true,
    createSilentContext({ ...noSearchLimits, maxStates }),
  );
  return { progress: analyzeProgressProperties(answer.explored), states: answer.explored.states };
}

/** What was found, proved to be all or not. */
const answersOf = ({ worst, liveness }: ProgressFindings): unknown => [
  worst.map(({ name, worst: most, atLeast }) => [name, most ?? atLeast]),
  liveness.map(({ name, verdict }) => [name, verdict]),
];

/** Random questions are asked in random-reductions.test.ts; these are searched to their end. */
const variants = [
  "etcd-3.1.4",
  ...(isSlowSuite ? ["etcd-3.4+prevote", "etcd-3.4", "etcd-3.1.4+no-check-quorum"] : []),
];
const off: readonly SearchConfigOverrides[] = [
  { termNormalization: false },
  { timeouts: "eager" },
  { por: false },
  { termNormalization: false, timeouts: "eager", por: false },
];

/** Campaigns are bounded, so that the search without the canonical form has an end too. */
const bounded = { maxCampaigns: isSlowSuite ? 3 : 2, delay: "sync" } as const;

for (const variant of variants) {
  test(`${variant} has the same bounds with and without each reduction`, async () => {
    const reduced = await progress(variant, asked(3, bounded));
    for (const unreduced of off) {
      const full = await progress(variant, asked(3, { ...bounded, ...unreduced }));
      assert.deepEqual(
        answersOf(full.progress),
        answersOf(reduced.progress),
        JSON.stringify(unreduced),
      );
      assert.ok(full.states >= reduced.states);
    }
  });
}

slowTest("with free interleaving the reductions change no answer either", async () => {
  const searchConfig = { maxCampaigns: 1, delay: 0 } as const;
  const reduced = await progress("etcd-3.4", asked(2, searchConfig));
  for (const unreduced of [{ termNormalization: false }, { por: false }] as const) {
    const full = await progress("etcd-3.4", asked(2, { ...searchConfig, ...unreduced }));
    assert.deepEqual(
      answersOf(full.progress),
      answersOf(reduced.progress),
      JSON.stringify(unreduced),
    );
  }
});

slowTest("a smaller bound never makes a proof of what is violated or unbounded", async () => {
  const whole = await progress("etcd-3.1.4", asked(3, { delay: "sync" }));
  const refuted = [
    ...whole.progress.worst.filter(({ worst }) => worst === "unbounded"),
    ...whole.progress.liveness.filter(({ verdict }) => verdict === "violated"),
  ].map(({ name }) => name);
  assert.ok(refuted.length >= 5);
  const [campaigns, limits] = isSlowSuite
    ? [
        [1, 2, 4],
        [500, 5000, 30_000],
      ]
    : [[1], [500, 5000]];
  const smaller: readonly [SearchConfigOverrides, number][] = [
    ...campaigns.map(
      (most) => [{ maxCampaigns: most }, Infinity] as [SearchConfigOverrides, number],
    ),
    ...[1, 2].map((capacity) => [{ capacity }, Infinity] as [SearchConfigOverrides, number]),
    ...limits.map((maxStates) => [{}, maxStates] as [SearchConfigOverrides, number]),
  ];
  for (const [searchConfig, maxStates] of smaller) {
    const cut = await progress(
      "etcd-3.1.4",
      asked(3, { delay: "sync", ...searchConfig }),
      maxStates,
    );
    for (const { name, worst } of cut.progress.worst) {
      if (refuted.includes(name)) assert.ok(worst === null || worst === "unbounded", name);
    }
    for (const { name, verdict } of cut.progress.liveness) {
      if (refuted.includes(name)) assert.notEqual(verdict, "holds", JSON.stringify(searchConfig));
    }
  }
});

reductionBenchmarks.forEach((question, at) => {
  const { variant, options } = question;
  const title = `the figure of what reductions save in ${JSON.stringify(options.scenario)} under ${variant} is true`;
  slowTest(title, async () => {
    assert.deepEqual(await measureReductionSavings(question), readGoldenReductionSavings()[at]);
  });
});

test("in each row of that figure all verdicts are the same, and no reduction adds states", () => {
  for (const { counted } of readGoldenReductionSavings()) {
    const columns = Object.values(counted);
    assert.equal(new Set(columns.map(({ verdict }) => verdict)).size, 1);
    for (const { states } of columns)
      assert.ok(states >= (counted["all"]?.states ?? Infinity), `${states}`);
  }
});
