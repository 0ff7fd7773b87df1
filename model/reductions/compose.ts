/** Combines the reductions that are both requested and applicable. */

import { createUnreducedCluster } from "../cluster/cluster.ts";
import { createFreeTimerNormalizer } from "../cluster/free-timers.ts";
import type { Member } from "../cluster/member.ts";
import type { SearchConfig } from "../cluster/config.ts";
import type { Scenario } from "../cluster/scenarios.ts";
import type { ClusterTransitionSystem } from "../cluster/system.ts";
import type { RaftRules } from "../raft/rules.ts";
import { createDeadMessageFilter } from "./dead-messages.ts";
import { findAmpleTransition } from "./partial-order.ts";
import {
  prioritizeFirstDelivery,
  isLosslessFifo,
  deliversBeforeNextTick,
  createAmpleDeliveryRunner,
  normalizeIdleTimer,
  clearIrrelevantTimer,
} from "./idle-members.ts";
import { createCanonicalizer } from "./canonical.ts";
import { mayTermsDiverge, selectReductions } from "./registry.ts";
import { createStableLeaderReduction } from "./stable-leader.ts";
import { computeSymmetryClasses } from "./symmetry.ts";

/** Creates the transition system of a cluster with its reductions applied. */
export function createReducedCluster(
  name: string,
  rules: RaftRules,
  scenario: Scenario,
  searchConfig: SearchConfig,
): ClusterTransitionSystem {
  const selected = selectReductions(rules, scenario, searchConfig);
  const plain = createUnreducedCluster(
    name,
    rules,
    scenario,
    searchConfig,
    selected.includes("partial order") ? findAmpleTransition : undefined,
  );
  const hasClients = plain.initial[0].shared.clients !== undefined;
  const { abstraction = "none" } = searchConfig.reductions;
  const termsMayDiverge = mayTermsDiverge(rules, scenario);
  const stableLeader = selected.includes("stable leader")
    ? createStableLeaderReduction(rules, searchConfig, scenario.budgets)
    : null;
  const whole: ClusterTransitionSystem = {
    ...plain,
    canonical: createCanonicalizer(rules.members.length, {
      normalizesTerms: selected.includes("term normalization"),
      classes: selected.includes("symmetry")
        ? computeSymmetryClasses(rules.members.length, scenario)
        : [],
      searchConfig,
      stableLeader,
      termsMayDiverge,
      rules,
      areCrashesPermanent: selected.includes("down members"),
      hasClients,
    }),
    abstraction: stableLeader === null ? "none" : abstraction,
  };
  if (searchConfig.network.timers === "free")
    return withTimersFree(whole, scenario, searchConfig, selected.includes("dead messages"));
  if (stableLeader === null) return whole;
  return (abstraction === "safety" ? withMembersAtRest : withDeliveriesMade)(whole, searchConfig);
}

function withTimersFree(
  whole: ClusterTransitionSystem,
  scenario: Scenario,
  searchConfig: SearchConfig,
  dropsMessages: boolean,
): ClusterTransitionSystem {
  const normalizeTimers = createFreeTimerNormalizer(whole.memberRules);
  const dropDeadMessages = createDeadMessageFilter(whole, scenario, searchConfig, normalizeTimers);
  const rested = (member: Member): Member => {
    if (!member.up) return member;
    const node = normalizeTimers(member.node);
    const normalized = node === member.node ? member : { ...member, node };
    return dropsMessages ? dropDeadMessages(normalized) : normalized;
  };
  const atRest = (_processIndex: number, member: Member): Member => rested(member);
  const [{ localStates, shared }] = whole.initial;
  const initial = [
    { localStates: localStates.map((localState) => rested(localState)), shared },
  ] as const;
  return withNormalizedMembers({ ...whole, initial }, atRest);
}

/**
 * Normalizes idle members. A synchronous network counts messages, so its deliveries stay separate.
 */
function withMembersAtRest(
  whole: ClusterTransitionSystem,
  searchConfig: SearchConfig,
): ClusterTransitionSystem {
  const delivered = createAmpleDeliveryRunner(whole.transitions, whole.compactLocalStateKey);
  const atRest = (processIndex: number, member: Member): Member =>
    normalizeIdleTimer(
      searchConfig.network.delay === "sync" ? member : delivered(processIndex, member),
      whole.rules,
      searchConfig,
    );
  const delivering: ClusterTransitionSystem = {
    ...whole,
    transitions: (processIndex, member) =>
      prioritizeFirstDelivery(whole.transitions(processIndex, member), member, whole.rules),
  };
  return withNormalizedMembers(isLosslessFifo(searchConfig) ? delivering : whole, atRest);
}

/**
 * For progress searches, takes ample steps immediately and clears timers that a message will reset.
 */
function withDeliveriesMade(
  whole: ClusterTransitionSystem,
  searchConfig: SearchConfig,
): ClusterTransitionSystem {
  const delivered = createAmpleDeliveryRunner(whole.transitions, whole.compactLocalStateKey);
  return withNormalizedMembers(whole, (processIndex, member) => {
    const next = delivered(processIndex, member);
    return deliversBeforeNextTick(searchConfig) ? clearIrrelevantTimer(next, whole.rules) : next;
  });
}

/** Applies `atRest` to each member that a step changes. */
function withNormalizedMembers(
  whole: ClusterTransitionSystem,
  atRest: (processIndex: number, member: Member) => Member,
): ClusterTransitionSystem {
  const rested =
    (processIndex: number) =>
    <Step extends { readonly localState: Member }>(step: Step): Step => ({
      ...step,
      localState: atRest(processIndex, step.localState),
    });
  return {
    ...whole,
    unreduced: whole.unreduced ?? whole,
    transitions: (processIndex, member) => {
      const found = whole.transitions(processIndex, member);
      return { ...found, transitions: found.transitions.map(rested(processIndex)) };
    },
    receive: (processIndex, member, message) => {
      const found = whole.receive(processIndex, member, message);
      return { ...found, outcomes: found.outcomes.map(rested(processIndex)) };
    },
  };
}
