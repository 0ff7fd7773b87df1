/** Tests that running out of memory stops a search, and leaves a consistent partial result. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { PairCache } from "#checker/explore/caches.ts";
import { ensureCapacity } from "#checker/explore/memory.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { assertPartialGraph, counters, exploreUntil } from "./memory.support.ts";

test("a search stops at each memory limit and names it", async () => {
  for (const memoryLimit of ["machine", "heap"] as const) {
    let now = 0;
    const explored = await exploreWithTestDefaults(counters, {
      keepsGraph: true,
      limits: { findFullMemory: () => memoryLimit, nowMs: () => (now += 10) },
    });
    assert.equal(explored.memoryLimit, memoryLimit);
    await assertPartialGraph(explored);
  }
});

test("a search stops if a table outgrows its 32-bit indexes", async () => {
  await assertPartialGraph(await exploreUntil(() => ensureCapacity(new Int32Array(0), 2 ** 31)));
});

test("other range errors are not mistaken for a lack of memory", async () => {
  await assert.rejects(
    exploreUntil(() => "".repeat(-1)),
    RangeError,
  );
});

test("a full cache is emptied, and still returns correct results", () => {
  let calls = 0;
  const cache = new PairCache((a, b) => {
    calls += 1;
    return 1000 * a + b;
  }, 3000);
  for (let pass = 0; pass < 2; pass += 1) {
    for (let a = 0; a < 70; a += 1) {
      for (let b = 0; b < 70; b += 1) assert.equal(cache.get(a, b), 1000 * a + b);
    }
  }
  assert.ok(calls > 70 * 70);
  calls = 0;
  cache.get(69, 69);
  assert.equal(calls, 0);
});
