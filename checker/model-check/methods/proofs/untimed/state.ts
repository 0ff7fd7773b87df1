/**
 * Defines the states and edges of the untimed model (model.ts), in which members have no tick counters.
 * For example, a state may say only that member 1 leads, and that member 2 has missed one heartbeat.
 *
 * This directory refers to a member by its *index* in `members`, which is its ID minus one. The
 * functions that copy a state list every field, because that is faster than a spread in V8.
 */

import type { RemainingBudget } from "#model/cluster/environment.ts";
import { createMember, type Member } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { UntimedMessage, UntimedNode } from "./interner.ts";

export interface UntimedState {
  readonly members: readonly UntimedMember[];
  /** The messages in flight, in the order in which they were sent. */
  readonly messages: readonly UntimedMessage[];
  readonly budget: RemainingBudget;
}

export interface UntimedMember {
  readonly node: UntimedNode;
  readonly up: boolean;
  readonly isolated: boolean;
  /** Whether the member may crash, restart or be isolated. */
  readonly isTarget: boolean;
  /** How often its leader has ticked since its timer was reset, up to a limit (silence.ts). */
  readonly ticksSinceReset: number;
  /** Whether it has taken a step that is possible only after its leader's lease has expired. */
  readonly isLeaseExpired: boolean;
  readonly advance: TickAdvance;
}

/**
 * After a restart, some releases of etcd advance the election timer by several ticks once the peers
 * have connected.
 * - "none": no advance is due.
 * - "pending": it is due, and the timer is at 0 until then. The advance is shorter than a timeout, so
 *   it only raises `ticksSinceReset` to its limit.
 * - "late": it is due, and the timer may not be at 0. The advance may then cause a timeout, even while
 *   messages are in flight.
 */
export type TickAdvance = "none" | "pending" | "late";

export interface UntimedEdge {
  readonly target: UntimedState;
  /** The bits of `edgeLabelFlags`. Here, `time` marks the tick of any member. */
  readonly edgeLabels: number;
  /** The members whose timers were reset. */
  readonly resets: MemberSet;
}

/** A set of members, in which bit `i` stands for the member with index `i`. */
export type MemberSet = number;

export const noMembers: MemberSet = 0;
export const allMembers: MemberSet = ~0;
export const onlyMember = (index: number): MemberSet => 1 << index;
export const hasMember = (set: MemberSet, index: number): boolean => (set & (1 << index)) !== 0;

export const memberWithId = (members: readonly UntimedMember[], id: NodeId): UntimedMember =>
  members[id - 1]!;

/**
 * Finds the member that sent every request in flight, and will receive every other message.
 *
 * @returns Its index, or null if there is no such member or the network is empty.
 */
export function findCentralMember(messages: readonly UntimedMessage[]): number | null {
  let central: number | null = null;
  for (const { isRequest, from, to } of messages) {
    const member = isRequest ? from : to;
    if (central !== null && member !== central) return null;
    central = member;
  }
  return central;
}

/** Returns the members in the form that properties read. Their timers and inboxes are empty. */
export const toModelMembers = ({ members }: UntimedState): Member[] =>
  members.map(({ node, up, isolated }) => ({ ...createMember(node.state), up, isolated }));

export const copyUntimedMember = (
  member: UntimedMember,
  changes: Partial<UntimedMember>,
): UntimedMember => ({
  node: changes.node ?? member.node,
  up: changes.up ?? member.up,
  isolated: changes.isolated ?? member.isolated,
  isTarget: member.isTarget,
  ticksSinceReset: changes.ticksSinceReset ?? member.ticksSinceReset,
  isLeaseExpired: changes.isLeaseExpired ?? member.isLeaseExpired,
  advance: changes.advance ?? member.advance,
});

/** Returns a copy of a state in which one member is changed. */
export const updateMember = (
  state: UntimedState,
  index: number,
  changes: Partial<UntimedMember>,
): UntimedState => ({
  members: state.members.map((member, i) =>
    i === index ? copyUntimedMember(member, changes) : member,
  ),
  messages: state.messages,
  budget: state.budget,
});

/** The budgets that the untimed model spends. */
export const untimedBudgetKinds = [
  "losses",
  "crashes",
  "restarts",
  "partitions",
  "heals",
  "proposals",
] as const;

/** Returns a copy of a state with one less of a budget. */
export const spend = (
  state: UntimedState,
  kind: (typeof untimedBudgetKinds)[number],
): UntimedState => ({
  members: state.members,
  messages: state.messages,
  budget: listSpentBudgets(state.budget)[untimedBudgetKinds.indexOf(kind)]!,
});

/**
 * Returns the result of spending each budget. It is cached so that states share these objects, by which
 * symmetry.ts caches their numbers.
 */
const listSpentBudgets = memoizeByObject((budget: RemainingBudget) =>
  untimedBudgetKinds.map((kind) => ({ ...budget, [kind]: budget[kind] - 1 })),
);
