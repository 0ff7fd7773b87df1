/**
 * Detects votes that VoteOncePerTerm cannot see.
 *
 * That invariant knows etcd's MsgVoteResp, and the field `node.vote`. A module may instead grant its
 * vote with a custom message, say "Ballot", and store nothing. It could then vote twice in a term, and
 * the invariant would still hold.
 *
 * So we treat a custom message as a vote if a candidate counts one like it anywhere in the search.
 * That is a heuristic, so it cannot give a counterexample. But if any sender of such a message has not
 * stored its vote, we report the invariant as unknown instead of "holds".
 */

import { weaken, type Finding } from "#checker/core/findings/finding.ts";
import { voteOncePerTermInvariant } from "#checker/core/properties/invariants.ts";
import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { isMessageType, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { becomesLeader, type MonitoredStep } from "./step-rules.ts";

export class OwnVoteMonitor {
  /** The messages that a candidate has counted as votes, by their keys. */
  readonly #counted = new Map<string, Message>();
  /** The keys of the messages that were sent without a stored vote for their receiver. */
  readonly #unrecorded = new Set<string>();

  check({ before, received, after, sent }: MonitoredStep): void {
    const stored = after.disk?.synced ?? after;
    for (const message of sent) {
      if (!isOwnMessage(message)) continue;
      const isRecorded = message.term === stored.term && message.to === stored.vote;
      if (!isRecorded) this.#unrecorded.add(toBallotKey(message));
    }

    if (received === undefined || !isOwnMessage(received)) return;
    const isTallied = before.role === "candidate" && countVotes(after) > countVotes(before);
    if (isTallied || becomesLeader({ before, after }))
      this.#counted.set(toBallotKey(received), received);
  }

  /** Weakens the finding about VoteOncePerTerm if a vote was not recorded. Returns any other as it is. */
  qualify(finding: Finding): Finding {
    if (finding.property !== voteOncePerTermInvariant) return finding;
    for (const [key, { type }] of this.#counted)
      if (this.#unrecorded.has(key)) return weaken(finding, [{ kind: "unrecordedVote", type }]);
    return finding;
  }
}

const isOwnMessage = ({ type }: Message): boolean => !isMessageType(type);

const countVotes = ({ votes }: NodeState): number => votes.filter(({ granted }) => granted).length;

/** Identifies a message without its sender, its receiver, and the terms and indexes that a search renumbers. */
const toBallotKey = memoizeByObject(({ type, to, reject, context, own = {} }: Message): string => {
  const fields = Object.entries(own).filter(([name]) => classifyOwnField(name) === null);
  // A vote that is broadcast to all members names its candidate, and only that one counts it. So for a
  // field that names the receiver, the key has just the field's name.
  const values = fields.sort().map(([name, value]) => (value === to ? name : [name, value]));
  return JSON.stringify([type, reject, context, values]);
});
