/** What a step of the rules does around the node: to its member, the environment and the others. */

import type { SharedEffect, BudgetKind } from "./environment.ts";
import type { Action } from "./actions.ts";
import type { RaftEvent } from "../raft/events.ts";
import { noIndex, noNode } from "../raft/ids.ts";
import type { NodeState } from "../raft/node.ts";
import type { NodeId } from "../raft/ids.ts";
import type { ReadState, Step } from "../raft/inputs.ts";
import type { Message } from "../raft/message.ts";
import { edgeLabelBits, encodeSenderLabel } from "./edge-labels.ts";
import { isLinkUp } from "./member.ts";
import type { Member } from "./member.ts";

/** A move of one slot. `messages`: those that leave the member; none while it is cut off. */
export interface MemberTransition {
  readonly action: Action;
  readonly kind: Action["kind"];
  readonly localState: Member;
  readonly sharedEffect: SharedEffect | null;
  readonly messages: readonly { readonly to: number; readonly message: Message }[];
  readonly edgeLabels: number;
  /** What the rules did, for a trace; empty if they did not run. */
  readonly events: readonly RaftEvent[];
  /** What the rules sent, whether or not it left the member. */
  readonly sent: readonly Message[];
  /** What the rules answered to the member's own server; absent: nothing. */
  readonly readStates?: readonly ReadState[];
}

/** What happens along with a step of the rules. */
export interface SideEffects {
  readonly clock: SharedEffect["clock"];
  readonly spends: BudgetKind | null;
  /** The sender of the delivered message, or `noNode`. */
  readonly sender: NodeId;
  /** How many messages leave the channels. */
  readonly taken: number;
}

export const noSideEffects: SideEffects = { clock: null, spends: null, sender: noNode, taken: 0 };

/** What a step of the rules does, as the cluster sees it. */
export interface StepSummary {
  /** The node afterwards; null after a panic. */
  readonly node: NodeState | null;
  readonly messages: MemberTransition["messages"];
  readonly campaigns: number;
  readonly isElected: boolean;
  /** Did a leader step down with its process running and its quorum active? */
  readonly isDeposed: boolean;
  /** Has it applied its own removal? Its server then stops. */
  readonly isRemoved: boolean;
}

export function summarizeStep(
  before: NodeState,
  { node, sent, events, panic }: Step,
  isModule = false,
): StepSummary {
  const has = (wanted: RaftEvent["kind"]): boolean => events.some(({ kind }) => kind === wanted);
  return {
    node: panic === null ? withoutUnread(node, isModule) : null,
    messages: sent.map((message) => ({ to: message.to - 1, message })),
    campaigns: events.filter(({ kind }) => kind === "becameCandidate").length,
    isElected: has("becameLeader"),
    isDeposed: before.role === "leader" && node.role !== "leader" && !has("quorumNotActive"),
    isRemoved: removes(before, node),
  };
}

/** Differs from etcd: a removed member's server stops at once, not a second later. */
const removes = ({ applied = noIndex }: NodeState, node: NodeState): boolean =>
  node.applied !== undefined &&
  node.log.runs.some(
    ({ change, last }) =>
      change?.kind === "remove" &&
      change.member === node.id &&
      last > applied &&
      last <= (node.applied ?? 0),
  );

/** The move that takes this action, from the step of the rules. */
export function createMemberTransition(
  action: Action,
  processIndex: number,
  member: Member,
  {
    step: { events, sent, panic, readStates },
    result,
  }: { readonly step: Step; readonly result: StepSummary },
  { clock, spends, sender, taken }: SideEffects,
): MemberTransition {
  const { kind } = action;
  const { node, campaigns, isElected, isDeposed, isRemoved } = result;
  if (node === null || isRemoved) {
    const localState =
      node === null ? { ...crashMember(member), panic } : crashMember({ ...member, node });
    const messages = node === null ? [] : leaving(member, result.messages);
    const lost = taken + member.inbox.length;
    const sharedEffect = {
      ...emptySharedEffect(processIndex),
      clock: "stops",
      spends,
      inFlight: -lost,
    } as const;
    return { action, kind, localState, sharedEffect, messages, edgeLabels: 0, events, sent };
  }
  const stepDowns = isDeposed ? 1 : 0;
  const sharedEffect = { processIndex, clock, spends, campaigns, stepDowns, inFlight: -taken };
  const isFree = clock === null && spends === null && campaigns === 0 && !isDeposed && taken === 0;
  return {
    action,
    kind,
    localState: { ...member, node },
    sharedEffect: isFree ? null : sharedEffect,
    messages: leaving(member, result.messages),
    edgeLabels:
      (campaigns > 0 ? edgeLabelBits.campaign : 0) |
      (isElected ? edgeLabelBits.election : 0) |
      (isDeposed ? edgeLabelBits.deposition | encodeSenderLabel(sender) : 0),
    events,
    sent,
    ...(readStates && { readStates }),
  };
}

/** The messages that the member's links let out. */
const leaving = (
  member: Member,
  messages: MemberTransition["messages"],
): MemberTransition["messages"] =>
  member.cut || member.broken !== undefined
    ? messages.filter(({ message }) => isLinkUp(member, member.node.id, message.to))
    : messages;

/**
 * Differs from etcd: values that no rule reads any more are cleared, as they would tell apart states that
 * behave alike. They are the index of a membership change that is applied, and ticks beyond the timeout of
 * a member that may not campaign.
 */
function withoutUnread(node: NodeState, isModule: boolean): NodeState {
  const { applied = node.pendingConfIndex, pendingConfIndex, electionElapsed, timeout } = node;
  const isPending = pendingConfIndex > applied;
  // A variant module may read those ticks.
  const isLate = !isModule && electionElapsed > timeout;
  if ((isPending || pendingConfIndex === noIndex) && !isLate) return node;
  return {
    ...node,
    pendingConfIndex: isPending ? pendingConfIndex : noIndex,
    electionElapsed: isLate ? timeout : electionElapsed,
  };
}

/** A move of the environment, in which the rules do not run. */
export const createEnvironmentTransition = (
  action: Action,
  localState: Member,
  sharedEffect: SharedEffect | null,
): MemberTransition => ({
  action,
  kind: action.kind,
  localState,
  sharedEffect,
  messages: [],
  edgeLabels: 0,
  events: [],
  sent: [],
});

export const emptySharedEffect = (processIndex: number): SharedEffect => ({
  processIndex,
  clock: null,
  spends: null,
  campaigns: 0,
  stepDowns: 0,
  inFlight: 0,
});

/** `taken`: how many messages leave the channels. */
export const spendBudgetEffect = (
  processIndex: number,
  spends: BudgetKind,
  taken: number,
): SharedEffect => ({
  ...emptySharedEffect(processIndex),
  spends,
  inFlight: -taken,
});

/** A member that is down: only the hard state and log of `node` still count (`restart` in restart.ts). */
export function crashMember(member: Member): Member {
  const { reads, own, maxTimeout, ...node } = member.node;
  return {
    ...member,
    up: false,
    owedTicks: 0,
    advancing: false,
    waitedTicks: 0,
    inbox: [],
    node: { ...node, ...volatileLost },
  };
}

/**
 * Differs from etcd: volatile state is cleared at the crash, not at the restart, so that equal disks are
 * equal.
 */
const volatileLost = {
  lead: noNode,
  role: "follower",
  electionElapsed: 0,
  heartbeatElapsed: 0,
  timeout: 0,
  timeoutOpen: false,
  votes: [],
  leadTransferee: noNode,
  progress: [],
} as const;
