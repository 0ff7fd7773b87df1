import assert from "node:assert/strict";

import { test } from "vitest";

import { verifyTrace } from "#checker/replay/verify.ts";
import type { ModelOptions } from "#checker/plan/options/schema.ts";
import { check } from "#test/support/api.ts";
import { checkRecovery } from "#test/checker/methods/recovery.support.ts";
import { findCase } from "#test/support/corpus.ts";

const healthy = { scenario: findCase("healthy-pair.json") };

async function checkWrite(
  variant: string,
  options: ModelOptions,
  property = "EventuallyCommitted",
) {
  const name = variant.startsWith("etcd") ? variant : findCase(variant);
  const { results, traces } = await check(
    { variant: name, ...options },
    { properties: [property] },
  );
  return { ...results[0]!, trace: traces[property]! };
}

test.for([
  [
    "resign-on-write.mjs",
    { scenario: "partition", electionTick: 3, crashes: 0, restarts: 0, partitions: 0, heals: 0 },
  ],
  ["panic-on-write.mjs", healthy],
  ["discards-write.mjs", healthy],
] as const)("the write of %s is lost, and a replay agrees", async ([variant, options]) => {
  const { verdict, trace } = await checkWrite(variant, options);
  assert.equal(verdict, "violated");
  const verified = verifyTrace(trace);
  assert.match(verified.ok ? verified.reason : verified.error, /a write is never committed/);
});

test.for([
  ["resign-after-write.mjs", healthy],
  ["hands-over-on-write.mjs", healthy],
  ["hands-over-on-write.mjs", { ...healthy, preVote: false }],
  ["flex-cq.ts", { scenario: findCase("two-left.json") }],
] as const)("the write of %s is committed, with %o", async ([variant, options]) => {
  assert.equal((await checkWrite(variant, options)).verdict, "holds");
});

test("a violation without a write does not speak of one", async () => {
  const { reason } = await checkWrite("etcd-3.6", { scenario: findCase("old-entry.json") });
  assert.match(reason!, /^an entry in a stable leader's log/);
});

test("a lost majority is put down to the panics that caused it, or else to the property", async () => {
  const property = "EventuallyStableLeader";
  const panics = await checkWrite("panic-on-write.mjs", { ...healthy, proposals: 1 }, property);
  assert.match(panics.reason!, /after a panic of b/);
  const two = await checkWrite("flex-cq.ts", { scenario: findCase("two-left.json") }, property);
  assert.match(two.reason!, /the majority that this property asks for/);
});

test("the empty entry of a new leader is no way out for the goal of a write", async () => {
  const { trace } = await checkRecovery(findCase("discards-write.mjs"), 0.2);
  assert.equal(trace?.claim.goal, "commit");
  assert.ok(verifyTrace(trace).ok);
});
