/** Tests the memory limit, and the number of threads that it allows. */

import os from "node:os";
import v8 from "node:v8";
import vm from "node:vm";

import { afterEach, expect, test, vi } from "vitest";

import { startLimits } from "#checker/core/default-limits.ts";
import { nameMemoryLimit, readMemoryLimitMb } from "#checker/core/memory-limit.ts";
import { ThreadPool } from "#checker/model-check/check/executors/threads.ts";
import { spawnQuorate } from "#test/support/processes.ts";
import { specify } from "#test/support/specify.ts";
import { extendedTest } from "#test/support/suite.ts";
import { exposeBuiltInSpies } from "./support.ts";

afterEach(() => void vi.unstubAllEnvs());

test.for([
  ["200 m", 200, 1],
  ["799.75", 799, 1],
  ["800", 800, 2],
  ["256MB", 256, 1],
  ["1024", 1024, 2],
  ["1.5gb", 1536, 3],
  ["64GiB", 65_536, 16],
] as const)("a limit of %s is %i MB, which fits %i of 16 threads", ([text, limitMb, threads]) => {
  vi.stubEnv("QUORATE_MAX_MEMORY", text);
  expect([readMemoryLimitMb(), new ThreadPool({ threads: 16 }).size]).toEqual([limitMb, threads]);
});

test.for(["", "4", "199", "lots", "-1GB", "900kB"])("rejects the limit '%s'", (text) => {
  vi.stubEnv("QUORATE_MAX_MEMORY", text);
  expect(readMemoryLimitMb).toThrow("expected at least 200MB");
});

const mb = 2 ** 20;

test.for([
  [0, 4000],
  [1001, 500],
  [9000, 4000],
] as const)(
  "with 8000 MB and a container limit of %i, the default is %i",
  ([containerMb, limitMb]) => {
    vi.stubEnv("QUORATE_MAX_MEMORY", undefined);
    vi.spyOn(process, "constrainedMemory").mockReturnValue(containerMb * mb);
    vi.spyOn(os, "totalmem").mockReturnValue(8000 * mb);
    exposeBuiltInSpies();
    expect(readMemoryLimitMb()).toBe(limitMb);
  },
);

/** All sizes are in MB, and the limit is 1000. The young generation takes 96 of `maxHeap`. */
function fakeMemory({ live = 0, garbage = 0, heap = 0, maxHeap = 196 }): void {
  vi.stubEnv("QUORATE_MAX_MEMORY", "1000");
  const rss = vi.spyOn(process.memoryUsage, "rss").mockReturnValue((live + garbage) * mb);
  // This is how garbage is collected.
  vi.spyOn(v8, "setFlagsFromString").mockReturnValue();
  vi.spyOn(vm, "runInNewContext").mockImplementation(() => rss.mockReturnValue(live * mb));
  vi.spyOn(v8, "getHeapStatistics").mockReturnValue({
    used_heap_size: heap * mb,
    heap_size_limit: maxHeap * mb,
  } as v8.HeapInfo);
  exposeBuiltInSpies();
}

function findFullMemory({
  tables = 0,
  ...sizes
}: Parameters<typeof fakeMemory>[0] & { tables?: number }): string {
  fakeMemory(sizes);
  return startLimits({}).options.findFullMemory(tables * mb) ?? "none";
}

specify("the memory that is full", findFullMemory, {
  none: {
    "everything is just at its limit": { tables: 1000, live: 1000, heap: 85 },
    "a collection leaves a tenth free": { live: 900, garbage: 101 },
  },
  machine: {
    "the tables alone exceed the limit": { tables: 1001 },
    "a collection leaves less than a tenth free": { live: 901, garbage: 100 },
  },
  heap: { "more than 85 % of the old generation is used": { heap: 86 } },
});

test.for([
  [999, "Node's --max-old-space-size"],
  [1000, "--max-memory, which is 1000MB"],
] as const)("with a heap of %i MB, the limit to raise is %s", ([maxHeap, name]) => {
  fakeMemory({ maxHeap });
  expect(nameMemoryLimit()).toBe(name);
});

extendedTest("--max-memory stops a search, and the hint names that limit", async () => {
  const large = "etcd-3.6 --property TimeToStableLeader --members 5 --delay 1 --loss 2 --crashes 1";
  const { ended, out } = spawnQuorate(
    `check ${large} --max-memory 200MB --max-seconds 1h --no-out`.split(" "),
  );
  expect(await ended).toBe(3);
  expect(out()).toContain("Raise --max-memory, which is 200MB");
});
