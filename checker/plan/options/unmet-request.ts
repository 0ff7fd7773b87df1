/**
 * Rejects a request that its plan would not carry out. For example, `check etcd-3.6 --property
 * ElectionRounds --seed 7` plans no random search, so the seed would be ignored in silence.
 *
 * This looks at which tasks are planned. Whether an option has an effect within the model of one task is
 * the subject of ineffective-options.ts.
 */

import { needsFairTimeouts } from "#checker/plan/fair-timeouts.ts";
import { isBaseComparison, type Plan, type PlannedTask } from "#checker/plan/planned-task.ts";
import { findTimingConflict } from "#model/cluster/timing.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { toFlagName } from "#checker/check/options/flags.ts";
import { timerOptions, type CheckRequest } from "./request.ts";

/** @throws UsageError if an option has no effect, or the plan cannot answer for a property. */
export function rejectUnmetRequest(request: CheckRequest, plan: Plan): void {
  rejectUnplannedProperty(request, plan);
  if (request.options.quick && request.named.length > 0)
    throw new UsageError("--quick has no effect: a property that you name needs its whole search.");
  rejectUnusedOptions(request, plan);
  rejectTimingConflicts(plan);
}

/** Some properties have only tasks with their own scenario, which `--scenario` and `--set` leave out. */
function rejectUnplannedProperty({ options, named }: CheckRequest, plan: Plan): void {
  const unplanned = named.find((each) => !plan.some(({ properties }) => properties.includes(each)));
  if (unplanned === undefined) return;
  const flag = options.set ? "--set" : "--scenario";
  throw new UsageError(
    `${flag} has no effect: ${unplanned.name} chooses its own faults and network.`,
  );
}

function rejectUnusedOptions({ options, excluded }: CheckRequest, plan: Plan): void {
  const usedByEveryTask = new Set<string>(["members", "preVote", ...timerOptions, ...excluded]);
  // A task that --skip has taken out uses nothing. Other reasons to skip one are judged by `consumers`.
  const tasks = plan.filter(({ skipped }) => skipped !== "byOption");

  for (const [name, value] of Object.entries(options)) {
    if (usedByEveryTask.has(name) || isDefault(name, value)) continue;
    const consumer = consumers[name] ?? scenarioTasks;
    if (tasks.some(consumer.includes)) continue;

    const flag = value === false ? `--no-${toFlagName(name)}` : `--${toFlagName(name)}`;
    throw new UsageError(`${flag} has no effect: it applies to ${consumer.description}.`);
  }
}

/** A script or a sweep can spell out the default of a switch, which asks for nothing. */
function isDefault(name: string, value: unknown): boolean {
  if (name === "quick" && value === false) return true;
  if (name === "fairTimeouts" && value === true) return true;
  return value === undefined;
}

/** The tasks that use an option. */
interface Consumer {
  /** Completes the sentence "it applies to …", for a plan that has no such task. */
  readonly description: string;
  readonly includes: (task: PlannedTask) => boolean;
}

/** `--quick` leaves the tasks that it drops in the plan, so that the report can list them. */
const isDroppedByQuick = ({ skipped }: PlannedTask): boolean => skipped === "quick";

/** A task that the check has added by itself does not count, since it is not what the user asked for. */
const searchesScenario = (task: PlannedTask): boolean =>
  task.scope.kind === "scenario" && task.role !== "added" && !isDroppedByQuick(task);

/** A scope of the kind "latency" is a simulation. The comparison with a base has scenarios of its own. */
const simulatesScenario = (task: PlannedTask): boolean =>
  task.scope.kind === "latency" && !isBaseComparison(task);

const scenarioTasks: Consumer = {
  description: "the scenario, which this check does not search",
  includes: (task) => searchesScenario(task) || simulatesScenario(task),
};

const randomTasks: Consumer = {
  description: "random searches, and this check has none",
  includes: ({ scope }) => "seed" in scope,
};

/** The options that are not listed here describe the scenario, so {@link scenarioTasks} use them. */
const consumers: Readonly<Record<string, Consumer>> = {
  seed: randomTasks,
  effort: randomTasks,
  quick: {
    description:
      "the long searches of a module, a JSON variant or a mutant, and this check has none",
    includes: isDroppedByQuick,
  },
  maxEntries: {
    description: "the proof of safety on any network, which this check does not run",
    includes: (task) => task.scope.kind === "anyNetwork" && !isDroppedByQuick(task),
  },
  latency: {
    description: "--property RecoveryTime. Other properties take --delay N",
    // A scenario with faults at arbitrary times has no probabilities, so it is not simulated.
    includes: (task) =>
      task.scope.kind === "latency" &&
      task.skipped !== "noProbabilities" &&
      !isDroppedByQuick(task),
  },
  noReduction: {
    description: "the exact search of a scenario, which this check does not run",
    includes: searchesScenario,
  },
  fairTimeouts: {
    description: "the properties that assume fair timeouts",
    includes: ({ properties }) => needsFairTimeouts(properties),
  },
};

/** Rejects a task that would run although the timing of its model does not suit one of its properties. */
function rejectTimingConflicts(plan: Plan): void {
  for (const { setup, properties, skipped } of plan) {
    if (skipped !== undefined) continue;
    for (const { name } of properties) {
      const conflict = findTimingConflict(setup, name);
      if (conflict !== null)
        throw new UsageError(`${conflict}. Change the options or timing, or add --skip ${name}.`);
    }
  }
}
