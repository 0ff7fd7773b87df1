/**
 * Reads standard input while it is still being written, and reports each change of the diagnosis.
 */

import { addAbortSignal } from "node:stream";

import { createLiveDiagnosisTracker } from "../../traces/logs/diagnosis/follow.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import type { LogReadOptions, StreamedLogFile } from "../../traces/logs/ingest/read-logs.ts";

export interface LiveLogSource {
  readonly source: StreamedLogFile;
  readonly onStart: NonNullable<LogReadOptions["onStart"]>;
}

/**
 * The delay before the first update. Input that ends sooner is treated as a complete log, so only
 * its final diagnosis is printed.
 */
const firstUpdateMs = 3000;
const updateIntervalMs = 250;
/**
 * The minimum pause after an update, as a multiple of that update's duration. Each update analyzes
 * all retained lines, so updates could otherwise take up the whole CPU.
 */
const backoffFactor = 10;

/**
 * Follows standard input until it ends or `signal` aborts. Updates are driven by a timer, so they
 * depend neither on the log's timestamps nor on pauses in the input.
 */
export function followStdinLogs(print: (line: string) => void, signal: AbortSignal): LiveLogSource {
  const trackStatus = createLiveDiagnosisTracker();
  let getHistory: () => LogHistory;
  let timer: NodeJS.Timeout;
  let hasNewInput = true;

  function update(): void {
    const startMs = performance.now();
    const status = hasNewInput ? trackStatus(getHistory()) : null;
    hasNewInput = false;
    if (status !== null) print(status);
    timer = setTimeout(
      update,
      Math.max(updateIntervalMs, backoffFactor * (performance.now() - startMs)),
    );
  }

  async function* readPieces(): AsyncGenerator<Uint8Array> {
    timer = setTimeout(() => {
      print("Following standard input. Press Ctrl-C to stop and print the full report.");
      update();
    }, firstUpdateMs);
    try {
      for await (const piece of addAbortSignal(
        signal,
        process.stdin,
      ) as AsyncIterable<Uint8Array>) {
        yield piece;
        hasNewInput = true;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  return {
    source: { name: "-", chunks: readPieces() },
    onStart: (snapshot) => (getHistory = snapshot),
  };
}
