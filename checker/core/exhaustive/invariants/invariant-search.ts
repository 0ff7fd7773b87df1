/** Decides invariants by the exact search of a scenario, and records their counterexamples. */

import { partition } from "es-toolkit";

import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ClusterEnvironment } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { stepNode } from "#model/raft/step.ts";
import type { Trace } from "#traces/format/documents.ts";
import { createPastMonitor, withHistory } from "./history-search.ts";
import {
  explainIncompleteSearch,
  withinCampaignBound,
  type ClusterSearchResult,
} from "#checker/core/exhaustive/incompleteness.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import {
  addReasons,
  claimViolation,
  hasReason,
  isViolated,
  listReasons,
  markVacuous,
  weaken,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { isUserProperty, withObservationFor } from "#checker/core/properties/user-property.ts";
import { concretizePath } from "#checker/core/exhaustive/traces/concretize.ts";
import { orderDeliveries } from "#checker/core/exhaustive/delivery-order.ts";
import {
  labelSearch,
  toMethodSearch,
  type FinishedSearch,
} from "#checker/core/exhaustive/finished-search.ts";
import { searchWithModuleSafeguards } from "#checker/core/exhaustive/module-safeguards.ts";
import {
  selectProperties,
  type Method,
  type MethodOutcome,
  type Announce,
  type ScenarioScope,
} from "#checker/core/findings/method.ts";
import {
  withInvariantReductions,
  withoutPartialOrder,
  withoutRelabeling,
  withoutTermNormalization,
} from "#checker/core/exhaustive/reductions.ts";
import { withoutAbstraction } from "#checker/core/exhaustive/traces/progress-path.ts";
import { recordViolation } from "#checker/core/exhaustive/traces/progress-trace.ts";
import { describeReason, type Reason } from "#checker/core/findings/reasons.ts";
import type { InvariantViolation } from "#checker/core/explore/search.ts";

export const invariantSearch: Method<ClusterInvariant, ScenarioScope> = {
  name: "exact-invariants",
  kind: "exhaustive",
  scopes: ["scenario"],

  // Each kind of invariant allows different reductions. A counter multiplies the number of states,
  // so each invariant that needs one is checked in a separate search.
  plan: (task) => [
    selectProperties(task, "safety"),
    selectProperties(task, "reads"),
    ...selectProperties(task, "counter").map((invariant) => [invariant]),
    task.scope.isLarge ? [] : selectProperties(task, "user"),
  ],

  run({ setup, properties }, limits, announce) {
    const searchConfig = withInvariantReductions(setup.searchConfig, properties[0]!);
    const isUnbounded =
      isUserProperty(properties[0]!) && setup.searchConfig.bounds.maxCampaigns === null;
    const search = isUnbounded ? searchWithGrowingBound : searchInvariants;
    return searchWithModuleSafeguards({ ...setup, searchConfig }, (model) =>
      search(model, properties, limits, announce),
    );
  },
};

/** The search below is part of a quick check, so it gets a few seconds. */
const maxReducedStates = 30_000;

/**
 * Tests a user's invariants on the states that a search for progress sees. Those are renumbered, and
 * some orders of steps are left out, so it never shows that one holds. A state that seems to violate one
 * counts only if its concrete path does. Otherwise the search is repeated on real states.
 */
export const reducedInvariantSearch: Method<ClusterInvariant, ScenarioScope> = {
  ...invariantSearch,
  kind: "sample",
  plan: (task) => [task.scope.isLarge ? selectProperties(task, "user") : []],

  async run({ setup, properties }, limits, announce) {
    const { findings, searches } = await searchWithModuleSafeguards(setup, (model) =>
      searchInvariants(model, properties, limits.withinStates(maxReducedStates), announce),
    );
    return {
      findings: findings.map((each) => addReasons(each, [{ kind: "renumbered" }])),
      searches,
    };
  },
};

/** The state limit of a search with a doubled bound, unless the user sets one. It takes seconds. */
const maxStatesAfterDoubling = 150_000;

/**
 * Checks invariants with real terms, as a user's need, for any number of campaigns. A livelock then has
 * no finite search. The bound on campaigns is doubled until no execution reaches it, every invariant
 * is violated, or the search becomes too large.
 */
async function searchWithGrowingBound(
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
  limits: Limits,
  announce?: Announce,
): Promise<MethodOutcome> {
  const outcome = await searchInvariants(setup, properties, limits, announce);
  const [violated, open] = partition(outcome.findings, isViolated);
  const { states, stopReason, boundHits } = outcome.searches[0]!;
  if (open.length === 0 || stopReason !== null || !boundHits?.["campaigns"]) return outcome;
  const bound = setup.searchConfig.bounds.maxCampaigns!;
  const searchConfig = overrideSearchConfig(setup.searchConfig, { maxCampaigns: 2 * bound });
  const rest = properties.filter((asked) => open.some(({ property }) => property === asked));
  const hasLimit = limits.portable.maxStates !== Infinity;
  const share = hasLimit ? limits : limits.with({ maxStates: maxStatesAfterDoubling });
  const larger =
    2 * states > share.portable.maxStates
      ? null
      : await searchWithGrowingBound({ ...setup, searchConfig }, rest, share, announce);
  const findings = open.map((finding): Finding => {
    const next = larger?.findings.find(({ property }) => property === finding.property);
    if (next && (next.verdict !== "unknown" || hasReason(next, "moreCampaigns"))) return next;
    if (finding.verdict === "unknown") return finding;
    return weaken(finding, [{ kind: "moreCampaigns", searched: bound }]);
  });
  return { findings: [...violated, ...findings], searches: (larger ?? outcome).searches };
}

/** The size at which a search that cannot prove an invariant first lets a search of histories try. */
const statesBeforeHistories = 20_000;

/** A search of histories is often infinite, so it gets at least this many states, but not all. */
const minHistoryStates = 100_000;

/**
 * Checks invariants with the reductions that `setup` enables. If the states of that search do not
 * imply an invariant for their histories, a second search decides it (see history-search.ts).
 */
export async function searchInvariants(
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
  limits: Limits,
  announce?: Announce,
): Promise<MethodOutcome> {
  const request = { setup, properties, keepsHistory: false, limits, announce };
  const { cluster } = prepareSearch(setup, properties, false);
  const past = createPastMonitor(cluster, setup.scenario, properties);
  let early: MethodOutcome | undefined;
  let nextTry = statesBeforeHistories;

  async function isRefutedEarly(explored: ClusterSearchResult): Promise<boolean> {
    if (early !== undefined || explored.states < nextTry) return false;
    nextTry = 4 * explored.states;
    const open = properties.filter((_, i) => explored.violations[i] === null);
    const doubtful = open.filter((property) => past.explainDoubt(property, explored) !== null);
    if (doubtful.length === 0) return false;
    early = await searchHistories(request, doubtful, minHistoryStates);
    return early.findings.filter(isViolated).length === open.length;
  }

  const search = await explore(request, past.cluster, properties, isRefutedEarly);
  const { explored } = search;
  const outcome = await describeSearch(request, search);
  if (outcome === null) {
    const searchConfig = withoutAbstraction(withoutTermNormalization(setup.searchConfig));
    // The violation may be real, but lie behind a gap of terms that takes many campaigns to close.
    const isBounded = setup.searchConfig.bounds.maxCampaigns !== null;
    const retry = isBounded ? searchInvariants : searchWithGrowingBound;
    return await retry({ ...setup, searchConfig }, properties, limits, announce);
  }
  const doubts = outcome.findings.map((finding, i): Reason | null => {
    if (isViolated(finding)) return null;
    if (explored.violations[i] !== null) return { kind: "unconfirmedState" };
    const doubt = past.explainDoubt(properties[i]!, explored);
    return doubt === null ? null : { kind: "needsHistories", doubt };
  });
  const doubtful = properties.filter((_, i) => doubts[i] !== null);
  const qualify = (finding: Finding) => past.ownVotes.qualify(finding);
  if (doubtful.length === 0) return { ...outcome, findings: outcome.findings.map(qualify) };

  // Once the check has failed, or cannot end, a first try at the histories is enough.
  const isLost = explored.frontier > 0 || explored.violations.some((found) => found !== null);
  const usual = Math.max(minHistoryStates, isLost ? 0 : unreducedStateFactor * explored.states);
  const { maxStates } = limits.portable;
  const limit = isLost || maxStates === Infinity ? usual : maxStates;
  const histories = (isLost && early) || (await searchHistories(request, doubtful, limit));
  const findings = outcome.findings.map((first, i): Finding => {
    if (doubts[i] === null) return first;
    const second = histories.findings.find(({ property }) => property === first.property);
    if (second !== undefined && second.verdict !== "unknown") return second;
    return weaken(first, [doubts[i]!, ...listReasons(second ?? first)]);
  });
  return {
    findings: findings.map(qualify),
    searches: [...outcome.searches, ...histories.searches],
  };
}

/** One search for violations of invariants. */
interface InvariantRequest {
  readonly setup: ModelSetup;
  readonly properties: readonly ClusterInvariant[];
  /** Whether the states include the history of the properties. */
  readonly keepsHistory: boolean;
  readonly limits: Limits;
  readonly announce: Announce | undefined;
}

/** Runs the whole definitions of invariants, on states with their real terms and members. */
async function searchHistories(
  { setup, limits, announce }: InvariantRequest,
  properties: readonly ClusterInvariant[],
  maxStates: number,
): Promise<MethodOutcome> {
  const request = {
    setup: { ...setup, searchConfig: withoutRelabeling(setup.searchConfig) },
    properties,
    keepsHistory: true,
    limits: limits.withinStates(maxStates),
    announce,
  };
  const { cluster, tests } = prepareSearch(request.setup, properties, true);
  return (await describeSearch(request, await explore(request, cluster, tests)))!;
}

/** Returns the cluster to search, and the form in which the explorer tests each property. */
function prepareSearch(
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
  keepsHistory: boolean,
): { cluster: ClusterTransitionSystem; tests: readonly ClusterInvariant[] } {
  const cluster = createCluster(setup);
  if (keepsHistory) return withHistory(cluster, properties);
  return { cluster: withObservationFor(properties, cluster), tests: properties };
}

/** Explores a cluster, and announces each violation at once. */
async function explore(
  request: InvariantRequest,
  cluster: ClusterTransitionSystem,
  tests: readonly ClusterInvariant[],
  isDecided?: (explored: ClusterSearchResult) => Promise<boolean>,
): Promise<FinishedSearch> {
  const { setup, properties, limits, announce } = request;
  const announced = new Set<ClusterInvariant>();
  function announceViolations(explored: ClusterSearchResult): void {
    for (const [i, property] of properties.entries()) {
      const violation = explored.violations[i];
      if (!violation || announced.has(property)) continue;
      announced.add(property);
      const trace = recordCounterexample(request, { setup, explored, violation }, property);
      if (typeof trace === "string") continue;
      announce?.([claimViolation(property, trace)]);
      limits.progress.print(
        `${labelSearch(setup)}: ${property.name} is violated. Still searching; press Ctrl-C to stop and print the report.`,
      );
    }
  }
  const system = { ...cluster, ...orderDeliveries(setup, cluster) };
  const explored = await exploreStateSpace(system, {
    properties: tests,
    limits,
    isDecided(soFar) {
      announceViolations(soFar);
      return isDecided?.(soFar) ?? false;
    },
  });
  return { setup, cluster, explored };
}

/** Returns a finding for each property, or null if a violation was an artifact of a reduction. */
async function describeSearch(
  request: InvariantRequest,
  search: FinishedSearch,
): Promise<MethodOutcome | null> {
  const counterexamples = await findShortestViolations(request, search);
  const findings: Finding[] = [];
  for (const [i, property] of request.properties.entries()) {
    const counterexample = counterexamples[i] ?? null;
    const trace = counterexample && recordCounterexample(request, counterexample, property);
    if (trace === "noExecution") return null;
    if (trace === null || trace === "noViolation") {
      findings.push(describeAbsenceOfViolation(search, property, search.explored.relevant[i]!));
      continue;
    }
    findings.push({
      ...claimViolation(property, trace),
      notes: counterexample!.isShortest ? [] : [notShortestNote],
    });
  }
  return { findings, searches: [toMethodSearch(search)] };
}

/**
 * Describes what a search that found no violation of an invariant has shown.
 *
 * @param relevantStates - The number of states that satisfied the invariant's `relevant` predicate.
 */
function describeAbsenceOfViolation(
  { setup, explored }: FinishedSearch,
  property: ClusterInvariant,
  relevantStates: number,
): Finding {
  const incompleteBecause: Reason[] = explainIncompleteSearch(
    isUserProperty(property) ? withinCampaignBound(explored) : explored,
  );
  const notes: string[] = [];
  if (setup.searchConfig.network.timers === "free") {
    // For reads and a user's invariant, the limit on timer expirations is part of the scope. For any
    // other property, it truncates the search.
    const { expiries = 0, heartbeats = 0 } = setup.scenario.budgets;
    const budgets = { kind: "timerBudgets", expiries, heartbeats } as const;
    if (property.kind === "reads" || property.kind === "user") notes.push(describeReason(budgets));
    else incompleteBecause.push(budgets);
  }
  const finding = weaken({ property, verdict: "holds", notes }, incompleteBecause);
  if (explored.transitions === 0) return markVacuous(finding, "noStep");
  if (relevantStates > 0) return finding;
  return markVacuous(finding, property.kind === "reads" ? "noRelevantRead" : "noRelevantState");
}

const notShortestNote =
  "a shorter counterexample may exist. Use --no-reduction partial-order to find the shortest one, at the cost of a longer search";

/** A violation, and the search that found it. */
interface Counterexample extends Omit<FinishedSearch, "cluster"> {
  readonly violation: InvariantViolation<Member, ClusterEnvironment>;
  /** Whether the counterexample is known to be the shortest. */
  readonly isShortest: boolean;
}

/**
 * The state limit of the search without partial-order reduction, as a multiple of the number of
 * states in the original search.
 */
const unreducedStateFactor = 8;
const minUnreducedStates = 50_000;

/**
 * Returns the shortest known violation of each property, or null for a property that is not
 * violated. Partial-order reduction can add unnecessary steps. If it was enabled, a second search
 * looks for shorter violations, with that reduction disabled and with a state limit.
 */
async function findShortestViolations(
  { properties, keepsHistory, limits }: InvariantRequest,
  search: FinishedSearch,
): Promise<readonly (Counterexample | null)[]> {
  const { setup, explored } = search;
  const isUnreduced = !setup.searchConfig.reductions.por;
  const first = explored.violations.map((violation): Counterexample | null =>
    violation === null
      ? null
      : { ...search, violation, isShortest: isUnreduced || violation.depth <= 1 },
  );
  const shortenable = properties.filter((_, i) => first[i]?.isShortest === false);
  if (shortenable.length === 0) return first;
  const unreducedSetup = { ...setup, searchConfig: withoutPartialOrder(setup.searchConfig) };
  const { cluster, tests } = prepareSearch(unreducedSetup, shortenable, keepsHistory);
  const unreduced = await exploreStateSpace(cluster, {
    properties: tests,
    limits: limits.with({
      maxStates: Math.max(minUnreducedStates, unreducedStateFactor * explored.states),
    }),
  });
  return first.map((original, i) => {
    const violation = unreduced.violations[shortenable.indexOf(properties[i]!)] ?? null;
    if (original === null || violation === null) return original;
    if (violation.depth === original.violation.depth) return { ...original, isShortest: true };
    return { setup: unreducedSetup, explored: unreduced, violation, isShortest: true };
  });
}

/**
 * Records the trace of a violation.
 *
 * @returns "noExecution" if the path exists only because a reduction merged distinct states, and
 *   "noViolation" if its history excuses what its last state shows.
 */
function recordCounterexample(
  { keepsHistory }: InvariantRequest,
  { setup, explored, violation }: Omit<Counterexample, "isShortest">,
  property: ClusterInvariant,
): Trace | "noExecution" | "noViolation" {
  const cluster = withObservationFor([property], createCluster(setup, stepNode));
  const readsRenumbered = isUserProperty(property) && cluster.canonical !== null;
  const path = concretizePath(
    cluster,
    violation.path().slice(1),
    (before, after) =>
      keepsHistory || describeStepViolation(cluster, property, before, after) !== null,
  );
  if (path === null) {
    const mayBeSpurious =
      setup.searchConfig.reductions.abstraction === "safety" ||
      (explored.boundHits["largeGap"] ?? 0) > 0;
    if (mayBeSpurious || readsRenumbered) return "noExecution";
    throw new Error(`${cluster.name}: cannot concretize the path that violates ${property.name}`);
  }
  const [found] = findViolations(cluster, path, [property]);
  if (found === undefined && property.history !== undefined && !keepsHistory) return "noViolation";
  if (found === undefined && readsRenumbered) return "noExecution";
  if (found === undefined) throw new Error(`the concrete path does not violate ${property.name}`);
  return recordViolation({ setup, cluster, path }, found);
}

/** Describes how a step or its target state violates a property. Returns null if neither does. */
export function describeStepViolation(
  cluster: ClusterTransitionSystem,
  { checkState, checkTransition }: ClusterInvariant,
  before: ClusterState,
  after: ClusterState,
) {
  const localStates = after.localStates.map((localState, processIndex) =>
    cluster.observe(processIndex, localState),
  );
  const stateViolation =
    checkState?.({ localStates, shared: cluster.observeShared(after.shared) }) ?? null;
  if (stateViolation !== null || checkTransition === null) return stateViolation;
  for (const [processIndex, observation] of localStates.entries()) {
    const earlier = before.localStates[processIndex];
    if (earlier === undefined || earlier === after.localStates[processIndex]) continue;
    const reason = checkTransition(cluster.observe(processIndex, earlier), observation);
    if (reason !== null) return reason;
  }
  return null;
}
