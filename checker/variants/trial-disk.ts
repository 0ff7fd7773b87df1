/**
 * Lets a module write the disk with which a member begins, to learn what that leaves in its `durable`
 * fields. The trial is one plausible past: a new member got its whole log at once, and cast one vote.
 */

import { asTerm, noNode, type NodeId } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import {
  buildSnapshotMessageFields,
  createMessage,
  type Message,
  type MessageType,
} from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { PersistentState } from "#model/raft/restart.ts";

/** Lists the inputs from `peer` that take a member from an empty disk to this one, under etcd's rules. */
export function listInputsForDisk(
  id: NodeId,
  { term, vote, log, commit }: PersistentState,
  peer: NodeId,
): InputWithoutTimeoutDraws[] {
  const receive = (type: MessageType, at: number, fields?: Partial<Message>) => ({
    kind: "deliver" as const,
    message: createMessage(id, type, { id: peer, term: asTerm(at) }, fields),
  });
  const { base, runs: entries } = log;
  const logTerm = lastTerm(log);
  const replication: InputWithoutTimeoutDraws[] = [];
  if (base.last > 0)
    replication.push(receive("MsgSnap", logTerm, buildSnapshotMessageFields(base)));
  if (entries.length > 0)
    replication.push(
      receive("MsgApp", logTerm, { logTerm: base.term, index: base.last, entries, commit }),
    );

  const election: InputWithoutTimeoutDraws[] = [];
  if (vote === id) election.push(receive("MsgTimeoutNow", term - 1));
  // A response brings its term, but no leader.
  election.push(receive("MsgAppResp", term));
  // A module may refuse a plain request during a lease, or have no transfers. A member that could
  // not campaign gets a request in its own name.
  for (const context of vote === noNode ? [] : ["", "CampaignTransfer"])
    election.push(
      receive("MsgVote", term, { from: vote, logTerm, index: lastIndex(log), context }),
    );

  const messages = logTerm < term ? [...replication, ...election] : [...election, ...replication];
  return [...messages, { kind: "tick", fires: false }];
}

/** Tests whether a trial has got to a disk. A sole voter wins its campaign, and so has one more entry. */
export const hasReachedDisk = (node: NodeState, { term, vote, log }: PersistentState): boolean =>
  node.term === term && node.vote === vote && lastIndex(node.log) >= lastIndex(log);
