/** Measures the resource usage of a Node.js process. */

/**
 * A module that is preloaded into the measured process. On exit, it writes the resource usage of
 * all threads to file descriptor 3.
 */
export const usageReporter = `data:text/javascript,${encodeURIComponent(`
  import { writeSync } from "node:fs";
  import { isMainThread } from "node:worker_threads";
  if (isMainThread) process.on("exit", () => writeSync(3, JSON.stringify(process.resourceUsage())));
`)}`;

/** Formats the CPU time and peak memory that `usageReporter` wrote. */
export function formatUsage(json: string): string {
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(json) as NodeJS.ResourceUsage;
  return `${((userCPUTime + systemCPUTime) / 1e6).toFixed(1)} s, ${Math.round(maxRSS / 1024)} MB`;
}
