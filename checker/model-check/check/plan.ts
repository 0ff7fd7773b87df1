/**
 * Turns a check request into a _plan_: the list of tasks to run. A task is one search for some
 * properties (see task.ts). Three rules say which tasks a request gets:
 *
 * 1. A default check, such as `check etcd-3.6`, runs the suite (see suite/suite.ts).
 * 2. A check with a scenario, a fault or a delay searches only that one scenario.
 * 3. `--property` drops all other properties, and adds a task that must decide the named ones.
 *
 * So the tasks have two sources. `planAsked` plans what the user has asked for, and `planSuite` the
 * lines of the suite.
 */

import { difference, groupBy, intersectionBy, pick, range, uniqBy } from "es-toolkit";

import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { safetyProperties, type Property } from "#checker/core/properties/properties.ts";
import {
  listAllInvariants,
  listModuleInvariants,
} from "#checker/core/variant-steps/loaded-module.ts";
import { getScopeTraits } from "#checker/model-check/methods/scopes.ts";
import { rejectBorrowedRules } from "#checker/model-check/options/ineffective-options.ts";
import { findProperties } from "#checker/model-check/options/property-files.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { findTimingConflict } from "#model/cluster/timers/timing.ts";
import { describeLack } from "#model/cluster/variants/unsupported.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { decideAboutPanics, decideOmission } from "#checker/verdict/decide-verdict.ts";
import { defaultMaxSeconds } from "#checker/core/default-limits.ts";
import { rejectBypassedRules, rejectUnsupportedSuffixes } from "./given-rules.ts";
import { joinTasks } from "./join-tasks.ts";
import {
  adoptSearch,
  adoptTask,
  toRequestForNewVariant,
  rejectInRollout,
} from "./rollout/plan-rollout.ts";
import { policies, type Policy } from "./policy.ts";
import { isAboutOneScenario, type CheckRequest } from "./check-request.ts";
import type { Result } from "./result.ts";
import { hasLargeCluster } from "./suite/faults/fault.ts";
import { buildAskedSetup, type Search } from "./suite/searches.ts";
import { excludesStart, findSkipReason } from "./skip-reasons.ts";
import {
  listScenarioProperties,
  selectDeciders,
  selectSuite,
  subsumingProofs,
} from "./suite/suite.ts";
import { own, type SuiteLine } from "./suite/lines.ts";
import type { Task } from "./task.ts";
import { rejectUnusedOptions } from "./unused-options.ts";

export interface Plan {
  readonly request: CheckRequest;
  /** In the order in which their results count. */
  readonly tasks: readonly Task[];
  /** A result for each property that a search skips, with the reason. */
  readonly omitted: readonly Result[];
  /**
   * Whether a PASS requires the tasks to have exercised a variant's modification, and to have found
   * a release's known bugs.
   */
  readonly assessesCoverage: boolean;
}

/** The plan for some of the searches. */
type Part = Pick<Plan, "tasks" | "omitted">;

/** @throws UsageError if an option cannot take effect, or an asked property cannot be checked. */
export function planCheck(request: CheckRequest): Plan {
  // Validate the variant now. A plan may consist only of random searches, whose models are never
  // validated.
  rejectBorrowedRules(buildModel(request.variant, {}), false);
  if (request.variant.rollout !== undefined) rejectInRollout(request);
  const asked = planAsked(request);
  const suite = planSuite(selectSuite(request), request, asked);
  // In a check of one scenario, even the optional search for a client's write must test a module's
  // own invariants.
  const added = isAboutOneScenario(request) ? suite.tasks.map(withOwnInvariants) : suite.tasks;
  const { tasks, omitted } = joinParts([asked, planNewAlone(request), { ...suite, tasks: added }]);
  rejectUnusedOptions(request, { tasks, omitted, asked: asked.tasks });
  rejectUnsupportedSuffixes(request);
  rejectBypassedRules(request);

  const isNarrowed = request.named.length > 0;
  return {
    request,
    tasks: joinTasks(isNarrowed ? withSubsumingProofs(decideAboutPanics(tasks), request) : tasks),
    omitted,
    assessesCoverage: true,
  };
}

/** For a rolling upgrade, plans the same check for the new variant alone (see plan-rollout.ts). */
function planNewAlone(request: CheckRequest): Part {
  if (request.variant.rollout === undefined) return joinParts([]);
  const alone = toRequestForNewVariant(request);
  const asked = planAsked(withoutSafety(alone));
  const { tasks, omitted } = joinParts([asked, planSuite(selectSuite(alone), alone, asked)]);
  // Keep two kinds of omission: a search that the variant evades still prevents a PASS, and a
  // skipped one shows that `--skip` had an effect.
  const kept = omitted.filter(({ verdict, cause }) => verdict === "unknown" || cause === "skipped");
  return {
    tasks: withSubsumingProofs(tasks, alone).flatMap(adoptTask),
    omitted: kept.map((result) => ({ ...result, search: adoptSearch(result.search) })),
  };
}

/**
 * Removes safety from the named properties. Naming it would require a proof, and none covers a
 * mixed-version cluster. The suite's searches still test it.
 */
function withoutSafety(request: CheckRequest): CheckRequest {
  const others = resolveNames(request.named, request).filter(({ kind }) => kind !== "safety");
  return { ...request, named: others.map(nameOf) };
}

// What the user has asked for

function planAsked(request: CheckRequest): Part {
  const asked = resolveNames(listAskedProperties(request), request);
  rejectUnsupportedProperty(asked, request);
  const parts = selectDeciders(request).flatMap(([listSearches, kinds, policy = policies.main]) => {
    const properties = asked.filter(({ kind }) => kinds.includes(kind));
    if (properties.length === 0) return [];
    return listSearches(request).map((search) => planSearch(search, properties, policy, request));
  });

  const { tasks, omitted } = joinParts(parts);
  // A property that was asked for but cannot be checked is an error. The exception is a module that
  // excludes the suite's initial state: that is "unknown", as it would be without `--property`.
  const isUnknown = (reason?: string) => reason === excludesStart && !isAboutOneScenario(request);
  for (const { property, search, reason, cause } of omitted)
    if (cause !== "skipped" && !isUnknown(reason))
      throw new UsageError(`${property} cannot be checked ${search.where}: ${reason}.`);
  return { tasks: tasks.map((task) => withOwnInvariants(withUserLimits(task, request))), omitted };
}

function rejectUnsupportedProperty(asked: readonly Property[], { variant }: CheckRequest): void {
  const readProperty = asked.find(({ kind }) => kind === "reads");
  const lack = describeLack(variant, "reads");
  if (readProperty !== undefined && lack !== null)
    throw new UsageError(`${readProperty.name} cannot be checked, because ${lack}.`);
}

function listAskedProperties(request: CheckRequest): readonly string[] {
  if (request.named.length > 0 || !isAboutOneScenario(request)) return request.named;

  // A scenario may list its own properties. Its reads and a module's invariants are checked in any
  // case.
  const { properties = listScenarioProperties(request), budgets } =
    buildAskedSetup(request).scenario;
  return budgets.reads ? [...properties, "LinearizableReads", own] : [...properties, own];
}

/**
 * Replaces a task's size limit by the user's limits. The suite's tasks never get those, because a
 * low limit could turn a FAIL into a PASS.
 */
function withUserLimits({ maxStates, ...unsized }: Task, { options }: CheckRequest): Task {
  const task = { ...unsized, ...pick(options, ["maxStates"]) };
  // The user's time limit covers the whole command, and the executor enforces it.
  return options.maxSeconds === undefined ? { ...task, maxSeconds: defaultMaxSeconds } : task;
}

/**
 * Makes a task also test a module's own invariants during a client's write. That is too slow for
 * the whole suite.
 */
export function withOwnInvariants(task: Task): Task {
  const { setup, skipped, progressOptions } = task;
  const writeInvariants = difference(listAllInvariants(setup.variant).map(nameOf), skipped).filter(
    (name) => findTimingConflict(setup, name) === null,
  );
  return { ...task, progressOptions: { ...progressOptions, writeInvariants } };
}

// The suite

/** Plans the tasks for some lines of the suite, apart from those that `asked` already has. */
function planSuite(lines: readonly SuiteLine[], request: CheckRequest, asked: Part): Part {
  const named = resolveNames(request.named, request);
  const parts = lines.flatMap(([listSearches, names, policy]) => {
    const listed = resolveNames(names, request);
    const wanted = named.length === 0 ? listed : intersectionBy(listed, named, nameOf);
    if (wanted.length === 0) return [];
    return listSearches(request).map((search) => {
      const unasked = wanted.filter((property) => !isAlreadyPlanned(asked, search, property));
      return planSearch(search, unasked, policy, request);
    });
  });

  const { tasks, omitted } = joinParts(parts);
  const { effort = 1 } = request.options;
  const enlarged = shortenForQuickCheck(tasks, request).map((task) => applyEffort(task, effort));
  return { tasks: [...enlarged, ...repeatSamples(tasks, effort)], omitted };
}

/**
 * Adds each proof that `--property` has dropped, if it would make slower _fallback_ searches
 * unnecessary. For example, LinearizableReads alone would otherwise run nine random searches, which
 * a default check skips once safety is proved.
 */
function withSubsumingProofs(tasks: readonly Task[], request: CheckRequest): Task[] {
  const planned: Task[] = [];
  for (const task of tasks) {
    const id = task.unlessProved;
    const proof = id === undefined ? undefined : subsumingProofs[id];
    if (proof !== undefined && !planned.some(({ search }) => search.id === id)) {
      const [, named] = proof;
      planned.push(...planSuite([proof], { ...request, named }, joinParts([])).tasks);
    }
    planned.push(task);
  }
  return planned;
}

/** Tests whether a line of the suite would repeat what the user has asked for, and run no more often. */
function isAlreadyPlanned({ tasks, omitted }: Part, search: Search, { name }: Property): boolean {
  const { id } = search.name;
  const unconditional = tasks.filter(
    ({ unlessProved }) => unlessProved === undefined || unlessProved === search.unlessProved,
  );
  return (
    unconditional.some((task) => task.search.id === id && task.properties.includes(name)) ||
    omitted.some((result) => result.search.id === id && result.property === name)
  );
}

/**
 * With `--quick`, gives up sooner on a scenario with a far-behind follower, and turns to its
 * fallback, in which the follower is only a little behind. This applies even if the first search
 * fails because indexes cannot be normalized. Code that runs only with the long lag then counts as
 * not searched.
 *
 * A large cluster is left alone, because it needs the slow proof with either lag.
 */
function shortenForQuickCheck(tasks: readonly Task[], request: CheckRequest): readonly Task[] {
  if (!request.options.quick || hasLargeCluster(request)) return tasks;
  const scenarioTasks = tasks.filter(({ scope }) => getScopeTraits(scope).keepsToScenario);
  const hasFallback = (task: Task) =>
    scenarioTasks.includes(task) &&
    scenarioTasks.some(({ unlessProved }) => unlessProved === task.search.id);
  return tasks.map((task) =>
    hasFallback(task) ? { ...task, skipsSlowProof: true, tolerates: ["notNormalized"] } : task,
  );
}

/** The distance between the seeds of two repetitions. It exceeds that of all the streams in suite/samples.ts. */
const repetitionSpacing = 1_000_003;

/** Applies `--effort` to a search or a proof that gives up at a size. */
function applyEffort(task: Task, effort: number): Task {
  const { scope, maxStates } = task;
  if (scope.kind === "anyNetwork" && scope.maxProofStates !== undefined)
    return { ...task, scope: { ...scope, maxProofStates: effort * scope.maxProofStates } };
  return maxStates === undefined ? task : { ...task, maxStates: effort * maxStates };
}

/**
 * Applies `--effort` to the random searches by repeating them with other seeds. Each repetition is
 * a task, so any number of workers can share them.
 */
function repeatSamples(tasks: readonly Task[], effort: number): Task[] {
  return range(1, effort).flatMap((repetition) =>
    tasks.flatMap(({ search, scope, ...task }) => {
      if (scope.kind !== "sample" && scope.kind !== "starts") return [];
      const id = `${search.id}#${repetition + 1}`;
      const seed = (scope.seed + repetitionSpacing * repetition) % 2 ** 31;
      return { ...task, search: { ...search, id }, scope: { ...scope, seed } };
    }),
  );
}

// One search

/** Plans tasks for the properties that can be checked in a search, and a result for each of the others. */
function planSearch(
  search: Search,
  wanted: readonly Property[],
  policy: Policy,
  request: CheckRequest,
): Part {
  // `--skip` may name an invariant that only the new variant of a rolling upgrade has.
  const owner = request.variant.rollout ? toRequestForNewVariant(request) : request;
  const skipped = resolveNames(request.options.skip ?? [], owner).map(nameOf);
  const omitted = wanted.flatMap((property): Result[] => {
    const skipReason = findSkipReason(search, property, skipped);
    if (skipReason === undefined) return [];
    return [
      { search: search.name, property: property.name, ...decideOmission(policy.role, skipReason) },
    ];
  });
  const checked = wanted.filter(({ name }) => !omitted.some(({ property }) => property === name));

  const { name, skipReason, mayExceedTiming, ...executions } = search;
  const isDrawn = request.isCompared && isAboutOneScenario(request);
  const tasks = groupForTasks(checked, search).map((group) => {
    const properties = group.map(nameOf);
    const progressOptions = {
      ...search.progressOptions,
      writeInvariants: difference(safetyProperties.map(nameOf), skipped),
      // The HTML report of a comparison draws the states that were searched for a livelock.
      foldsStates: isDrawn && group.includes(eventuallyStableLeader),
    };
    return { search: name, ...executions, properties, skipped, progressOptions, ...policy };
  });
  // Report each omission once. A search of the base, or a fallback, would repeat those of the main
  // search.
  const isRepeated = name.aside === "base" || search.unlessProved !== undefined;
  return { tasks, omitted: isRepeated ? [] : omitted };
}

/** In a scenario, each kind of property has its own methods. Any other search tests all kinds at once. */
function groupForTasks(properties: readonly Property[], { scope }: Search): Property[][] {
  return Object.values(
    groupBy(properties, ({ kind }) => (scope.kind === "scenario" ? kind : "all")),
  );
}

const joinParts = (parts: readonly Part[]): Part => ({
  tasks: parts.flatMap(({ tasks }) => tasks),
  omitted: parts.flatMap(({ omitted }) => omitted),
});

function resolveNames(
  names: readonly string[],
  { variant, customProperties }: CheckRequest,
): Property[] {
  const properties = names.flatMap((name): readonly Property[] =>
    name === own
      ? [
          ...listModuleInvariants(variant),
          ...customProperties.filter(({ kind }) => kind === "user"),
        ]
      : findProperties([name], variant, customProperties),
  );
  return uniqBy(properties, nameOf);
}

const nameOf = ({ name }: Property): string => name;
