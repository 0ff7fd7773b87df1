/**
 * The untimed model: a cluster without tick counters, on a synchronous FIFO network.
 *
 * The exact search tells apart a follower that has waited for 3 ticks from one that has waited for
 * 4, and so needs millions of states for five members. Little depends on that number. A follower
 * that has just heard from its leader cannot time out, and one that has not will do so sooner or
 * later. This model keeps only that distinction, so its size does not depend on the timeout.
 *
 * ## Soundness
 *
 * Every execution of the exact model has a counterpart here, with the same campaigns, elections and
 * step-downs. So what holds here holds there. The reverse is false: this model lets three followers
 * time out in any order, even if their real timers allow only one. Each part of the argument is in
 * the file that relies on it:
 *
 * | File             | What it leaves out                                                |
 * | ---------------- | ----------------------------------------------------------------- |
 * | silence.ts       | The values of timers                                              |
 * | forget.ts        | Responses and votes that nothing will read again                  |
 * | writes.ts        | Forwarded writes, and writes during a pre-vote that must fail     |
 * | partial-order.ts | Orders of deliveries that lead to the same state                  |
 * | renumber.ts      | The absolute values of terms and indexes                          |
 * | symmetry.ts      | Which member has which ID                                         |
 *
 * These arguments assume some things about the rules, such as that a member only replies to a
 * request. step-assumptions.ts and module.ts check them on each step, and give up if one is false.
 * What no single step can show is assumed only of the built-in rules, and never of a user's module.
 */

import { featureGroups, type Feature } from "#model/cluster/features.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { forgetPast } from "./forget.ts";
import { listForcedDeliveries, listNecessaryEdges } from "./partial-order.ts";
import type { Renumberer } from "./renumber.ts";
import { chooseTickLimit, type UntimedCluster } from "./silence.ts";
import type { UntimedEdge, UntimedMember, UntimedState } from "./state.ts";
import { assertTimerInRange } from "./step-assumptions.ts";
import type { UntimedSteps } from "./steps.ts";
import { classifyAdvance } from "./transitions.ts";

/**
 * The model features that the argument covers. The last two are harmless, because those budgets have no
 * effect without reads and free timers.
 */
export const untimedFeatures: readonly Feature[] = [
  ...featureGroups.memberFaults,
  // The proof injects faults into leaders too, which only adds executions.
  "sparesLeaders",
  "proposals",
  "loss",
  "module",
  "memberOverrides",
  "staleProgress",
  "inconsistentStart",
  "readRetries",
  "expiries",
];

/**
 * Limits how many steps `#extend` merges into one edge. Any limit is sound.
 *
 * An exchange of messages need not end: a follower that has committed more than its leader may reply to
 * every append with an index that causes another. With a limit, that becomes a cycle of stored states,
 * in which fairness.ts detects that time stops.
 */
const maxStepsPerEdge = 100;

/** The transition relation. Its constructor and methods may throw `ProofFailure`. */
export class UntimedModel {
  readonly initial: UntimedState;
  readonly #cluster: UntimedCluster;

  /**
   * @param renumber - Normalizes terms and indexes. Null if they keep their true values.
   * @param omitsForwarding - Whether only leaders get writes. `mayOmitForwarding` says if that is
   *   sound.
   */
  constructor(
    setup: ModelSetup,
    exact: ClusterTransitionSystem,
    steps: UntimedSteps,
    private readonly renumber: Renumberer | null = null,
    omitsForwarding = false,
  ) {
    const { memberRules } = exact;
    const tickLimit = chooseTickLimit(setup, memberRules);
    this.#cluster = { memberRules, steps, tickLimit, omitsForwarding };
    this.initial = createInitialState(this.#cluster, setup, exact);
  }

  /** Lists the edges from a state. One edge may consist of several steps. */
  listEdges(state: UntimedState): UntimedEdge[] {
    const edges = this.#renumberTargets(listNecessaryEdges(this.#cluster, state));
    return edges.map((edge) => this.#extend(edge));
  }

  /**
   * Continues an edge for as long as only one step can follow, so that the states in between need
   * not be stored. Most of a round of heartbeats thus becomes a single edge.
   */
  #extend(first: UntimedEdge): UntimedEdge {
    let edge = first;
    for (let steps = 1; steps < maxStepsPerEdge; steps += 1) {
      const next = this.#findForcedEdge(edge.target);
      // Each label is one bit, so an edge with two campaigns would count as having one. End the edge
      // before the second.
      if (next === null || (next.edgeLabels & edge.edgeLabels) !== 0) break;
      edge = {
        target: next.target,
        edgeLabels: edge.edgeLabels | next.edgeLabels,
        resets: edge.resets | next.resets,
      };
    }
    return edge;
  }

  #findForcedEdge(state: UntimedState): UntimedEdge | null {
    const deliveries = listForcedDeliveries(this.#cluster, state);
    if (deliveries === null) return null;
    const edges = this.#renumberTargets(deliveries);
    return edges.length === 1 ? edges[0]! : null;
  }

  #renumberTargets(edges: UntimedEdge[]): UntimedEdge[] {
    if (this.renumber === null) return edges;
    const renumbered: UntimedEdge[] = [];
    for (const { target, edgeLabels, resets } of edges) {
      for (const form of this.renumber(target))
        renumbered.push({ target: form, edgeLabels, resets });
    }
    return renumbered;
  }
}

function createInitialState(
  cluster: UntimedCluster,
  { scenario }: ModelSetup,
  exact: ClusterTransitionSystem,
): UntimedState {
  const [{ localStates, shared }] = exact.initial;
  for (const [i, { node, up }] of localStates.entries()) {
    if (up) assertTimerInRange(node, cluster.memberRules[i]!);
  }

  const members = localStates.map(({ node, up, isolated, pendingAdvanceTicks }): UntimedMember => {
    const isTimerAtZero = node.electionElapsed === 0;
    return {
      node: cluster.steps.interner.internNode(node),
      up,
      isolated,
      isTarget: scenario.targets.includes(node.id),
      ticksSinceReset: isTimerAtZero ? 0 : cluster.tickLimit,
      isLeaseExpired: false,
      advance: pendingAdvanceTicks > 0 ? classifyAdvance(isolated, isTimerAtZero) : "none",
    };
  });
  return forgetPast(cluster, { members, messages: [], budget: shared.remainingBudget });
}
