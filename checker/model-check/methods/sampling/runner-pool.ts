/**
 * Supplies the runners of a random search, each with its own random initial state.
 *
 * Building an initial state costs as much as many steps. So we build only a few hundred, and then reuse
 * each for many executions.
 */

import type { Random } from "#checker/core/random.ts";
import { isStartAllowed, NoStartError } from "#checker/model-check/modules/declarations/design.ts";
import type { ScheduleRunner } from "./runner.ts";
import type { ScheduleStart } from "./schedule.ts";

const maxRunners = 300;

/**
 * A module's `allowsStart` may reject initial states, so we stop generating them after this many
 * attempts.
 */
const maxAttempts = 10 * maxRunners;

export class RunnerPool {
  readonly #runners: ScheduleRunner[] = [];
  #attemptsLeft = maxAttempts;

  constructor(
    readonly drawStart: () => ScheduleStart,
    readonly createRunner: (start: ScheduleStart) => ScheduleRunner,
    readonly random: Random,
  ) {}

  /**
   * Returns a runner with a new initial state or, once the pool is full, a random earlier one.
   *
   * @throws NoStartError if the module allows none of the initial states.
   */
  pick(): ScheduleRunner {
    while (this.#runners.length < maxRunners && this.#attemptsLeft > 0) {
      const start = this.drawStart();
      this.#attemptsLeft -= 1;
      if (isStartAllowed(start.setup)) {
        const runner = this.createRunner(start);
        this.#runners.push(runner);
        return runner;
      }
    }
    if (this.#runners.length === 0) throw new NoStartError();
    return this.random.pick(this.#runners);
  }
}
