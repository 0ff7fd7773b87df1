/**
 * Supplies the initial states of a random search. Building one costs as much as many steps, so the search
 * draws only so many, and then uses each for many executions.
 */

import type { Random } from "#checker/core/random.ts";
import { isStartAllowed, NoStartError } from "#checker/model-check/modules/declarations/design.ts";
import type { ScheduleRunner } from "./runner.ts";
import type { ScheduleStart } from "./schedule.ts";

const maxRunners = 300;

/** The number of draws in which to find those, if a module excludes some. */
const maxDraws = 10 * maxRunners;

export class RunnerPool {
  readonly #runners: ScheduleRunner[] = [];
  #drawsLeft = maxDraws;

  constructor(
    readonly drawStart: () => ScheduleStart,
    readonly createRunner: (start: ScheduleStart) => ScheduleRunner,
    readonly random: Random,
  ) {}

  /**
   * Returns a runner with a new start or, once the pool is full, a random earlier one.
   *
   * @throws NoStartError if the module allows none of the starts.
   */
  pick(): ScheduleRunner {
    while (this.#runners.length < maxRunners && this.#drawsLeft > 0) {
      const start = this.drawStart();
      this.#drawsLeft -= 1;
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
