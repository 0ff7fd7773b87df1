/**
 * The number of cores that this process may keep busy. A container such as `docker run --cpus 2` sees all
 * cores of its host, and Node.js 20 counts those. So the quota is read from Linux's control groups.
 */

import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";

import { attempt, compact } from "es-toolkit";

export const countCores = (): number => Math.min(availableParallelism(), Math.ceil(readCpuQuota()));

/**
 * Returns the smallest quota of the process's group and of those above it, in cores, or Infinity.
 *
 * @param root - The directory that has /proc and /sys.
 */
export function readCpuQuota(root = "/"): number {
  const read = (...path: string[]) =>
    attempt(() => readFileSync(join(root, ...path), "utf8"))[1] ?? "";
  const groups = read("proc/self/cgroup");

  const ofVersion2 = listAncestors(/^0::(.*)/m.exec(groups)?.[1]).map((group) =>
    read("sys/fs/cgroup", group, "cpu.max").split(" "),
  );
  const ofVersion1 = listAncestors(/[:,]cpu(?:,[^:]*)?:(.*)/.exec(groups)?.[1]).map((group) =>
    ["cpu.cfs_quota_us", "cpu.cfs_period_us"].map((name) => read("sys/fs/cgroup/cpu", group, name)),
  );
  // A group without a limit has the quota "max" or -1.
  const quotas = [...ofVersion2, ...ofVersion1].map(
    ([time, period]) => Number(time) / Number(period),
  );
  return Math.min(...quotas.filter((cores) => cores > 0));
}

/** For /a/b, returns a/b, a and the root. A container may have its own group mounted as the root. */
function listAncestors(group = ""): string[] {
  const names = compact(group.split("/"));
  return [...names.map((_, i) => names.slice(0, names.length - i).join("/")), ""];
}
