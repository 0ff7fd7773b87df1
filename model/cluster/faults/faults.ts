/**
 * Lists the faults and repairs that a scenario allows at a member, each with the budget that it spends.
 * enabled-actions.ts drops those that have no budget, or are not possible in the member's state.
 */

import type { MemberAction } from "#model/cluster/actions.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { Member } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import {
  enable,
  type TransitionContext,
  type EnabledAction,
} from "#model/cluster/transition-context.ts";
import { isRollingRestart, versionOf } from "#model/cluster/variants/upgrades.ts";
import { mayUpgrade } from "#model/cluster/variants/variant-modules.ts";
import { countImmediateRestartTicks } from "#model/raft/restart.ts";
import { listRestartStates } from "./power-loss.ts";
import { mayBeInHealthyCluster } from "./rolling-restart.ts";

const { fault, flap } = edgeLabelFlags;

/** Lists the faults of a responsive member and of its links, and their repairs. */
export function listFaults(member: Member, context: TransitionContext): EnabledAction[] {
  const { id } = member.node;
  const { appliesLate, snapshotIndexes = [] } = context.scenario;
  const isTarget = mayFail(member, context);
  return [
    enable({ kind: "compact", member: id }, "compactions"),
    ...snapshotIndexes.map((index) =>
      enable({ kind: "compact", member: id, index }, "compactions"),
    ),
    enable({ kind: "peersConnect", member: id }),
    ...(isTarget ? [enable({ kind: "crash", member: id }, "crashes")] : []),
    // The power loss spends no budget, because the disk stall that precedes it already has.
    enable({ kind: "losePower", member: id }),
    ...listInstantUpgrades(member, context),
    ...(isTarget ? [enable({ kind: "stallDisk", member: id }, "powerLosses")] : []),
    ...(appliesLate ? [enable({ kind: "pauseApply", member: id }, null, fault | flap)] : []),
    enable({ kind: "resumeApply", member: id }),
    ...(isTarget ? listPartitions(member, context.scenario) : []),
    ...listLinkFaults(member, context.scenario),
  ];
}

/**
 * Lists the actions of a member that is down, paused or otherwise unresponsive. Each brings it closer
 * to running again.
 */
export function listWaysBack(member: Member, context: TransitionContext): EnabledAction[] {
  if (!member.up) return listRestarts(member, context);
  const kinds = ["losePower", "advance", "pause", "resume"] as const;
  return kinds.map((kind) => enable({ kind, member: member.node.id }));
}

/** Tests whether the scenario allows a fault on this member in its present state, ignoring budgets. */
function mayFail(member: Member, { isTarget, scenario }: TransitionContext): boolean {
  if (!isTarget(member)) return false;
  if (isRollingRestart(scenario))
    return versionOf(member.node) === "old" && mayBeInHealthyCluster(member);
  if (scenario.sparesLeaders !== true || member.isolated) return true;
  return member.node.role !== "leader" && member.node.role !== "candidate";
}

function listRestarts(member: Member, context: TransitionContext): EnabledAction[] {
  const { node, isNew } = member;
  if (!isNew && !context.isTarget(member)) return [];
  return listRestartStates(node, context.rulesOf(member)).flatMap((_, writes) =>
    listRestartInputs(member, context).map((input) =>
      enable(
        { ...input, member: node.id, ...(writes > 0 && { writes }) },
        isNew ? null : "restarts",
      ),
    ),
  );
}

/**
 * Lists the ways to restart a member. In a rolling upgrade, an old member may restart with the new
 * version.
 */
export function listRestartInputs(member: Member, context: TransitionContext) {
  const rules = context.rulesOf(member);
  const plain = { kind: "restart", advance: countImmediateRestartTicks(rules) } as const;
  if (!mayUpgrade(member.node, rules)) return [plain];
  const upgrade = { ...plain, upgrades: true } as const;
  return isRollingRestart(context.scenario) ? [upgrade] : [plain, upgrade];
}

/**
 * Lists the upgrades that take no time. They are labeled as faults, so liveness must hold even if no
 * further one happens. Every mixed-version cluster must therefore work.
 */
function listInstantUpgrades(member: Member, context: TransitionContext): EnabledAction[] {
  const { node } = member;
  if (context.scenario.upgrades !== "atAnyTime" || versionOf(node) === "new") return [];
  const advance = countImmediateRestartTicks(context.rulesOf(member));
  return [enable({ kind: "restart", advance, upgrades: true, member: node.id }, null, fault)];
}

/** Lists the actions that isolate, pause or reconnect the member. A pause counts as a partition. */
function listPartitions({ node, isolated }: Member, scenario: Scenario): EnabledAction[] {
  const { pauseTicks, openEndedPauses, flappingLinks, unlimitedFaults } = scenario;
  // With flapping links, unlimited faults apply to those links only.
  if (unlimitedFaults === true && flappingLinks !== undefined) return [];
  const list = (...kinds: ("isolate" | "heal" | "pause")[]) =>
    kinds.map((kind) => enablePartition({ kind, member: node.id }, scenario));

  if (isolated) return list("heal");
  if (pauseTicks !== undefined) return list("pause");
  return openEndedPauses === true ? list("isolate", "pause") : list("isolate");
}

/** Lists the actions that cut or heal the member's flapping links. Messages already in flight still arrive. */
function listLinkFaults({ node, broken = [] }: Member, scenario: Scenario): EnabledAction[] {
  const { flappingLinks = [] } = scenario;
  return flappingLinks
    .filter(({ from }) => from === node.id)
    .map(({ to, oneWay }) => {
      const kind = broken.some((link) => link.to === to) ? "heal" : "cut";
      return enablePartition({ kind, member: node.id, link: { to, oneWay } }, scenario);
    });
}

/** If partitions and heals are unlimited, each is a flap and spends no budget. */
function enablePartition(action: MemberAction, { unlimitedFaults }: Scenario): EnabledAction {
  if (unlimitedFaults === true) return enable(action, null, flap);
  return enable(action, action.kind === "heal" ? "heals" : "partitions");
}
