/**
 * Runs the steps of a scenario in order, and keeps track of how far the scenario got.
 *
 * A scenario can fail silently. If `elect 2` does not elect n2, the later steps still run and find no
 * bug, although the situation that they describe never occurred. So we record each missed goal with
 * its line. Only steps before the injected fault count: after a fault, missing a goal is normal.
 */

import type { ScenarioDriver } from "#checker/real-code/injection/scenario-driver.ts";
import type { MemberState } from "#checker/real-code/run/member-state.ts";
import { RunViolation } from "#checker/real-code/run/properties.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { runInstruction } from "./run-step.ts";
import type { InjectionScenario, Instruction, RaceName, ScriptStep } from "./scenario.ts";

/** How far the runs of one scenario got, with one number of voters. */
export interface ScenarioProgress {
  /** The largest number of steps that a run has taken without missing a goal. */
  reachedSteps: number;
  /** For each step, the number of runs in which it was the first to miss its goal. */
  readonly misses: number[];
}

export class ScenarioRun {
  /** False once a step has missed its goal, before or after a fault. */
  hasReachedGoals = true;

  #nextStep = 0;
  /** `until` compares with these, so that it also sees what happened during a preceding `write &`. */
  #statesAfterLastWait: readonly MemberState[];

  constructor(
    private readonly driver: ScenarioDriver,
    private readonly scenario: InjectionScenario,
    private readonly progress: ScenarioProgress,
  ) {
    this.#statesAfterLastWait = [...driver.run.states];
  }

  runSetup(): Promise<void> {
    return this.#runUpTo(this.scenario.setupLength);
  }

  runToEnd(): Promise<void> {
    return this.#runUpTo(this.scenario.steps.length);
  }

  /** Continues after a missed goal, because the state that results is still worth testing. */
  async #runUpTo(end: number): Promise<void> {
    for (; this.#nextStep < end; this.#nextStep += 1) {
      try {
        this.#record(await this.#runStep(this.scenario.steps[this.#nextStep]!));
      } catch (error) {
        // A script for an open bug may always end in that bug. The step has then done its job.
        if (error instanceof RunViolation) this.#record(true);
        throw error;
      }
    }
  }

  async #runStep({ instruction, needs }: ScriptStep): Promise<boolean> {
    const { driver } = this;
    // Only an optional step can lack a feature here.
    if (!needs.every(driver.isEnabled)) return true;

    const hasReachedGoal = await runInstruction(driver, instruction, this.#statesAfterLastWait);
    if (!returnsAtOnce(instruction)) this.#statesAfterLastWait = [...driver.run.states];
    return hasReachedGoal;
  }

  #record(hasReachedGoal: boolean): void {
    const { driver, progress } = this;
    const index = this.#nextStep;
    if (this.hasReachedGoals && !driver.hasInjectedFault) {
      if (hasReachedGoal) progress.reachedSteps = Math.max(progress.reachedSteps, index + 1);
      else progress.misses[index]! += 1;

      const name = nameAction(this.scenario, this.scenario.steps[index]!);
      if (name !== null) driver.recordAction(name, hasReachedGoal);
    }
    this.hasReachedGoals &&= hasReachedGoal;
  }
}

const returnsAtOnce = (instruction: Instruction): boolean =>
  "waits" in instruction ? !instruction.waits : ["cut", "hold", "stall"].includes(instruction.verb);

const goalNames: Partial<Record<Instruction["verb"], string>> = {
  elect: "electing a leader and letting it settle",
  campaign: "starting a campaign",
  write: "a write that reaches all members",
  read: "a read",
  compact: "taking a snapshot",
  transfer: "a leadership transfer",
  add: "adding a voter",
  addLearner: "adding a learner",
  demote: "demoting a voter",
  remove: "removing a member",
  until: "waiting for an event",
  settle: "letting the cluster converge",
};

const raceNames: Readonly<Record<RaceName, string>> = {
  delayWrites: "committing only the first of two writes",
  delaySnapshot: "delaying a snapshot from the leader",
  releaseMessages: "converging after a delayed snapshot",
  overtakeCompaction: "stalling a member's own snapshot",
  requestAnyChange: "finding a possible membership change",
};

/**
 * Returns the name under which the summary counts a step's successes, or null if it has no goal. The
 * steps of the built-in scenarios are counted by their verb, and a user's steps by their line.
 */
function nameAction({ file }: InjectionScenario, step: ScriptStep): string | null {
  const { instruction, line, text } = step;
  if (!hasGoal(instruction)) return null;
  if (file !== undefined) return `the step "${text}" (${toPlainLine(file)}:${line})`;
  if (instruction.verb === "race") return raceNames[instruction.name];
  return goalNames[instruction.verb] ?? null;
}

function hasGoal(instruction: Instruction): boolean {
  if ("waits" in instruction) return instruction.waits;
  if (instruction.verb === "deliver") return instruction.link !== null;
  return ["campaign", "until", "settle", "finish", "fail", "race"].includes(instruction.verb);
}
