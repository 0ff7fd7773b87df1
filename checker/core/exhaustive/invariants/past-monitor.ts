/**
 * Watches the steps of a search, to tell whether an invariant that holds in every state also holds for
 * whole histories. For example, does "no state has two leaders of one term" imply that no term ever
 * has two? If so, history-search.ts can skip its much larger search.
 *
 * Either of two arguments is enough. The usual one is Raft's own proof: if every step obeys the rules
 * of step-rules.ts, no history can violate the invariants. That proof needs a consistent initial state
 * and unchanged majorities, so it fails if, say, the membership changes. For such scenarios there is
 * the argument of term-order.ts.
 */

import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { Member } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ClusterTransitionSystem, EnabledMemberTransitions } from "#model/cluster/system.ts";
import type { NodeState } from "#model/raft/node.ts";
import { OwnVoteMonitor } from "./own-votes.ts";
import { StepRuleMonitor } from "./step-rules.ts";
import { followFromTermOrder, assumptionsOfTermOrder, TermOrderMonitor } from "./term-order.ts";

export class PastMonitor {
  /** The cluster to search. It has the same steps as the original, and shows each of them to this monitor. */
  readonly cluster: ClusterTransitionSystem;
  readonly ownVotes = new OwnVoteMonitor();
  readonly #stepRules: StepRuleMonitor;
  readonly #termOrder: TermOrderMonitor;

  constructor(
    original: ClusterTransitionSystem,
    scenario: Scenario,
    properties: readonly ClusterInvariant[],
  ) {
    const nodes = original.initial[0].localStates.map(({ node }) => node);
    this.#stepRules = new StepRuleMonitor(scenario, nodes);
    this.#termOrder = new TermOrderMonitor(original);

    const transitions: typeof original.transitions = (processIndex, member) =>
      this.#watch(member, original.transitions(processIndex, member));
    const hasHistory = properties.some(({ history }) => history !== undefined);
    this.cluster = hasHistory ? { ...original, transitions } : original;
  }

  /** Says why the states so far do not imply an invariant for histories, or returns null if they do. */
  explainDoubt(invariant: ClusterInvariant, explored: ClusterSearchResult): string | null {
    const doubt = this.#stepRules.explainDoubt(invariant);
    if (doubt === null) return null;

    const followsFromOrder =
      followFromTermOrder.includes(invariant) &&
      this.#stepRules.findBroken(assumptionsOfTermOrder) === undefined &&
      this.#termOrder.isInOrder(explored);
    return followsFromOrder ? null : doubt;
  }

  #watch(member: Member, enabled: EnabledMemberTransitions): EnabledMemberTransitions {
    // A crashed node may still carry its old role, for a module's restart code to read. It no longer
    // leads.
    const before: NodeState = member.up ? member.node : { ...member.node, role: "follower" };
    for (const { action, localState, sent } of enabled.transitions) {
      const received = "message" in action ? action.message : undefined;
      const step = { before, received, after: localState.node, sent };
      this.#stepRules.check(step);
      this.ownVotes.check(step);
      this.#termOrder.note(member, step);
    }
    return enabled;
  }
}
