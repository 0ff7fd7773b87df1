/**
 * Replays schedules in an adapter, several at a time if the adapter can host several clusters.
 *
 * It also adds up what the replays cost. Callers limit their work by that cost and not by the clock, so
 * that a failure shrinks to the same run on every machine.
 */

import { AdapterPool, type AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import { ExitAfterPanic } from "#checker/real-code/protocol/process.ts";
import type { Matching } from "#checker/real-code/run/network.ts";
import { replaySchedule } from "#checker/real-code/run/replay.ts";
import type { Run, RunOptions } from "#checker/real-code/run/run.ts";
import type { Schedule } from "#checker/real-code/run/schedule.ts";

export interface ReplayOptions extends AdapterOptions, Omit<RunOptions, "budget"> {
  /** The maximum number of runs at a time. */
  readonly lanes: number;
  /** The maximum number of processes for those runs. */
  readonly jobs: number;
  /** Set this to start a new process for each replay that confirms a failure. */
  readonly isolatesReplays?: boolean;
  /** Processes to reuse, which saves the start of a slow adapter. The caller must stop them. */
  readonly pool?: AdapterPool | undefined;
}

/** We count restarting a process, and waiting for one that hangs, as this many commands. */
const crashCost = 500;
const hangCost = 15_000;

export class Replayer {
  /** The work so far, in commands. */
  cost = 0;
  readonly #pool: AdapterPool;

  private constructor(readonly options: ReplayOptions) {
    this.#pool = options.pool ?? new AdapterPool(options);
  }

  /** Calls `work` with a replayer. Afterwards it stops the processes, unless they belong to the caller. */
  static async use<Value>(
    options: ReplayOptions,
    work: (replayer: Replayer) => Promise<Value>,
  ): Promise<Value> {
    const replayer = new Replayer(options);
    try {
      return await work(replayer);
    } finally {
      if (options.pool === undefined) await replayer.stopProcesses();
    }
  }

  /** The next replay then starts a new process. */
  stopProcesses(): Promise<void> {
    return this.#pool.stop();
  }

  /**
   * Returns one run for each schedule, in the same order.
   *
   * @throws LimitReachedError, or UsageError if a response is invalid.
   */
  async replay(schedules: readonly Schedule[], matching: Matching = "similar"): Promise<Run[]> {
    const { lanes, jobs, limits, hello } = this.options;
    limits.throwIfReached();
    const runOptions = { ...this.options, budget: { left: Infinity } };
    const runs: Run[] = [];
    const queue = [...schedules.keys()];

    const processCount = hello.clusters ? 1 : jobs;
    await this.#pool.serve(Math.min(lanes, schedules.length), processCount, (slot) => {
      const i = queue.shift();
      if (i === undefined) return null;
      return replaySchedule(slot, schedules[i]!, runOptions, matching).then(
        (run) => {
          runs[i] = run;
          this.cost += measureCost(run);
        },
        (error: unknown) => {
          if (!(error instanceof ExitAfterPanic)) throw error;
          // Another run panicked and took the shared process with it, so this one must start over.
          this.cost += crashCost;
          queue.push(i);
        },
      );
    });
    return runs;
  }
}

function measureCost({ observations, violation }: Run): number {
  if (violation?.death === undefined) return observations.length;
  return observations.length + (violation.death.isHang ? hangCost : crashCost);
}
