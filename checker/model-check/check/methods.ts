/**
 * Chooses the methods for a task. The core tries them in order, and skips each one for which no property
 * is left. So the cheap ones come first, and the last ones run only if all others have given up.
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
  usualSafetySteps,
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

/** A healthy cluster whose leader at most stalls needs only a search of two members, unless it is to be drawn. */
const listForStall = ({ setup }: Problem, { foldsStates }: ProgressOptions): Method[] =>
  foldsStates !== true && findStallingLeader(setup) !== null ? [leaderStallProof] : [];

/** plan.ts gives each kind of property a task of its own, except those that join-tasks.ts joins. */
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

/** Unless the proof can subsume the full search, a short one saves nothing. */
function listForSafety(setup: ModelSetup, { maxNewEntries }: ScenarioScope): Method[] {
  if (mayBoundNewEntries(setup)) {
    // Whoever raises the proof's bound asks for a larger proof.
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
 * An exact answer needs no bound on logs, so this search goes on for as long as it looks like ending. Those that
 * end have a few thousand states per level, such as etcd-3.1.4 with --delay 0. Most
 * others exceed that within a second or two.
 */
const narrowSearch: Method = {
  ...invariantSearch,
  chooseSize: () => ({ maxStates: 500_000, maxFrontier: 5000 }),
};

/** This size is enough for rejoin. The proof takes a millisecond or two for each state. */
const sizedTermProof: Method = {
  ...termByTermProofInScenario,
  chooseSize: () => ({ maxStates: 5000, maxFrontier: Infinity }),
};

/** For liveness, and for worst cases such as the number of election rounds. */
function listForProgress(
  { setup: { scenario, searchConfig }, properties }: Problem,
  options: ProgressOptions,
): Method[] {
  const search = defineProgressSearch(options);
  // A picture, an exact count and a write each need the whole graph. With delays, that is seldom small.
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

/** Takes at most half of the time, if a search for progress has to follow. */
const invariantsBeforeProgress: Method<ClusterInvariant> = {
  ...invariantSearch,
  run: (problem, limits, announce) =>
    invariantSearch.run(problem, problem.alsoOpen?.length ? limits.share(1 / 2) : limits, announce),
};

/** A limit such as ElectionRounds:8 is an invariant, but its premise, a stable leader, must be decided too. */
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
    // The proofs that follow run a module at every timer value, so it is worth a longer search.
    chooseSize: ({ setup }) => ({
      maxStates: setup.variant.rules.module === undefined ? states : 5 * states,
      maxFrontier: 4000,
    }),
  };
}

/** A short search never finishes the rolling restart of three members, so the full one would repeat it. */
const isKnownLarge = (scenario: ModelSetup["scenario"]): boolean =>
  isRollingRestart(scenario) && scenario.members > 2;

/** Tests whether any fault or request may occur. */
const hasEvents = ({ budgets, unlimitedFaults }: ModelSetup["scenario"]): boolean =>
  unlimitedFaults === true || Object.values({ ...budgets }).some((count) => count > 0);

/**
 * The proof may never end for an unsafe change, such as one that commits index 10^9. So unless it has a
 * size, as it does in the suite, a sample precedes it.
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
      { ...problem, scope: { ...scope, effort: 15_000 / usualSafetySteps } },
      limits,
    ),
};

/** If that proof suspects a violation, a sample of its own small scope confirms it soonest. */
const sampleAfterProof: Method = { ...randomSearch, needsSuspicion: true };
