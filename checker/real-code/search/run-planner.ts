/**
 * Decides what the next run of a search does.
 *
 * Random simulation and systematic fault injection find different bugs, so each gets half of the steps.
 * Their runs differ in length, so we do not simply alternate: the half that has had fewer steps is next.
 * With `--scenario`, both halves use the user's scripts. One injects faults into them, and the other
 * continues at random from their end.
 */

import {
  selectBuiltInScenarios,
  selectUserScenarios,
} from "#checker/real-code/injection/select-scenarios.ts";
import type { InjectionScenario } from "#checker/real-code/injection/scripts/scenario.ts";
import {
  expectedSteps,
  SystematicInjection,
} from "#checker/real-code/injection/systematic-injection.ts";
import { maxMembers, type Hello } from "#checker/real-code/protocol/schema.ts";
import { drawSetup, runInitialActions } from "#checker/real-code/random/actions.ts";
import { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import type { FeatureCheck } from "#checker/real-code/random/features.ts";
import { Nemesis, type PlannedRun } from "#checker/real-code/random/nemesis.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import type { Random } from "#checker/core/random.ts";

export interface PlannerOptions {
  /** The numbers of voters to try, instead of those that the adapter asks for. */
  readonly members?: readonly number[] | undefined;
  /** With `members`, the number of standby members that each cluster has besides its voters. Default: 0. */
  readonly standby?: number | undefined;
  /** The user's scripts. They replace the built-in scenarios, and begin each random run. */
  readonly scenarios?: readonly InjectionScenario[] | undefined;
  /** Replaces the random runs. `quorate replay` uses this to search near a saved run. */
  readonly origin?: RunOrigin;
}

export interface RunOrigin {
  drawSetup(random: Random): Setup;
  drive(nemesis: Nemesis): Promise<void>;
}

/** The numbers of standby members in random runs, each repeated by its weight. */
const defaultStandbyCounts = [0, 0, 1, 2];

export class RunPlanner {
  readonly injection: SystematicInjection;
  /** The numbers of voters that the user or the adapter has asked for, if any. */
  readonly sizes: readonly number[] | undefined;

  readonly #coverage = new CoverageMap();
  /** The number of standby members, if `--members` has fixed it. */
  readonly #standby: number | undefined;
  /** How many more steps fault injection has had than random simulation. */
  #injectionLead = 0;

  /** @throws UsageError if one of the user's scripts needs a disabled feature. */
  constructor(
    hello: Hello,
    private readonly isEnabled: FeatureCheck,
    private readonly options: PlannerOptions,
  ) {
    const { members, standby = 0, scenarios } = options;
    this.sizes = members ?? hello.sizes ?? undefined;
    this.#standby = members === undefined ? undefined : standby;
    const selected = scenarios
      ? selectUserScenarios(scenarios, isEnabled)
      : selectBuiltInScenarios(isEnabled, this.sizes, this.#standby);
    this.injection = new SystematicInjection(selected, this.#coverage, isEnabled);
  }

  /** The caller must call `finish` when the run has ended, so that its steps are counted. */
  plan(random: Random, createRun: (setup: Setup) => Run): PlannedRun & { finish(): void } {
    const { isEnabled } = this;
    const injects = isEnabled("sweep") && (this.#injectionLead <= 0 || !isEnabled("random"));
    const planned = injects
      ? this.injection.planInjection(random, createRun)
      : this.#planRandomRun(random, createRun);

    const sign = injects ? 1 : -1;
    this.#injectionLead += sign * expectedSteps;
    const finish = (): void => {
      this.#injectionLead += sign * (planned.nemesis.run.observations.length - expectedSteps);
    };
    return { ...planned, finish };
  }

  /**
   * Returns a warning if `--members` rules out membership changes that the adapter supports. The user
   * should hear of that now, and not after a search of several hours.
   */
  findSizeWarning(): string | undefined {
    const { members, origin } = this.options;
    // Variations of a saved run take their cluster from it, and not from the command line.
    if (origin !== undefined) return undefined;
    if (members === undefined || this.#standby !== 0 || !this.#canAddMembers) return undefined;

    const excluded = members.some((size) => size > 1)
      ? "adds a new member"
      : "changes its membership";
    const warning = `Warning: with --members ${members.join(",")}, no run ${excluded}, because there is no standby member.`;
    return members.includes(maxMembers) ? warning : `${warning} To test that, add --standby 1.`;
  }

  get #canAddMembers(): boolean {
    return this.isEnabled("add") || this.isEnabled("addLearner");
  }

  #planRandomRun(random: Random, createRun: (setup: Setup) => Run): PlannedRun {
    const { origin, scenarios } = this.options;
    if (scenarios !== undefined) return this.injection.planContinuation(random, createRun);

    const setup = origin?.drawSetup(random) ?? drawSetup(random, this.sizes, this.#standbyCounts);
    const nemesis = new Nemesis(createRun(setup), random, this.#coverage, this.isEnabled);
    return { nemesis, drive: () => origin?.drive(nemesis) ?? runInitialActions(nemesis) };
  }

  get #standbyCounts(): readonly number[] {
    if (this.#standby !== undefined) return [this.#standby];
    return this.#canAddMembers ? defaultStandbyCounts : [0];
  }
}
