/**
 * Turns a question into tasks. Three rules say which:
 *
 * 1. A plain check runs the suite (see suite.ts), whether it is one row or one of several.
 * 2. A check with a scenario, a fault or a delay searches only that one scenario.
 * 3. `--property` leaves out all other properties, and adds a task that must decide the named ones.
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
import { adoptSearch, adoptTask, askAboutNew, rejectInRollout } from "./rollout/plan-rollout.ts";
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
  readonly question: CheckRequest;
  /** In the order in which their results count. */
  readonly tasks: readonly Task[];
  /** Says what was left out, and why. */
  readonly omitted: readonly Result[];
  /** Whether the tasks together must have run a change, and found the known bugs of a release. */
  readonly assessesCoverage: boolean;
}

/** The plan for some of the searches. */
type Part = Pick<Plan, "tasks" | "omitted">;

/** @throws UsageError if an option cannot take effect, or an asked property cannot be checked. */
export function planCheck(question: CheckRequest): Plan {
  // A plan may have only random searches, whose models nothing validates. So refuse a variant that etcd refuses here.
  rejectBorrowedRules(buildModel(question.variant, {}), false);
  if (question.variant.rollout !== undefined) rejectInRollout(question);
  const asked = planAsked(question);
  const suite = planTable(selectSuite(question), question, asked);
  // In one scenario, even a write that need not be decided must keep a module's own invariants.
  const added = isAboutOneScenario(question) ? suite.tasks.map(withOwnInvariants) : suite.tasks;
  const { tasks, omitted } = join([asked, planNewAlone(question), { ...suite, tasks: added }]);
  rejectUnusedOptions(question, { tasks, omitted, asked: asked.tasks });
  rejectUnsupportedSuffixes(question);
  rejectBypassedRules(question);

  const isNarrowed = question.named.length > 0;
  return {
    question,
    tasks: joinTasks(isNarrowed ? withSparingProofs(decideAboutPanics(tasks), question) : tasks),
    omitted,
    assessesCoverage: true,
  };
}

/** Asks the same question about a rollout's new variant (see plan-rollout.ts). */
function planNewAlone(question: CheckRequest): Part {
  if (question.variant.rollout === undefined) return join([]);
  const alone = askAboutNew(question);
  const asked = planAsked(withoutSafety(alone));
  const { tasks, omitted } = join([asked, planTable(selectSuite(alone), alone, asked)]);
  // A search that the variant evades prevents a PASS here too, and `--skip` has an effect if it leaves one out.
  const kept = omitted.filter(({ verdict, cause }) => verdict === "unknown" || cause === "skipped");
  return {
    tasks: withSparingProofs(tasks, alone).flatMap(adoptTask),
    omitted: kept.map((result) => ({ ...result, search: adoptSearch(result.search) })),
  };
}

/** To name safety would require its proof, which no mixture has. So only the suite's searches test it. */
function withoutSafety(question: CheckRequest): CheckRequest {
  const others = lookUp(question.named, question).filter(({ kind }) => kind !== "safety");
  return { ...question, named: others.map(nameOf) };
}

// What the user has asked for

function planAsked(question: CheckRequest): Part {
  const asked = lookUp(listAskedProperties(question), question);
  rejectUnsupportedProperty(asked, question);
  const parts = selectDeciders(question).flatMap(
    ([listSearches, kinds, policy = policies.main]) => {
      const properties = asked.filter(({ kind }) => kinds.includes(kind));
      if (properties.length === 0) return [];
      return listSearches(question).map((search) =>
        planSearch(search, properties, policy, question),
      );
    },
  );

  const { tasks, omitted } = join(parts);
  // A module that rules out the suite's cluster is unknown, as it would be without `--property`.
  const isUnknown = (reason?: string) => reason === excludesStart && !isAboutOneScenario(question);
  for (const { property, search, reason, cause } of omitted)
    if (cause !== "skipped" && !isUnknown(reason))
      throw new UsageError(`${property} cannot be checked ${search.where}: ${reason}.`);
  return { tasks: tasks.map((task) => withOwnInvariants(withUserLimits(task, question))), omitted };
}

function rejectUnsupportedProperty(asked: readonly Property[], { variant }: CheckRequest): void {
  const ofReads = asked.find(({ kind }) => kind === "reads");
  const lack = describeLack(variant, "reads");
  if (ofReads !== undefined && lack !== null)
    throw new UsageError(`${ofReads.name} cannot be checked, because ${lack}.`);
}

function listAskedProperties(question: CheckRequest): readonly string[] {
  if (question.named.length > 0 || !isAboutOneScenario(question)) return question.named;

  // A scenario's own list does not switch off the check of its reads, or a module's invariants.
  const { properties = listScenarioProperties(question), budgets } =
    buildAskedSetup(question).scenario;
  return budgets.reads ? [...properties, "LinearizableReads", own] : [...properties, own];
}

/** Replaces a task's size by the user's limits. The suite never gets those: they could turn FAIL into PASS. */
function withUserLimits({ maxStates, ...unsized }: Task, { options }: CheckRequest): Task {
  const task = { ...unsized, ...pick(options, ["maxStates"]) };
  // The user's time limit covers the whole command, and the executor enforces it.
  return options.maxSeconds === undefined ? { ...task, maxSeconds: defaultMaxSeconds } : task;
}

/** Also tests a module's own invariants during a client's write. That is too slow for the suite. */
export function withOwnInvariants(task: Task): Task {
  const { setup, skipped, progressOptions } = task;
  const writeInvariants = difference(listAllInvariants(setup.variant).map(nameOf), skipped).filter(
    (name) => findTimingConflict(setup, name) === null,
  );
  return { ...task, progressOptions: { ...progressOptions, writeInvariants } };
}

// The suite

function planTable(lines: readonly SuiteLine[], question: CheckRequest, asked: Part): Part {
  const named = lookUp(question.named, question);
  const parts = lines.flatMap(([listSearches, names, policy]) => {
    const listed = lookUp(names, question);
    const wanted = named.length === 0 ? listed : intersectionBy(listed, named, nameOf);
    if (wanted.length === 0) return [];
    return listSearches(question).map((search) => {
      const unasked = wanted.filter((property) => !covers(asked, search, property));
      return planSearch(search, unasked, policy, question);
    });
  });

  const { tasks, omitted } = join(parts);
  const { effort = 1 } = question.options;
  const enlarged = hurry(tasks, question).map((task) => enlarge(task, effort));
  return { tasks: [...enlarged, ...repeatSamples(tasks, effort)], omitted };
}

/**
 * Puts a proof before its first fallback, if `--property` has left it out. LinearizableReads alone would
 * otherwise run nine samples that the proof of safety subsumes in a plain check.
 */
function withSparingProofs(tasks: readonly Task[], question: CheckRequest): Task[] {
  const planned: Task[] = [];
  for (const task of tasks) {
    const id = task.unlessProved;
    const proof = id === undefined ? undefined : subsumingProofs[id];
    if (proof !== undefined && !planned.some(({ search }) => search.id === id)) {
      const [, named] = proof;
      planned.push(...planTable([proof], { ...question, named }, join([])).tasks);
    }
    planned.push(task);
  }
  return planned;
}

/** Tests whether a line of the suite would repeat what the user has asked for, and run no more often. */
function covers({ tasks, omitted }: Part, search: Search, { name }: Property): boolean {
  const { id } = search.name;
  const certain = tasks.filter(
    ({ unlessProved }) => unlessProved === undefined || unlessProved === search.unlessProved,
  );
  return (
    certain.some((task) => task.search.id === id && task.properties.includes(name)) ||
    omitted.some((result) => result.search.id === id && result.property === name)
  );
}

/**
 * A quick check turns to the short lag sooner, even if a step across the long one has defeated the renumbering.
 * Code that only the long lag runs then counts as not searched. A large cluster needs the proof with either lag.
 */
function hurry(tasks: readonly Task[], question: CheckRequest): readonly Task[] {
  if (!question.options.quick || hasLargeCluster(question)) return tasks;
  const ofScenarios = tasks.filter(({ scope }) => getScopeTraits(scope).keepsToScenario);
  const hasFallback = (task: Task) =>
    ofScenarios.includes(task) &&
    ofScenarios.some(({ unlessProved }) => unlessProved === task.search.id);
  return tasks.map((task) =>
    hasFallback(task) ? { ...task, skipsSlowProof: true, tolerates: ["notNormalized"] } : task,
  );
}

/** The distance between the seeds of two repetitions. It exceeds that of all the streams in suite/samples.ts. */
const repetitionSpacing = 1_000_003;

/** Applies `--effort` to a search or a proof that gives up at a size. */
function enlarge(task: Task, effort: number): Task {
  const { scope, maxStates } = task;
  if (scope.kind === "anyNetwork" && scope.maxProofStates !== undefined)
    return { ...task, scope: { ...scope, maxProofStates: effort * scope.maxProofStates } };
  return maxStates === undefined ? task : { ...task, maxStates: effort * maxStates };
}

/** Applies `--effort` to the samples. Each repetition is a task, so that any number of workers can help. */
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
  question: CheckRequest,
): Part {
  // `--skip` may name an invariant that only a rollout's new variant has.
  const owner = question.variant.rollout ? askAboutNew(question) : question;
  const skipped = lookUp(question.options.skip ?? [], owner).map(nameOf);
  const omitted = wanted.flatMap((property): Result[] => {
    const skipReason = findSkipReason(search, property, skipped);
    if (skipReason === undefined) return [];
    return [
      { search: search.name, property: property.name, ...decideOmission(policy.role, skipReason) },
    ];
  });
  const checked = wanted.filter(({ name }) => !omitted.some(({ property }) => property === name));

  const { name, skipReason, mayExceedTiming, ...executions } = search;
  const isDrawn = question.isCompared && isAboutOneScenario(question);
  const tasks = groupForTasks(checked, search).map((group) => {
    const properties = group.map(nameOf);
    const progressOptions = {
      ...search.progressOptions,
      writeInvariants: difference(safetyProperties.map(nameOf), skipped),
      // The page of a comparison draws the states that were searched for a livelock.
      foldsStates: isDrawn && group.includes(eventuallyStableLeader),
    };
    return { search: name, ...executions, properties, skipped, progressOptions, ...policy };
  });
  // The base, and a search that may take the place of another, would only repeat what that leaves out.
  const isRepeated = name.aside === "base" || search.unlessProved !== undefined;
  return { tasks, omitted: isRepeated ? [] : omitted };
}

/** In a scenario, each kind of property has its own methods. Any other search tests all kinds at once. */
function groupForTasks(properties: readonly Property[], { scope }: Search): Property[][] {
  return Object.values(
    groupBy(properties, ({ kind }) => (scope.kind === "scenario" ? kind : "all")),
  );
}

const join = (parts: readonly Part[]): Part => ({
  tasks: parts.flatMap(({ tasks }) => tasks),
  omitted: parts.flatMap(({ omitted }) => omitted),
});

function lookUp(names: readonly string[], { variant, customProperties }: CheckRequest): Property[] {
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
