/**
 * Decides whether an election is under way, as model/cluster/timers/collisions.ts defines it. This deliberately
 * repeats the searches' test, because a mistake in a shared one would turn split votes into a livelock.
 */

import { isEqual } from "es-toolkit";

import { awaitsDisk } from "#model/cluster/faults/power-loss.ts";
import type { StepCache } from "#model/cluster/keys/step-cache.ts";
import { isLinkUp, type Member } from "#model/cluster/member.ts";
import { isMessageType, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";

const voteTypes = ["MsgVote", "MsgVoteResp", "MsgPreVote", "MsgPreVoteResp"];
const maxDeliveries = 200;

const viewElection = ({ term, role, vote, lead, votes }: NodeState): unknown => [
  term,
  role,
  vote,
  role === "follower" ? lead : votes,
];

/** @param view - What a module's own messages must change to count as an election. */
export function hasElectionInFlight(
  members: readonly Member[],
  steps: StepCache,
  view = viewElection,
): boolean {
  const nodes = members.map(({ node }) => node);
  const messages = members.flatMap(({ inbox }) => inbox.map(({ message }) => message));
  function announcesLeader({ type, from, to, term }: Message): boolean {
    const known = nodes[to - 1]!;
    return type === "MsgApp" && (term === known.term ? from !== known.lead : term > known.term);
  }
  if (messages.some((each) => voteTypes.includes(each.type) || announcesLeader(each))) return true;
  if (messages.every(({ type }) => isMessageType(type))) return false;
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
