/**
 * Shrinks a failing run until it shows its bug and little else.
 *
 * A search typically finds a bug in a run of a hundred steps, of which about ten matter. We remove steps by
 * delta debugging, replay each candidate in the adapter, and keep it if it still fails in the same way.
 * simplifications.ts proposes the other candidates, such as the same run with fewer members.
 */

import { chunk } from "es-toolkit";

import type { Matching } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule, Step } from "#checker/real-code/run/schedule.ts";
import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { removeBlocks, removeTerms, type Shrinkable } from "#checker/core/delta-debugging.ts";
import type { Replayer } from "./replayer.ts";
import { breaksNewRule } from "./search-rules.ts";
import { describeSymptom, hasSymptom } from "./signature.ts";
import { listShorterTicks, listSimplerSchedules, renumberSteps } from "./simplifications.ts";

export interface ShrinkOptions {
  /** The numbers of voters that the cluster may have. */
  readonly sizes: readonly number[];
  /** Set this if the same steps do not always fail. Each candidate is then replayed several times. */
  readonly isFlaky: boolean;
  readonly onProgress: (steps: number) => void;
}

/** We stop shrinking a failure after this many commands. */
const maxCommands = 150_000;
const attemptsIfFlaky = 3;
/** A request and its replies can often be removed only together. */
const smallBlockSizes = [2, 3, 4];

/** Returns the shortest run that it finds. `isComplete` is false if a limit stopped it early. */
export async function shrinkRun(
  failing: Run,
  replayer: Replayer,
  options: ShrinkOptions,
): Promise<{ run: Run; isComplete: boolean }> {
  const shrinker = new Shrinker(failing, replayer, options);
  try {
    await shrinker.shrink();
    return { run: shrinker.best, isComplete: replayer.cost < maxCommands };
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

  async shrink(): Promise<void> {
    // With "exact", removing a step also removes the deliveries of its messages, which shrinks quickly.
    // With "similar", a delivery takes a like message from another step, which finds redundant senders.
    const exact = this.#asShrinkable("exact");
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
        for (const size of smallBlockSizes) await removeBlocks(similar, size, 1);
    } while (this.best !== before && !this.#isOverBudget);

    await this.#simplify(listShorterTicks);
    await this.#tryBatch([renumberSteps(this.best.schedule)], "exact");
  }

  get #isOverBudget(): boolean {
    return this.replayer.cost >= maxCommands;
  }

  /** Adopts simpler schedules until none of them fails. */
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

  /** Returns the position of the candidate that became the best run, or -1 if none did. */
  async #adoptFirstFailing(candidates: readonly Schedule[], matching: Matching): Promise<number> {
    const batchSize = this.replayer.options.lanes;
    for (const [i, batch] of chunk(candidates, batchSize).entries()) {
      if (this.#isOverBudget) break;
      const position = await this.#tryBatch(batch, matching);
      if (position !== -1) return i * batchSize + position;
    }
    return -1;
  }

  async #tryBatch(batch: readonly Schedule[], matching: Matching): Promise<number> {
    for (let left = this.options.isFlaky ? attemptsIfFlaky : 1; left > 0; left -= 1) {
      const runs = await this.replayer.replay(batch, matching);
      const position = runs.findIndex((run, i) => this.#isAcceptable(run, batch[i]!));
      if (position === -1) continue;

      this.best = runs[position]!;
      this.options.onProgress(this.best.schedule.steps.length);
      return position;
    }
    return -1;
  }

  #isAcceptable(run: Run, candidate: Schedule): boolean {
    if (run.violation === undefined) return false;
    // If a safety property fails during the liveness check, the steps of that check join the schedule.
    if (run.schedule.steps.length > candidate.steps.length) return false;
    // A candidate may lose tags, but one with a new tag may have slipped from a new bug into a known one.
    if (!hasSymptom(describeSymptom(this.best), describeSymptom(run))) return false;
    return !breaksNewRule(run, this.best);
  }
}
