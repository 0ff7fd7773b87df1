/** The cluster as a system to explore: members with their inbound channels, and the environment. */

import {
  actionKinds,
  bounds,
  boundsWithReads,
  demandKey,
  environmentKey,
  guard,
  observeEnvironment,
} from "./environment.ts";
import { noDemand } from "./effect.ts";
import type { Spending } from "./environment.ts";
import {
  carries,
  hasRoomFrom,
  memberKey,
  memberNameOf,
  messageKey,
  newNames,
  observeMember,
  withMessage,
} from "./member.ts";
import type { Member } from "./member.ts";
import { hasHeard } from "../raft/election.ts";
import type { Message } from "../raft/message.ts";
import { memoizedByObject } from "../memoize.ts";
import { movesOf, stepsOf } from "./transitions.ts";
import type { AmpleOf, Context, MemberMoves } from "./transitions.ts";
import { withAnswers } from "./reads.ts";
import type { Regime } from "./config.ts";
import type { Rules } from "../raft/rules.ts";
import { changesOf, initialState, rulesBySlot, scenarioIdentities } from "./scenarios.ts";
import type { Scenario } from "./scenarios.ts";
import type { Cluster, Received } from "./system.ts";

/**
 * Every state and step as it is: `reductions/reduced.ts` makes a search of it smaller. Member `n` (from 1) is
 * slot `n - 1`.
 */
export function wholeCluster(
  name: string,
  rules: Rules,
  scenario: Scenario,
  regime: Regime,
  ampleOf: AmpleOf = () => null,
): Cluster {
  const initial = initialState(rules, scenario, regime);
  const names = newNames();
  const bySlot = rulesBySlot(rules, scenario);
  const steps = stepsOf(bySlot, regime.reductions.timeouts, names);
  const context: Context = {
    bySlot,
    regime,
    steps,
    ampleOf,
    isTarget: (slot) => scenario.targets.includes(slot + 1),
    isPossible: (spending) =>
      (initial.shared.left[spending] ?? 0) > 0 || mayFlap(spending, scenario),
    breakages: scenario,
    changes: changesOf(scenario, rules),
  };
  const hasClients = initial.shared.clients !== undefined;
  const moves = movesIn(context, hasClients);
  return {
    name,
    slots: rules.members.length,
    initial: [initial],
    members: scenarioIdentities(scenario),
    partKey: memberKey,
    partName: memberNameOf(names),
    sharedKey: environmentKey,
    messageKey,
    demandKey,
    moves: (_slot, member) => moves(member),
    guard: (environment, demand) => guard(environment, demand, regime),
    view: () => 0,
    receive: (_slot, member, message) => receive(member, message, regime),
    canonical: null,
    observe: (_slot, member) => observeMember(member),
    observeShared: observeEnvironment,
    actionKinds: kindsIn(scenario),
    bounds: hasClients ? boundsWithReads : bounds,
    steps,
    carries,
    hasHeard,
    rules,
    bySlot,
    abstraction: "none",
    atRest: (_slot, member) => member,
  };
}

function movesIn(context: Context, hasClients: boolean): (member: Member) => MemberMoves {
  const isAlwaysTold = context.regime.reductions.abstraction === "reads";
  return memoizedByObject((member) => {
    const found = movesOf(member.node.id - 1, member, context);
    return hasClients ? withAnswers(found, member, isAlwaysTold) : found;
  });
}

/** Kinds of action that exist only where members stall or are replaced are left out elsewhere. */
const kindsIn = ({ pauseTicks, flappingLinks, steps, budgets }: Scenario): readonly string[] =>
  actionKinds.filter((kind) => {
    if (kind === "cut") return flappingLinks !== undefined;
    if (kind === "stall" || kind === "resume") return pauseTicks !== undefined;
    if (kind === "read" || kind === "readAgain") return (budgets.reads ?? 0) > 0;
    return kind !== "change" || steps !== undefined;
  });

const mayFlap = (spending: Spending, { unlimitedFaults }: Scenario): boolean =>
  unlimitedFaults === true && (spending === "partitions" || spending === "heals");

/**
 * A message joins its receiver's inbox, unless the receiver is down or the link broken: then it is lost. A
 * stalled member reads it later; meanwhile a prompt network does not wait for it.
 */
function receive(member: Member, message: Message, regime: Regime): Received {
  if (!member.up || !carries(member, message.from, member.node.id)) {
    return { outcomes: [{ part: member, demand: null }], refusedBy: null };
  }
  if (member.stalled !== undefined) {
    return {
      outcomes: [{ part: withMessage(member, message, regime), demand: null }],
      refusedBy: null,
    };
  }
  if (!hasRoomFrom(member, message.from, regime)) return { outcomes: [], refusedBy: "capacity" };
  const demand =
    regime.network.delay === "sync" ? { ...noDemand(member.node.id - 1), inFlight: 1 } : null;
  return {
    outcomes: [{ part: withMessage(member, message, regime), demand }],
    refusedBy: null,
  };
}
