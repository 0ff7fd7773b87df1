/** Tests the reductions and the proofs on clusters of two and of four members. */

import { expect, test } from "vitest";

import { searchPart } from "#test/checker/model-check/check/support.ts";
import { check } from "#test/support/api.ts";
import { planFor } from "#test/support/plan.ts";
import type { RandomModelConfig } from "#test/support/random-config.ts";
import { extendedTest } from "#test/support/suite.ts";
import { createReducedVsUnreducedOracle, oraclePropertyGroups } from "./oracles.ts";

async function compareWithUnreduced(variant: string, base: string, members: number): Promise<void> {
  const config: RandomModelConfig = {
    variant,
    members,
    electionTick: members === 2 ? 3 : 2,
    scenario: { format: "quorate-scenario", version: 2, name: "sized", extends: base },
  };
  // Without reductions, the progress properties of four members need millions of states.
  const { safety, progress } = oraclePropertyGroups;
  for (const group of members === 2 ? [safety, progress] : [safety])
    expect(await createReducedVsUnreducedOracle(group, 12_000)(config), base).toBeGreaterThan(0);
}

extendedTest("reductions change no verdict for two members", () =>
  compareWithUnreduced("etcd-3.4", "rejoin", 2),
);

test("two members lose their quorum when the leader crashes", async () => {
  const { results } = await check(
    { variant: "etcd-3.5", scenario: "leader-crash", members: 2, electionTick: 2, restarts: 0 },
    { properties: ["EventuallyStableLeader"] },
  );
  expect(results[0]!.verdict).toBe("violated");
});

extendedTest("reductions change no verdict for two members with faults, or for four", async () => {
  for (const base of ["partition", "leader-crash", "bootstrap"])
    await compareWithUnreduced("etcd-3.5", base, 2);
  await compareWithUnreduced("etcd-3.4", "rejoin", 4);
});

extendedTest("half of the members are not a quorum on any network", async () => {
  for (const members of [2, 4]) {
    const verdicts = [];
    for (const variant of ["etcd-3.5", "mutant:minority-quorum"]) {
      const plan = planFor(variant, { members, properties: ["ElectionSafety"] });
      verdicts.push((await searchPart(plan, "any-network")).results[0]!.verdict);
    }
    expect(verdicts, `${members} members`).toStrictEqual(["holds", "violated"]);
  }
});

extendedTest("the absent-member proof covers four members, and declines two", async () => {
  const outcomes = [];
  for (const members of [2, 4]) {
    const { results } = await check(
      { variant: "etcd-3.5", scenario: "partition", members, electionTick: 3 },
      { properties: ["ElectionRounds:0"] },
    );
    outcomes.push([results[0]!.verdict, results[0]!.method === "absent-member"]);
  }
  expect(outcomes).toStrictEqual([
    ["violated", false],
    ["holds", true],
  ]);
});
