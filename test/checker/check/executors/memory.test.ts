/** Tests the memory limit, and the number of threads that it allows. */

import { afterEach, expect, test, vi } from "vitest";

import { readMemoryLimitMb } from "#checker/check/executors/memory-limit.ts";
import { ThreadPool } from "#checker/check/executors/threads.ts";
import { spawnQuorate } from "#test/support/processes.ts";
import { extendedTest } from "#test/support/suite.ts";

afterEach(() => void vi.unstubAllEnvs());

test.for([
  ["256MB", 256, 1],
  ["1024", 1024, 2],
  ["1.5gb", 1536, 3],
  ["64GiB", 65_536, 16],
] as const)("a limit of %s is %i MB, which fits %i of 16 threads", ([text, limitMb, threads]) => {
  vi.stubEnv("QUORATE_MAX_MEMORY", text);
  expect([readMemoryLimitMb(), new ThreadPool({ threads: 16 }).size]).toEqual([limitMb, threads]);
});

test.for(["", "4", "lots", "-1GB", "900kB"])("rejects the limit '%s'", (text) => {
  vi.stubEnv("QUORATE_MAX_MEMORY", text);
  expect(readMemoryLimitMb).toThrow("expected at least 200MB");
});

extendedTest("--max-memory stops a search, and the hint names that limit", async () => {
  const large = "etcd-3.6 --property TimeToStableLeader --members 5 --delay 1 --loss 2 --crashes 1";
  const { ended, out } = spawnQuorate(
    `check ${large} --max-memory 200MB --max-seconds 1h --no-out`.split(" "),
  );
  expect(await ended).toBe(3);
  expect(out()).toContain("Raise --max-memory, which is 200MB");
});
