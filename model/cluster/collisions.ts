/**
 * Defines collisions, and the assumption that they do not recur forever.
 *
 * A collision is an election timeout that expires while another election is under way: a vote or
 * pre-vote message, or a new leader's first append, is in flight. If messages take time, a scheduler
 * that picks the timeouts can split every vote. Raft randomizes its timeouts to make that
 * improbable (Raft §5.2), and the assumption of fair timeouts stands in for this randomness. The
 * checker drops it for rules and timers that lack such randomness.
 */

import { isElectionType } from "../raft/message.ts";
import type { NetworkModel } from "./config.ts";
import type { Member } from "./member.ts";

/**
 * Tests whether liveness assumes that an execution has finitely many collisions. A synchronous
 * network needs no such assumption, because no member ticks while a message is in flight.
 */
export const assumesFairTimeouts = ({ delay, fairTimeouts }: NetworkModel): boolean =>
  typeof delay === "number" && fairTimeouts !== false;

/** Tests whether a message of an election is in flight to this member. */
export function awaitsElectionMessage({ node, inbox }: Member): boolean {
  return inbox.some(({ message: { type, term, from } }) => {
    if (type === "MsgApp") return term > node.term || (term === node.term && node.lead !== from);
    return isElectionType(type);
  });
}
