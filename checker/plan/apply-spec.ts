/**
 * Applies the user's options to one entry of a suite, a *spec* (see suites/task-spec.ts).
 *
 * Usually, a spec becomes one task. What cannot be checked under the options stays in the plan as a
 * skipped task, so that the report can say why. With `check etcd-3.6 --delay 1`, for example, the spec
 * "scenario" becomes three tasks:
 *
 *     scenario-leftToProof   the safety invariants                    skipped
 *     scenario               EventuallyStableLeader, ElectionRounds   runs
 *     scenario-tooLarge      EventuallyCommitted                      skipped
 */

import { omit, xor } from "es-toolkit";

import { safetyProperties, type Property } from "#checker/core/properties/properties.ts";
import { listAllInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { isSampledScope } from "#checker/methods/scopes.ts";
import { isStartAllowed } from "#checker/variants/design.ts";
import { findTimingConflict } from "#model/cluster/timing.ts";
import { groupToMap } from "#traces/util/group.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { mayLeaveUndecided, mustDecide, selectSpecProperties } from "./named-properties.ts";
import type { CheckRequest } from "./options/request.ts";
import { isBaseComparison, type PlannedTask } from "./planned-task.ts";
import type { TaskSpec } from "./suites/task-spec.ts";

/** Returns the tasks of a spec. There are none if the options leave it no property. */
export function applySpec(spec: TaskSpec, request: CheckRequest): PlannedTask[] {
  const properties = selectSpecProperties(spec, request.named);
  if (properties.length === 0) return [];

  const tasks = splitBySkipReason(spec, request, properties)
    .map((task) => dropUntestableProperties(task, request))
    .filter((task) => task.properties.length > 0);

  // `--quick` leaves out the whole spec, so it replaces any other reason to skip a task.
  if (request.options.quick && spec.needsFullCheck)
    return tasks.map((task) => ({ ...task, skipped: "quick" }));
  return tasks;
}

/** Returns a task for the properties that the spec can examine, and a skipped task for each reason why not. */
function splitBySkipReason(
  spec: TaskSpec,
  request: CheckRequest,
  selected: readonly Property[],
): PlannedTask[] {
  const groups = groupToMap(selected, (property) => {
    if (mustDecide(spec, request.named, property)) return "examined";
    return spec.findSkipReason?.(property) ?? "examined";
  });

  // The skipped tasks are copies of the main task. They cannot be built from their own properties,
  // because `spec.executions` throws for a property that the options make undecidable.
  const mainTask = buildTask(spec, request, groups.get("examined") ?? []);
  return [...groups].map(([group, properties]) => {
    if (group === "examined") return skipIfStartIsExcluded(mainTask);
    return { ...mainTask, id: `${spec.id}-${group}`, properties, skipped: group };
  });
}

function buildTask(
  spec: TaskSpec,
  request: CheckRequest,
  properties: readonly Property[],
): PlannedTask {
  const { named, options } = request;
  const optional = properties.filter((property) => mayLeaveUndecided(spec, named, property));
  let task: PlannedTask = {
    ...pickDefined(spec, ["maxStates", "unless", "isFallback", "comparesWithBase"]),
    ...spec.executions(properties),
    id: spec.id,
    methods: spec.methods,
    properties,
    optional: optional.map(({ name }) => name),
    role: spec.role ?? "added",
    stoppedBy: spec.stoppedBy ?? "anyViolation",
    userSeed: request.seed,
    hints: { ...pickDefined(spec, ["prefersSecondThread"]), isSlow: spec.needsFullCheck === true },
  };

  const searchesNamedScenario = options.scenario !== undefined && task.role === "asked";
  if (searchesNamedScenario) {
    task = requireFullAnswer(task, "nothing");
  } else if (properties.some((property) => mustDecide(spec, named, property))) {
    // Each named property gets an answer, even if another is violated. `--property safety` is the
    // exception: one violation shows that a protocol is unsafe, and it may then have endless states.
    const isSafetyGroup = xor(properties, safetyProperties).length === 0;
    task = requireFullAnswer(task, isSafetyGroup ? "safetyViolation" : "nothing");
  }

  // For example, `--crashes 0` rules out a task that needs a crash.
  const lackedBudget = spec.needs?.find((budget) => request.excluded.includes(budget));
  if (lackedBudget === undefined) return task;
  return { ...task, skipped: task.skipped ?? "zeroBudget", lackedBudget };
}

/**
 * Adapts a task that the user has asked for with `--scenario` or `--property`. Such a task has no state
 * limit of its own, and does not wait for quicker tasks. No proof replaces it, and it is not repeated for
 * the base of a custom variant.
 */
function requireFullAnswer(task: PlannedTask, stoppedBy: PlannedTask["stoppedBy"]): PlannedTask {
  // While a search follows a client's write, it normally tests only the built-in invariants, because a
  // module's own are slow to test. This task tests them too.
  const writeInvariants = listAllInvariants(task.setup.variant)
    .filter((invariant) => isWithinTiming(task, invariant))
    .map(({ name }) => name);

  return {
    ...omit(task, ["maxStates", "unless", "isFallback", "comparesWithBase"]),
    role: "asked",
    stoppedBy,
    writeInvariants,
    hints: omit({ ...task.hints }, ["isSlow"]),
  };
}

/** Skips a task that has a single initial state, if the module's `allowsStart` rejects that state. */
export function skipIfStartIsExcluded(task: PlannedTask): PlannedTask {
  // A design that cannot do without some member may also insist that this member leads. The missing
  // quorum is then the real reason to skip the task.
  if (task.skipped === "noQuorum") return task;

  const hasManyStarts =
    isSampledScope(task.scope) || task.scope.kind === "anyState" || isBaseComparison(task);
  if (hasManyStarts || isStartAllowed(task.setup)) return task;
  return { ...task, skipped: "excluded" };
}

/**
 * Removes what a task cannot test, if the check has added that task of its own accord. A task that the
 * user has asked for keeps its properties, and a conflict is then a usage error.
 */
function dropUntestableProperties(task: PlannedTask, { excluded }: CheckRequest): PlannedTask {
  if (task.role !== "added") return task;

  let properties = task.properties.filter((property) => isWithinTiming(task, property));
  if (excluded.includes("reads")) properties = properties.filter(({ kind }) => kind !== "reads");
  return { ...task, properties };
}

/**
 * A module may declare the clock skew and the delay that a property assumes, as a lease does for reads.
 * A violation on a network that exceeds those bounds would not be the module's fault.
 */
const isWithinTiming = ({ setup }: PlannedTask, { name }: Property): boolean =>
  findTimingConflict(setup, name) === null;
