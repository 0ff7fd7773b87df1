/** What a reduced search can have in common with the unreduced one. comparisons.test.ts says where it must. */

import { memoize, range, uniq } from "es-toolkit";
import { expect } from "vitest";

import { concretizePath } from "#checker/core/exhaustive/traces/concretize.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { viewMembershipAt } from "#checker/core/properties/membership.ts";
import { progressProperties } from "#checker/core/properties/progress-properties.ts";
import { findInvariant, safetyProperties } from "#checker/core/properties/properties.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import { permuteEnvironment } from "#model/cluster/environment.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member, ObservableMemberState } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm } from "#model/raft/log.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { createMemberRelabeler } from "#model/reductions/relabel.ts";
import { computeSymmetryClasses, listSymmetryPermutations } from "#model/reductions/symmetry.ts";
import { canonicalizeState, computeSuccessors } from "#model/system/successors.ts";
import {
  analyzeProgressVerdicts,
  exploreWithTestDefaults,
} from "#test/checker/core/explore/search-helpers.ts";
import { countBisimulationClasses } from "./bisimulation.ts";

export interface Model extends ModelSetup {
  readonly stepNode?: Parameters<typeof createReducedCluster>[1];
  /** Options of the explorer, for a model that is not searched to its end. */
  readonly options?: {
    readonly properties: readonly ClusterInvariant[];
    readonly exploresAll?: boolean;
    readonly limits?: { readonly maxStates: number };
  };
}

const forbid = (
  name: string,
  isForbidden: (members: readonly ObservableMemberState[]) => boolean,
): ClusterInvariant => ({
  kind: "user",
  name,
  description: "",
  source: "",
  checkState: ({ localStates }) => (isForbidden(localStates) ? name : null),
  checkTransition: null,
  relevant: () => true,
});

/** Most models violate some of these, so there is something to compare even if the protocol is safe. */
const invariants = [
  ...safetyProperties,
  ...["ElectionRounds:0", "ElectionRounds:1", "StepDowns:0"].map((name) => findInvariant(name)!),
  forbid("two leaders", (members) => members.filter(({ role }) => role === "leader").length > 1),
  forbid("no leader", (members) => members.every(({ role }) => role !== "leader")),
  forbid("a candidate", (members) => members.some(({ role }) => role === "candidate")),
  forbid("one term", (members) => new Set(members.map(({ term }) => term)).size === 1),
  forbid("three terms", (members) => new Set(members.map(({ term }) => term)).size === 3),
];

export type Search = Awaited<ReturnType<typeof exploreModel>>;

/** Searches a model for all that `names` need. With `maxStates`, it may return only the first levels. */
export async function search(
  model: Model,
  names: readonly Preserved[],
  maxStates = Infinity,
): Promise<Search> {
  const checksInvariants = names.includes("violations") || names.includes("depths of violations");
  const found = await exploreModel(model, checksInvariants ? invariants : [], maxStates);
  // A search that hits this bound no longer claims to be exact (canonical.ts), so we stop before that.
  if (found.boundHits["largeGap"] && maxStates > 1 && maxStates < Infinity)
    return search(model, names, Math.floor(0.8 * Math.min(maxStates, found.states)));
  return found;
}

async function exploreModel(
  model: Model,
  properties: readonly ClusterInvariant[],
  maxStates: number,
) {
  const cluster = createReducedCluster(model, model.stepNode);
  const options = { properties, limits: { maxStates }, keepsGraph: true, ...model.options };
  const result = await exploreWithTestDefaults(cluster, options);
  const isComplete = result.frontier === 0 && result.stopReason === null;
  return {
    ...result,
    model,
    cluster,
    isExact: isComplete && !result.boundHits["capacity"],
    /** All states up to this depth were found. */
    completeDepth: isComplete ? Infinity : result.depth - 1,
    violationDepths: result.violations.map((violation) => violation?.depth ?? Infinity),
    lastKey: clusterStateKey(result.stateAt(result.states - 1)),
  };
}

interface Preservation {
  /** Whether it can be compared only if both searches have reached their end. */
  readonly needsWholeGraph: boolean;
  /** Returns how many things the unreduced search has found that a wrong reduction could lose. */
  readonly assert: (reduced: Search, full: Search) => number;
}

/** Requires both searches to give the same list. */
const sameList = (list: (found: Search) => readonly unknown[]): Preservation => ({
  needsWholeGraph: true,
  assert(reduced, full) {
    const expected = list(full);
    expect(list(reduced)).toStrictEqual(expected);
    return expected.length;
  },
});

export const preserved = {
  /** Their depths may differ, because an ample delivery is taken even if it is irrelevant. */
  violations: {
    needsWholeGraph: true,
    assert({ violationDepths: depths }, { violationDepths: least }) {
      expect(depths.map(Number.isFinite)).toEqual(least.map(Number.isFinite));
      return least.filter(Number.isFinite).length;
    },
  },
  "depths of violations": {
    needsWholeGraph: false,
    assert(reduced, full) {
      const maxDepth = Math.min(reduced.completeDepth, full.completeDepth);
      const isKnown = (i: number) =>
        [reduced, full].every(({ violations }) => violations[i]) ||
        [reduced, full].some(({ violationDepths }) => violationDepths[i]! <= maxDepth);
      const listKnown = ({ violationDepths }: Search) =>
        violationDepths.filter((_, i) => isKnown(i));
      expect(listKnown(reduced)).toEqual(listKnown(full));
      return listKnown(full).filter(Number.isFinite).length;
    },
  },
  "depths of states": {
    needsWholeGraph: false,
    assert: (reduced, full) =>
      assertSameDepths(reduced, full, (state) =>
        clusterStateKey(canonicalizeState(reduced.cluster, state)),
      ),
  },
  /** The orbit of a state is the set of all its permutations. */
  "depths of orbits": {
    needsWholeGraph: false,
    assert(reduced, full) {
      const orbitOf = createOrbitKeyFunction(full);
      for (const id of [reduced.states - 1, Math.floor((reduced.states - 1) / 2)]) {
        const path = concretizePath(reduced.cluster, reduced.pathTo(id).slice(1));
        const concrete = path?.steps.at(-1)?.after ?? reduced.cluster.initial[0];
        expect(orbitOf(canonicalizeState(full.cluster, concrete))).toBe(
          orbitOf(reduced.stateAt(id)),
        );
      }
      const orbits = assertSameDepths(reduced, full, orbitOf);
      return reduced.lastKey === full.lastKey ? 0 : orbits;
    },
  },
  progress: sameList((found) => analyzeProgressVerdicts(found)),
  "eventual states": sameList((found) =>
    analyzeProgressVerdicts(found, ...progressProperties.map(({ name }) => name)),
  ),
  "bisimulation classes": sameList((found) => [countBisimulationClasses(found)]),
  /**
   * Verdicts are not enough. A correct release holds with and without a reduction, even if that drops
   * every step in which a leader serves a read and also sends.
   */
  "kinds of step": sameList(listKindsOfStep),
  "roles and memberships": sameList((found) => {
    const describe = memoize(({ up, node: { role, log, commit } }: Member) =>
      JSON.stringify([up, role, viewMembershipAt(log, commit), viewMembershipAt(log, Infinity)]),
    );
    return describeStates(found, (members) => members.map((each) => describe(each)).join());
  }),
  /** The abstraction for safety may add states, and skips some once a leader is stable. */
  "leaderless states": {
    needsWholeGraph: true,
    assert(reduced, full) {
      const expected = describeStates(full, describeIfLeaderless);
      expect(describeStates(reduced, describeIfLeaderless)).toEqual(
        expect.arrayContaining(expected),
      );
      return expected.length;
    },
  },
} satisfies Record<string, Preservation>;

export type Preserved = keyof typeof preserved;

type KeyFunction = (state: ClusterState) => string;

/** Asserts that both searches find each key at the same least depth, and returns the number of keys. */
function assertSameDepths(reduced: Search, full: Search, keyOf: KeyFunction): number {
  const maxDepth = Math.min(reduced.completeDepth, full.completeDepth);
  const [actual, expected] = [reduced, full].map(({ states, stateAt, pathTo }) => {
    const depths = new Map<string, number>();
    // States are numbered by depth.
    for (let id = 0; id < states; id += 1) {
      const depth = pathTo(id).length - 1;
      if (depth > maxDepth) break;
      const key = keyOf(stateAt(id));
      if (!depths.has(key)) depths.set(key, depth);
    }
    return depths;
  }) as [Map<string, number>, Map<string, number>];
  const keys = [...actual.keys(), ...expected.keys()];
  expect(keys.filter((key) => actual.get(key) !== expected.get(key))).toEqual([]);
  return expected.size;
}

/** Returns a function that maps all permutations of a state to the same key. */
function createOrbitKeyFunction({ cluster, model }: Search): KeyFunction {
  const size = cluster.members.length;
  const classes = computeSymmetryClasses(size, model.scenario);
  const keyFunctions = [range(size), ...listSymmetryPermutations(size, classes)].map((to) => {
    const permute = createMemberRelabeler({ permutation: to }, model.searchConfig);
    const keyOf = memoize((member: Member) => cluster.localStateKey(permute(member)));
    return ({ localStates, shared }: ClusterState) => {
      const members = localStates.map((_, i) => keyOf(localStates[to.indexOf(i)]!));
      return [...members, cluster.sharedKey(permuteEnvironment(shared, to))].join("|");
    };
  });
  return (state) => keyFunctions.map((keyOf) => keyOf(state)).sort()[0]!;
}

function describeStates(
  { states, stateAt }: Search,
  describe: (members: readonly Member[]) => string | null,
): string[] {
  const descriptions = uniq(range(states).map((id) => describe(stateAt(id).localStates)));
  return descriptions.filter((each) => each !== null).sort();
}

/**
 * If the highest term has no leader, summarizes the roles and the relative order of terms and logs. The
 * summary does not change if members are permuted, or if terms and indexes are renumbered.
 */
function describeIfLeaderless(members: readonly Member[]): string | null {
  const nodes = members.map(({ node }) => node);
  const terms = uniq(nodes.map(({ term }) => term));
  if (nodes.some(({ role, term }) => role === "leader" && term === Math.max(...terms))) return null;

  const positions = uniq(nodes.flatMap(({ commit, log }) => [commit, lastIndex(log)]));
  const rank = (value: number, all: readonly number[]) => all.filter((each) => each < value).length;
  const summaries = nodes.map(({ role, term, commit, log }) => [
    role === "preCandidate" ? "follower" : role,
    rank(term, terms),
    rank(commit, positions),
    rank(lastIndex(log), positions),
    nodes.filter((other) => !isLogAtLeastAsUpToDate(log, lastTerm(other.log), lastIndex(other.log)))
      .length,
  ]);
  return summaries.map(String).sort().join(" ");
}

/** Lists the kinds of step that a search takes, and that a property could notice. */
function listKindsOfStep({ cluster, states, stateAt }: Search): string[] {
  const kinds = new Set<string | null>([null]);
  const listPossible = memoize((member: Member) =>
    cluster
      .transitions(member.node.id - 1, member)
      .transitions.map((step) => describeStep(member, step)),
  );
  for (let id = 0; id < states; id += 1) {
    const state = stateAt(id);
    const mayShowMore = state.localStates.some((member) =>
      listPossible(member).some((kind) => !kinds.has(kind)),
    );
    if (!mayShowMore || hasServedAllReads(state)) continue;
    for (const { processIndex, transition } of listSearchedSteps(cluster, state))
      kinds.add(describeStep(state.localStates[processIndex]!, transition));
  }
  return [...kinds].filter((kind) => kind !== null).sort();
}

/** Describes a step without its numbers and IDs. Returns null if no property could notice it. */
function describeStep({ node: before }: Member, step: ModelMemberTransition): string | null {
  const after = step.localState.node;
  const effects = [
    after.role !== before.role && `becomes ${after.role}`,
    after.term !== before.term && "raises its term",
    after.vote !== before.vote && "changes its vote",
    step.readStates !== undefined && "serves a read",
  ].filter(Boolean);
  if (effects.length === 0) return null;

  const input = step.action.kind === "deliver" ? step.action.message.type : step.kind;
  const sent = uniq(step.sent.map(({ type }) => type));
  return `on ${input}, a ${before.role} ${effects.join(", ")} and sends [${sent.join()}]`;
}

/** Lists the steps that a search takes from a state: an ample one if there is any, and otherwise all. */
function listSearchedSteps(cluster: ClusterTransitionSystem, state: ClusterState) {
  const { steps } = computeSuccessors(cluster, state);
  for (const [processIndex, member] of state.localStates.entries()) {
    const { transitions, ample } = cluster.transitions(processIndex, member);
    if (ample === null) continue;
    const action = JSON.stringify(transitions[ample]!.action);
    const chosen = steps.filter(({ transition }) => JSON.stringify(transition.action) === action);
    if (chosen.length > 0) return chosen;
  }
  return steps;
}

/** Once every read has been served, no step matters to LinearizableReads. */
const hasServedAllReads = ({ shared, localStates }: ClusterState): boolean =>
  shared.remainingBudget.reads === 0 &&
  localStates.some(({ serverReads }) => serverReads?.waiting.length === 0);
