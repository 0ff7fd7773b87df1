/** Compares the results of the built-in variants after a rejoin with reviewed ones. */

import { expect } from "vitest";

import { isAboutSafety } from "#checker/verdict/result.ts";
import { formatEstimate } from "#checker/model-check/check/report/estimate.ts";
import { sortResults } from "#checker/model-check/check/result.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";
import { worstOf } from "#test/checker/model-check/check/support.ts";
import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { check } from "#test/support/api.ts";
import { extendedTest } from "#test/support/suite.ts";

const properties = [
  "EventuallyStableLeader",
  "StableLeaderReachable",
  "ElectionRounds",
  "StepDowns",
  "TimeToStableLeader",
];

/**
 * The variants of 3.5 and 3.6 with non-default options, and those of 3.7, are omitted, because they
 * give the same results as their older counterparts.
 */
const models = [
  ...etcdVariants
    .filter(({ name }) => !/^etcd-3\.(?:[56].|7)/.test(name))
    .map(({ name }) => ({ variant: name, electionTick: 5 })),
  ...[3, 4].map((electionTick) => ({ variant: "etcd-3.1.4", electionTick })),
  ...[3, 4, 6, 10].map((electionTick) => ({ variant: "etcd-3.4+prevote", electionTick })),
];

extendedTest(
  "the verdicts, worst cases and recovery times of the variants are as reviewed",
  async () => {
    const rows: unknown[][] = [
      ["variant", "electionTick", "safety", ...properties, "mean s", "p99 s"],
    ];
    for (const model of models) {
      const { results } = await check(
        { ...model, scenario: "rejoin" },
        { properties: ["safety", ...properties] },
      );
      const { meanMs, p99Ms } = await simulateRecovery(buildModel(model.variant, model), {
        runs: 4000,
      });
      rows.push([
        model.variant,
        model.electionTick,
        sortResults(results.filter(isAboutSafety))[0]!.verdict,
        ...results
          .filter(({ property }) => properties.includes(property))
          .map(
            (result) =>
              worstOf(result) ??
              (result.worstCase?.bound === "atMost"
                ? `<=${result.worstCase.value}`
                : result.verdict),
          ),
        ...[meanMs, p99Ms].map((ms) => formatEstimate(ms!, 1000, 2)),
      ]);
    }
    await expect(rows.map((row) => `${row.join()}\n`).join("")).toMatchFileSnapshot(
      "../../../../golden/variants.csv",
    );
  },
);
