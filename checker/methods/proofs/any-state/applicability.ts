/** Tests whether every fair execution of a model satisfies the assumptions in README.md. */

import { assumesFairTimeouts } from "../../../../model/cluster/collisions.ts";
import { getMaxMessageDelayTicks } from "../../../../model/cluster/config.ts";
import { toObservableEnvironmentState } from "../../../../model/cluster/environment.ts";
import { toObservableMemberState } from "../../../../model/cluster/member.ts";
import type { Member } from "../../../../model/cluster/member.ts";
import type { Scenario } from "../../../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import { resolveSetupRules } from "../../../../model/cluster/setup.ts";
import { createInitialState } from "../../../../model/cluster/initial-state.ts";
import { noNode } from "../../../../model/raft/ids.ts";
import * as logs from "../../../../model/raft/log.ts";
import { quorumSize } from "../../../../model/raft/node.ts";
import type { NodeState } from "../../../../model/raft/node.ts";
import { safetyProperties } from "../../../properties/properties.ts";

/** Returns the largest delay with 2 × delay + 2 × skew < the election timeout. It may be negative. */
export const computeMaxCoveredDelay = (electionTick: number, skew: number): number =>
  Math.floor((electionTick - 1) / 2) - skew;

export function isAnyStateProofApplicable({
  variant,
  scenario,
  searchConfig,
}: ModelSetup): boolean {
  const { network } = searchConfig;
  const delay = getMaxMessageDelayTicks(network);
  // Budgets end lost and duplicated messages, pauses and transfers, but none of these.
  const { broken, flappingLinks, unlimitedFaults, memberOverrides } = scenario;
  const isCovered =
    // Without PreVote, the proof would only fail.
    variant.rules.preVote &&
    variant.rules.module === undefined &&
    [broken, flappingLinks, unlimitedFaults, memberOverrides].every((field) => !field) &&
    network.order === "fifo" &&
    (network.delay === "sync" || assumesFairTimeouts(network)) &&
    delay !== null &&
    network.skew !== "async" &&
    delay <= computeMaxCoveredDelay(scenario.electionTick, network.skew);
  if (!isCovered) return false;

  const rules = resolveSetupRules({ variant, scenario });
  const { localStates, shared } = createInitialState(rules, scenario, searchConfig);
  const observed = {
    localStates: localStates.map(toObservableMemberState),
    shared: toObservableEnvironmentState(shared),
  };
  return (
    // The applied index is tracked only if there are learners or membership changes.
    localStates.every(({ node }) => node.applied === undefined) &&
    keepsMajority(localStates, scenario) &&
    scenario.cluster?.some(({ progress }) => progress !== undefined) !== true &&
    safetyProperties.every(({ checkState }) => (checkState?.(observed) ?? null) === null) &&
    staysSafe(localStates.map(({ node }) => node))
  );
}

/** Says why a variant with PreVote and a delay is not covered, if its timing or a module is the reason. */
export function describeUncoveredDelay({ variant, scenario, searchConfig }: ModelSetup): string[] {
  const { delay, skew } = searchConfig.network;
  if (!variant.rules.preVote || typeof delay !== "number" || skew === "async") return [];
  if (variant.rules.module !== undefined)
    return ["the proof from any state does not cover modules"];
  if (delay <= computeMaxCoveredDelay(scenario.electionTick, skew)) return [];
  return [
    `for this delay and skew, the proof from any state needs --election-tick ${2 * (delay + skew) + 1} or more`,
  ];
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
function staysSafe(nodes: readonly NodeState[]): boolean {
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
