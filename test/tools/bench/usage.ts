/** Measures the resource usage of a Node.js process. */

/**
 * A module that is preloaded into the measured process. On exit, it writes the resource usage of
 * all threads to file descriptor 3. The command removes all listeners before it calls `process.exit`, so
 * that call adds ours again.
 */
export const usageReporter = `data:text/javascript,${encodeURIComponent(`
  import { writeSync } from "node:fs";
  import { isMainThread } from "node:worker_threads";
  if (isMainThread) {
    const report = () => writeSync(3, JSON.stringify(process.resourceUsage()));
    const exit = process.exit.bind(process);
    process.on("exit", report);
    process.exit = (code) => {
      process.off("exit", report).on("exit", report);
      exit(code);
    };
  }
`)}`;

/** Returns the CPU time that `usageReporter` wrote. */
export function readCpuSeconds(json: string): number {
  const { userCPUTime, systemCPUTime } = JSON.parse(json) as NodeJS.ResourceUsage;
  return (userCPUTime + systemCPUTime) / 1e6;
}

/** Formats the CPU time and peak memory that `usageReporter` wrote. */
export function formatUsage(json: string): string {
  const { maxRSS } = JSON.parse(json) as NodeJS.ResourceUsage;
  return `${readCpuSeconds(json).toFixed(1)} s, ${Math.round(maxRSS / 1024)} MB`;
}
