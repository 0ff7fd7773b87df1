/**
 * Defines the searches that the tables of suite.ts name. A *search* is a set of executions, such as
 * all those of one scenario, or a million random steps.
 *
 * Most entries are a `SearchLister`: a function from the check request to searches. It returns none
 * if it does not apply, and several if it has several cases. Combinators such as `when` and `upTo`
 * adapt a lister, as in `when(mayReadStale, builtIn("reads"))`.
 *
 * The sections below cover the models, exhaustive searches, proofs, random searches and
 * simulations.
 */

import { difference, negate, omit, pick, range } from "es-toolkit";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import {
  computeMaxProvedDelay,
  countHopsToEndSplitVote,
} from "#checker/model-check/methods/proofs/any-state/applicability.ts";
import { minStableElectionTick } from "#checker/model-check/methods/recovery/livelocks.ts";
import { defaultRecoverySteps } from "#checker/model-check/methods/recovery/trap-search.ts";
import { defaultSafetySteps } from "#checker/model-check/methods/sampling/safety-sample.ts";
import type { SampleScope, Sampling } from "#checker/model-check/methods/scopes.ts";
import {
  modelOptionNames,
  timerOptionNames,
  type ModelOptions,
} from "#checker/model-check/options/schema.ts";
import {
  buildModel,
  resolveModelOptions,
  resolveScenario,
} from "#checker/model-check/options/setup.ts";
import { defaultLatencyMs } from "#checker/model-check/options/timeline/read-timeline.ts";
import { minServerElectionTick, withTimers } from "#checker/model-check/options/timers.ts";
import {
  defaultSearchConfig,
  getMaxMessageDelayTicks,
  overrideSearchConfig,
  type NetworkModel,
} from "#model/cluster/config.ts";
import { listBudgets } from "#model/cluster/scenarios/budgets.ts";
import { initialStatesByScenario } from "#model/cluster/scenarios/built-in-states.ts";
import {
  scenarioHasLateApplication,
  scenarioNames,
  type ScenarioName,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredTiming } from "#model/cluster/timers/timing.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  allowsSize,
  selectAllowedSetup,
  selectArrangement,
  selectSampledSizes,
} from "./allowed-clusters.ts";
import type { SkipReason } from "#checker/verdict/decide-verdict.ts";
import { isAboutOneScenario, type CheckRequest } from "#checker/model-check/check/check-request.ts";
import type { SearchName } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";

export interface Search extends Pick<
  Task,
  "scope" | "setup" | "maxStates" | "tolerates" | "unlessProved"
> {
  readonly name: SearchName;
  readonly progressOptions?: Task["progressOptions"];
  /** Why this search cannot run for the variant. */
  readonly skipReason?: SkipReason;
  /** Whether a user's invariant is checked here even if the network exceeds the module's `timing`. */
  readonly mayExceedTiming?: true;
}

export type SearchLister = (request: CheckRequest) => Search[];

/** Returns the searches only for the requests to which a condition applies. */
export const when =
  (applies: (request: CheckRequest) => boolean, searches: SearchLister): SearchLister =>
  (request) =>
    applies(request) ? searches(request) : [];

export const unless: typeof when = (applies, searches) => when(negate(applies), searches);

/** Makes searches give up at a number of states. */
export const upTo =
  (maxStates: number, searches: SearchLister): SearchLister =>
  (request) =>
    searches(request).map((search) => ({ ...search, maxStates }));

export const withSkipReason = (
  search: Search,
  kind: SkipReason["kind"],
  reason: string,
): Search => ({
  ...search,
  skipReason: { kind, reason },
});

/**
 * The distance between the seeds of two parts of a random search. Nine of them fit between two
 * streams.
 */
const partSpacing = 10_007;

/**
 * Splits a random search into independent tasks of equal size, so that several threads can share
 * it.
 */
export const inParts =
  (count: number, searches: SearchLister): SearchLister =>
  (request) =>
    searches(request).flatMap(({ name, scope, ...search }) => {
      const { seed, effort } = scope as SampleScope;
      return range(count).map((i) => ({
        ...search,
        name: { ...name, id: `${name.id}/${i + 1}` },
        scope: { ...scope, seed: (seed + partSpacing * i) % 2 ** 31, effort: effort / count },
      }));
    });

/** Repeats searches for the built-in variant that a modified variant extends. */
export const repeatForBase =
  (searches: SearchLister): SearchLister =>
  (request) =>
    searches(request).map((search) => ({
      ...search,
      setup: { ...search.setup, variant: request.variant.base! },
      name: { ...search.name, aside: "base", id: `base/${search.name.id}` },
    }));

// Models

/**
 * Builds the user's scenario with all of the user's options, or else rejoin in a form that a module allows.
 *
 * @throws UsageError if an option does not fit the scenario, or has no effect in it.
 */
export function buildAskedSetup(request: CheckRequest, defaults: ModelOptions = {}): ModelSetup {
  const { variant } = request;
  const options = { ...defaults, ...pick(request.options, modelOptionNames) };
  if (isAboutOneScenario(request))
    return selectArrangement(resolveModelOptions(variant, options), options.scenario);
  return selectAllowedSetup(request, (members) =>
    resolveModelOptions(variant, { ...options, members }),
  );
}

/** Builds a model of the suite, with the size and the timers that the user has given. */
export function buildSuiteSetup(request: CheckRequest, defaults: ModelOptions): ModelSetup {
  const size = pick(request.options, ["members"]);
  return buildModel(request.variant, { ...defaults, ...size, ...resolveTimers(request) });
}

/** Like {@link buildSuiteSetup}, but in a form that the module allows. */
function buildAllowedSetup(
  request: CheckRequest,
  defaults: Omit<ModelOptions, "scenario"> & { scenario: ScenarioName },
): ModelSetup {
  const { minMembers } = initialStatesByScenario[defaults.scenario];
  return selectAllowedSetup(request, (members) =>
    buildSuiteSetup(request, { ...defaults, members: Math.max(members, minMembers) }),
  );
}

/**
 * Returns the user's timers, if any. Scenarios differ in theirs, so if the user sets one timer,
 * every scenario of the suite gets both.
 */
function resolveTimers(request: CheckRequest): ModelOptions {
  if (!setsTimers(request)) return {};
  const { electionTick, tickMs } = withTimers(resolveScenario("rejoin"), request.options);
  if (electionTick < minStableElectionTick && !asksOnlyInvariants(request))
    throw new UsageError(
      `the suite needs an election timeout of at least ${minStableElectionTick} ticks, because etcd itself can livelock with ${electionTick}. To try it, add --scenario rejoin.`,
    );
  return { electionTick, heartbeatInterval: tickMs };
}

/** Tests whether the user has named only invariants, which a livelock cannot violate. */
function asksOnlyInvariants({ named, customProperties }: CheckRequest): boolean {
  const userInvariants = customProperties
    .filter(({ kind }) => kind === "user")
    .map(({ name }) => name);
  return (
    named.length > 0 && named.every((name) => name === "safety" || userInvariants.includes(name))
  );
}

export const setsTimers = ({ options }: CheckRequest): boolean =>
  timerOptionNames.some((name) => options[name] !== undefined);

// Every interleaving of one scenario

/** The suite gives up on a scenario at this size. etcd needs about 30,000 states in rejoin. */
const usualMaxStates = 1_000_000;

/** With more than five members, a module's states are so costly that the usual number takes many minutes. */
const chooseMaxStates = ({ variant, scenario }: ModelSetup): number =>
  variant.rules.module !== undefined && scenario.members > 5 ? usualMaxStates / 5 : usualMaxStates;

function searchOf(setup: ModelSetup): Search[] {
  const id = setup.scenario.name;
  const name = { kind: "scenario", id, where: `in the scenario ${id}` } as const;
  const maxStates = chooseMaxStates(setup);
  return [{ name, scope: { kind: "scenario" }, setup, maxStates, mayExceedTiming: true }];
}

/** Shows searches in the line "Other scenarios" instead of in the table. */
const belowTable = (searches: Search[]): Search[] =>
  searches.map((search) => ({ ...search, name: { ...search.name, aside: "otherScenario" } }));

/** The scenario that the user has named, or else rejoin. */
export const scenario: SearchLister = (request) => searchOf(buildAskedSetup(request));

/**
 * Like {@link scenario}, with the user's `--max-entries`. With a delay, safety may need the proof,
 * which bounds the logs.
 */
export const scenarioForSafety: SearchLister = (request) => {
  const { maxEntries: maxNewEntries } = request.options;
  const searches = scenario(request);
  if (maxNewEntries === undefined) return searches;
  return searches.map((search) => ({ ...search, scope: { kind: "scenario", maxNewEntries } }));
};

/**
 * Like {@link scenario}, but within the skew and the delay that a module declares, as one with a
 * lease does.
 *
 * @param usualName - The scenario to search if the check is not about one.
 */
export const scenarioWithinTiming =
  (usualName: string): SearchLister =>
  (request) => {
    const name = isAboutOneScenario(request) ? "rejoin" : usualName;
    const defaults: ModelOptions = { scenario: name, ...findTiming(request) };
    // `network` is another way to give the delay.
    const setup = buildAskedSetup(
      request,
      request.options.network ? omit(defaults, ["delay"]) : defaults,
    );
    return name === "rejoin" ? searchOf(setup) : belowTable(searchOf(setup));
  };

/**
 * Like {@link scenario}, but with a timeout that is longer than a round trip. Some built-in
 * scenarios have a timeout that etcd refuses, to keep the search for safety small, and etcd itself
 * can livelock with that.
 */
export const scenarioForProgress: SearchLister = (request) => {
  const setup = buildAskedSetup(request);
  const { electionTick, memberOverrides = {} } = setup.scenario;
  const { network } = setup.searchConfig;
  const delay = getMaxMessageDelayTicks(network);
  const isBuiltIn = scenarioNames.some((name) => name === request.options.scenario);
  const isChosen =
    setsTimers(request) ||
    Object.values(memberOverrides).some((own) => own.electionTick !== undefined);
  if (!isBuiltIn || isChosen || electionTick >= minServerElectionTick) return searchOf(setup);
  if (delay === null || network.skew === "async") return searchOf(setup);

  const hops = network.delay === "sync" ? 2 : countHopsToEndSplitVote(setup.scenario.members);
  const longEnough = Math.max(electionTick, hops * (delay + network.skew) + 1);
  return searchOf({
    ...setup,
    scenario: { ...setup.scenario, electionTick: longEnough },
  });
};

/** The suffix of the ID of a search from {@link withZeroMessageDelay}. */
export const zeroDelaySuffix = "/instant";

/** Removes the delay from a scenario's searches. There are none if its other options are invalid without one. */
export const withZeroMessageDelay =
  (listSearches: SearchLister): SearchLister =>
  (request) => {
    const options = {
      ...omit(request.options, ["network", "maxEntries", "fairTimeouts"]),
      delay: "sync",
    } as const;
    try {
      return listSearches({ ...request, options }).map(({ name, ...search }) => {
        const where = `${name.where} with zero message delay`;
        return { ...search, name: { ...name, id: name.id + zeroDelaySuffix, where } };
      });
    } catch (error) {
      if (error instanceof UsageError) return [];
      throw error;
    }
  };

export const builtIn =
  (name: ScenarioName): SearchLister =>
  (request) =>
    belowTable(searchOf(buildAllowedSetup(request, { scenario: name })));

export const shortRejoinName = "rejoin-2-behind";

/**
 * The scenario rejoin, with the follower only 2 entries behind. A module may catch a follower up
 * one entry at a time, and in rejoin a write would wait for a thousand of them. So a modified
 * variant gets its result for EventuallyCommitted here.
 */
export const shortRejoin: SearchLister = (request) =>
  searchOf(buildAskedSetup(request, { scenario: shortRejoinName }));

/** The short rejoin, as a fallback that runs only if rejoin itself is not decided. */
export const shortRejoinFallback: SearchLister = (request) => {
  const [{ name }] = scenario(request) as [Search];
  return shortRejoin(request).map((search) => ({ ...search, unlessProved: name.id }));
};

// Proofs

export const proofIds = { anyState: "any-state", anyNetwork: "any-network" } as const;

/** Every state, under the largest delay that the proof of a stable leader covers. */
export const anyState: SearchLister = (request) => {
  const setup = buildSuiteSetup(request, { scenario: "rejoin" });
  const delay = Math.max(0, computeMaxProvedDelay(setup.scenario, 1));
  const searchConfig = overrideSearchConfig(setup.searchConfig, { delay });
  const name = { kind: "anyState", id: proofIds.anyState, where: "from any state" } as const;
  const scope = { kind: "anyState" } as const;
  return [{ name, scope, setup: { ...setup, searchConfig }, maxStates: usualMaxStates }];
};

/**
 * Any network, while the logs are short. Two entries expose the bug in Figure 8 of the Raft paper.
 *
 * @param maxStates - The size at which the proof gives up. With three members, etcd needs 379 states.
 */
export const anyNetwork =
  (maxStates?: number): SearchLister =>
  (request) => {
    const setup = selectAllowedSetup(request, (members) => buildEmptyCluster(request, { members }));
    const { maxEntries = setup.scenario.members < 7 ? 2 : 1, seed = 1 } = request.options;
    const electionTicks = selectElectionTicks(request, usualElectionTicks);
    // Give up at once for a module with a lease. Its counters multiply the proof's work, and the
    // proof would then be rejected for never running a read.
    const maxProofStates = maxStates && findTiming(request) ? 0 : maxStates;
    const size = { maxEntries, ...(maxProofStates !== undefined && { maxProofStates }) };
    const scope = { kind: "anyNetwork", ...size, electionTicks, seed, effort: 1 } as const;
    const name = { kind: "anyNetwork", id: proofIds.anyNetwork, where: "on any network" } as const;
    return [{ name, scope, setup }];
  };

// Random searches

interface Sample extends Pick<Sampling, "loadShare" | "handsOver"> {
  readonly steps: number;
  /**
   * Selects the stream of random numbers. Searches with different streams try different executions.
   */
  readonly stream: number;
  /**
   * The cluster sizes, of which each execution picks one at random. Repeat a size to make it more
   * likely.
   */
  readonly sizes?: readonly number[];
}

/** Random steps with every kind of fault and request, on any network. */
export const randomFaults =
  (sample: Sample): SearchLister =>
  (request) => {
    let setup = buildEmptyCluster(request);
    // A random search injects power losses only if their budget is not 0. It injects every other
    // fault regardless.
    if (mayLoseWrites(request.variant.rules)) {
      const budgets = { ...setup.scenario.budgets, powerLosses: 1 };
      setup = { ...setup, scenario: { ...setup.scenario, budgets } };
    }
    const scope = createSampleScope(request, sample, defaultSafetySteps);
    return [
      { name: nameSample(`random-faults/${sample.stream}`, "under random faults"), scope, setup },
    ];
  };

/** Even a correct lease fails on a frozen clock, so these steps keep the `timing` that a module declares. */
export const timedFaults =
  (sample: Sample): SearchLister =>
  (request) => {
    const timing = findTiming(request);
    if (timing === undefined) return [];
    const [{ scope, setup }] = randomFaults(sample)(request) as [Search];
    const electionTicks = selectElectionTicks(request, listTimedElectionTicks(request));
    return [
      {
        name: nameSample(`timed-faults/${sample.stream}`, "under random faults within its timing"),
        scope: { ...(scope as SampleScope), electionTicks, isTimed: true },
        setup: { ...setup, searchConfig: overrideSearchConfig(setup.searchConfig, timing) },
      },
    ];
  };

/** Random faults that then stop, after which the cluster must be able to recover. */
export const faultsThenRecovery =
  (sample: Sample): SearchLister =>
  (request) => {
    const scope = {
      ...createSampleScope(request, sample, defaultRecoverySteps),
      stopsFaults: true,
    } as const;
    return [
      {
        name: nameSample(`after-faults/${sample.stream}`, "after random faults"),
        scope,
        setup: buildEmptyCluster(request),
      },
    ];
  };

/**
 * Like {@link faultsThenRecovery}, in a cluster of one member. A module can tell that from a single
 * voter with other members around it. If that size is ruled out, the steps are spent on the usual
 * sizes.
 */
export const recoveryOfOne =
  (sample: Sample): SearchLister =>
  (request) => {
    const { variant, options } = request;
    const searches = faultsThenRecovery(sample)(request);
    if (options.members !== undefined || !allowsSize(variant, 1)) return searches;
    return searches.map(({ scope, ...search }) => ({
      ...search,
      scope: { ...(scope as SampleScope), sizes: [1] },
    }));
  };

/** One run of a built-in scenario, until the follower that it begins with has caught up. */
export const catchUpIn =
  (scenario: ScenarioName): SearchLister =>
  (request) => {
    const setup = buildAllowedSetup(request, { scenario });
    const where = `in one run of the scenario ${setup.scenario.name}`;
    return [runUntilCaughtUp(request, setup, { id: scenario, where })];
  };

/** One run from any initial state, until its lagging follower has caught up. */
export function runUntilCaughtUp(
  request: CheckRequest,
  setup: ModelSetup,
  { id, where }: Pick<SearchName, "id" | "where">,
): Search {
  const electionTicks = selectElectionTicks(request, [minStableElectionTick]);
  const scope = { kind: "catchUp", seed: request.options.seed ?? 1, electionTicks } as const;
  return { name: nameSample(`catch-up/${id}`, where), scope, setup: withAnyNetwork(setup) };
}

/** Small clusters in unusual initial states: the most promising ones, or all others. */
export const generatedStarts =
  (part: "first" | "rest", electionTick = minStableElectionTick): SearchLister =>
  (request) => {
    const { seed = 1 } = request.options;
    const sizes = selectSampledSizes(request, [3, 2, 4, 5]);
    const size = sizes.length === 1 && { members: sizes[0]! };
    const scope = { kind: "starts", ...size, part, seed, effort: 1 } as const;
    const setup = buildSuiteSetup(request, { electionTick });
    const where = "from generated initial states";
    return [
      { name: { kind: "randomStarts", id: `generated-starts/${part}`, where }, scope, setup },
    ];
  };

const nameSample = (id: string, where: string): SearchName => ({ kind: "randomFaults", id, where });

/** The distance between the seeds of two streams. */
const streamSpacing = 100_003;

/** Short timeouts allow more elections per step, and 10 ticks is etcd's default. */
const usualElectionTicks = [2, 2, 2, 2, 3, 4, 5, 10];

function createSampleScope(
  request: CheckRequest,
  { steps, stream, ...sample }: Sample,
  usualSteps: number,
): SampleScope {
  const { seed = 1 } = request.options;
  const preferredSizes = sample.sizes ?? [3, 3, 3, 4, 5, 5];
  // Include the timeouts of the timed search, which may reach code that the usual ones do not.
  const longer = difference(listTimedElectionTicks(request), usualElectionTicks);
  return {
    ...sample,
    kind: "sample",
    sizes: selectSampledSizes(request, preferredSizes),
    seed: (seed + streamSpacing * stream) % 2 ** 31,
    electionTicks: selectElectionTicks(request, [...usualElectionTicks, ...longer]),
    effort: steps / usualSteps,
  };
}

/**
 * Lists timeouts that are long enough for a module's lease. Skew and delay can each take twice
 * their bound off a lease, so a shorter timeout leaves none.
 */
function listTimedElectionTicks({ variant }: CheckRequest): number[] {
  const timing = findDeclaredTiming(variant.rules);
  if (timing === undefined) return [];
  const margin = 2 * (timing.skew + (timing.delay ?? 0));
  return [margin + 1, margin + 2, margin + 3, 2 * margin + 1, 10];
}

function selectElectionTicks(request: CheckRequest, usual: readonly number[]): readonly number[] {
  const { electionTick } = resolveTimers(request);
  return electionTick === undefined ? usual : [electionTick];
}

function findTiming({ variant }: CheckRequest): Pick<NetworkModel, "skew" | "delay"> | undefined {
  const timing = findDeclaredTiming(variant.rules);
  return timing && { skew: timing.skew, delay: timing.delay ?? "async" };
}

/** Returns the model in which random searches and proofs record their counterexamples. */
const buildEmptyCluster = (request: CheckRequest, defaults: ModelOptions = {}): ModelSetup =>
  withAnyNetwork(buildSuiteSetup(request, { ...defaults, scenario: "bootstrap" }));

/** Returns a model that can repeat any random execution. */
function withAnyNetwork(setup: ModelSetup): ModelSetup {
  const network = { delay: "async", skew: "async", order: "any" } as const;
  const searchConfig = overrideSearchConfig(setup.searchConfig, network);
  return { ...setup, searchConfig: withoutStateSpaceReductions(searchConfig) };
}

// Simulation

/**
 * A simulation stores each state of a member once. It needs a limit, because a cluster that never
 * settles keeps producing new ones.
 */
const maxSimulatedStates = 300_000;

/**
 * Simulates the user's scenario with random timeouts and latencies. `size` is the fraction of the
 * usual number of runs.
 */
export const simulation =
  (size: number): SearchLister =>
  (request) => [simulationOf(request, buildAskedSetup(request), size)];

export function simulationOf(request: CheckRequest, setup: ModelSetup, size: number): Search {
  const { latency: latencyMs = defaultLatencyMs, seed = 1, effort = 1 } = request.options;
  // In a default check, `--effort` goes only into the search for bugs, which many workers can
  // share.
  const isDefaultCheck = !isAboutOneScenario(request) && request.named.length === 0;
  const scope = {
    kind: "latency",
    latencyMs,
    seed,
    effort: isDefaultCheck ? size : size * effort,
  } as const;
  const where = `in a simulation of ${setup.scenario.name}`;
  const name = {
    kind: "simulation",
    id: "simulation",
    where,
    scenario: setup.scenario.name,
  } as const;
  const search = { name, scope, setup, maxStates: maxSimulatedStates };
  if (hasProbabilities(setup) && !asksForRequests(request)) return search;

  const reason = `the model has no probabilities for its faults, requests or network; ${adviseOnSimulation(request, setup)}`;
  return withSkipReason(search, "undecidable", reason);
}

/**
 * Simulates a modified variant and its base in the same cases, with the same random numbers. Most
 * differences between timers show only while messages are in flight, so a message takes a tenth of
 * etcd's timeout.
 */
export const againstBase: SearchLister = (request) => {
  const electionTick = Math.max(10, ...listTimedElectionTicks(request));
  const setup = buildEmptyCluster(request, { electionTick, heartbeatInterval: 100 });

  const { delay = Infinity } = findDeclaredTiming(request.variant.rules) ?? {};
  // Any latency can span one tick, so a module's bound of 0 can only be approached.
  const latencyTicks = Math.min(setup.scenario.electionTick / 10, Math.max(0.01, delay / 2));
  const {
    latency = Math.ceil(latencyTicks * setup.scenario.tickMs),
    seed = 1,
    effort = 1,
  } = request.options;
  const sizes = selectSampledSizes(request, [3, 2, 5, 4]);
  const scope = { kind: "againstBase", sizes, latencyMs: latency, seed, effort } as const;
  const name = {
    kind: "baseComparison",
    id: "base-comparison",
    where: "against its base",
  } as const;
  if (request.variant.base !== undefined) return [{ name, scope, setup }];

  const reason = `${request.variant.name} is a release, and only a module, a JSON variant or a mutant has a base`;
  return [withSkipReason({ name, scope, setup }, "undecidable", reason)];
};

function adviseOnSimulation(request: CheckRequest, setup: ModelSetup): string {
  if (asksForRequests(request)) return "leave out the requests";
  if (!hasFaults(setup) && (request.options.delay ?? "sync") !== "sync")
    return "use --latency instead of --delay";
  return 'TimeToStableLeader gives the worst case, a scenario file can give each fault a time in its "timeline", and a scenario can begin after the fault, as --scenario leader-down does';
}

const asksForRequests = ({ options }: CheckRequest): boolean =>
  listBudgets("request").some(({ name }) => options[name as keyof typeof options]);

/**
 * Tests whether a scenario can be simulated. A fault that may occur at any time has no probability,
 * so it cannot. Requests are no obstacle: a simulation simply makes none.
 */
function hasProbabilities(setup: ModelSetup): boolean {
  const zeroDelayConfig = overrideSearchConfig(defaultSearchConfig, { delay: "sync" });
  return !hasFaults(setup) && isJsonEqual(setup.searchConfig, zeroDelayConfig);
}

const hasFaults = ({ scenario }: ModelSetup): boolean =>
  listBudgets("fault", "repair").some(({ name }) => scenario.budgets[name]) ||
  scenario.unlimitedFaults === true ||
  scenario.steps !== undefined ||
  scenarioHasLateApplication(scenario);
