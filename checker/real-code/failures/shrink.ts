/** Shrinks a failing run, so that it shows its bug and little else. Every candidate is run in the adapter. */

import { chunk } from "es-toolkit";

import type { Matching } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule, Step } from "#checker/real-code/run/schedule.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { removeBlocks, removeTerms, type Shrinkable } from "#checker/core/delta-debugging.ts";
import { covers, identifyRun } from "./identity.ts";
import type { Replayer } from "./replayer.ts";
import { listShorterTicks, listSimplerSchedules, renumberSteps } from "./simplifications.ts";

export interface ShrinkOptions {
  /** The numbers of voters that the cluster may have. */
  readonly sizes: readonly number[];
  /** Whether the same steps may go differently, so that a candidate gets several tries. */
  readonly isFlaky: boolean;
  readonly onProgress: (steps: number) => void;
}

/** The work that one failure may cost, in commands. */
const maxCost = 150_000;
const triesIfFlaky = 3;
/** A request and its answers can often be removed only together. */
const smallBlocks = [2, 3, 4];

/** Returns the shortest run with the same failure that it has found when it ends, or when a limit stops it. */
export async function shrinkRun(
  failing: Run,
  replayer: Replayer,
  options: ShrinkOptions,
): Promise<{ run: Run; isComplete: boolean }> {
  const shrinker = new Shrinker(failing, replayer, options);
  try {
    await shrinker.run();
    return { run: shrinker.best, isComplete: replayer.cost < maxCost };
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
    return { run: shrinker.best, isComplete: false };
  }
}

class Shrinker {
  constructor(
    public best: Run,
    private readonly replayer: Replayer,
    private readonly options: ShrinkOptions,
  ) {}

  async run(): Promise<void> {
    const exact = this.#asShrinkable("exact");
    // If another step sends such a message too, the step that sent the delivered one may be needless.
    const similar = this.#asShrinkable("similar");

    let before: Run;
    do {
      before = this.best;
      await this.#simplify((schedule) => listSimplerSchedules(schedule, this.options.sizes));
      for (let size = exact.listSteps().length >> 1; size > 4; size >>= 1)
        await removeBlocks(exact, size, size);
      await removeBlocks(exact, 1, 1);
      await removeTerms(similar, ({ op }) => op === "timeout");
      await removeBlocks(similar, 1, 1);
      if (this.best === before)
        for (const size of smallBlocks) await removeBlocks(similar, size, 1);
    } while (this.best !== before && !this.#isExhausted);

    await this.#simplify(listShorterTicks);
    await this.#attempt([renumberSteps(this.best.schedule)], "exact");
  }

  get #isExhausted(): boolean {
    return this.replayer.cost >= maxCost;
  }

  async #simplify(listCandidates: (schedule: Schedule) => Schedule[]): Promise<void> {
    let adopted;
    do adopted = await this.#adoptFirstFailing(listCandidates(this.best.schedule), "similar");
    while (adopted !== -1);
  }

  #asShrinkable(matching: Matching): Shrinkable<Step> {
    return {
      width: this.replayer.options.lanes,
      listSteps: () => this.best.schedule.steps,
      adoptFirstFailing: (candidates) => {
        const { schedule } = this.best;
        const schedules = candidates.map((steps) => ({ ...schedule, steps }));
        return this.#adoptFirstFailing(schedules, matching);
      },
    };
  }

  async #adoptFirstFailing(candidates: readonly Schedule[], matching: Matching): Promise<number> {
    const { lanes } = this.replayer.options;
    for (const [i, batch] of chunk(candidates, lanes).entries()) {
      if (this.#isExhausted) break;
      const position = await this.#attempt(batch, matching);
      if (position !== -1) return i * lanes + position;
    }
    return -1;
  }

  async #attempt(batch: readonly Schedule[], matching: Matching): Promise<number> {
    for (let left = this.options.isFlaky ? triesIfFlaky : 1; left > 0; left -= 1) {
      const runs = await this.replayer.replay(batch, matching);
      // A recovery that fails in another way can turn into steps, so a run may be longer than its schedule.
      const position = runs.findIndex(
        (run, i) =>
          run.violation !== undefined &&
          // A run with a new circumstance may show another bug.
          covers(identifyRun(run), identifyRun(this.best)) &&
          run.schedule.steps.length <= batch[i]!.steps.length,
      );
      if (position === -1) continue;

      this.best = runs[position]!;
      this.options.onProgress(this.best.schedule.steps.length);
      return position;
    }
    return -1;
  }
}
