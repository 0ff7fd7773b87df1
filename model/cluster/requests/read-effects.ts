/**
 * Reports a member's reads and commits to the environment, where linearizability is checked (see
 * reads.ts).
 *
 * For example, if n1 commits index 8 and a client then reads at n2, that read must not be served at
 * index 7. No single member knows both facts, so each transition carries its part in its shared effect.
 */

import type { ClientReadEffect } from "#model/cluster/environment.ts";
import { extendEffect, type ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { advanceReadLoop, listOpenRequests } from "./reads.ts";

/** Adds to a transition its effect on the server's read state and on clients. */
export function attachClientReadEffect(
  transition: ModelMemberTransition,
  before: Member,
  rules: RaftRules,
): ModelMemberTransition {
  const { next, read } = advanceReadLoop(before, transition, rules);
  const advanced =
    next === transition.localState ? transition : { ...transition, localState: next };
  return changesClients(read, before) ? extendEffect(advanced, { read }) : advanced;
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
