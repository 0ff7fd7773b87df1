/**
 * Decides whether a leader's stall can make any member time out, by searching a cluster of two.
 *
 * The exact search of five members with a timeout of 20 ticks does not finish, because it tries every
 * combination of the followers' timers and messages. But until the first timer expires, followers never
 * talk to each other. So it is enough to search the leader and one follower, which we call the *pair*.
 *
 * ## Soundness
 *
 * We require the built-in rules, no writes, and no fault except stalls of the leader. The followers must
 * start in the same state, each with the leader's whole log committed.
 *
 * Call a step *disruptive* if it changes a member's role or term, or makes it panic. Before the first such
 * step, the only messages are heartbeats and their responses, and:
 *
 * - What a follower does depends only on its own ticks, and on the heartbeats to it.
 * - A response changes only the leader's record of its sender. It triggers no append, because the sender
 *   has the whole log.
 * - The leader's tick sends each follower a heartbeat that depends only on its record of that follower.
 *   The one step that reads several records is the quorum check.
 *
 * Now take an execution of the whole cluster. Call a step *suspicious* if it is disruptive, or if it is a
 * quorum check at which some follower is not marked as active. Suppose that there is one, and let F be the
 * follower that the first one concerns. A leader can fail its quorum check only if it finds an inactive
 * follower, so F exists. Delete the steps of all other followers, and the deliveries of their responses.
 * By the three facts above, the remaining steps up to the suspicious one have the same effects in the pair.
 * They also keep its bounds, because removing members cannot increase a message's delay, the skew between
 * two clocks, or the number of messages in flight. In the pair, the last step is disruptive: F takes the
 * same step, or else the leader lacks its quorum of two.
 *
 * So if the pair has no disruptive step, then neither has the cluster, and its leader never changes.
 *
 * The converse needs no argument. If the pair has a disruptive step, counterexample.ts tries to repeat it
 * in the whole cluster, and the judge confirms the result like any other trace.
 */

import { isEqual, omit } from "es-toolkit";

import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { clusterStateKey, createUnreducedCluster } from "#model/cluster/cluster.ts";
import { listUncoveredFeatures, type Feature } from "#model/cluster/features.ts";
import { listEnabledSteps } from "#model/cluster/path.ts";
import { listMemberSpecs } from "#model/cluster/scenarios/initial-state.ts";
import type { MemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { asNodeId, type NodeId } from "#model/raft/ids.ts";

/** The leader's number in the pair. The follower has the number 2. */
export const pairLeader = asNodeId(1);

interface PairResult {
  readonly states: number;
  /** The actions of a shortest execution that ends in a disruptive step, or null if there is none. */
  readonly disruption: readonly ClusterAction[] | null;
}

/**
 * Searches the pair of a model for which {@link findStallingLeader} has returned `leader`.
 *
 * @throws LimitReachedError or ProofFailure if the search is incomplete.
 */
export async function searchPair(
  setup: ModelSetup,
  leader: NodeId,
  limits: Limits,
): Promise<PairResult> {
  const pair = createPair(setup, leader);
  const cluster = createUnreducedCluster(pair);
  const properties = [createUndisturbedInvariant(pair.scenario.cluster![0]!.term)];
  const explored = await exploreStateSpace(cluster, { properties, limits });
  const { states, stopReason, violations } = explored;

  const [violation] = violations;
  if (violation) {
    const path = violation.path();
    const disruption = path.slice(1).map((state, i) => {
      const key = clusterStateKey(state);
      return listEnabledSteps(cluster, path[i]!).find(
        ({ after }) => clusterStateKey(after) === key,
      )!.action;
    });
    return { states, disruption };
  }

  if (stopReason !== null) throw new LimitReachedError(stopReason);
  const [shortfall] = explainIncompleteSearch(explored);
  if (shortfall !== undefined) throw new ProofFailure(describeReason(shortfall));
  return { states, disruption: null };
}

/** With `pauseTicks`, each of the `partitions` is a stall. */
const coveredFeatures: readonly Feature[] = ["pauseTicks", "partitions", "delay"];

/** Returns the leader if the soundness argument covers a model, and otherwise null. */
export function findStallingLeader(setup: ModelSetup): NodeId | null {
  if (listUncoveredFeatures(setup, coveredFeatures).length > 0) return null;

  const { members, budgets, pauseTicks, targets } = setup.scenario;
  const specs = listMemberSpecs(resolveSetupRules(setup), setup.scenario);
  const leader = asNodeId(specs.findIndex(({ role }) => role === "leader") + 1);
  if (members < 3 || leader === 0) return null;

  const onlyLeaderStalls = pauseTicks !== undefined && isEqual(targets, [leader]);
  if (budgets.partitions > 0 && !onlyLeaderStalls) return null;
  return isHealthy(specs, leader) ? leader : null;
}

/** Tests whether all members run, and agree with the leader on the term and on a fully committed log. */
function isHealthy(specs: readonly MemberSpec[], leader: NodeId): boolean {
  // A vote matters only in an election.
  const simplify = (spec: object) => omit(spec as Record<string, unknown>, ["name", "id", "vote"]);
  const leaderSpec = specs[leader - 1]!;
  const { condition, lead, term, commit, log } = leaderSpec;
  const expectedFollower = simplify({ ...leaderSpec, role: "follower" });
  return (
    condition === "up" &&
    lead === leader &&
    isEqual(log.at(-1), { term, last: commit }) &&
    specs.every((spec) => spec === leaderSpec || isEqual(simplify(spec), expectedFollower))
  );
}

function createPair(setup: ModelSetup, leader: NodeId): ModelSetup {
  const { variant, scenario, searchConfig } = setup;
  const spec = listMemberSpecs(resolveSetupRules(setup), scenario)[leader - 1]!;
  const shared = { ...spec, vote: pairLeader, lead: pairLeader };
  const cluster = [
    { ...shared, name: "leader" },
    { ...shared, name: "follower", role: "follower" as const },
  ];
  return {
    variant,
    scenario: { ...scenario, members: 2, cluster, targets: [pairLeader] },
    searchConfig: withoutStateSpaceReductions(searchConfig),
  };
}

const createUndisturbedInvariant = (initialTerm: number): ClusterInvariant => ({
  kind: "user",
  name: "Undisturbed",
  description: "Both members keep running, and keep their role and term.",
  source: "the soundness argument of this file",
  checkState({ localStates }) {
    const isUndisturbed = localStates.every(
      ({ id, up, role, term }) =>
        up && term === initialTerm && role === (id === pairLeader ? "leader" : "follower"),
    );
    return isUndisturbed ? null : "a member has changed its role or term";
  },
  checkTransition: null,
  relevant: () => true,
});
