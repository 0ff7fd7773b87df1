/** Tests the reading of a container's CPU quota, on files that are laid out as Linux's are. */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test } from "vitest";

import { readCpuQuota } from "#checker/check/executors/cores.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const version1 = (quota: number) => ({
  "cpu/cpu.cfs_quota_us": `${quota}\n`,
  "cpu/cpu.cfs_period_us": "100000\n",
});

test.for<[string, number, string, Record<string, string>]>([
  ["a system without groups", Infinity, "", {}],
  ["a group without a limit", Infinity, "0::/\n", { "cpu.max": "max 100000\n" }],
  ["a container", 1.5, "0::/\n", { "cpu.max": "150000 100000\n" }],
  [
    "a group below a stricter one",
    2,
    "0::/a/b\n",
    { "a/cpu.max": "200000 100000\n", "a/b/cpu.max": "400000 100000\n" },
  ],
  ["a container of version 1", 0.5, "3:cpuset:/\n2:cpu,cpuacct:/docker/1f\n", version1(50_000)],
  ["version 1 without a limit", Infinity, "1:cpu:/\n", version1(-1)],
])("%s has the quota %d", ([, cores, groups, files], context) => {
  const root = createTempDirectory(context);
  function write(name: string, text: string): void {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  write("proc/self/cgroup", groups);
  for (const [name, text] of Object.entries(files)) write(`sys/fs/cgroup/${name}`, text);
  expect(readCpuQuota(root)).toBe(cores);
});
