/** Checks bugs that were reported for other Raft libraries. Each module of the corpus names its source. */

import { expect } from "vitest";

import { createCluster } from "#checker/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart, formatScreen } from "./designs.support.ts";

extendedTest.for([
  ["nebula-2193", "random-faults"],
  ["d-engine-308", "random-faults"],
  ["daos-57", "random-faults"],
  ["waraft-56aa7cd", "after-faults"],
  ["logcabin-e333046", "after-faults"],
  ["redpanda-21345", "after-faults"],
  ["raft-rs-420", "generated-starts"],
] as const)("%s fails in %s", async ([name, row], context) => {
  const { verdict } = await checkPart(findCase(name), { row, seed: getTestSeed(context) });
  expect(verdict).toBe("fail");
});

extendedTest("a second change cures the livelock of raft-rs-420", async (context) => {
  const part = { row: "generated-starts", seed: getTestSeed(context) };
  expect((await checkPart(findCase("raft-rs-420-411"), part)).found).toBe("pass");
});

extendedTest.for([
  ["copycat-ca918d5", /ElectionSafety|LogMatching/],
  ["rethinkdb-688c1f3", /EventuallyCommitted|EventuallyRecovers/],
  ["jraft-606", /EventuallyRecovers/],
  ["canonical-806f1a4", /EventuallyStableLeader/],
] as const)("%s fails the quick check", async ([name, property]) => {
  const { verdict, culprit } = await checkPart(findCase(name), { quick: true });
  expect([verdict, culprit!.property]).toEqual(["fail", expect.stringMatching(property)]);
});

extendedTest.for(["jraft-606-fix", "canonical-806f1a4-fix"])(
  "%s passes the quick check",
  async (name) => {
    expect((await checkPart(findCase(name), { quick: true })).verdict).toBe("pass");
  },
);

extendedTest("ra-6d9d5d4 fails the full check, without a hint about a lease", async () => {
  const row = await checkPart(findCase("ra-6d9d5d4"), {});
  expect([row.verdict, row.culprit!.property]).toEqual(["fail", "LinearizableReads"]);
  expect(formatScreen(row)).not.toMatch(/\blease/);
});

// The suite misses the next two, because their harm heals by itself.

slowTest("the leader of etcd-5879 resigns although its quorum answers", async () => {
  const part = {
    scenario: findCase("snapshot-needed.json"),
    maxCampaigns: 1,
    property: findCase("keeps-quorum"),
  };
  expect((await checkPart(findCase("etcd-5879"), part)).verdict).toBe("fail");
  expect((await checkPart("etcd-3.6", part)).verdict).not.toBe("fail");
});

slowTest("the leader of nuraft-102 walks back through its whole log", () => {
  expect(countMessagesToCatchUp(findCase("nuraft-102"), 20)).toBeGreaterThan(2 * 20);
  expect(countMessagesToCatchUp("etcd-3.6", 20)).toBeLessThan(20);
});

/** The leader's guess lies one entry inside the follower's snapshot, which has `entries` entries. */
function countMessagesToCatchUp(variant: string, entries: number): number {
  const upTo = (last: number) => ({ term: 2, commit: last, log: [{ term: 2, last }] });
  const progress = { b: { state: "probe", match: 0, next: entries } } as const;
  const members = [
    { name: "a", ...upTo(entries + 1), role: "leader", progress },
    { name: "b", ...upTo(entries), compacted: entries },
  ] as const;
  const cluster = createCluster({
    variant,
    scenario: { format: "quorate-scenario", version: 2, cluster: members },
  });

  let state = cluster.initial;
  let deliveries = 0;
  while (state.members[1]!.commit <= entries && deliveries < 10 * entries) {
    const actions = cluster.listActions(state);
    const delivery = actions.find(({ kind }) => kind === "deliver");
    if (delivery !== undefined) deliveries += 1;
    state = cluster.step(state, delivery ?? actions.find(({ kind }) => kind === "tick")!);
  }
  return deliveries;
}
