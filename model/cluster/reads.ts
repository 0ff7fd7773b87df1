/**
 * A server's read loop (etcdserver `linearizableReadLoop`, `requestCurrentIndex`), and what clients may
 * know.
 *
 * The log is the order of all writes. So reads and writes are linearizable if committed entries survive,
 * and each read sees at least what was committed when it was asked. That needs no values, no clients'
 * processes, and no search for an order: only the index that answers a read, and the one that was committed
 * when it was asked (`Clients`).
 *
 * Differs from etcd: a server asks only while it knows a leader, as the library would drop the request
 * otherwise; and it waits for an answer until it knows a new leader, not for 7 seconds at most.
 */

import type { ReadEffect } from "./environment.ts";
import { emptySharedEffect } from "./effect.ts";
import type { MemberTransition } from "./effect.ts";
import { hasLead } from "./member.ts";
import type { Member, ServerReadState } from "./member.ts";
import type { MemberTransitions } from "./system.ts";
import { noNode } from "../raft/ids.ts";
import type { Index } from "../raft/ids.ts";
import type { Rules } from "../raft/rules.ts";

/** A request that a server may send to its leader now, and the member that has sent it. */
export interface ServerReadRequest {
  readonly kind: "read" | "readAgain";
  readonly context: string;
  readonly member: Member;
}

const noReading: ServerReadState = { count: 0, waiting: [] };

/** The next request of this member's server; null: it has none. One read at a time waits for its leader. */
export function nextReadRequest(member: Member, { repeatedRead }: Rules): ServerReadRequest | null {
  const { node, reading = noReading } = member;
  const { count, waiting } = reading;
  const [first] = waiting;
  const isRepeated = first !== undefined;
  if (!hasLead(node) || (isRepeated && repeatedRead === "none")) return null;
  const keepsId = isRepeated && repeatedRead === "sameId";
  const context = keepsId ? first : `${node.id}.${count + 1}`;
  const after = keepsId ? reading : { count: count + 1, waiting: [...waiting, context] };
  return {
    kind: isRepeated ? "readAgain" : "read",
    context,
    member: { ...member, reading: after },
  };
}

/**
 * The moves of a member, with what its server and its clients learn of each. `isAlwaysTold`: the
 * environment must allow each move, even if clients learn nothing.
 */
export const withReadEffects = (
  found: MemberTransitions,
  before: Member,
  isAlwaysTold: boolean,
): MemberTransitions => ({
  ...found,
  transitions: found.transitions.map((transition) => answered(transition, before, isAlwaysTold)),
});

function answered(
  transition: MemberTransition,
  before: Member,
  isAlwaysTold: boolean,
): MemberTransition {
  const { localState, kind, readStates = [] } = transition;
  const { reading = noReading, node } = localState;
  const hasNewLead = node.lead !== noNode && node.lead !== before.node.lead;
  // The server takes only the last of several answers (etcdserver/raft.go `start`).
  const last = readStates.at(-1);
  const isMeant = last !== undefined && reading.waiting.includes(last.context);
  const answer: Index | null = isMeant && !hasNewLead ? last.index : null;
  const isWaiting = localState.up && reading.waiting.length > 0 && answer === null && !hasNewLead;
  const read = { committed: node.commit, isAsked: kind === "read", answer, isOver: !isWaiting };
  const isSame = isWaiting || reading.waiting.length === 0;
  const next = isSame ? localState : { ...localState, reading: { ...reading, waiting: [] } };
  if (!isAlwaysTold && !changesClients(read, before)) return { ...transition, localState: next };
  return {
    ...transition,
    localState: next,
    sharedEffect: { ...(transition.sharedEffect ?? emptySharedEffect(before.node.id - 1)), read },
  };
}

/** Does the environment have to know of this? */
function changesClients({ committed, isAsked, isOver }: ReadEffect, before: Member): boolean {
  const { node, reading = noReading } = before;
  const wasWaiting = reading.waiting.length > 0;
  return committed > node.commit || isAsked || (wasWaiting && isOver);
}
