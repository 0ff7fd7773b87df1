/**
 * Says what each action does to the member at which it happens. An action has up to three parts:
 *
 * 1. `applyAtServer`: what happens around the Raft library. A restart, for example, reads the disk.
 * 2. `toRaftInput`: what the library is then given. A crash gives it nothing.
 * 3. `applyRaftResult`: what the library's result means for the member.
 *
 * Every search is built on these. transitions.ts runs the library with all random timeouts, and
 * concrete.ts with those that a scheduler has chosen. Neither budgets nor the times of messages matter
 * here.
 */

import { pick } from "es-toolkit";

import type { NodeId } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws, OwnInput } from "#model/raft/inputs.ts";
import { compactNode, pauseApply } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { countDeferredRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";
import type { MemberAction } from "./actions.ts";
import type { SharedEffect } from "./environment.ts";
import { shutDown, stopMember } from "./faults/crash.ts";
import { awaitsDisk, stallDisk, listRestartStates } from "./faults/power-loss.ts";
import { knowsLeader, copyMember, setLinkBroken, untilResumed, type Member } from "./member.ts";
import { awaitReadIndex } from "./requests/reads.ts";
import type { Scenario } from "./scenarios/scenarios.ts";
import { guaranteesOf } from "./variants/guarantees.ts";

/**
 * Tests whether a member is running, and is not paused, waiting for its disk or fast-forwarding its
 * timer.
 */
export const isResponsive = ({ up, advancing, paused, node }: Member): boolean =>
  up && !advancing && paused === undefined && !awaitsDisk(node);

/** Tests whether the state of a member lets an action happen, in a scenario that allows it. */
export function isPossible(member: Member, action: MemberAction, rules: RaftRules): boolean {
  const { node, paused } = member;
  if (!member.up)
    return action.kind === "restart" && (action.writes ?? 0) <= (node.disk?.torn.length ?? 0);
  if (awaitsDisk(node)) return action.kind === "losePower";
  if (member.advancing) return action.kind === "advance";
  if (paused !== undefined) return action.kind === (paused > 0 ? "pause" : "resume");

  switch (action.kind) {
    case "tick":
    case "missedTick":
    case "deliver":
    case "duplicate":
    case "lose":
    case "read":
    case "retryRead":
    case "input":
    case "notice":
    case "cut":
    case "heal":
      return true;
    case "advance":
    case "resume":
      return false;
    case "propose":
      return mayReceiveWrite(node, rules);
    case "transfer":
      return mayReceiveTransfer(node, action.to, rules);
    case "change":
      return node.role === "leader" && node.applied !== undefined;
    case "reportSnapshot":
      return node.progress.some(({ id, state }) => id === action.to && state === "snapshot");
    case "compact":
      return compactNode(node, action.index) !== null;
    case "pauseApply":
      return pauseApply(node) !== null;
    case "resumeApply":
      return node.isApplyPaused === true;
    // A node has the field `disk` only while its disk is stalled.
    case "crash":
    case "stallDisk":
      return node.disk === undefined;
    case "losePower":
      return node.disk !== undefined;
    // A running member can restart only for an upgrade, which is modeled as so quick that it is never
    // down.
    case "restart":
      return action.upgrades === true;
    case "peersConnect":
      return member.pendingAdvanceTicks > 0 && !member.isolated;
    case "isolate":
    case "pause":
      return !member.isolated;
  }
}

/**
 * Tests whether a client may give a member a write. A module may handle the requests that the built-in rules
 * drop or forward, so any of its members may get one.
 */
export const mayReceiveWrite = (node: NodeState, rules: RaftRules): boolean =>
  !guaranteesOf(rules).leavesRequestsToLeader || knowsLeader(node);

/** Tests whether an operator may ask a member to transfer the leadership to member `to`. */
export const mayReceiveTransfer = (node: NodeState, to: NodeId, rules: RaftRules): boolean =>
  !guaranteesOf(rules).leavesRequestsToLeader || (node.role === "leader" && to !== node.id);

/** Returns a member after the part of an action that the library does not see. The action must be possible. */
export function applyAtServer(
  member: Member,
  action: MemberAction,
  rules: RaftRules,
  scenario: Scenario,
): Member {
  const { node } = member;
  switch (action.kind) {
    case "tick":
    case "missedTick":
    case "deliver":
    case "duplicate":
    case "lose":
    case "propose":
    case "transfer":
    case "change":
    case "reportSnapshot":
    case "resumeApply":
    case "input":
    case "notice":
      return member;
    case "read":
    case "retryRead":
      return awaitReadIndex(member, action.context);
    case "compact":
      return copyMember(member, { node: compactNode(node, action.index)! });
    case "pauseApply":
      return copyMember(member, { node: pauseApply(node)! });
    case "stallDisk":
      return copyMember(member, { node: stallDisk(node, rules)! });
    case "crash":
    case "losePower":
      return shutDown(member, scenario.messagesOutliveCrashes ? member.inbox : []);
    case "restart":
      return boot(member, action.writes ?? 0, rules);
    case "peersConnect":
      return copyMember(member, { advancing: true, peerWaitTicks: 0 });
    case "advance": {
      const pendingAdvanceTicks = member.pendingAdvanceTicks - 1;
      return copyMember(member, { pendingAdvanceTicks, advancing: pendingAdvanceTicks > 0 });
    }
    case "isolate":
      return copyMember(member, { isolated: true, peerWaitTicks: 0, inbox: [] });
    case "cut":
    case "heal":
      return action.link === undefined
        ? copyMember(member, { isolated: false })
        : setLinkBroken(member, action.link, action.kind === "cut");
    case "pause": {
      const ticks = member.paused ?? scenario.pauseTicks;
      return copyMember(member, { paused: ticks === undefined ? untilResumed : ticks - 1 });
    }
    case "resume":
      return copyMember(member, { paused: undefined });
  }
}

/**
 * Starts a member from its disk. After a power loss, `writes` says how many writes of its last step
 * survived.
 */
function boot(member: Member, writes: number, rules: RaftRules): Member {
  const { isNew, ...started } = member;
  return copyMember(started, {
    node: member.up ? member.node : listRestartStates(member.node, rules)[writes]!,
    up: true,
    panic: null,
    pendingAdvanceTicks: countDeferredRestartTicks(rules),
  });
}

/** Returns what an action does to the clock of its member. */
export function findClockEffect(action: MemberAction, { up }: Member): SharedEffect["clock"] {
  switch (action.kind) {
    // A paused member misses one tick for each "pause".
    case "tick":
    case "missedTick":
    case "pause":
      return "ticks";
    case "crash":
    case "losePower":
      return "stops";
    case "restart":
      return up ? "waits" : "starts";
    // On a synchronous network, these wait until no message is in flight.
    case "change":
    case "reportSnapshot":
      return "waits";
    case "cut":
    case "heal":
      return action.link === undefined ? null : "waits";
    default:
      return null;
  }
}

/** Tests whether an action loses the messages that are on their way to its member. */
export const losesInbox = ({ kind }: MemberAction): boolean =>
  kind === "crash" || kind === "losePower" || kind === "isolate";

/** Returns the input that an action gives to a node, or null if it has none. A tick gets `fires: false`. */
export function toRaftInput(
  action: MemberAction,
  node: NodeState,
): InputWithoutTimeoutDraws | null {
  switch (action.kind) {
    case "tick":
    case "advance":
      return { kind: "tick", fires: false };
    case "deliver":
    case "duplicate":
      return { kind: "deliver", message: action.message };
    case "reportSnapshot": {
      const message = createSnapshotStatusMessage(node, action.to, action.hasFailed);
      return { kind: "deliver", message };
    }
    case "propose":
    case "resumeApply":
      return { kind: action.kind };
    case "change":
      return { kind: "propose", change: action.change };
    case "transfer":
      return { kind: "transferLeader", to: action.to };
    case "read":
    case "retryRead":
      return { kind: "readIndex", context: action.context };
    case "input":
    case "notice":
      return { kind: "input", ...pickOwnInput(action) };
    case "restart": {
      const { kind, advance, upgrades } = action;
      return upgrades ? { kind, advance, upgrades } : { kind, advance };
    }
    case "missedTick":
    case "lose":
    case "compact":
    case "pauseApply":
    case "stallDisk":
    case "crash":
    case "losePower":
    case "peersConnect":
    case "isolate":
    case "cut":
    case "heal":
    case "pause":
    case "resume":
      return null;
  }
}

const pickOwnInput = (action: OwnInput): OwnInput => pick(action, ["name", "peer", "value"]);

/**
 * Returns a member after its library has taken a step. It stops if that step panics.
 *
 * @param isRemoved - Whether it also stops, because it has applied its own removal. Differs from etcd: it stops
 *   at once, whereas etcd's server stops one second later.
 */
export function applyRaftResult(
  member: Member,
  node: NodeState,
  panic: string | null,
  isRemoved: boolean,
  rules: RaftRules,
): Member {
  if (panic !== null) return copyMember(stopMember(member, rules), { panic });
  const next = copyMember(member);
  next.node = node;
  return isRemoved ? stopMember(next, rules) : next;
}
