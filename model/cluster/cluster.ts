/** The cluster as a system to explore: members with their inbound channels, and the environment. */

import {
  boundNames,
  boundNamesWithReads,
  sharedEffectKey,
  environmentKey,
  applySharedEffect,
  observeEnvironment,
} from "./environment.ts";
import { actionKinds } from "./actions.ts";
import { emptySharedEffect } from "./effect.ts";
import type { BudgetKind } from "./environment.ts";
import {
  isLinkUp,
  hasChannelCapacity,
  memberKey,
  createCompactMemberKey,
  messageKey,
  createStateInterners,
  observeMember,
  enqueueMessage,
} from "./member.ts";
import type { Member } from "./member.ts";
import { hasHeardLeaderOrCandidate } from "../raft/election.ts";
import type { Message } from "../raft/message.ts";
import { listMemberTransitions } from "./transitions.ts";
import { createStepCache } from "./step-cache.ts";
import type { AmpleSelector, TransitionContext } from "./transitions.ts";
import type { MemberTransitions, Cluster, MemberReceiveResult } from "./system.ts";
import { withReadEffects } from "./reads.ts";
import type { SearchConfig } from "./config.ts";
import type { Rules } from "../raft/rules.ts";
import {
  planMembershipChanges,
  createInitialState,
  resolveMemberRules,
  scenarioIdentities,
} from "./scenarios.ts";
import type { Scenario } from "./scenarios.ts";

/**
 * Every state and step as it is: `reductions/reduced.ts` makes a search of it smaller. Member `n` (from 1) is
 * slot `n - 1`.
 */
export function createUnreducedCluster(
  name: string,
  rules: Rules,
  scenario: Scenario,
  regime: SearchConfig,
  ampleOf: AmpleSelector = () => null,
  customSteps?: Cluster["steps"],
): Cluster {
  const initial = createInitialState(rules, scenario, regime);
  const names = createStateInterners();
  const bySlot = resolveMemberRules(rules, scenario);
  const steps =
    customSteps ??
    createStepCache(
      bySlot,
      regime.reductions.timeouts,
      names,
      regime.reductions.termNormalization ? scenario.term : null,
    );
  const context: TransitionContext = {
    bySlot,
    regime,
    steps,
    ampleOf,
    isTarget: (slot) => scenario.targets.includes(slot + 1),
    isPossible: (spending) =>
      (initial.shared.left[spending] ?? 0) > 0 || mayFlap(spending, scenario),
    limitsSoloCampaigns: scenario.budgets.soloCampaigns !== undefined,
    breakages: scenario,
    changes: planMembershipChanges(scenario, rules),
  };
  const hasClients = initial.shared.clients !== undefined;
  const moves = movesIn(context, hasClients);
  return {
    name,
    slots: rules.members.length,
    initial: [initial],
    members: scenarioIdentities(scenario),
    partKey: memberKey,
    partName: createCompactMemberKey(names),
    sharedKey: environmentKey,
    messageKey,
    demandKey: sharedEffectKey,
    moves: (_slot, member) => moves(member),
    guard: (environment, demand) => applySharedEffect(environment, demand, regime),
    view: () => 0,
    receive: (_slot, member, message) => receive(member, message, regime),
    canonical: null,
    observe: (_slot, member) => observeMember(member),
    observeShared: observeEnvironment,
    actionKinds: kindsIn(scenario),
    bounds: hasClients || regime.network.timers === "free" ? boundNamesWithReads : boundNames,
    steps,
    carries: isLinkUp,
    hasHeard: hasHeardLeaderOrCandidate,
    rules,
    bySlot,
    abstraction: "none",
  };
}

function movesIn(
  context: TransitionContext,
  hasClients: boolean,
): (member: Member) => MemberTransitions {
  const isAlwaysTold = context.regime.reductions.abstraction === "reads";
  return (member) => {
    const found = listMemberTransitions(member.node.id - 1, member, context);
    return hasClients ? withReadEffects(found, member, isAlwaysTold) : found;
  };
}

/** Kinds of action that exist only where members stall or are replaced are left out elsewhere. */
const kindsIn = ({ pauseTicks, flappingLinks, steps, budgets }: Scenario): readonly string[] =>
  actionKinds.filter((kind) => {
    if (kind === "cut") return flappingLinks !== undefined;
    if (kind === "pause" || kind === "resume") return pauseTicks !== undefined;
    if (kind === "read" || kind === "readAgain") return (budgets.reads ?? 0) > 0;
    return kind !== "change" || steps !== undefined;
  });

const mayFlap = (spending: BudgetKind, { unlimitedFaults }: Scenario): boolean =>
  unlimitedFaults === true && (spending === "partitions" || spending === "heals");

/**
 * A message joins its receiver's inbox, unless the receiver is down or the link broken: then it is lost. A
 * paused member reads it later; meanwhile a prompt network does not wait for it.
 */
function receive(member: Member, message: Message, regime: SearchConfig): MemberReceiveResult {
  if (!member.up || !isLinkUp(member, message.from, member.node.id)) {
    return { outcomes: [{ part: member, demand: null }], refusedBy: null };
  }
  if (member.paused !== undefined) {
    return {
      outcomes: [{ part: enqueueMessage(member, message, regime), demand: null }],
      refusedBy: null,
    };
  }
  if (!hasChannelCapacity(member, message.from, regime))
    return { outcomes: [], refusedBy: "capacity" };
  const demand =
    regime.network.delay === "sync"
      ? { ...emptySharedEffect(member.node.id - 1), inFlight: 1 }
      : null;
  return {
    outcomes: [{ part: enqueueMessage(member, message, regime), demand }],
    refusedBy: null,
  };
}
