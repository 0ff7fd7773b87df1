/**
 * Shrinks a failing execution, so that its trace shows the bug and little else.
 *
 * A random execution may take 300 actions among five members to elect two leaders, where 20 among three
 * would do. The shrinker keeps the best failure so far, tries a smaller candidate, and adopts it if it
 * still fails. It removes blocks of actions (delta-debugging.ts), and simplifies the initial state
 * (simplifications.ts). Every candidate is run, so an edit that makes no sense only wastes time.
 */

import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { removeBlocks, removeTerms, type Shrinkable } from "#checker/core/delta-debugging.ts";
import type { SamplingOptions } from "#checker/model-check/methods/sampling/starts.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import {
  listSteps,
  runCandidate,
  type AppendChoice,
  type Candidate,
  type FailingExecution,
  type ExecutedAction,
} from "./candidate.ts";
import { listSimplifications, type CandidateChange } from "./simplifications.ts";

/** An execution longer than this first loses large blocks, of at least `minCoarseBlock` actions each. */
const maxShortLength = 600;
const minCoarseBlock = 64;

/** Block sizes to try early. A large block advances by half its size, and a small one by one action. */
const largeBlocks = [64, 16];
/**
 * Block sizes to try only when nothing else helps. They cost as much as single actions, but can seldom
 * be removed.
 */
const lastResortBlocks = [2, 3, 4, 6];

/**
 * Returns a failure from which no single action can be removed, or the smallest one so far if a limit
 * is reached. The result has a cluster size and an election timeout that `options` allows, and an
 * initial state that the variant allows.
 */
export async function shrinkFailure(
  original: FailingExecution,
  options: SamplingOptions,
  stillFails: (candidate: FailingExecution) => boolean,
  limits: Limits,
): Promise<FailingExecution> {
  const { scenario } = options.setup;
  const { sizes = [scenario.members], electionTicks } = options;
  const electionTick = Math.min(...electionTicks);
  const simplest = { ...scenario, electionTick, members: Math.min(...sizes) };

  const shrinker = new Shrinker(original, simplest, stillFails, limits);
  try {
    await shrinker.run();
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
  }
  return shrinker.best;
}

class Shrinker {
  best: FailingExecution & Candidate;

  constructor(
    original: FailingExecution,
    readonly simplest: Scenario,
    readonly stillFails: (candidate: FailingExecution) => boolean,
    readonly limits: Limits,
  ) {
    const { runner, execution, down } = original;
    this.best = { runner, execution, down, steps: listSteps(original) };
  }

  /** @throws LimitReachedError if it is stopped. `best` is then still a failure. */
  async run(): Promise<void> {
    await this.#cutCoarsely();

    let before: FailingExecution;
    do {
      before = this.best;
      // Simplify before removing actions, while there are still extra ones that can make up for the
      // change.
      this.#simplify();
      await removeTerms(this.#asShrinkable("fitting"), ({ action }) => action.kind === "timeout");
      for (const size of largeBlocks) await this.#removeBlocks(size, size / 2);
      await this.#removeBlocks(1, 1);
      if (this.best === before)
        for (const size of lastResortBlocks) await this.#removeBlocks(size, 1);
    } while (this.best !== before);

    this.#attempt({ steps: deliverPromptly(this.best.steps) });
    await this.#removeLastNeedlessActions();
  }

  /** The cost of a run grows with the square of its length, so a long schedule loses large parts first. */
  async #cutCoarsely(): Promise<void> {
    let size = Math.floor(this.best.steps.length / 2);
    while (size >= minCoarseBlock && this.best.steps.length > maxShortLength) {
      await this.#removeBlocks(size, size);
      size = Math.floor(size / 2);
    }
  }

  /** Applies simplifications until none is left that still fails. */
  #simplify(): void {
    let hasImproved = true;
    while (hasImproved) {
      hasImproved = listSimplifications(this.best, this.simplest).some(
        (change) => this.#attempt(change) || this.#attempt(change, "fitting"),
      );
    }
  }

  #removeBlocks(size: number, stride: number): Promise<void> {
    return removeBlocks(this.#asShrinkable("fromSource"), size, stride);
  }

  #asShrinkable(appends: AppendChoice): Shrinkable<ExecutedAction> {
    return {
      width: 1,
      listSteps: () => this.best.steps,
      adoptFirstFailing: async (candidates) => {
        await this.limits.pollOrThrow();
        return candidates.findIndex((steps) => this.#attempt({ steps }, appends));
      },
    };
  }

  /**
   * Makes a last pass over single actions. Reordering the deliveries can make an action unnecessary,
   * and so can another step that sends the same message. So here the later deliveries forget which step
   * sent their message, and take any similar one.
   */
  async #removeLastNeedlessActions(): Promise<void> {
    let i = this.best.steps.length - 1;
    while (i >= 0) {
      await this.limits.pollOrThrow();
      const { steps } = this.best;
      const later = steps.slice(i + 1).map((step) => ({ ...step, source: undefined }));
      const isRemoved = this.#attempt({ steps: [...steps.slice(0, i), ...later] });
      // A removal may have made an action needless that was already tried.
      i = isRemoved ? this.best.steps.length - 1 : i - 1;
    }
  }

  /** Runs the best failure with a change. If that still fails, it becomes the best, and this returns true. */
  #attempt(change: CandidateChange, appends: AppendChoice = "fromSource"): boolean {
    if (this.limits.isReached()) return false;
    if (change.runner && !isStartAllowed(change.runner.start.setup)) return false;
    try {
      const candidate = runCandidate({ ...this.best, ...change }, this.best, appends);
      if (!this.stillFails(candidate)) return false;
      this.best = candidate;
      return true;
    } catch (error) {
      // An execution in which the module breaks its contract cannot become a trace.
      if (error instanceof VariantModuleContractError) return false;
      throw error;
    }
  }
}

/**
 * Moves each delivery directly behind the step that sent its message, unless its receiver acts in
 * between. A trace is easier to read if a reply follows its request. The last step shows the violation,
 * so it stays last.
 */
function deliverPromptly(steps: readonly ExecutedAction[]): ExecutedAction[] {
  const waiting = [...steps];
  const ordered: ExecutedAction[] = [];
  const isNextOfMember = (step: ExecutedAction): boolean =>
    step === waiting.find(({ action }) => action.member === step.action.member);

  function takeWithDeliveries(step: ExecutedAction): void {
    waiting.splice(waiting.indexOf(step), 1);
    ordered.push(step);
    for (const next of steps.slice(0, -1))
      if (next.source === step.after && isNextOfMember(next)) takeWithDeliveries(next);
  }

  while (waiting[0] !== undefined) takeWithDeliveries(waiting[0]);
  return ordered;
}
