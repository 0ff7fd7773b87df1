/**
 * Turns one spec of a suite (see suites/task-spec.ts) into tasks.
 *
 * Take the spec that searches the scenario for safety and progress:
 *
 *     no options                  one task, with all of the spec's properties
 *     --property ElectionRounds   one task with that property, which it must decide
 *     --property RecoveryTime     no task
 *     --delay 1                   one task, and a skipped one for each reason to leave a property out
 */

import { intersection, xor } from "es-toolkit";

import { safetyProperties, type Property } from "#checker/core/properties/properties.ts";
import { listAllInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { isSampledScope } from "#checker/methods/scopes.ts";
import { isStartAllowed } from "#checker/variants/design.ts";
import { findTimingConflict } from "#model/cluster/timing.ts";
import { groupToMap } from "#traces/util/group.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { CheckRequest } from "./options/request.ts";
import { isBaseComparison, type PlannedTask } from "./planned-task.ts";
import type { TaskSpec } from "./suites/task-spec.ts";

export function applySpec(spec: TaskSpec, request: CheckRequest): PlannedTask[] {
  const selected = selectProperties(spec, request);
  if (selected.length === 0) return [];

  const bySkipReason = groupToMap(selected, (property) =>
    mustDecide(spec, request, property) ? null : (spec.findSkipReason?.(property) ?? null),
  );
  const task = skipIfBudgetIsZero(
    buildTask(spec, request, bySkipReason.get(null) ?? []),
    spec,
    request,
  );

  let tasks = [...bySkipReason].map(([skipped, properties]) =>
    skipped === null
      ? skipIfExcluded(task)
      : { ...task, id: `${spec.id}-${skipped}`, properties, skipped },
  );
  if (request.options.quick && spec.needsFullCheck)
    tasks = tasks.map((each) => ({ ...each, skipped: "quick" }));

  return tasks
    .map((each) => dropUnclaimedProperties(each, request))
    .filter(({ properties }) => properties.length > 0);
}

/** Tests whether `--property` moves a spec to the front of its suite. */
export function runsFirst(
  { decides = [], runsFirstFor = decides }: TaskSpec,
  named: readonly Property[],
): boolean {
  return named.some((property) => runsFirstFor.includes(planningKindOf(property)));
}

/** The proofs cover only the standard invariants, so any other is planned like a user's. */
function planningKindOf(property: Property): Property["kind"] {
  return property.kind === "safety" && !safetyProperties.includes(property)
    ? "user"
    : property.kind;
}

/** Lists the properties of a spec or, with `--property`, those of the named ones that it takes. */
function selectProperties(spec: TaskSpec, request: CheckRequest): readonly Property[] {
  if (request.named.length === 0) return spec.properties;

  const isListed = ({ name }: Property) => spec.properties.some((each) => each.name === name);
  return request.named.filter((each) => isListed(each) || mustDecide(spec, request, each));
}

function mustDecide(
  { decides = [] }: TaskSpec,
  { named }: CheckRequest,
  property: Property,
): boolean {
  return named.includes(property) && decides.includes(planningKindOf(property));
}

function buildTask(
  spec: TaskSpec,
  request: CheckRequest,
  properties: readonly Property[],
): PlannedTask {
  const { id, methods, role = "added", stoppedBy = "anyViolation" } = spec;
  const task = {
    id,
    methods,
    ...spec.executions(properties),
    properties,
    optional: properties.filter((each) => isOptional(spec, request, each)).map(({ name }) => name),
    userSeed: request.seed,
    hints: pickDefined(spec, ["prefersSecondThread"]),
  };

  const isNamedScenario = request.options.scenario !== undefined && role === "asked";
  if (!isNamedScenario && !properties.some((each) => mustDecide(spec, request, each))) {
    const settings = pickDefined(spec, ["maxStates", "unless", "isFallback", "comparesWithBase"]);
    const hints = { ...task.hints, isSlow: spec.needsFullCheck === true };
    return { ...task, ...settings, role, stoppedBy, hints };
  }

  // The user has asked this very question. So the task has no limit of its own, and it answers for each
  // of its properties, even if another one is violated. `--property safety` is the exception: the first
  // violation answers whether a protocol is safe, and an unsafe one may have endless states.
  const asksOnlySafety = !isNamedScenario && xor(properties, safetyProperties).length === 0;
  return {
    ...task,
    role: "asked",
    stoppedBy: asksOnlySafety ? "safetyViolation" : "nothing",
    // A suite leaves this to its samples, because it is slow for a module's own invariants.
    writeInvariants: listAllInvariants(task.setup.variant).map(({ name }) => name),
  };
}

function isOptional(spec: TaskSpec, request: CheckRequest, property: Property): boolean {
  if (mustDecide(spec, request, property)) return false;
  // Another task must decide a named safety invariant, so this one only looks for a violation.
  if (property.kind === "safety" && request.named.includes(property)) return true;
  return spec.isOptional?.(property) ?? false;
}

/** A task that is already skipped keeps its reason. */
function skipIfBudgetIsZero(
  task: PlannedTask,
  { needs = [] }: TaskSpec,
  request: CheckRequest,
): PlannedTask {
  const [lackedBudget] = intersection(needs, request.excluded);
  if (lackedBudget === undefined) return task;
  return { ...task, skipped: task.skipped ?? "zeroBudget", lackedBudget };
}

/** Skips a task whose only initial state the module rules out. */
export function skipIfExcluded(task: PlannedTask): PlannedTask {
  // A design that cannot do without a member may well insist that this member leads.
  if (task.skipped === "noQuorum") return task;

  const hasOneStart =
    !isSampledScope(task.scope) && task.scope.kind !== "anyState" && !isBaseComparison(task);
  return hasOneStart && !isStartAllowed(task.setup) ? { ...task, skipped: "excluded" } : task;
}

/**
 * A module claims its reads and invariants only within its `timing`, so an added task with a looser
 * network does not test them. Nor does it test reads after `--reads 0`. A task that the user asked for
 * keeps its properties, and a conflict is then a usage error.
 */
function dropUnclaimedProperties(task: PlannedTask, { excluded }: CheckRequest): PlannedTask {
  const isClaimed = (name: string): boolean => findTimingConflict(task.setup, name) === null;
  if (task.writeInvariants !== undefined)
    return { ...task, writeInvariants: task.writeInvariants.filter(isClaimed) };
  if (task.role !== "added") return task;

  const isTestable = ({ name, kind }: Property): boolean =>
    isClaimed(name) && !(kind === "reads" && excluded.includes("reads"));
  return { ...task, properties: task.properties.filter(isTestable) };
}
