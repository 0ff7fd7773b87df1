/** The slow cases of reads.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { validateHistories } from "#test/support/api.ts";
import { checkReads, verdictOf, withRules } from "./reads.support.ts";
import { formatClientHistory } from "#test/support/client-history.ts";

test("retrying a ReadIndex request with the same ID is safe if there is only one read", async () => {
  assert.equal(verdictOf(await checkReads("etcd-3.4.41", { reads: 1 })), "holds");
  assert.equal(verdictOf(await checkReads("etcd-3.4.42", { reads: 1 })), "holds");
});

test("in 3.4.41, a delayed response to a retried ReadIndex request causes a later read to be stale (etcd#20418)", async () => {
  // The test of the known bugs (checker/examples/bugs) verifies the fix in 3.4.42.
  const result = await checkReads("etcd-3.4.41");
  assert.equal(verdictOf(result), "violated 14");

  // The linearizability checker rejects the exported history, but not that of a prefix.
  const trace = result.traces["LinearizableReads"]!;
  const prefix = {
    ...trace,
    claim: { kind: "walk", property: "LinearizableReads" },
    steps: trace.steps.slice(0, -1),
  } as const;
  const { histories } = await validateHistories([
    { name: "stale", text: formatClientHistory(trace) },
    { name: "prefix", text: formatClientHistory(prefix) },
  ]);
  assert.deepEqual(
    histories.map(({ verdict }) => verdict),
    ["not-linearizable", "linearizable"],
  );
});

test("lease reads go stale in fewer steps than quorum reads on each network", async () => {
  // The networks that count ticks have far more states, so they get one read and a short timeout.
  const timed = { electionTick: 3, reads: 1, readRetries: 0 } as const;
  const networks = [
    { ...timed, delay: "sync" },
    { ...timed, delay: 0 },
    { ...timed, delay: "sync", broken: ["mn-0--sn-2", "mn-1--sn-2"] },
    { delay: "async" },
  ] as const;
  for (const [variant, expected] of [
    ["etcd-3.1.1", ["vacuous", "vacuous", "violated 15", "violated 8"]],
    ["etcd-3.1.1+lease-reads", ["vacuous", "vacuous", "violated 11", "violated 4"]],
  ] as const) {
    const verdicts = [];
    for (const network of networks) verdicts.push(verdictOf(await checkReads(variant, network)));
    assert.deepEqual(verdicts, expected);
  }
});

test("reductions do not change the verdict of LinearizableReads", async () => {
  const singleRead = { reads: 1, readRetries: 0 };
  const noReductions = {
    delay: "async",
    skew: "async",
    noReduction: ["term-normalization", "symmetry", "abstraction"],
  } as const;
  for (const [rules, verdict] of [
    [{}, "holds"],
    [{ earlyRead: "answered" }, "violated 8"],
  ] as const) {
    const [reduced, unreduced] = [
      await checkReads(withRules(rules), singleRead),
      await checkReads(withRules(rules), singleRead, noReductions),
    ];
    assert.deepEqual([reduced, unreduced].map(verdictOf), [verdict, verdict]);
    const [fewer, more] = [reduced, unreduced].map(
      ({ explorations: [exploration] }) => exploration?.states ?? 0,
    );
    assert.ok((fewer ?? 0) < (more ?? 0));
  }
});

test("a new leader serves a stale read in 3.1.1 but not in 3.1.2 (etcd#7331)", async () => {
  const singleRead = { reads: 1, readRetries: 0 };
  assert.equal(verdictOf(await checkReads("etcd-3.1.1", singleRead)), "violated 8");
  assert.equal(verdictOf(await checkReads("etcd-3.1.2", singleRead)), "holds");
});
