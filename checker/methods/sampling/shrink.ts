/**
 * Shortens counterexamples by delta debugging (Zeller and Hildebrandt, 2002). fast-check's
 * `subarray` shrinks about as well, but is too slow for long schedules: it took more than 10 CPU
 * seconds for a single invariant of a module, where this takes about one.
 */

import { omit } from "es-toolkit";

import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ConcreteTimeoutStepFunction } from "../../variants/step-call.ts";
import { VariantModuleContractError } from "../../variants/step-call.ts";
import type { Budget } from "../../explore/budget.ts";
import { isPlainDataEqual } from "./plain-data.ts";
import { ScheduleRunner } from "./runner.ts";
import type { Counterexample } from "./trace.ts";

/**
 * Returns a counterexample from which no single action can be removed, or the shortest one so far
 * if the budget stops the search.
 *
 * @param plain - The model whose settings are preferred to those of the counterexample.
 */
export async function shrinkCounterexample(
  original: Counterexample,
  plain: ModelSetup,
  step: ConcreteTimeoutStepFunction,
  budget: Budget,
): Promise<Counterexample> {
  let best = original;
  function attempt(changes: Partial<Counterexample>): boolean {
    const { start, schedule, property } = { ...best, ...changes };
    try {
      const execution = new ScheduleRunner(start, step, [property]).run(schedule);
      if (execution.violated === null) return false;
      best = { start, schedule: execution.schedule, property };
      return true;
    } catch (error) {
      if (error instanceof VariantModuleContractError) return false;
      throw error;
    }
  }

  for (let previous; !isPlainDataEqual(previous, best);) {
    previous = best;
    for (const name of ["term", "electionTick", "oneEntryPerAppend"] as const) {
      const { setup, draw } = best.start;
      const scenario = { ...setup.scenario, [name]: plain.scenario[name] };
      attempt({ start: { setup: { ...setup, scenario }, draw } });
    }
    for (const fields of [["cluster"], ["voters", "learners", "removedMembers"]] as const) {
      const { setup, draw } = best.start;
      attempt({ start: { setup: { ...setup, scenario: omit(setup.scenario, fields) }, draw } });
    }
    attempt({ start: { ...best.start, draw: 0 } });
    attempt({ schedule: best.schedule.map((action) => ({ ...action, draw: 0 })) });

    for (let size = best.schedule.length >> 1; size > 0; size = size > 8 ? size >> 1 : size - 1) {
      const stride = size > 8 ? size >> 1 : 1;
      for (let i = 0; i + size < best.schedule.length;) {
        if ((await budget.poll()) !== null) return best;
        if (!attempt({ schedule: best.schedule.toSpliced(i, size) })) i += stride;
      }
    }
  }
  return best;
}
