/** Repeats schedules in new processes of an adapter, several at a time if it can. */

import { AdapterPool, type AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import { ExitAfterPanic } from "#checker/real-code/protocol/process.ts";
import type { Matching } from "#checker/real-code/run/network.ts";
import { replaySchedule } from "#checker/real-code/run/replay.ts";
import type { Run, RunOptions } from "#checker/real-code/run/run.ts";
import type { Schedule } from "#checker/real-code/run/schedule.ts";

export interface ReplayOptions extends AdapterOptions, Omit<RunOptions, "budget"> {
  /** The most runs at a time, and the most processes for them. */
  readonly lanes: number;
  readonly jobs: number;
  /** Whether each replay that confirms a failure gets a new process. */
  readonly isEachAlone?: boolean;
  /** A pool whose processes serve first, in place of new ones. */
  readonly pool?: AdapterPool;
}

/** What a new process and the wait for a hang cost, counted in commands. */
const deathCost = 500;
const hangCost = 15_000;

export class Replayer {
  /** The work so far, in commands. */
  cost = 0;
  readonly #pool: AdapterPool;

  private constructor(readonly options: ReplayOptions) {
    this.#pool = options.pool ?? new AdapterPool(options);
  }

  /** Calls `work` with a replayer, and ends its processes afterwards. */
  static async use<Value>(
    options: ReplayOptions,
    work: (replayer: Replayer) => Promise<Value>,
  ): Promise<Value> {
    const replayer = new Replayer(options);
    try {
      return await work(replayer);
    } finally {
      await replayer.#pool.stop();
    }
  }

  /** Ends the processes, so that the next replay gets a new one. */
  renew(): Promise<void> {
    return this.#pool.stop();
  }

  /** @throws LimitReachedError, or UsageError if an answer is wrong. */
  async replay(schedules: readonly Schedule[], matching: Matching = "similar"): Promise<Run[]> {
    const { lanes, jobs, limits } = this.options;
    limits.throwIfReached();
    const runOptions = { ...this.options, budget: { left: Infinity } };
    const runs: Run[] = [];
    const waiting = [...schedules.keys()];

    const processes = this.options.hello.clusters ? 1 : jobs;
    await this.#pool.serve(Math.min(lanes, schedules.length), processes, (lane) => {
      const i = waiting.shift();
      if (i === undefined) return null;
      return replaySchedule(lane, schedules[i]!, runOptions, matching).then(
        (run) => {
          runs[i] = run;
          this.cost += measureCost(run);
        },
        (error: unknown) => {
          if (!(error instanceof ExitAfterPanic)) throw error;
          this.cost += deathCost;
          waiting.push(i);
        },
      );
    });
    return runs;
  }
}

function measureCost({ observations, violation }: Run): number {
  if (violation?.death === undefined) return observations.length;
  return observations.length + (violation.death.isHang ? hangCost : deathCost);
}
