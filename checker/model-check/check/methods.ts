/**
 * Chooses the _methods_ for a task: the searches, proofs and simulations that may decide its
 * properties. The core tries them in order, and skips a method once no property is left for it. So
 * the cheap ones come first, and the last ones run only if all others have given up.
 *
 * For example, liveness in a scenario first gets two quick proofs, and then a small exhaustive
 * search. Only if those decide nothing do random searches, slower proofs and the full search
 * follow.
 *
 * test/golden/suite-of-release.txt shows the choice for each task of `check etcd-3.6`.
 */

import { compact } from "es-toolkit";

import {
  invariantSearch,
  reducedInvariantSearch,
} from "#checker/core/exhaustive/invariants/invariant-search.ts";
import type { ProgressOptions } from "#checker/core/exhaustive/progress/checkpoints.ts";
import {
  defineProgressSearch,
  progressSearch,
} from "#checker/core/exhaustive/progress/progress-search.ts";
import {
  hasSharedGraph,
  selectSharedInvariants,
} from "#checker/core/exhaustive/progress/shared-graph.ts";
import { userLivenessSearch } from "#checker/core/exhaustive/progress/user-liveness.ts";
import {
  ofKind,
  selectProperties,
  type Method,
  type Problem,
} from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { isWorstCase, submitsWrite, type Property } from "#checker/core/properties/properties.ts";
import { absentMemberProof } from "#checker/model-check/methods/proofs/absent-member/absent-member-proof.ts";
import {
  termByTermFeatures,
  termByTermProof,
  termByTermProofInScenario,
} from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { anyStateProof } from "#checker/model-check/methods/proofs/any-state/any-state-proof.ts";
import { leaderStallProof } from "#checker/model-check/methods/proofs/leader-stall/leader-stall-proof.ts";
import { findStallingLeader } from "#checker/model-check/methods/proofs/leader-stall/two-member-model.ts";
import { roundBoundProof } from "#checker/model-check/methods/proofs/round-bound/round-bound-proof.ts";
import { untimedFeatures } from "#checker/model-check/methods/proofs/untimed/model.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { catchUpRun } from "#checker/model-check/methods/recovery/catch-up.ts";
import { defineStartSearch } from "#checker/model-check/methods/recovery/livelocks.ts";
import { trapSearch } from "#checker/model-check/methods/recovery/trap-search.ts";
import { repetition } from "#checker/model-check/methods/repetition.ts";
import {
  faultFreeLassoSearch,
  faultyLassoSearch,
} from "#checker/model-check/methods/sampling/lasso-search.ts";
import { roundSearch } from "#checker/model-check/methods/sampling/round-search.ts";
import {
  randomSearch,
  defaultSafetySteps,
} from "#checker/model-check/methods/sampling/safety-sample.ts";
import type {
  AnyNetworkScope,
  AnyProblem,
  ScenarioScope,
} from "#checker/model-check/methods/scopes.ts";
import { recoverySimulation } from "#checker/model-check/methods/simulation/recovery-time.ts";
import { timelineSimulation } from "#checker/model-check/methods/simulation/timeline/estimate-outage.ts";
import { listUncoveredFeatures } from "#model/cluster/features.ts";
import { hasPowerLosses } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { isRollingRestart } from "#model/cluster/variants/upgrades.ts";
import type { Task } from "./task.ts";

export function selectMethods(problem: AnyProblem, options: ProgressOptions = {}): Method[] {
  const { scope } = problem;
  switch (scope.kind) {
    case "scenario":
      return [
        ...listForStall(problem, options),
        ...listForScenario({ ...problem, scope }, options),
      ];
    case "anyNetwork":
      return listForAnyNetwork(scope);
    case "anyState":
      return [anyStateProof];
    case "sample":
      return [scope.stopsFaults ? trapSearch : randomSearch];
    case "catchUp":
      return [catchUpRun];
    case "starts":
      return [defineStartSearch(options)];
    case "latency":
      return [recoverySimulation];
    case "timeline":
      return [timelineSimulation];
    case "trace":
      return [repetition];
  }
}

/** Says why no method can decide a property in a scope, or returns null if one may. */
export function explainLackOfMethod(
  scope: Task["scope"],
  { scenario, searchConfig }: ModelSetup,
  { kind }: Property,
): string | null {
  if (scope.kind !== "scenario") return null;
  if (kind === "reads" && !scenario.budgets.reads) return "it has no reads; add --set reads=2";
  if (kind === "safety" || kind === "reads" || kind === "user") return null;
  if (hasPowerLosses(scenario))
    return "only safety is checked with power losses; add --property safety";
  if (kind !== "counter" && searchConfig.network.skew === "async")
    return "liveness needs a bound on the delay and on the clock skew; give one, or add --property safety";
  return null;
}

/**
 * If the only fault is a stall of a healthy leader, a proof that searches two members is enough. It
 * is skipped if the report is to draw the whole state space.
 */
const listForStall = ({ setup }: Problem, { foldsStates }: ProgressOptions): Method[] =>
  foldsStates !== true && findStallingLeader(setup) !== null ? [leaderStallProof] : [];

/**
 * All properties of a task have the same kind, unless join-tasks.ts has joined safety and progress.
 * So the first property selects the methods.
 */
function listForScenario(
  problem: Problem<Property, ScenarioScope>,
  options: ProgressOptions,
): Method[] {
  const { scope, setup, properties } = problem;
  if (properties.some(ofKind("safety")) && properties.some(ofKind("progress")))
    return listForSafetyAndProgress(problem, options);
  switch (properties[0]!.kind) {
    case "safety":
      return listForSafety(setup, scope);
    case "progress":
      return scope.isBrief ? [defineProgressSearch(options)] : listForProgress(problem, options);
    case "counter":
      return listForLimits(problem);
    case "reads":
    case "transfer":
      return [invariantSearch];
    case "user":
      return [scope.isLarge ? reducedInvariantSearch : invariantSearch];
    case "eventually":
      return [userLivenessSearch];
    case "recovery":
    case "recoveryTime":
    case "comparison":
      return [];
  }
}

/**
 * Lists the methods for safety in a scenario. A short search comes first only if a proof can then
 * replace the full search. Otherwise, it would just be repeated.
 */
function listForSafety(setup: ModelSetup, { maxNewEntries }: ScenarioScope): Method[] {
  if (mayBoundNewEntries(setup)) {
    // A user who sets --max-entries is asking for a larger proof, so that one gets no size limit.
    const proof = maxNewEntries === undefined ? sizedTermProof : termByTermProofInScenario;
    return [narrowSearch, proof, invariantSearch];
  }
  // The proof declines at once, but an undecided result then says what it does not apply to.
  if (typeof setup.searchConfig.network.delay === "number")
    return [termByTermProofInScenario, invariantSearch];
  if (listUncoveredFeatures(setup, untimedFeatures).length > 0) return [invariantSearch];
  return [upTo(100_000, invariantSearch), untimedProof, invariantSearch];
}

/** Tests whether safety in a scenario may be decided by the proof on any network, which bounds the logs. */
export const mayBoundNewEntries = (setup: ModelSetup): boolean =>
  setup.searchConfig.network.delay !== "sync" &&
  listUncoveredFeatures(setup, termByTermFeatures).length === 0;

/**
 * An exhaustive search that gives up as soon as it looks unlikely to end. It is worth trying before
 * the proof, because its verdict needs no bound on the logs. Searches that end have a few thousand
 * states per level, such as etcd-3.1.4 with --delay 0. Most others exceed that within a second or
 * two.
 */
const narrowSearch: Method = {
  ...invariantSearch,
  chooseSize: () => ({ maxStates: 500_000, maxFrontier: 5000 }),
};

/** The proof with a size limit that is enough for rejoin. It takes a millisecond or two per state. */
const sizedTermProof: Method = {
  ...termByTermProofInScenario,
  chooseSize: () => ({ maxStates: 5000, maxFrontier: Infinity }),
};

/** Lists the methods for liveness, and for worst cases such as the number of election rounds. */
function listForProgress(
  { setup: { scenario, searchConfig }, properties }: Problem,
  options: ProgressOptions,
): Method[] {
  const search = defineProgressSearch(options);
  // A picture of the states, an exact count and a client's write each need the whole state graph.
  // With delays, that is seldom small.
  const needsGraph =
    options.foldsStates === true ||
    properties.some((each) => isWorstCase(each) || submitsWrite(each));
  const isInstant = searchConfig.network.delay === "sync";
  const shortSize = needsGraph && isInstant ? 200_000 : 10_000;
  // With a delay no proof decides a write, so a short search for it alone would only be repeated.
  const hasShortSearch = isInstant ? !isKnownLarge(scenario) : !properties.every(submitsWrite);

  return compact([
    // Two quick proofs of a stable leader
    scenario.targets.length === 1 && absentMemberProof,
    anyStateProof,
    // The exhaustive search, if the scenario is small. For rejoin, the task ends here.
    hasShortSearch && upTo(shortSize, search),
    // Otherwise, random searches for a livelock, and then the slower proofs
    faultFreeLassoSearch,
    hasEvents(scenario) && faultyLassoSearch,
    untimedProof,
    assumesFairTimeouts(searchConfig.network) && roundBoundProof,
    // The exhaustive search, however large
    search,
  ]);
}

/**
 * Tests whether the untimed proof is likely to decide both safety and progress. It seldom succeeds without
 * PreVote, and is not needed for three members to which nothing happens.
 */
export function sharesProof(setup: ModelSetup): boolean {
  const { variant, scenario, searchConfig } = setup;
  const isLarge = hasEvents(scenario) || scenario.members > 3 || searchConfig.network.loss > 0;
  const isCovered = listUncoveredFeatures(setup, untimedFeatures).length === 0;
  return isLarge && isCovered && variant.rules.preVote;
}

function listForSafetyAndProgress(problem: Problem, options: ProgressOptions): Method[] {
  const forProgress = listForProgress(
    { ...problem, properties: selectProperties(problem, "progress") },
    options,
  );
  if (hasSharedGraph(problem.setup)) return [...forProgress, invariantSearch];

  // The proof must wait until its turn for progress. What it leaves undecided gets the two full searches.
  const fullSearch = forProgress.at(-1)!;
  return [
    upTo(100_000, invariantSearch),
    ...forProgress.slice(0, -1),
    invariantsBeforeProgress,
    fullSearch,
  ];
}

/**
 * The full search for invariants, limited to half of the time if a search for progress still has to
 * follow.
 */
const invariantsBeforeProgress: Method<ClusterInvariant> = {
  ...invariantSearch,
  run: (problem, limits, announce) =>
    invariantSearch.run(problem, problem.alsoOpen?.length ? limits.share(1 / 2) : limits, announce),
};

/**
 * Lists the methods for a limit such as ElectionRounds:8. That is an invariant, but its
 * prerequisite, a stable leader, must be decided too.
 */
function listForLimits({ setup, properties }: Problem): Method[] {
  const { scenario, searchConfig } = setup;
  const isOnOneGraph = selectSharedInvariants(setup, properties).length === properties.length;
  return compact([
    scenario.targets.length === 1 && absentMemberProof,
    anyStateProof,
    !isKnownLarge(scenario) && upTo(100_000, invariantSearch),
    !isKnownLarge(scenario) && upTo(10_000, progressSearch),
    faultFreeLassoSearch,
    hasEvents(scenario) && faultyLassoSearch,
    untimedProof,
    typeof searchConfig.network.delay === "number" && roundSearch,
    ...(isOnOneGraph ? [progressSearch, invariantSearch] : [invariantSearch, progressSearch]),
  ]);
}

/** Returns a search that gives up at a number of states, or once so many await expansion that it would seldom finish. */
function upTo(states: number, search: Method): Method {
  return {
    ...search,
    // A module gets a longer search, because the proofs that follow are slow for it: they run it at
    // every timer value.
    chooseSize: ({ setup }) => ({
      maxStates: setup.variant.rules.module === undefined ? states : 5 * states,
      maxFrontier: 4000,
    }),
  };
}

/**
 * Tests whether a short search is bound to give up, as in a rolling restart of three or more
 * members. The full search would only repeat its work.
 */
const isKnownLarge = (scenario: ModelSetup["scenario"]): boolean =>
  isRollingRestart(scenario) && scenario.members > 2;

/** Tests whether any fault or request may occur. */
const hasEvents = ({ budgets, unlimitedFaults }: ModelSetup["scenario"]): boolean =>
  unlimitedFaults === true || Object.values({ ...budgets }).some((count) => count > 0);

/**
 * Lists the methods for safety on any network. The proof may never end for an unsafe variant, such
 * as one that commits index 10^9. So unless the proof has a size limit, as it does in the suite, a
 * random search runs first.
 */
function listForAnyNetwork({ maxProofStates }: AnyNetworkScope): Method[] {
  return compact([
    maxProofStates === undefined && sampleBeforeProof,
    termByTermProof,
    sampleAfterProof,
  ]);
}

const sampleBeforeProof: Method<ClusterInvariant, AnyNetworkScope> = {
  ...randomSearch,
  run: ({ scope, ...problem }, limits) =>
    randomSearch.run(
      { ...problem, scope: { ...scope, effort: 15_000 / defaultSafetySteps } },
      limits,
    ),
};

/**
 * If the proof suspects a violation, a random search within the same small bounds is the fastest
 * way to confirm it.
 */
const sampleAfterProof: Method = { ...randomSearch, needsSuspicion: true };
