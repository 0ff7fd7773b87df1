/** Stands in for the threads, the clock and the memory of a machine. */

import { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";

import { onTestFinished, vi } from "vitest";

import type { Request, Response } from "#checker/model-check/check/executors/threads.ts";

export class FakeWorker extends EventEmitter {
  readonly requests: Request[] = [];
  isTerminated = false;

  postMessage(request: Request): void {
    this.requests.push(request);
  }

  /** As with a real thread, "exit" does not follow at once. A test emits it. */
  async terminate(): Promise<void> {
    this.isTerminated = true;
  }

  async respond(response: Response, { id } = this.requests.at(-1)!): Promise<void> {
    this.emit("message", { id, ...response });
    await elapse(0);
  }
}

/** Until the test ends, the clock starts at 0, and the memory limit is 1000 MB. */
export function useFakeMachine(): void {
  vi.useFakeTimers({ now: 0 });
  vi.stubEnv("QUORATE_MAX_MEMORY", "1000");
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs());
}

export const elapse = (ms: number) => vi.advanceTimersByTimeAsync(ms);

/** Until the test ends, the spies on Node's own modules also apply to named imports. */
export function exposeBuiltInSpies(): void {
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
}

/** Loads a private copy of a source with the timeouts that users get. vitest.config.ts raises them to an hour. */
export async function importWithDefaultTimeouts<Module>(file: string): Promise<Module> {
  vi.stubEnv("QUORATE_GRACE_MS", undefined).stubEnv("QUORATE_MAX_CALL_MS", undefined);
  try {
    return await vi.importActual<Module>(
      `../../../../../checker/model-check/check/executors/${file}?defaults`,
    );
  } finally {
    vi.unstubAllEnvs();
  }
}
