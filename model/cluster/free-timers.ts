/**
 * Timers that nobody counts (`network.timers`), for searches of safety in which messages may take any time
 * and clocks may drift without limit.
 *
 * A member can then tick any number of times before anything else happens. So its timer says nothing about
 * the others, and each state of it can be reached again: a follower's timeout may expire at once, or its
 * lease be over without that; a leader may check its quorum just when nobody has answered since the last
 * check. A lease that holds only delays an answer, as a slow message would. So one state stands for all
 * states of the timers. Budgets bound how often timeouts expire and heartbeats are sent, as nothing else
 * does.
 *
 * A message that can never do anything any more is as good as lost, so it leaves the inbox at once:
 *  - one of a lower term that is ignored now, as terms never fall;
 *  - the answer to a read for which its server waits no more;
 *  - an answer of the member's own term that changes nothing. Only a member that leads or campaigns reads
 *    it. If this one does neither, it will not at this term. If it leads, an answer tells what the peer
 *    holds, which only grows, and confirms a read. No read comes again later with the same id, unless a
 *    server repeats one, or a message arrives twice; and a leader wants to know more only after a proposal.
 *    Then these answers stay.
 */

import { timeoutOfAtLeast } from "../raft/election.ts";
import { noTerm } from "../raft/node.ts";
import type { NodeState } from "../raft/node.ts";
import type { Message } from "../raft/message.ts";
import type { Rules } from "../raft/rules.ts";
import { memoizeByObject } from "../memoize.ts";
import type { BudgetKind } from "./environment.ts";
import { nodeKey } from "./member.ts";
import type { Member } from "./member.ts";
import type { StepCache } from "./transitions.ts";

/** A tick that something comes of. */
export interface TimerExpiry {
  readonly member: Member;
  /**
   * Does a timeout expire? A leader then finds that it has heard from no quorum. Otherwise it sends
   * heartbeats.
   */
  readonly fires: boolean;
  readonly spends: BudgetKind;
}

export function listTimerExpiries(
  member: Member,
  { checkQuorum, electionTick }: Rules,
): readonly TimerExpiry[] {
  const { node } = member;
  if (node.role !== "leader") return [{ member, fires: true, spends: "expiries" }];
  const progress = node.progress.map((peer) => ({ ...peer, recentActive: false }));
  const unheard = { ...member, node: { ...node, progress, electionElapsed: electionTick - 1 } };
  return [
    { member, fires: false, spends: "heartbeats" },
    ...(checkQuorum ? [{ member: unheard, fires: true, spends: "expiries" } as const] : []),
  ];
}

/** Answers that may count later, though they change nothing now. */
export type RetainedResponses = "none" | "ofReads" | "all";

/** Members with the timers that stand for all others, and without messages that can do nothing. */
export function createFreeTimerNormalizer(
  rules: Rules,
  steps: StepCache,
  lasting: RetainedResponses,
): (member: Member) => Member {
  const timeless = memoizeByObject((node: NodeState): NodeState => {
    const timed = { ...node, ...timersOf(node, rules) };
    return nodeKey(timed) === nodeKey(node) ? node : timed;
  });
  const isSpent = (node: NodeState, message: Message, waiting: readonly string[]): boolean => {
    const isLate = message.type === "MsgReadIndexResp" && message.term <= node.term;
    if (isLate && !waiting.includes(message.context)) return true;
    const isOld = message.term !== noTerm && message.term < node.term;
    const isAnswer = message.term === node.term && answers.includes(message.type);
    const mayLast = lasting === "all" || (lasting === "ofReads" && message.context !== "");
    if (!isOld && (!isAnswer || (mayLast && node.role === "leader"))) return false;
    const [outcome] = steps.outcomes(node, { kind: "deliver", message });
    if (outcome === undefined) return false;
    const { sent, readStates, node: after } = outcome.step;
    return (
      sent.length === 0 && readStates === undefined && nodeKey(timeless(after)) === nodeKey(node)
    );
  };
  return memoizeByObject((member) => {
    if (!member.up) return member;
    const node = timeless(member.node);
    const waiting = member.reading?.waiting ?? [];
    const inbox = member.inbox.filter(({ message }) => !isSpent(node, message, waiting));
    const isSame = node === member.node && inbox.length === member.inbox.length;
    return isSame ? member : { ...member, node, inbox };
  });
}

const answers: readonly Message["type"][] = ["MsgAppResp", "MsgHeartbeatResp", "MsgVoteResp"];

const timersOf = ({ role, progress }: NodeState, rules: Rules): Partial<NodeState> => ({
  ...timeoutOfAtLeast(rules.electionTick, rules),
  // A leader's own lease always holds.
  electionElapsed: role === "leader" ? 0 : rules.electionTick,
  heartbeatElapsed: 0,
  progress: progress.map((peer) => ({ ...peer, recentActive: true })),
});
