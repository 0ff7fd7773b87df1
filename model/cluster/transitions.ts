/** Which moves a member can make, by its own state alone, and what each one does. */

import { edgeLabelBits } from "./edge-labels.ts";
import type { SharedEffect, BudgetKind } from "./environment.ts";
import type { Action } from "./actions.ts";
import {
  createMemberTransition,
  crashMember,
  emptySharedEffect,
  noSideEffects,
  spendBudgetEffect,
  createEnvironmentTransition,
} from "./effect.ts";
import type { SideEffects, MemberTransition } from "./effect.ts";
import { listTimerExpiries } from "./free-timers.ts";
import {
  ageInbox,
  findDeliverableIndexes,
  hasLead,
  mayTick,
  withLinkState,
  dequeueMessage,
} from "./member.ts";
import type { Member } from "./member.ts";
import type { InputWithoutDraws, Undrawn } from "../raft/inputs.ts";
import type { Message } from "../raft/message.ts";
import { nextReadRequest } from "./reads.ts";
import type { SearchConfig } from "./config.ts";
import type { Rules } from "../raft/rules.ts";
import type { FaultConfig } from "./scenarios.ts";
import { hasHeardLeaderOrCandidate, maxElectionTimeout } from "../raft/election.ts";
import { lastIndex } from "../raft/log.ts";
import { canProposeConfChange } from "../raft/leader.ts";
import { membershipOf } from "../raft/membership.ts";
import { noIndex } from "../raft/ids.ts";
import type { ConfChange, NodeState } from "../raft/node.ts";
import type { StepCache } from "./step-cache.ts";
import { rulesForMember } from "./step-cache.ts";
import type { MemberTransitions } from "./system.ts";

export interface TransitionContext {
  readonly memberRules: readonly Rules[];
  readonly searchConfig: SearchConfig;
  readonly steps: StepCache;
  readonly ampleOf: AmpleSelector;
  /** May the environment crash, cut or restart this slot? */
  readonly isTarget: (processIndex: number) => boolean;
  /** Was there a budget for this from the start? If not, the move is not offered, and counts as no hit. */
  readonly isPossible: (spending: BudgetKind) => boolean;
  readonly limitsSoloCampaigns: boolean;
  readonly breakages: FaultConfig;
  /** The membership changes that an operator makes, in this order. */
  readonly changes: readonly ConfChange[];
}

/** Which of these moves may come before all others (reductions/ample.ts); null: none. */
export type AmpleSelector = (
  processIndex: number,
  member: Member,
  transitions: readonly MemberTransition[],
  context: TransitionContext,
) => number | null;

/** Every move that can begin at this slot, in an order that depends on the member alone. */
export function listMemberTransitions(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): MemberTransitions {
  if (!member.up)
    return { transitions: restarts(processIndex, member, context), ample: null, refused: [] };
  if (member.advancing) {
    const transitions = advances(processIndex, member, context);
    return {
      transitions,
      ample: context.ampleOf(processIndex, member, transitions, context),
      refused: [],
    };
  }
  if (member.paused !== undefined) return pausedMoves(processIndex, member, member.paused);
  const tickable = mayTick(member, context.searchConfig);
  const transitions = [
    ...(tickable ? ticks(processIndex, member, context) : []),
    ...deliveries(processIndex, member, context),
    ...losses(processIndex, member, context),
    ...requests(processIndex, member, context),
    ...faults(processIndex, member, context),
  ];
  return {
    transitions,
    ample: context.ampleOf(processIndex, member, transitions, context),
    refused: tickable ? [] : ["delay"],
  };
}

/** One move for each way in which the step's timeouts can be drawn. */
function movesOfStep(
  processIndex: number,
  member: Member,
  input: InputWithoutDraws,
  effects: SideEffects,
  { steps }: TransitionContext,
  action: Undrawn<Action>,
): readonly MemberTransition[] {
  return steps
    .outcomes(member.node, input)
    .map((outcome) =>
      createMemberTransition(
        { ...action, draws: outcome.draws },
        processIndex,
        member,
        outcome,
        effects,
      ),
    );
}

function ticks(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  if (context.searchConfig.network.timers === "free")
    return ticksAtAnyTime(processIndex, member, context);
  const older = ageInbox(member, context.searchConfig);
  const effects = { ...noSideEffects, clock: "ticks" } as const;
  const ticked = expiries(member, context).flatMap((fires) =>
    movesOfStep(processIndex, older, { kind: "tick", fires }, effects, context, {
      kind: "tick",
      member: member.node.id,
      fires,
    }),
  );
  const isCounted = member.cut && context.limitsSoloCampaigns;
  return isCounted ? ticked.map(spendingSolo) : ticked;
}

function ticksAtAnyTime(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  const all = listTimerExpiries(member, rulesForMember(context.memberRules, processIndex));
  return all
    .filter(({ spends }) => context.isPossible(spends))
    .flatMap(({ member: ready, fires, spends }) =>
      movesOfStep(
        processIndex,
        ready,
        { kind: "tick", fires },
        { ...noSideEffects, spends },
        context,
        {
          kind: "tick",
          member: member.node.id,
          fires,
        },
      ),
    );
}

/** A campaign of a member that is cut off spends budget; a pre-vote does not. */
function spendingSolo(transition: MemberTransition): MemberTransition {
  const { sharedEffect } = transition;
  if (sharedEffect === null || sharedEffect.campaigns === 0) return transition;
  return { ...transition, sharedEffect: { ...sharedEffect, spends: "soloCampaigns" } };
}

/** The ticks that a restarted server makes up at once, before anything else happens to it. */
function advances(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  const owedTicks = member.owedTicks - 1;
  const next = { ...member, owedTicks, advancing: owedTicks > 0 };
  return expiries(member, context).flatMap((fires) =>
    movesOfStep(processIndex, next, { kind: "tick", fires }, noSideEffects, context, {
      kind: "advance",
      member: member.node.id,
      fires,
    }),
  );
}

/** Both values of `fires` where an open timeout may expire or not; otherwise the rules decide. */
function expiries({ node }: Member, { memberRules, steps }: TransitionContext): readonly boolean[] {
  const probability = steps.expiryProbability(node);
  if (probability !== null) return probability > 0 ? [false, true] : [false];
  const longest = maxElectionTimeout(
    rulesForMember(memberRules, node.id - 1),
    hasHeardLeaderOrCandidate(node),
  );
  const reached = node.role !== "leader" && node.electionElapsed + 1 >= node.timeout;
  const mayWait = node.timeout < longest;
  return reached && node.timeoutOpen && mayWait ? [false, true] : [false];
}

function deliveries(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  const isTwice = context.isPossible("dups");
  const kinds = isTwice ? (["deliver", "duplicate"] as const) : (["deliver"] as const);
  return kinds.flatMap((kind) =>
    findDeliverableIndexes(member, context.searchConfig).flatMap((position) =>
      delivery(processIndex, member, position, kind, context),
    ),
  );
}

function delivery(
  processIndex: number,
  member: Member,
  position: number,
  kind: "deliver" | "duplicate",
  context: TransitionContext,
): readonly MemberTransition[] {
  const message = messageAt(member, position);
  const isKept = kind === "duplicate";
  const rest = isKept ? member : dequeueMessage(member, position);
  const effects = {
    clock: null,
    spends: isKept ? ("dups" as const) : null,
    sender: message.from,
    taken: isKept || context.searchConfig.network.delay !== "sync" ? 0 : 1,
  };
  const action = { kind, member: member.node.id, message } as const;
  return movesOfStep(processIndex, rest, { kind: "deliver", message }, effects, context, action);
}

function losses(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  if (!context.isPossible("losses")) return [];
  const sharedEffect = spendBudgetEffect(processIndex, "losses", 1);
  return findDeliverableIndexes(member, context.searchConfig).map((position) => {
    const message = messageAt(member, position);
    const action = { kind: "lose", member: member.node.id, message } as const;
    return createEnvironmentTransition(action, dequeueMessage(member, position), sharedEffect);
  });
}

/** Proposals at a member that knows a leader, and transfers at a leader. */
function requests(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  const { node } = member;
  const mayPropose = context.isPossible("proposals") && hasLead(node);
  const mayTransfer = context.isPossible("transfers") && node.role === "leader";
  const targets = rulesForMember(context.memberRules, processIndex).members.filter(
    (to) => mayTransfer && to !== node.id,
  );
  const request = (input: InputWithoutDraws, spends: BudgetKind, action: Undrawn<Action>) =>
    movesOfStep(processIndex, member, input, { ...noSideEffects, spends }, context, action);
  const proposed = mayPropose
    ? request({ kind: "propose" }, "proposals", { kind: "propose", member: node.id })
    : [];
  const transferred = targets.flatMap((to) =>
    request({ kind: "transferLeader", to }, "transfers", { kind: "transfer", member: node.id, to }),
  );
  const change = nextChange(node, context);
  const changed =
    change === null
      ? []
      : movesOfStep(processIndex, member, { kind: "propose", change }, afterMessages, context, {
          kind: "change",
          member: node.id,
          change,
        });
  // Like a fault it comes from outside: a cluster that would bear none can still be stable.
  const disturbing = changed.map((transition) => ({
    ...transition,
    edgeLabels: transition.edgeLabels | edgeLabelBits.fault,
  }));
  return [
    ...proposed,
    ...transferred,
    ...disturbing,
    ...readRequests(processIndex, member, context),
  ];
}

/** Reads of clients, and a server that asks its leader again. */
function readRequests(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  if (!context.isPossible("reads")) return [];
  const asking = nextReadRequest(member, rulesForMember(context.memberRules, processIndex));
  const spends = asking?.kind === "readAgain" ? "readRetries" : "reads";
  if (asking === null || !context.isPossible(spends)) return [];
  const { kind, context: id, member: after } = asking;
  const effects = { ...noSideEffects, spends } as const;
  return movesOfStep(processIndex, after, { kind: "readIndex", context: id }, effects, context, {
    kind,
    member: member.node.id,
    context: id,
  });
}

/** An operator acts only while no message is in flight, if the network is prompt. */
const afterMessages = { ...noSideEffects, clock: "waits" } as const;

/**
 * The first of the operator's changes that this leader has not applied, if it would accept one now. As in
 * etcd, a learner is promoted only once it has caught up (`isLearnerReady`).
 */
function nextChange(
  node: NodeState,
  { changes, memberRules }: TransitionContext,
): ConfChange | null {
  const { role, progress, log } = node;
  if (changes.length === 0 || role !== "leader") return null;
  const rules = rulesForMember(memberRules, node.id - 1);
  if (!canProposeConfChange(node, rules)) return null;
  const { voters, learners } = membershipOf(node, rules);
  const isDone = ({ kind, member }: ConfChange): boolean =>
    kind === "remove"
      ? ![...voters, ...learners].includes(member)
      : voters.includes(member) || (kind === "addLearner" && learners.includes(member));
  const next = changes.find((change) => !isDone(change));
  if (next === undefined) return null;
  const learner = learners.includes(next.member)
    ? progress.find(({ id }) => id === next.member)
    : undefined;
  const isReady = learner === undefined || learner.match === lastIndex(log);
  return isReady || next.kind === "remove" ? next : null;
}

function faults(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  const fault = (
    kind: "crash" | "isolate" | "heal" | "peersConnect",
    localState: Member,
    sharedEffect: SharedEffect | null,
  ): MemberTransition =>
    createEnvironmentTransition({ kind, member: member.node.id }, localState, sharedEffect);
  const { pauseTicks, flappingLinks, unlimitedFaults } = context.breakages;
  const isAllowed = (spends: BudgetKind): boolean =>
    context.isTarget(processIndex) && context.isPossible(spends);
  // If single links are loose, only they break and heal for ever.
  const mayBreak = unlimitedFaults !== true || flappingLinks === undefined;
  const breaking = (spends: "partitions" | "heals", taken: number): SharedEffect => ({
    ...spendBudgetEffect(processIndex, spends, taken),
    spends: unlimitedFaults === true ? null : spends,
  });
  const mayConnect = member.owedTicks > 0 && !member.cut;
  const mayCut = mayBreak && !member.cut && isAllowed("partitions");
  const mayHeal = mayBreak && member.cut && isAllowed("heals");
  if (!mayConnect && !mayCut && !mayHeal && !isAllowed("crashes"))
    return linkFaults(processIndex, member, context);
  const waiting = member.inbox.length;
  const stops: SharedEffect = {
    ...spendBudgetEffect(processIndex, "crashes", waiting),
    clock: "stops",
  };
  const cutOff = { ...member, cut: true, waitedTicks: 0, inbox: [] };
  const paused = { ...member, paused: (pauseTicks ?? 0) - 1 };
  const missing: SharedEffect = { ...breaking("partitions", 0), clock: "ticks" };
  return [
    ...(mayConnect
      ? [fault("peersConnect", { ...member, advancing: true, waitedTicks: 0 }, null)]
      : []),
    ...(isAllowed("crashes") ? [fault("crash", crashMember(member), stops)] : []),
    ...(mayCut && pauseTicks === undefined
      ? [fault("isolate", cutOff, breaking("partitions", waiting))]
      : []),
    ...(mayHeal ? [fault("heal", { ...member, cut: false }, breaking("heals", 0))] : []),
    ...(mayCut && pauseTicks !== undefined
      ? [createEnvironmentTransition({ kind: "pause", member: member.node.id }, paused, missing)]
      : []),
    ...linkFaults(processIndex, member, context),
  ];
}

/** Loose links of this member break or heal. Messages already in flight on them still arrive. */
function linkFaults(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  const { flappingLinks = [], unlimitedFaults } = context.breakages;
  const own = flappingLinks.filter(({ from }) => from === member.node.id);
  return own.flatMap(({ to, oneWay }) => {
    const link = { to, oneWay };
    const isBroken = member.broken?.some((known) => known.to === to) === true;
    const [kind, spends] = isBroken
      ? (["heal", "heals"] as const)
      : (["cut", "partitions"] as const);
    if (!context.isPossible(spends)) return [];
    const sharedEffect: SharedEffect = {
      ...emptySharedEffect(processIndex),
      clock: "waits",
      spends: unlimitedFaults === true ? null : spends,
    };
    const action = { kind, member: member.node.id, link } as const;
    return [
      createEnvironmentTransition(action, withLinkState(member, link, !isBroken), sharedEffect),
    ];
  });
}

/**
 * A paused member does nothing, and nothing happens to it. Then it goes on as if no time had passed, with
 * the messages that came meanwhile.
 */
function pausedMoves(processIndex: number, member: Member, ticks: number): MemberTransitions {
  const resumed = { ...member, paused: undefined };
  const [kind, localState, sharedEffect]: [MemberTransition["kind"], Member, SharedEffect] =
    ticks > 0
      ? [
          "pause",
          { ...member, paused: ticks - 1 },
          { ...emptySharedEffect(processIndex), clock: "ticks" },
        ]
      : ["resume", resumed, { ...emptySharedEffect(processIndex), inFlight: member.inbox.length }];
  const transition = createEnvironmentTransition(
    { kind, member: member.node.id },
    localState,
    sharedEffect,
  );
  return { transitions: [transition], ample: null, refused: [] };
}

function restarts(
  processIndex: number,
  member: Member,
  context: TransitionContext,
): readonly MemberTransition[] {
  // A member that has never run may start at any time.
  const isNew = member.node.applied === noIndex;
  if (!isNew && !(context.isTarget(processIndex) && context.isPossible("restarts"))) return [];
  const { restartTicks, electionTick } = rulesForMember(context.memberRules, processIndex);
  const advance = restartTicks === "electionTickLess1AtOnce" ? electionTick - 1 : 0;
  const owedTicks = restartTicks === "electionTickLess2OncePeersConnect" ? electionTick - 2 : 0;
  const up = { ...member, up: true, panic: null, owedTicks };
  const spends = isNew ? null : ("restarts" as const);
  const effects = { ...noSideEffects, clock: "starts" as const, spends };
  const action = { kind: "restart", member: member.node.id, advance } as const;
  return movesOfStep(processIndex, up, { kind: "restart", advance }, effects, context, action);
}

function messageAt(member: Member, position: number): Message {
  const envelope = member.inbox[position];
  if (envelope === undefined) throw new Error(`no message at position ${position}`);
  return envelope.message;
}
