/**
 * Models a server's read loop (etcdserver `linearizableReadLoop`, `requestCurrentIndex`).
 *
 * The Raft log orders all writes. A history is therefore linearizable if committed entries are
 * never lost and each read sees everything that was committed when it was invoked. Checking this
 * needs only two indexes per read (`ReadLinearizabilityState`), and no search for a linearization.
 *
 * Differs from etcd: a server sends a request only while it knows a leader, because the Raft
 * library would drop the request otherwise. The server waits for the response until it learns of a
 * new leader. etcd's 7-second request timeout is not modeled.
 *
 * A user's module may stand for another server than etcd's, so more of its answers are judged. If it
 * gives several in one step, the lowest index counts. And a read that a change of leader overtakes stays
 * open as a _late_ one, until the member answers it, crashes or gets its next read. That next read must
 * stay possible, because the first may have been lost. An answer to a read that is no longer open, such
 * as a second answer in a later step, is not judged.
 */

import { minBy } from "es-toolkit";

import type { ClientReadEffect } from "#model/cluster/environment.ts";
import { type ModelMemberTransition, extendEffect } from "#model/cluster/member-transition.ts";
import {
  copyMember,
  knowsLeader,
  type Member,
  type ReadIndexLoopState,
} from "#model/cluster/member.ts";
import { isUserModule } from "#model/cluster/variants/variant-modules.ts";
import { noNode, type LogIndex } from "#model/raft/ids.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** A ReadIndex request that a server can send, and the member's state after sending it. */
export interface ServerReadRequest {
  readonly kind: "read" | "retryRead";
  readonly context: string;
  readonly member: Member;
}

const noServerReads: ReadIndexLoopState = { count: 0, waiting: [] };

/** Lists the IDs of the requests whose answer would reach a client. */
export const listOpenRequests = ({ waiting, late } = noServerReads): readonly string[] =>
  late ?? waiting;

/**
 * Returns the next ReadIndex request that the server can send, or null if it cannot send one. At
 * most one read is pending at a time.
 */
export function createNextReadIndexRequest(
  member: Member,
  { repeatedRead, module }: RaftRules,
): ServerReadRequest | null {
  const { node, serverReads = noServerReads } = member;
  const { count, waiting } = serverReads;
  const [first] = waiting;
  const isRetry = first !== undefined;
  // A variant module may serve a request that the library would drop.
  const maySend = module !== undefined || knowsLeader(node);
  if (!maySend || (isRetry && repeatedRead === "none")) return null;
  const keepsId = isRetry && repeatedRead === "sameId";
  const context = keepsId ? first : `${node.id}.${count + 1}`;
  const after = keepsId ? serverReads : { count: count + 1, waiting: [...waiting, context] };
  return {
    kind: isRetry ? "retryRead" : "read",
    context,
    member: copyMember(member, { serverReads: after }),
  };
}

/** What the read loop sees of a step. */
type ReadStep = Pick<ModelMemberTransition, "localState" | "kind" | "readStates">;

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
  const answers = isEtcdServer ? readStates.slice(-1) : readStates;
  const servedIndex = givesUp ? null : findLowestAnswer(answers, open);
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

/** Returns the lowest index among the answers to open requests, or null if there is no such answer. */
function findLowestAnswer(
  answers: NonNullable<ReadStep["readStates"]>,
  open: readonly string[],
): LogIndex | null {
  const awaited = answers.filter(({ context }) => open.includes(context));
  return minBy(awaited, ({ index }) => index)?.index ?? null;
}

/**
 * Adds to a transition its effect on the server's read state and on clients.
 *
 * @param alwaysAttachesEffect - Attaches a shared effect even to transitions that clients cannot
 *   observe, so that the environment can disable every step once all reads have finished.
 */
export function attachClientReadEffect(
  transition: ModelMemberTransition,
  before: Member,
  rules: RaftRules,
  alwaysAttachesEffect: boolean,
): ModelMemberTransition {
  const { next, read } = advanceReadLoop(before, transition, rules);
  const advanced = { ...transition, localState: next };
  const hasEffect = alwaysAttachesEffect || changesClients(read, before);
  return hasEffect ? extendEffect(advanced, { read }) : advanced;
}

/**
 * Tests whether a step is visible to clients. A step is visible if it advances the commit index,
 * starts a read or finishes a read.
 */
function changesClients(
  { committed, isInvoked, isFinished }: ClientReadEffect,
  before: Member,
): boolean {
  const { node, serverReads } = before;
  const wasWaiting = listOpenRequests(serverReads).length > 0;
  return committed > node.commit || isInvoked || (wasWaiting && isFinished);
}
