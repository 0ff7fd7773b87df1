/** The slow cases of absent-member.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { eraseLogAndFlowControl } from "#checker/methods/proofs/absent-member/timing-automaton.ts";
import type { ModelOptions } from "#checker/api.ts";
import { nodeStateKey, type Member } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { lastIndex } from "#model/raft/log.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { check } from "#test/support/api.ts";
import { exploreWithTestDefaults } from "#test/checker/explore/search-helpers.ts";
import { partition, verify } from "./absent-member.support.ts";

test("the proof agrees with the exact search for safe and unsafe election timeouts", async () => {
  const cases: ModelOptions[] = [
    { delay: 0, electionTick: 2 },
    { delay: 0, electionTick: 3 },
    { delay: 1, electionTick: 3 },
    { loss: 2, electionTick: 3 },
    { dup: 1, electionTick: 3 },
    { skew: 2, electionTick: 3 },
  ];
  for (const options of cases) {
    const { results } = await check(
      { variant: "etcd-3.5", scenario: "partition", noReduction: ["abstraction"], ...options },
      { properties: ["ElectionRounds:0"] },
    );
    const proof = await verify(partition("etcd-3.5", options));
    assert.equal(results[0]?.method, "exact-invariants");
    assert.equal(
      results[0]?.verdict,
      proof === null ? "violated" : "holds",
      JSON.stringify(options),
    );
  }
});

test("the proof covers every state of an exact search with one client write", async () => {
  const setup = partition("etcd-3.5", { proposals: 1, crashes: 0 });
  const { automaton, explored } = (await verify(setup))!;
  const nodes = new Set(automaton.nodes.map(nodeStateKey));
  const project = memoizeByObject(eraseLogAndFlowControl);
  const timingKey = (members: readonly Member[]): string =>
    members
      .toSpliced(1, 1)
      .map(({ node }) => nodeStateKey(project(node)))
      .join();
  const timings = new Set(
    Array.from({ length: explored.states }, (_, i) => timingKey(explored.stateAt(i).localStates)),
  );

  const exact = await exploreWithTestDefaults(createCluster(setup));
  let hasStaleLog = false;
  for (let i = 0; i < exact.states; i += 1) {
    const { localStates } = exact.stateAt(i);
    assert.ok(
      localStates.every(({ up, node }) => !up || nodes.has(nodeStateKey(node))),
      `nodes of state ${i}`,
    );
    assert.ok(timings.has(timingKey(localStates)), `timers of state ${i}`);
    hasStaleLog ||= lastIndex(localStates[1]!.node.log) < localStates[2]!.node.commit;
  }
  assert.ok(hasStaleLog);
});
