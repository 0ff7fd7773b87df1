/**
 * Runs `quorate validate`. A user may give it a whole directory of a Jepsen test, so it sorts the files
 * by their content:
 *
 *     history.edn    a client history, whose linearizability is checked (validate-histories.ts)
 *     n1/etcd.log    a log of etcd, whose invariants are checked (validate-logs.ts)
 *     latency.png    neither, and is skipped with a note
 */

import { setFlagsFromString } from "node:v8";

import { exitCodes } from "#checker/cli/exit-codes.ts";
import { classifyFiles, type ClassifiedFile } from "#checker/analysis/jepsen/client-files.ts";
import { startTimeout } from "#traces/util/timeout.ts";
import { validateClientHistories } from "./validate-histories.ts";
import type { ValidateLogsCommandOptions } from "./validate-logs.ts";

/**
 * V8 flags that delay its optimizing compiler. Most phases of a check end within a tenth of a second,
 * before optimizing them would pay off. Higher thresholds would slow down a hard search.
 */
const lateOptimization = "--invocation-count-for-turbofan=150000 --invocation-count-for-osr=30000";

/**
 * Checks all logs and histories among the files, and prints the reports.
 *
 * @param givenFlags - The options that the user typed, such as "--out". Each must have an effect.
 * @returns The exit code: 1 if any check fails, or else 3 if one is undecided.
 * @throws UsageError if nothing can be checked, or an option applies to none of the files.
 */
export async function validateFiles(
  paths: readonly string[],
  options: ValidateLogsCommandOptions,
  out: (text: string) => void,
  givenFlags: readonly string[] = [],
): Promise<number> {
  const files = await classifyFiles(paths, startTimeout(options.maxSeconds));
  if (isOnlyAboutHistories(files, givenFlags)) {
    setFlagsFromString(lateOptimization);
    return exitCodes[await validateClientHistories(files, options, out)];
  }

  // Loading the model and the parser of logs takes longer than checking most histories.
  const { validateMixedFiles } = await import("./validate-logs.ts");
  return exitCodes[await validateMixedFiles(files, options, out, givenFlags)];
}

/** Tests whether no file can be a log or of an unsupported format, and no option is one for logs. */
function isOnlyAboutHistories(files: readonly ClassifiedFile[], flags: readonly string[]): boolean {
  const areHistories = files.every(({ isHistory, otherFormat }) => isHistory && !otherFormat);
  return files.length > 0 && areHistories && !flags.includes("--member");
}
