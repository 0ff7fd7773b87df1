/**
 * Proves four invariants for whole histories, in scenarios where Raft's own proof (step-rules.ts) does
 * not apply.
 *
 * That proof counts majorities of the initial voters, so it fails after a membership change, for
 * example. This one counts no majorities. Instead it needs leaders and commits to come in the order of
 * their terms, as they mostly do on a synchronous network.
 *
 * ## Soundness
 *
 * Let M be the highest term of any entry in any log. It never decreases, since only a leader's entries
 * replace others. We test three conditions:
 *
 * 1. Every new leader has a term above M, and an entry of that term.
 * 2. Every new leader has all entries that some member has committed.
 * 3. An entry that no member has committed yet is committed only from the log of the leader of M.
 *
 * By 1, each election raises M to its own term, so no term has two leaders (ElectionSafety).
 * LogMatching then follows as in step-rules.ts. By 2 and 3, no leader lacks a committed entry
 * (LeaderCompleteness), so no other entry is ever committed in its place (StateMachineSafety).
 */

import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { History } from "#checker/core/properties/history.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import * as invariants from "#checker/core/properties/invariants.ts";
import { findMissingEntry } from "#checker/core/properties/log-comparison.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import * as rules from "./step-rules.ts";

export const followFromTermOrder: readonly ClusterInvariant[] = [
  invariants.electionSafetyInvariant,
  invariants.logMatchingInvariant,
  invariants.leaderCompletenessInvariant,
  invariants.stateMachineSafetyInvariant,
];

/** The rules for single steps on which the argument still rests. */
export const assumptionsOfTermOrder = [
  rules.keepsTerm,
  rules.copiesEntries,
  rules.dropsOnlyReplaced,
  rules.keepsCommitIndex,
];

/**
 * Tests the three conditions. They compare one member's step with the logs of all members, but a search
 * computes each step only once, from that member's state alone. So the monitor records the steps during
 * the search, and afterward tests each one in every cluster state in which it is enabled.
 */
export class TermOrderMonitor {
  /** For a member's state, the steps in which it is elected or advances its commit index. */
  readonly #advances = new WeakMap<Member, readonly rules.MonitoredStep[]>();

  constructor(private readonly cluster: ClusterTransitionSystem) {}

  note(member: Member, step: rules.MonitoredStep): void {
    if (rules.becomesLeader(step) || step.after.commit > step.before.commit)
      this.#advances.set(member, [...this.#listAdvances(member), step]);
  }

  /** Tests whether the three conditions hold throughout a search. */
  readonly isInOrder = memoizeByObject((explored: ClusterSearchResult): boolean => {
    if (!startsInOrder(this.cluster)) return false;
    const breaksOrder = explored.flagStatesByKey(
      (member) => this.#toKey(member),
      (members) => this.#canBreakOrder(members),
    );
    return !breaksOrder.includes(1);
  });

  #canBreakOrder(members: readonly Member[]): boolean {
    const nodes = members.map(({ node }) => node);
    const steps = members.flatMap((member) => this.#listAdvances(member));
    return steps.some((step) => !isStepInOrder(step, nodes));
  }

  /**
   * Returns a key for everything that the conditions read of a member. States with equal keys are
   * tested once.
   */
  #toKey(member: Member): string {
    const inSteps = this.#listAdvances(member).flatMap(({ before, after }) => [before, after]);
    const nodes = [member.node, ...inSteps];
    return JSON.stringify(nodes.map(({ term, role, commit, log }) => [term, role, commit, log]));
  }

  #listAdvances(member: Member): readonly rules.MonitoredStep[] {
    return this.#advances.get(member) ?? [];
  }
}

/** Tests an election or a commit against the nodes of the state in which it happens. */
function isStepInOrder(step: rules.MonitoredStep, nodes: readonly NodeState[]): boolean {
  const { term, log, commit } = step.after;
  const highestTerm = findHighestEntryTerm(nodes);
  const hasEntryOfOwnTerm = lastTerm(log) === term;

  // Conditions 1 and 2
  if (rules.becomesLeader(step))
    return term > highestTerm && hasEntryOfOwnTerm && hasAllCommitted(step.after, nodes);

  // Condition 3. Only the leader of a term creates its entries, so a log that ends in term M is a copy
  // of that leader's.
  const hasLogOfLatestLeader = term >= highestTerm && hasEntryOfOwnTerm;
  const hasCommittedAlready = (node: NodeState): boolean =>
    node.log.base.last <= commit &&
    commit <= node.commit &&
    findMissingEntry(node.log, log, commit) === null;
  return hasLogOfLatestLeader || nodes.some(hasCommittedAlready);
}

/** Returns M, the highest term of any entry in any log. */
const findHighestEntryTerm = (nodes: readonly NodeState[]): number =>
  Math.max(...nodes.map(({ log }) => lastTerm(log)));

const hasAllCommitted = ({ log }: NodeState, nodes: readonly NodeState[]): boolean =>
  nodes.every((node) => findMissingEntry(log, node.log, node.commit) === null);

/**
 * Tests the base case of the induction: steps that obey the conditions could have led to the initial
 * state.
 */
function startsInOrder(cluster: ClusterTransitionSystem): boolean {
  const [state] = cluster.initial;
  const localStates = state.localStates.map((member, i) => cluster.observe(i, member));
  const observed = { localStates, shared: cluster.observeShared(state.shared) };
  if (followFromTermOrder.some(({ checkState }) => checkState!(observed) !== null)) return false;

  const history = History.begin(followFromTermOrder, localStates, cluster.pastNodes);
  if (history.violations.size > 0) return false;

  const nodes = state.localStates.map(({ node }) => node);
  if (nodes.some(({ log, term }) => lastTerm(log) > term)) return false;
  return nodes.every((node) => node.role !== "leader" || couldHaveBeenElectedInOrder(node, nodes));
}

function couldHaveBeenElectedInOrder(leader: NodeState, nodes: readonly NodeState[]): boolean {
  const runs = nodes.flatMap(({ log }) => [log.base, ...log.runs]);
  const hasAllOfItsTerm =
    lastTerm(leader.log) === leader.term &&
    runs.every(({ term, last }) => term !== leader.term || last <= lastIndex(leader.log));
  // A later leader may since have committed entries that this one lacks.
  const isSuperseded = leader.term < findHighestEntryTerm(nodes);
  return hasAllOfItsTerm && (isSuperseded || hasAllCommitted(leader, nodes));
}
