/** Tests who may campaign while changes are uncommitted, and that files may list members in any order. */

import { expect, test } from "vitest";

import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";

test.for([
  ["etcd-3.6+joint", "voters-out-of-order", "EventuallyStableLeader"],
  ["etcd-3.6+append-time", "added-then-removed", "NoPanic"],
  ["etcd-3.6+append-time", "forgot-commit", "EventuallyStableLeader"],
] as const)("%s in %s: %s holds", async ([variant, name, property]) => {
  const scenario = findCase(`${name}.json`);
  const { results } = await check({ variant, scenario }, { properties: [property] });
  expect(results[0]!.verdict).toBe("holds");
});

test("the order of voters, learners and joint changes in a file does not matter", () => {
  function createMembers(order: <Item>(items: Item[]) => Item[]) {
    const changes = order(["c", "d"]).map((member) => ({ kind: "addVoter", member }) as const);
    const log = [{ term: 1, last: 1, change: { kind: "enterJoint", changes } } as const];
    const setup = resolveModelOptions("etcd-3.6+joint", {
      scenario: {
        format: "quorate-scenario",
        version: 2,
        voters: order(["a", "b"]),
        learners: order(["c", "d"]),
        cluster: ["a", "b", "c", "d"].map((name) => ({ name, term: 1, log })),
      },
    });
    return createUnreducedCluster(setup).initial;
  }
  expect(createMembers((items) => items.toReversed())).toStrictEqual(
    createMembers((items) => items),
  );
});
