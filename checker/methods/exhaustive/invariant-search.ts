/** Decides invariants by the exact search of a scenario, and records their counterexamples. */

import { basename } from "node:path";

import { partition } from "es-toolkit";

import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import type { ClusterEnvironment } from "../../../model/cluster/environment.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { stepNode } from "../../../model/raft/step.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { recordTrace } from "../../../traces/format/record.ts";
import { explainIncompleteSearch, withinCampaignBound } from "./incompleteness.ts";
import { exploreStateSpace, type InvariantViolation } from "../../explore/explore.ts";
import type { Limits } from "../../explore/limits.ts";
import { findViolations } from "../../judge/invariants.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { isUserProperty, withFullStateObservation } from "../../properties/user-property.ts";
import {
  concretizePath,
  createUnreducedStateMachine,
  describeStepViolation,
} from "./concretize.ts";
import { orderDeliveries } from "./delivery-order.ts";
import { markDifferencesOnPath } from "../../variants/differences.ts";
import { loadVariantSteps } from "../../variants/load.ts";
import { labelSearch, toMethodSearch, type FinishedSearch } from "./finished-search.ts";
import { searchWithModuleSafeguards } from "./module-safeguards.ts";
import {
  selectProperties,
  type Finding,
  type Method,
  type MethodOutcome,
  type Announce,
} from "../method.ts";
import {
  withInvariantReductions,
  withoutAbstraction,
  withoutPartialOrder,
  withoutTermNormalization,
} from "./reductions.ts";

export const invariantSearch: Method<ClusterInvariant> = {
  name: "exact-invariants",
  kind: "exhaustive",
  scopes: ["scenario"],

  // Each kind of invariant allows different reductions. A counter multiplies the number of states,
  // so each invariant that needs one is checked in a separate search.
  plan: (task) => [
    selectProperties(task, "safety"),
    selectProperties(task, "reads"),
    ...selectProperties(task, "counter").map((invariant) => [invariant]),
    selectProperties(task, "user"),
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

/** The state limit of a search with a doubled bound, unless the user sets one. It takes seconds. */
const maxStatesAfterDoubling = 150_000;

/**
 * Checks a user's invariants for any number of campaigns. They can read the terms, so a livelock has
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
  const [violated, open] = partition(outcome.findings, ({ violation }) => violation !== null);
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
    if (next && (next.incompleteBecause.length === 0 || next.searchedCampaigns !== undefined))
      return next;
    if (finding.incompleteBecause.length > 0) return finding;
    const gap = `no violation within ${bound} campaigns, but more are possible`;
    return { ...finding, incompleteBecause: [gap], searchedCampaigns: bound };
  });
  return { findings: [...violated, ...findings], searches: (larger ?? outcome).searches };
}

/** Checks invariants in one search, with the reductions that `setup` enables. */
export async function searchInvariants(
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
  limits: Limits,
  announce?: Announce,
): Promise<MethodOutcome> {
  const cluster = createClusterForProperties(setup, properties);
  const unannounced: number[] = [];
  function announceViolation(i: number, explored: FinishedSearch["explored"]): void {
    const [property, violation] = [properties[i]!, explored.violations[i]!];
    const trace = recordCounterexample({ setup, explored, violation }, property);
    if (trace === null) return;
    announce?.([
      { property, violation: trace.reason, incompleteBecause: [], vacuity: null, trace },
    ]);
    limits.progress.print(
      `${labelSearch(setup)}: ${property.name} is violated. Still searching; press Ctrl-C to stop and print the report.`,
    );
  }
  const explored = await exploreStateSpace(
    { ...cluster, ...orderDeliveries(setup, cluster) },
    {
      properties,
      keepsGraph: false,
      exploresAll: false,
      limits,
      onViolation: (i) => unannounced.push(i),
      isDecided: (_states, snapshot) => {
        for (const i of unannounced.splice(0)) announceViolation(i, snapshot());
        return false;
      },
    },
  );
  const search = { setup, cluster, explored };
  const counterexamples = await findShortestViolations(search, properties, limits);
  const findings: Finding[] = [];
  for (const [i, property] of properties.entries()) {
    const counterexample = counterexamples[i] ?? null;
    if (counterexample === null) {
      findings.push(describeAbsenceOfViolation(search, property, explored.relevant[i]!));
      continue;
    }
    const trace = recordCounterexample(counterexample, property);
    if (trace === null) {
      const searchConfig = withoutAbstraction(withoutTermNormalization(setup.searchConfig));
      return await searchInvariants({ ...setup, searchConfig }, properties, limits, announce);
    }
    const notes = counterexample.isShortest ? [] : [notShortestNote];
    findings.push({
      property,
      violation: trace.reason,
      incompleteBecause: [],
      vacuity: null,
      trace,
      notes,
    });
  }
  return { findings, searches: [toMethodSearch(search)] };
}

function createClusterForProperties(
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
  step?: typeof stepNode,
): ClusterTransitionSystem {
  const cluster = createCluster(setup, step);
  return properties.some(isUserProperty) ? withFullStateObservation(cluster) : cluster;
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
  const incompleteBecause = explainIncompleteSearch(
    isUserProperty(property) ? withinCampaignBound(explored) : explored,
  );
  const notes: string[] = [];
  if (setup.searchConfig.network.timers === "free") {
    // For reads and a user's invariant, the limit on timer expirations is part of the scope. For any
    // other property, it truncates the search.
    const { expiries, heartbeats = 0 } = setup.scenario.budgets;
    (property.kind === "reads" || property.kind === "user" ? notes : incompleteBecause).push(
      `this result covers only executions within the limits --expiries ${expiries} and --heartbeats ${heartbeats}. ` +
        "A search with --network sync or --delay N does not limit timeouts or heartbeats, so it may find violations beyond these limits",
    );
  }
  let vacuity: string | null = null;
  if (explored.transitions === 0) vacuity = "no member ever takes a step";
  else if (relevantStates === 0)
    vacuity =
      property.kind === "reads"
        ? "no read can coincide with a change of term"
        : "no reachable state exercises the property";
  return { property, violation: null, incompleteBecause, vacuity, notes };
}

const notShortestNote =
  "a shorter counterexample may exist. Use --no-reduction partial-order to find the shortest one, at the cost of a longer search";

/** A violation, and the search that found it. */
interface Counterexample extends FinishedSearch {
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
  search: FinishedSearch,
  properties: readonly ClusterInvariant[],
  limits: Limits,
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
  const unreducedSetup: ModelSetup = {
    ...setup,
    searchConfig: withoutPartialOrder(setup.searchConfig),
  };
  const cluster = createClusterForProperties(unreducedSetup, properties);
  const unreduced = await exploreStateSpace(cluster, {
    properties: shortenable,
    keepsGraph: false,
    exploresAll: false,
    limits: limits.with({
      maxStates: Math.max(minUnreducedStates, unreducedStateFactor * explored.states),
    }),
  });
  return first.map((original, i) => {
    const violation = unreduced.violations[shortenable.indexOf(properties[i]!)] ?? null;
    if (original === null || violation === null) return original;
    if (violation.depth === original.violation.depth) return { ...original, isShortest: true };
    return { setup: unreducedSetup, cluster, explored: unreduced, violation, isShortest: true };
  });
}

/**
 * Records the trace of a violation. Returns null if the path exists only because term normalization
 * merged distinct states.
 */
function recordCounterexample(
  { setup, explored, violation }: Pick<Counterexample, "setup" | "explored" | "violation">,
  property: ClusterInvariant,
): Trace | null {
  const cluster = createClusterForProperties(setup, [property], stepNode);
  const path = concretizePath(
    cluster,
    violation.path().slice(1),
    (before, after) => describeStepViolation(cluster, property, before, after) !== null,
  );
  if (path === null) {
    const mayBeSpurious =
      setup.searchConfig.reductions.abstraction === "safety" ||
      (explored.boundHits["largeGap"] ?? 0) > 0;
    if (mayBeSpurious) return null;
    throw new Error(`${cluster.name}: cannot concretize the path that violates ${property.name}`);
  }
  const [found] = findViolations(cluster, path, [property]);
  if (found === undefined) throw new Error(`the concrete path does not violate ${property.name}`);
  const claim = isUserProperty(property)
    ? { ...found.claim, propertyFile: basename(property.origin) }
    : found.claim;
  const trace = recordTrace(
    { ...setup, claim, reason: found.reason },
    createUnreducedStateMachine(cluster),
    path.steps,
  );
  return markDifferencesOnPath(trace, cluster, path.steps, loadVariantSteps(setup.variant));
}
