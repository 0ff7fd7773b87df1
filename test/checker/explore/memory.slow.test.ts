/** The slow cases of memory.test.ts. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";

import { test } from "vitest";

import { exploreWithTestDefaults } from "./search-helpers.ts";
import { assertPartialGraph, counters, exploreUntil } from "./memory.support.ts";

test("a search stops if any one of its tables cannot grow", async (context) => {
  // The error is V8's own. No machine can allocate this buffer.
  const failAllocation = (): ArrayBuffer => new ArrayBuffer(Number.MAX_SAFE_INTEGER);
  let remaining = Infinity;
  const failingInt32Array = new Proxy(Int32Array, {
    construct(Constructor, args) {
      const isView = typeof args[0] !== "number";
      if (!isView) remaining -= 1;
      if (!isView && remaining === 0) failAllocation();
      return Reflect.construct(Constructor, args) as object;
    },
  });
  // `ensureCapacity` allocates through an array's `constructor`.
  const install = (Constructor: Int32ArrayConstructor): void => {
    globalThis.Int32Array = Constructor;
    Constructor.prototype.constructor = Constructor;
  };
  const original = Int32Array;
  install(failingInt32Array);
  context.onTestFinished(() => install(original));
  let failures = 0;
  for (let allocation = 1; ; allocation += 1) {
    let hasStarted = false;
    const explored = await exploreWithTestDefaults(counters, {
      keepsGraph: true,
      limits: {
        isInterrupted: () => {
          if (!hasStarted) remaining = allocation;
          hasStarted = true;
          return false;
        },
      },
    });
    const hasFailed = remaining <= 0;
    remaining = Infinity;
    if (!hasFailed) break;
    await assertPartialGraph(explored);
    failures += 1;
  }
  assert.ok(failures > 20, `only ${failures} allocations failed`);
});

test("a search stops if a Map reaches the size limit of V8", async () => {
  const overfillMap = (): void => {
    const map = new Map<number, null>();
    for (let key = 0; key <= 2 ** 24; key += 1) map.set(key, null);
  };
  await assertPartialGraph(await exploreUntil(overfillMap));
});

test("quorate check reports the memory limit and exits with 3 when the heap is full", () => {
  const args = [
    "check",
    "etcd-3.4",
    "--delay",
    "1",
    "--no-reduction",
    "abstraction,partial-order",
    "--quiet",
  ];
  const { status, stdout } = spawnSync(
    process.execPath,
    [
      "--max-old-space-size=36",
      "checker/cli/launch.js",
      ...args,
      "--scenario",
      "rejoin",
      "--property",
      "ElectionSafety",
      "--max-seconds",
      "1h",
    ],
    { encoding: "utf8" },
  );
  assert.equal(status, 3);
  assert.match(stdout, /reached the\s+memory\s+limit/);
});
