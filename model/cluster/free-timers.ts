/**
 * Free timers (`network.timers`): an abstraction for safety searches with unbounded delay and clock
 * skew, in which ticks are not counted and a timer may expire at any time.
 *
 * In such a search, a member can tick any number of times before anything else happens, so the
 * exact value of its timer does not limit what it can do next: a follower's election timeout may
 * expire immediately, its lease may expire without a timeout, and a leader may check its quorum
 * before anyone has responded. The only effect of an unexpired lease is to delay the response to a
 * vote request, which a slow network can also do.
 *
 * States that differ only in their timer values are therefore merged into one. The `expiries` and
 * `heartbeats` budgets limit the number of election timeouts and heartbeats.
 */

import { createTimeoutWithLowerBound } from "../raft/election.ts";
import type { NodeState } from "../raft/node.ts";
import type { RaftRules } from "../raft/rules.ts";
import { memoizeByObject } from "../memoize.ts";
import type { BudgetKind } from "./environment.ts";
import { nodeStateKey } from "./member.ts";
import type { Member } from "./member.ts";

/** A tick on which an election timer or a heartbeat timer expires. */
interface TimerExpiry {
  readonly member: Member;
  /**
   * Whether the election timer expires. For a leader, true means that the leader fails its quorum
   * check, and false means that it sends heartbeats.
   */
  readonly fires: boolean;
  readonly spends: BudgetKind;
}

/**
 * Lists the timers that can expire at a member, each with the budget that its expiry counts
 * against.
 */
export function listFreeTimerExpiryChoices(
  member: Member,
  rules: RaftRules,
): readonly TimerExpiry[] {
  const { node } = member;
  if (node.role !== "leader") return [{ member, fires: true, spends: "expiries" }];
  const withoutQuorum = { ...member, node: beforeFailedQuorumCheck(rules)(node) };
  return [
    { member, fires: false, spends: "heartbeats" },
    ...(rules.checkQuorum
      ? [{ member: withoutQuorum, fires: true, spends: "expiries" } as const]
      : []),
  ];
}

/** Returns a copy of a leader's state in which the next tick fails the quorum check. */
const beforeFailedQuorumCheck = memoizeByObject(({ electionTick }: RaftRules) =>
  memoizeByObject((node: NodeState): NodeState => ({
    ...node,
    progress: node.progress.map((peer) => ({ ...peer, recentActive: false })),
    electionElapsed: electionTick - 1,
  })),
);

/** Returns a function that replaces a node's timers with fixed representative values. */
export function createTimerValueCanonicalizer(
  memberRules: readonly RaftRules[],
): (node: NodeState) => NodeState {
  return memoizeByObject((node) => {
    const rules = memberRules[node.id - 1];
    if (rules === undefined) throw new Error(`member ${node.id} has no rules`);
    const normalized = { ...node, ...representativeTimers(node, rules) };
    return nodeStateKey(normalized) === nodeStateKey(node) ? node : normalized;
  });
}

const representativeTimers = (
  { role, progress }: NodeState,
  rules: RaftRules,
): Partial<NodeState> => ({
  ...createTimeoutWithLowerBound(rules.electionTick, rules),
  // A follower's lease has expired, whereas a leader's is always valid.
  electionElapsed: role === "leader" ? 0 : rules.electionTick,
  heartbeatElapsed: 0,
  progress: progress.map((peer) => ({ ...peer, recentActive: true })),
});
