/** Tests whether every fair execution of a model satisfies the assumptions in README.md. */

import { featureGroups, type Feature } from "../../../../model/cluster/features.ts";
import { getMaxMessageDelayTicks } from "../../../../model/cluster/config.ts";
import { toObservableEnvironmentState } from "../../../../model/cluster/environment.ts";
import { toObservableMemberState, type Member } from "../../../../model/cluster/member.ts";
import type { Scenario } from "../../../../model/cluster/scenarios.ts";
import { resolveSetupRules, type ModelSetup } from "../../../../model/cluster/setup.ts";
import { createInitialState } from "../../../../model/cluster/initial-state.ts";
import { noNode } from "../../../../model/raft/ids.ts";
import * as logs from "../../../../model/raft/log.ts";
import { quorumSize, type NodeState } from "../../../../model/raft/node.ts";
import { safetyProperties } from "../../../properties/properties.ts";
import { assertCovered, ProofFailure } from "../../method.ts";

/** Returns the largest delay with 2 × delay + 2 × skew < the election timeout. It may be negative. */
export const computeMaxCoveredDelay = (electionTick: number, skew: number): number =>
  Math.floor((electionTick - 1) / 2) - skew;

/** Budgets end lost and duplicated messages, pauses and requests, so the argument starts after them. */
const coveredFeatures: readonly Feature[] = [
  ...featureGroups.memberFaults,
  ...featureGroups.requests,
  "loss",
  "dup",
  "delay",
  "pauseTicks",
  "expiries",
];

/** @throws ProofFailure with the first assumption that the model may not satisfy. */
export function assertAnyStateProofApplies(setup: ModelSetup): void {
  assertCovered(setup, coveredFeatures);
  const { variant, scenario, searchConfig } = setup;
  if (!variant.rules.preVote) throw new ProofFailure("it needs PreVote");
  const delay = getMaxMessageDelayTicks(searchConfig.network)!;
  const skew = searchConfig.network.skew as number;
  if (delay > computeMaxCoveredDelay(scenario.electionTick, skew)) {
    throw new ProofFailure(
      `for this delay and skew, it needs --election-tick ${2 * (delay + skew) + 1} or more`,
    );
  }

  const rules = resolveSetupRules({ variant, scenario });
  const { localStates, shared } = createInitialState(rules, scenario, searchConfig);
  const observed = {
    localStates: localStates.map(toObservableMemberState),
    shared: toObservableEnvironmentState(shared),
  };
  if (!keepsMajority(localStates, scenario))
    throw new ProofFailure("the faults may leave no majority running and connected");
  const isSafe = safetyProperties.every(
    ({ checkState }) => (checkState?.(observed) ?? null) === null,
  );
  if (!isSafe || !staysSafe(localStates.map(({ node }) => node)))
    throw new ProofFailure("the initial state does not satisfy Raft's invariants");
}

/** Tests whether a majority remains even if no member restarts and no partition heals. */
function keepsMajority(members: readonly Member[], scenario: Scenario): boolean {
  const { budgets, targets, pauseTicks } = scenario;
  const present = members.filter(({ up, isolated }) => up && !isolated);
  const faults = budgets.crashes + (pauseTicks === undefined ? budgets.partitions : 0);
  const exposed = present.filter(({ node }) => targets.includes(node.id));
  return present.length - Math.min(faults, exposed.length) >= quorumSize(members.length);
}

/**
 * Tests the inductive invariants of Raft (Raft §5.4.3) that a hand-written state may lack although
 * it violates no safety property yet, as after the loss of a disk.
 */
export function staysSafe(nodes: readonly NodeState[]): boolean {
  const quorum = quorumSize(nodes.length);
  const leaders = nodes.filter(({ role }) => role === "leader");
  const lastTermOf = ({ log }: NodeState) => logs.lastTerm(log);
  const isUpToDate = (node: NodeState, term: number, index: number): boolean =>
    (lastTermOf(node) - term || logs.lastIndex(node.log) - index) >= 0;

  // No term that has had a leader can elect another.
  const latest = Math.max(...nodes.map(lastTermOf), ...leaders.map(({ term }) => term));
  const behind = nodes.filter(({ term }) => term < latest);
  const mayElectAgain = nodes.filter(
    (node) =>
      node.term < latest ||
      (node.term === latest &&
        lastTermOf(node) < latest &&
        (node.vote === noNode || behind.some(({ id }) => id === node.vote))),
  );
  if (behind.length > 0 && mayElectAgain.length >= quorum) return false;

  return nodes.every(({ term: ownTerm, log, commit }) => {
    const [endTerm, end] = [logs.lastTerm(log), logs.lastIndex(log)];
    const hasOwnEntries = (leader: NodeState): boolean =>
      leader.term !== endTerm || isUpToDate(leader, endTerm, end);
    // A quorum has the committed entry, and so does every member that is or can become leader.
    const term = logs.termAt(log, commit);
    const electable = nodes.filter((node) => isUpToDate(node, term, commit));
    return (
      endTerm <= ownTerm &&
      leaders.every(hasOwnEntries) &&
      leaders.every((leader) => leader.term < term || electable.includes(leader)) &&
      electable.length >= quorum &&
      electable.every(
        (node) => commit < node.log.base.last || logs.hasEntryWithTerm(node.log, commit, term),
      )
    );
  });
}
