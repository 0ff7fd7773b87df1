/**
 * Models a server's read loop (etcdserver `linearizableReadLoop`, `requestCurrentIndex`).
 *
 * The Raft log orders all writes. A history is therefore linearizable if committed entries are never
 * lost and each read sees everything that was committed when it was invoked. Checking this needs only
 * two indexes per read (`ReadLinearizabilityState`), and no search for a linearization.
 *
 * Differs from etcd: a server sends a request only while it knows a leader, because the Raft library
 * would drop the request otherwise. The server waits for the response until it learns of a new leader.
 * etcd's 7-second request timeout is not modeled.
 *
 * A user's module may model another server than etcd's, so we check more of its responses. If it gives
 * several in one step, the lowest index counts. And a read that is pending during a leader change stays
 * open as a _late_ one, until the member serves it, crashes or gets its next read. That next read must
 * stay possible, because the first may have been lost. A response to a read that is no longer open,
 * such as a second one in a later step, is not checked.
 */

import { minBy } from "es-toolkit";

import type { MemberAction, ClusterAction } from "#model/cluster/actions.ts";
import type { ClientReadEffect } from "#model/cluster/environment.ts";
import {
  copyMember,
  knowsLeader,
  type Member,
  type ReadIndexLoopState,
} from "#model/cluster/member.ts";
import { isUserModule } from "#model/cluster/variants/variant-modules.ts";
import { noNode, type LogIndex } from "#model/raft/ids.ts";
import type { ReadIndexResult } from "#model/raft/inputs.ts";
import type { RaftRules } from "#model/raft/rules.ts";

const noServerReads: ReadIndexLoopState = { count: 0, waiting: [] };

/** Lists the IDs of the requests whose response would reach a client. */
export const listOpenRequests = ({ waiting, late } = noServerReads): readonly string[] =>
  late ?? waiting;

/**
 * Returns the action in which a server sends its next ReadIndex request, or null if it cannot send one. At
 * most one read is pending at a time.
 */
export function findNextRead(
  member: Member,
  { repeatedRead, module }: RaftRules,
): MemberAction | null {
  const { node, serverReads = noServerReads } = member;
  const [first] = serverReads.waiting;
  const isRetry = first !== undefined;
  // A variant module may serve a request that the library would drop.
  const maySend = module !== undefined || knowsLeader(node);
  if (!maySend || (isRetry && repeatedRead === "none")) return null;
  const keepsId = isRetry && repeatedRead === "sameId";
  const context = keepsId ? first : `${node.id}.${serverReads.count + 1}`;
  return { kind: isRetry ? "retryRead" : "read", member: node.id, context };
}

/** Returns a member whose server waits for the response to a request that it is about to send. */
export function awaitReadIndex(member: Member, context: string): Member {
  const { count, waiting } = member.serverReads ?? noServerReads;
  if (waiting.includes(context)) return member;
  return copyMember(member, { serverReads: { count: count + 1, waiting: [...waiting, context] } });
}

/** Returns a member whose client has given up on its read. */
export const abandonRead = (member: Member): Member =>
  member.serverReads === undefined
    ? member
    : copyMember(member, { serverReads: { count: member.serverReads.count, waiting: [] } });

/** What the read loop sees of a step. */
interface ReadStep {
  readonly kind: ClusterAction["kind"];
  readonly localState: Member;
  readonly readStates?: readonly ReadIndexResult[] | undefined;
}

/**
 * Advances a server's read loop after a step.
 *
 * @returns The member's new state, and what clients observe of the step.
 */
export function advanceReadLoop(
  before: Member,
  { localState, kind, readStates = [] }: ReadStep,
  rules: RaftRules,
): { readonly next: Member; readonly read: ClientReadEffect } {
  const { serverReads = noServerReads, node, up } = localState;
  const open = listOpenRequests(serverReads);
  const hasNewLeader = node.lead !== noNode && node.lead !== before.node.lead;
  const isEtcdServer = !isUserModule(rules);
  const givesUp = isEtcdServer && hasNewLeader;

  // If a step returns several read states, etcd's server uses only the last (etcdserver/raft.go `start`).
  const responses = isEtcdServer ? readStates.slice(-1) : readStates;
  const servedIndex = givesUp ? null : findLowestReadIndex(responses, open);
  const staysOpen = open.length > 0 && servedIndex === null && up && !givesUp;
  const read = {
    committed: node.commit,
    isInvoked: kind === "read",
    servedIndex,
    isFinished: !staysOpen,
  };

  const isLoopUnchanged = open.length === 0 || (staysOpen && !hasNewLeader);
  if (isLoopUnchanged) return { next: localState, read };
  const { count } = serverReads;
  const loop = staysOpen ? { count, waiting: [], late: open } : { count, waiting: [] };
  return { next: copyMember(localState, { serverReads: loop }), read };
}

/** Returns the lowest index among the responses to open requests, or null if there is none. */
function findLowestReadIndex(
  responses: readonly ReadIndexResult[],
  open: readonly string[],
): LogIndex | null {
  const awaited = responses.filter(({ context }) => open.includes(context));
  return minBy(awaited, ({ index }) => index)?.index ?? null;
}
