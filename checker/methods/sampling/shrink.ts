/** Shortens schedules by delta debugging (Zeller and Hildebrandt, 2002). */

import { memoize, omit } from "es-toolkit";

import type { ModelSetup } from "../../../model/cluster/setup.ts";
import {
  VariantModuleContractError,
  type ConcreteTimeoutStepFunction,
} from "../../variants/step-call.ts";
import type { Budget } from "../../explore/budget.ts";
import { isPlainDataEqual } from "../../variants/plain-data.ts";
import { ScheduleRunner, type Execution, type ScheduleStart } from "./runner.ts";
import type { Counterexample } from "./trace.ts";

type Schedule = Omit<Counterexample, "property">;

/** Shortens a counterexample. See {@link shrinkSchedule}. */
export async function shrinkCounterexample(
  original: Counterexample,
  plain: ModelSetup,
  step: ConcreteTimeoutStepFunction,
  budget: Budget,
): Promise<Counterexample> {
  const { property } = original;
  const getRunner = memoize((start: ScheduleStart) => new ScheduleRunner(start, step, [property]));
  const replay = (start: ScheduleStart, schedule: Schedule["schedule"]): Execution | null => {
    const execution = getRunner(start).run(schedule);
    return execution.violated === null ? null : execution;
  };
  return { ...(await shrinkSchedule(original, plain, replay, budget)), property };
}

/**
 * Returns a schedule from which no single action can be removed, or the shortest one so far if the
 * budget stops the search.
 *
 * @param plain - The model whose settings are preferred to those of the schedule.
 * @param replay - Runs a schedule, and returns null unless it still fails.
 */
export async function shrinkSchedule(
  original: Schedule,
  plain: ModelSetup,
  replay: (start: ScheduleStart, schedule: Schedule["schedule"]) => Execution | null,
  budget: Budget,
): Promise<Schedule> {
  let best = original;
  function attempt({ start = best.start, schedule = best.schedule }: Partial<Schedule>): boolean {
    try {
      const execution = replay(start, schedule);
      if (execution !== null) best = { start, schedule: execution.schedule };
      return execution !== null;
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
    for (const fields of [["cluster"], ["maxInflight"], ["voters", "learners"]] as const) {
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
