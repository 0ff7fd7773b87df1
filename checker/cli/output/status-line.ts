/** Reports the progress of a command on standard error, and handles Ctrl-C. */

import { startBudget } from "../../check/limits.ts";
import type { Budget } from "../../explore/budget.ts";
import { silentProgressReporter, type ProgressReporter } from "../../explore/progress-reporter.ts";
import type { SearchLimitOptions } from "../../../traces/format/options.ts";

const plainLineIntervalMs = 5000;

/** Creates a reporter that writes to standard error, or a silent reporter if `isQuiet` is set. */
export function createProgressReporter(isQuiet: boolean): ProgressReporter {
  if (isQuiet) return silentProgressReporter;
  const stream = process.stderr;
  let lastMs = performance.now();
  let isShown = false;
  const note = (text: string): void => {
    if (stream.isTTY) {
      stream.write(`\r\u001b[2K${text.slice(0, Math.max(20, (stream.columns || 100) - 1))}`);
      isShown = true;
    } else if (performance.now() - lastMs >= plainLineIntervalMs) {
      stream.write(`${text}\n`);
      lastMs = performance.now();
    }
  };
  const done = (): void => {
    if (isShown) stream.write("\r\u001b[2K");
    isShown = false;
  };
  return {
    note,
    print: (text) => {
      done();
      stream.write(`${text}\n`);
    },
    done,
  };
}

/**
 * Signals that arrive within this interval count as a single Ctrl-C. npm and tsx forward SIGINT, so
 * the process may receive it more than once.
 */
const repeatedSignalWindowMs = 500;

/**
 * Runs `search` and reports its progress on standard error. The first Ctrl-C triggers the
 * `AbortSignal` passed to `search`, so that the command can stop and print partial results. A
 * second Ctrl-C terminates the process.
 */
export async function runInterruptibleSearch<Result>(
  options: SearchLimitOptions & { readonly quiet: boolean },
  search: (budget: Budget, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const progress = createProgressReporter(options.quiet);
  const interrupt = new AbortController();
  const { signal } = interrupt;
  let firstMs = Infinity;
  const onSignal = (): void => {
    if (performance.now() - firstMs > repeatedSignalWindowMs) process.exit(130);
    firstMs = Math.min(firstMs, performance.now());
    interrupt.abort();
  };
  const names = ["SIGINT", "SIGTERM"] as const;
  for (const name of names) process.on(name, onSignal);
  try {
    const budget = startBudget(options).with({ progress, isInterrupted: () => signal.aborted });
    return await search(budget, signal);
  } finally {
    progress.done();
    for (const name of names) process.off(name, onSignal);
  }
}
