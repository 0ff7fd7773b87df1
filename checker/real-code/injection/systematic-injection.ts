/**
 * Tries each fault at each step of each scenario, much as a file system test tries a crash after each
 * write. Options and JSON reports call this the `sweep`.
 *
 * Every run has the same four parts. For example:
 *
 *     setup           elect n1, and commit a write
 *     scenario        write again; n2 restarts just after it has received the entry
 *     probe           elect n2, and let clients write and read (probes.ts)
 *     liveness check  stop all faults, and wait for the cluster to recover
 *
 * We do not know a scenario's steps in advance, because they depend on the library. So the first run
 * has no fault, and only discovers cases. Each later run tries one case, and may discover more.
 */

import { minBy, sumBy } from "es-toolkit";

import { maxMembers } from "#checker/real-code/protocol/schema.ts";
import { runFurtherActions } from "#checker/real-code/random/actions.ts";
import type { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import type { FeatureCheck } from "#checker/real-code/random/features.ts";
import { recoverIfUnusual } from "#checker/real-code/random/liveness-phase.ts";
import { Nemesis, type PlannedRun } from "#checker/real-code/random/nemesis.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import { Random, lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import { CaseQueue, type QueuedCase } from "./case-queue.ts";
import { FaultInjector } from "./fault-injector.ts";
import { probes, recoverFromScenario, runProbe, successorProbe } from "./probes.ts";
import { ScenarioDriver } from "./scenario-driver.ts";
import { ScenarioRun, type ScenarioProgress } from "./scripts/scenario-run.ts";
import type { InjectionScenario } from "./scripts/scenario.ts";
import type { SelectedScenario } from "./select-scenarios.ts";

/** A scenario with one number of voters. */
interface ScenarioInstance {
  readonly selection: SelectedScenario;
  readonly voters: number;
  readonly queue: CaseQueue;
  /** The cases whose point a run with a new seed did not get to. They are retried with their own seed. */
  readonly missed: QueuedCase[];
  readonly progress: ScenarioProgress;
  runs: number;
  steps: number;
}

/** The field `sweep` of the JSON report. report/schema.ts explains its names. */
export interface InjectionCoverage {
  readonly runs: number;
  readonly faults: readonly string[];
  readonly scenarios: readonly {
    readonly name: string;
    readonly runs: number;
    readonly cameAbout: boolean;
    readonly sizes: readonly number[];
    readonly moments: number;
    readonly points: number;
    readonly tried: number;
  }[];
}

/** The first step of a user's script that no run with this number of voters got past. */
export interface UnreachedStep {
  readonly file: string;
  readonly line: number;
  readonly step: string;
  readonly voters: number;
  readonly attempts: number;
}

/** Many runs are in progress at once. When we divide the budget, each counts as this many steps until it ends. */
export const expectedSteps = 150;

/** Only a run without a fault can show that a scenario reaches its goals. Until one has, this many runs have no fault. */
const faultFreeRuns = { count: 2, outOf: 16 };

export class SystematicInjection {
  readonly #instances: ScenarioInstance[];
  #continuedRuns = 0;

  constructor(
    scenarios: readonly SelectedScenario[],
    private readonly coverageMap: CoverageMap,
    private readonly isEnabled: FeatureCheck,
  ) {
    const timesChosen = new Map<string, number>();
    this.#instances = scenarios.flatMap((selection) =>
      selection.sizes.map((voters) => ({
        selection,
        voters,
        queue: new CaseQueue(timesChosen),
        missed: [],
        progress: { reachedSteps: 0, misses: selection.scenario.steps.map(() => 0) },
        runs: 0,
        steps: 0,
      })),
    );
  }

  /** Plans a run that tries one case. */
  planInjection(random: Random, createRun: (setup: Setup) => Run): PlannedRun {
    // All scenarios get the same number of steps, but an instance gets fewer with each pass that it completes.
    const instance = minBy(
      this.#instances,
      ({ steps, selection, queue }) => steps * selection.sizes.length * (queue.passes + 1),
    )!;
    const { queue, missed } = instance;
    const isFaultFree =
      !hasReachedGoals(instance) && instance.runs % faultFreeRuns.outOf < faultFreeRuns.count;
    instance.steps += expectedSteps;
    instance.runs += 1;

    const retried = isFaultFree ? undefined : missed.pop();
    const planned = isFaultFree ? undefined : (retried ?? queue.take(random));
    // A new seed gives the library new options, with which it may behave differently at the same point.
    const keepsSeed =
      planned !== undefined && (planned === retried || random.chance(evenChancePercent));
    const seed = keepsSeed ? planned.seed : drawSeed(random);
    const addsSecondFault = random.chance(planned?.attempts ? evenChancePercent : lowChancePercent);

    const driver = this.#createDriver(instance, new Random(seed), createRun);
    const injector = new FaultInjector(driver, planned?.injectionCase ?? null, addsSecondFault);
    const drive = async (): Promise<void> => {
      try {
        await runCase(instance, planned, driver, injector);
      } finally {
        instance.steps += driver.run.observations.length - expectedSteps;
        for (const discovered of injector.discoveredCases) queue.add(discovered, seed, random);
        if (planned && injector.hasTriedCase) planned.attempts += 1;
        else if (planned && !keepsSeed) missed.push(planned);
      }
    };
    return { nemesis: driver, drive };
  }

  /** Plans a run that follows a scenario without any fault, and then continues with random actions. */
  planContinuation(random: Random, createRun: (setup: Setup) => Run): PlannedRun {
    const instance = this.#instances[this.#continuedRuns++ % this.#instances.length]!;
    const driver = this.#createDriver(instance, random, createRun);
    const nemesis = new Nemesis(driver.run, random, this.coverageMap, this.isEnabled);
    const drive = async (): Promise<void> => {
      try {
        await new ScenarioRun(driver, instance.selection.scenario, instance.progress).runToEnd();
      } finally {
        nemesis.actionResults.push(...driver.actionResults);
      }
      await runFurtherActions(nemesis);
    };
    return { nemesis, drive };
  }

  #createDriver(
    { selection, voters }: ScenarioInstance,
    random: Random,
    createRun: (setup: Setup) => Run,
  ): ScenarioDriver {
    const members = Math.min(maxMembers, voters + random.pick(selection.standby));
    const run = createRun({ members, voters, seed: drawSeed(random) });
    const isBuiltIn = selection.scenario.file === undefined;
    return new ScenarioDriver(run, random, this.coverageMap, this.isEnabled, isBuiltIn);
  }

  summarizeCoverage(): InjectionCoverage {
    const byScenario = Map.groupBy(this.#instances, ({ selection }) => selection.scenario);
    const scenarios = [...byScenario].map(([scenario, group]) =>
      summarizeScenario(scenario, group),
    );
    const faults = this.#instances
      .flatMap(listCases)
      .map(({ injectionCase }) => injectionCase.fault);
    return {
      runs: sumBy(scenarios, ({ runs }) => runs),
      faults: [...new Set(faults)].sort(),
      scenarios,
    };
  }

  listUnreachedSteps(): UnreachedStep[] {
    return this.#instances
      .filter((instance) => !hasReachedGoals(instance))
      .map(({ selection: { scenario }, voters, progress: { reachedSteps, misses } }) => {
        const { line, text } = scenario.steps[reachedSteps]!;
        return { file: scenario.name, line, step: text, voters, attempts: misses[reachedSteps]! };
      });
  }
}

/** Takes the steps of one run. `planned` is undefined if the run has no fault. */
async function runCase(
  { selection: { scenario }, progress }: ScenarioInstance,
  planned: QueuedCase | undefined,
  driver: ScenarioDriver,
  injector: FaultInjector,
): Promise<void> {
  const script = new ScenarioRun(driver, scenario, progress);
  driver.usedFeatures.push(`sweep/${scenario.name}`);
  await script.runSetup();
  if (planned !== undefined && (await recoverIfUnusual(driver))) return;

  await injector.endSetup();
  await script.runToEnd();

  if (planned !== undefined && driver.hasInjectedFault) {
    await injector.endScenario();
    if (!(await probeForDamage(driver, scenario, planned))) return;
  } else if (planned !== undefined && script.hasReachedGoals) {
    // The run never got to its injection point, and was an ordinary run of the scenario.
    return;
  }
  await recoverFromScenario(driver, scenario);
}

/** Runs the case's next probe. Returns whether a liveness check should follow. */
async function probeForDamage(
  driver: ScenarioDriver,
  scenario: InjectionScenario,
  { injectionCase: { target }, firstProbe, attempts }: QueuedCase,
): Promise<boolean> {
  const isPartitioned = !driver.listConnected().includes(target);
  if (!isPartitioned && (await recoverIfUnusual(driver))) return false;

  const probe = isPartitioned ? successorProbe : probes[(firstProbe + attempts) % probes.length]!;
  const { chosen } = driver.run.clients;
  const writesBefore = chosen.length;
  await runProbe(driver, scenario, probe, target);

  // A liveness check costs as much as the rest of the run, and a cluster that has just committed a write is seldom stuck.
  const hasCommitted = probe.length > 0 && chosen.length > writesBefore;
  return !hasCommitted || driver.random.chance(evenChancePercent);
}

const hasReachedGoals = ({ selection, progress }: ScenarioInstance): boolean =>
  progress.reachedSteps === selection.scenario.steps.length;

const listCases = ({ queue }: ScenarioInstance): QueuedCase[] => [...queue.cases.values()];

function summarizeScenario(
  { name }: InjectionScenario,
  instances: readonly ScenarioInstance[],
): InjectionCoverage["scenarios"][number] {
  const cases = instances.flatMap(listCases);
  const countPoints = (instance: ScenarioInstance): number =>
    new Set(listCases(instance).map(({ injectionCase }) => injectionCase.point)).size;
  // If there are no cases, the setup has left the scenario nothing to do, so it did not really happen.
  const reached = instances.filter((each) => hasReachedGoals(each) && each.queue.cases.size > 0);
  return {
    name,
    runs: sumBy(instances, ({ runs }) => runs),
    cameAbout: reached.length > 0,
    sizes: reached.map(({ voters }) => voters),
    moments: sumBy(instances, countPoints),
    points: cases.length,
    tried: cases.filter(({ attempts }) => attempts > 0).length,
  };
}
