/**
 * Decides whether an election is under way, as model/cluster/timers/collisions.ts defines it.
 *
 * A timeout during an election can split the vote, and a cycle of split votes is not a livelock if
 * random timeouts would end it. The searches have their own version of this test. We deliberately
 * repeat it, because a bug in a shared one would make the judge confirm such a cycle.
 */

import { isEqual } from "es-toolkit";

import { awaitsDisk } from "#model/cluster/faults/power-loss.ts";
import type { StepCache } from "#model/cluster/keys/step-cache.ts";
import { isLinkUp, type Member } from "#model/cluster/member.ts";
import { isMessageType, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";

const voteTypes = ["MsgVote", "MsgVoteResp", "MsgPreVote", "MsgPreVoteResp"];
/** The most messages whose delivery we simulate, in case a module's members keep responding to each other. */
const maxDeliveries = 200;

/** Returns the fields of a node that an election changes. */
const viewElection = ({ term, role, vote, lead, votes }: NodeState): unknown => [
  term,
  role,
  vote,
  role === "follower" ? lead : votes,
];

/**
 * Tests whether a message in flight belongs to an election. For etcd's messages, the type and term show
 * that. For a module's custom messages, we simulate all deliveries and see whether an election
 * advances.
 *
 * @param view - Selects the part of a node that must change for a message to count as part of an
 *   election.
 */
export function hasElectionInFlight(
  members: readonly Member[],
  steps: StepCache,
  view = viewElection,
): boolean {
  const nodes = members.map(({ node }) => node);
  const messages = members.flatMap(({ inbox }) => inbox.map(({ message }) => message));

  function isFromNewLeader({ type, from, to, term }: Message): boolean {
    const known = nodes[to - 1]!;
    return type === "MsgApp" && (term === known.term ? from !== known.lead : term > known.term);
  }
  if (messages.some((each) => voteTypes.includes(each.type) || isFromNewLeader(each))) return true;
  if (messages.every(({ type }) => isMessageType(type))) return false;

  // Deliver the messages to copies of the nodes. The loop also visits the replies that it appends.
  for (const [count, message] of messages.entries()) {
    const [member, node] = [members[message.to - 1]!, nodes[message.to - 1]!];
    if (count >= maxDeliveries || !member.up || awaitsDisk(node)) continue;
    const { step } = steps.outcomes(node, { kind: "deliver", message })[0]!;
    if (!isEqual(view(step.node), view(member.node))) return true;

    nodes[node.id - 1] = step.node;
    const arrives = ({ to }: Message) =>
      isLinkUp(member, node.id, to) && isLinkUp(members[to - 1]!, node.id, to);
    messages.push(...step.sent.filter(arrives));
  }
  return false;
}
