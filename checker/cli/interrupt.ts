/**
 * Lets a search report what it has found when it is told to stop: by Ctrl-C, by a CI job that is cancelled
 * (SIGTERM), or by a terminal that closes (SIGHUP). At any other time, these signals simply end the process.
 */

import { isUnderNohup } from "./nohup.ts";

const signalNames = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** npm and tsx forward SIGINT, so signals that are this close count as a single Ctrl-C. */
const repeatedSignalWindowMs = 500;

/**
 * Calls `work` with a signal that the first Ctrl-C aborts. A second one ends the process at once.
 * The work must not block this thread, which could then not receive the first.
 */
export async function runInterruptibly<Value>(
  work: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const interruption = new AbortController();
  function interrupt(name: NodeJS.Signals): void {
    if (name === "SIGHUP" && isUnderNohup()) return;
    interruption.abort();
    setTimeout(stopListening, repeatedSignalWindowMs).unref();
  }
  function stopListening(): void {
    for (const name of signalNames) process.off(name, interrupt);
  }

  for (const name of signalNames) process.on(name, interrupt);
  try {
    return await work(interruption.signal);
  } finally {
    if (!interruption.signal.aborted) stopListening();
  }
}
