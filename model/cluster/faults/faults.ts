/** The transitions that inject a fault, and those that repair one. budgets.ts limits their number. */

import type { ClusterAction } from "#model/cluster/actions.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { dequeueMessage, findDeliverableInboxPositions } from "#model/cluster/inbox.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import {
  createTransitionWithoutRaftStep,
  stopMember,
  type ModelMemberTransition,
  type StepEnvironmentEffects,
} from "#model/cluster/member-transition.ts";
import { setLinkBroken, untilResumed, type Member } from "#model/cluster/member.ts";
import { expandStep, type TransitionContext } from "#model/cluster/transition-context.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { isRollingRestart, versionOf } from "#model/cluster/variants/upgrades.ts";
import {
  getVariantModuleTransitions,
  mayUpgrade,
} from "#model/cluster/variants/variant-modules.ts";
import { compactNode, pauseApply } from "#model/raft/membership.ts";
import { countDeferredRestartTicks, countImmediateRestartTicks } from "#model/raft/restart.ts";
import { copyWith } from "#model/raft/update.ts";
import { listRestartStates, stallDisk } from "./power-loss.ts";

/** Lists the faults of a running member and of its links, and their repairs. */
export function listFaults(member: Member, context: TransitionContext): ModelMemberTransition[] {
  return [
    ...listPeerConnections(member),
    ...listCrashes(member, context),
    ...listInstantUpgrades(member, context),
    ...listDiskStalls(member, context),
    ...listApplyPauses(member, context),
    ...listPartitions(member, context),
    ...listLinkFaults(member, context),
  ];
}

/** Lists the loss of each message that could be delivered next. */
export function listLosses(member: Member, context: TransitionContext): ModelMemberTransition[] {
  if (!context.hasBudget("losses")) return [];
  const effects = { spends: "losses", removedMessages: 1 } as const;
  return findDeliverableInboxPositions(member, context.searchConfig).map((position) => {
    const { message } = member.inbox[position]!;
    const action = { kind: "lose", member: member.node.id, message } as const;
    return createTransitionWithoutRaftStep(action, dequeueMessage(member, position), effects);
  });
}

export function listCompactions(
  member: Member,
  context: TransitionContext,
): ModelMemberTransition[] {
  const node = context.hasBudget("compactions") ? compactNode(member.node) : null;
  if (node === null) return [];
  const action = { kind: "compact", member: node.id } as const;
  return [createTransitionWithoutRaftStep(action, { ...member, node }, { spends: "compactions" })];
}

function listApplyPauses(member: Member, context: TransitionContext): ModelMemberTransition[] {
  const { id, isApplyPaused } = member.node;
  const input = { kind: "resumeApply" } as const;
  if (isApplyPaused) return expandStep(member, input, { ...input, member: id }, {}, context);
  const node = context.scenario.appliesLate ? pauseApply(member.node) : null;
  const action = { kind: "pauseApply", member: id } as const;
  if (node === null) return [];
  const edgeLabels = edgeLabelFlags.fault | edgeLabelFlags.flap;
  return [{ ...createTransitionWithoutRaftStep(action, { ...member, node }), edgeLabels }];
}

/** Tests whether the scenario lets a fault strike this member in its present state, budgets aside. */
function mayFail(member: Member, { isTarget, scenario }: TransitionContext): boolean {
  if (!isTarget(member)) return false;
  if (isRollingRestart(scenario)) return versionOf(member.node) === "old";
  if (scenario.sparesLeaders !== true || member.isolated) return true;
  return member.node.role !== "leader" && member.node.role !== "candidate";
}

function listDiskStalls(member: Member, context: TransitionContext): ModelMemberTransition[] {
  if (!mayFail(member, context) || !context.hasBudget("powerLosses")) return [];
  const node = stallDisk(member.node, context.rulesOf(member));
  if (node === null) return [];
  const action = { kind: "stallDisk", member: node.id } as const;
  return [createTransitionWithoutRaftStep(action, { ...member, node }, { spends: "powerLosses" })];
}

/** A member whose disk has stalled loses power instead. The stall has spent the budget for that. */
export function listCrashes(member: Member, context: TransitionContext): ModelMemberTransition[] {
  const isStalled = member.node.disk !== undefined;
  if (!isStalled && !(mayFail(member, context) && context.hasBudget("crashes"))) return [];
  const action = { kind: isStalled ? "losePower" : "crash", member: member.node.id } as const;
  const effects = {
    clock: "stops",
    spends: isStalled ? null : "crashes",
    removedMessages: member.inbox.length,
  } as const;
  const inbox = context.scenario.messagesOutliveCrashes ? member.inbox : [];
  const crashed = { ...crashBeforeRestart(member, context), inbox };
  return [createTransitionWithoutRaftStep(action, crashed, effects)];
}

/**
 * Returns the member after a crash, with as little state as its disk and its restart need. The less it keeps,
 * the more crashed members count as one state.
 *
 * The built-in restart reads only the disk. A module's restart also sees the old timeout and the durable
 * fields of `own`. To learn whether it uses them, we restart the node on trial, with and without them.
 */
function crashBeforeRestart(member: Member, context: TransitionContext): Member {
  const crashed = stopMember(member, context.rulesOf(member));
  if (guaranteesOf(context.rulesOf(member)).restartsFromDisk) return crashed;

  const expected = serializeRestarts(member, context);
  if (serializeRestarts(crashed, context) === expected) return crashed;

  const { own } = member.node;
  if (own !== undefined) {
    const withOwn = { ...crashed, node: { ...crashed.node, own } };
    if (serializeRestarts(withOwn, context) === expected) return withOwn;
  }
  return { ...crashed, node: member.node };
}

/** Returns a key for all the outcomes that a module's restart of this member can have. */
function serializeRestarts(member: Member, context: TransitionContext): string {
  const rules = context.rulesOf(member);
  // A restart that cannot occur need not commute with term normalization.
  const unaudited = { timeouts: "lazy", normalizedFromTerm: null } as const;
  const outcomes = listRestartStates(member.node, rules).flatMap((node) =>
    listRestartInputs(member, context).flatMap((input) =>
      mayRestart(member, context)
        ? context.steps.outcomes(node, input)
        : getVariantModuleTransitions(rules)!.branches(node, input, rules, unaudited),
    ),
  );
  return JSON.stringify(
    outcomes.map(({ step }) => [nodeStateKey(step.node), step.sent, step.panic]),
  );
}

/** In a rollout, the operator chooses whether an old member comes back as a new one. */
function listRestartInputs(member: Member, context: TransitionContext) {
  const rules = context.rulesOf(member);
  const plain = { kind: "restart", advance: countImmediateRestartTicks(rules) } as const;
  if (!mayUpgrade(member.node, rules)) return [plain];
  const upgrade = { ...plain, upgrades: true } as const;
  return isRollingRestart(context.scenario) ? [upgrade] : [plain, upgrade];
}

/** Lists the upgrades that take no time. Like faults, they need not happen, so every mixture must work. */
function listInstantUpgrades(member: Member, context: TransitionContext): ModelMemberTransition[] {
  if (context.scenario.upgrades !== "atAnyTime" || versionOf(member.node) === "new") return [];
  const rules = context.rulesOf(member);
  const advance = countImmediateRestartTicks(rules);
  const input = { kind: "restart", advance, upgrades: true } as const;
  const restarting = { ...member, pendingAdvanceTicks: countDeferredRestartTicks(rules) };
  const action = { ...input, member: member.node.id };
  return expandStep(restarting, input, action, { clock: "waits" }, context).map((upgrade) => ({
    ...upgrade,
    edgeLabels: upgrade.edgeLabels | edgeLabelFlags.fault,
  }));
}

const mayRestart = (member: Member, context: TransitionContext): boolean =>
  context.isTarget(member) && context.hasBudget("restarts");

/** Lists the transitions of a member that is down. */
export function listRestarts(member: Member, context: TransitionContext): ModelMemberTransition[] {
  const { isNew, ...started } = member;
  if (!isNew && !mayRestart(member, context)) return [];
  const rules = context.rulesOf(member);
  const pendingAdvanceTicks = countDeferredRestartTicks(rules);
  const up = { ...started, up: true, panic: null, pendingAdvanceTicks };
  const effects = { clock: "starts", spends: isNew ? null : "restarts" } as const;
  return listRestartStates(member.node, rules).flatMap((node, writes) =>
    listRestartInputs(member, context).flatMap((input) => {
      const action = { ...input, member: node.id, ...(writes > 0 && { writes }) };
      return expandStep({ ...up, node }, input, action, effects, context);
    }),
  );
}

/** Lets a restarted member reach its peers, which starts the fast-forward of its election timer. */
function listPeerConnections(member: Member): ModelMemberTransition[] {
  if (member.pendingAdvanceTicks === 0 || member.isolated) return [];
  const action = { kind: "peersConnect", member: member.node.id } as const;
  return [
    createTransitionWithoutRaftStep(action, { ...member, advancing: true, peerWaitTicks: 0 }),
  ];
}

/** Lists the transitions that isolate, pause or reconnect the member. A pause counts as a partition. */
function listPartitions(member: Member, context: TransitionContext): ModelMemberTransition[] {
  const { pauseTicks, openEndedPauses, flappingLinks, unlimitedFaults } = context.scenario;
  const spends = member.isolated ? "heals" : "partitions";
  if (!mayFail(member, context) || !context.hasBudget(spends)) return [];
  // With flapping links, unlimited faults apply to those links only.
  if (unlimitedFaults === true && flappingLinks !== undefined) return [];
  function create(
    kind: "isolate" | "heal" | "pause",
    after: Member,
    effects: StepEnvironmentEffects,
  ) {
    const action = { kind, member: member.node.id };
    return createPartitionTransition(action, after, copyWith(effects, { spends }), context);
  }

  if (member.isolated) return [create("heal", { ...member, isolated: false }, {})];
  const pause = (paused: number) => create("pause", { ...member, paused }, { clock: "ticks" });
  if (pauseTicks !== undefined) return [pause(pauseTicks - 1)];
  const isolated = { ...member, isolated: true, peerWaitTicks: 0, inbox: [] };
  const isolation = create("isolate", isolated, { removedMessages: member.inbox.length });
  return openEndedPauses === true ? [isolation, pause(untilResumed)] : [isolation];
}

/**
 * Lists the transitions that cut or heal the member's flapping links. Messages already in flight
 * still arrive.
 */
function listLinkFaults(member: Member, context: TransitionContext): ModelMemberTransition[] {
  const { flappingLinks = [] } = context.scenario;
  const links = flappingLinks.filter(({ from }) => from === member.node.id);
  return links.flatMap(({ to, oneWay }) => {
    const link = { to, oneWay };
    const isBroken = member.broken?.some((known) => known.to === to) === true;
    const spends = isBroken ? "heals" : "partitions";
    if (!context.hasBudget(spends)) return [];
    const action = { kind: isBroken ? "heal" : "cut", member: member.node.id, link } as const;
    const after = setLinkBroken(member, link, !isBroken);
    return [createPartitionTransition(action, after, { clock: "waits", spends }, context)];
  });
}

/** Creates a partition or a heal. If those are unlimited, it is a flap and spends no budget. */
function createPartitionTransition(
  action: ClusterAction,
  after: Member,
  effects: StepEnvironmentEffects,
  { scenario }: TransitionContext,
): ModelMemberTransition {
  if (scenario.unlimitedFaults !== true)
    return createTransitionWithoutRaftStep(action, after, effects);
  const flap = createTransitionWithoutRaftStep(action, after, { ...effects, spends: null });
  return { ...flap, edgeLabels: edgeLabelFlags.flap };
}

/**
 * Lists the transitions of a member that has `ticks` more ticks to miss. When it resumes, its timers
 * are unchanged, and the messages that were sent to it count as in flight.
 */
export function listPauseSteps(member: Member, ticks: number): ModelMemberTransition[] {
  const { id } = member.node;
  if (ticks > 0) {
    const stillPaused = { ...member, paused: ticks - 1 };
    return [
      createTransitionWithoutRaftStep({ kind: "pause", member: id }, stillPaused, {
        clock: "ticks",
      }),
    ];
  }

  const resumed = { ...member, paused: undefined };
  // The negative number adds the waiting messages to those in flight.
  const effects = { removedMessages: -member.inbox.length };
  return [createTransitionWithoutRaftStep({ kind: "resume", member: id }, resumed, effects)];
}
