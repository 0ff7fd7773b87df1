/** Reads the sets of nodes in which the proof on any network keeps a member's possible states. */

import type { AbstractMembers } from "#checker/model-check/methods/proofs/any-network/abstract-members.ts";
import type { NodeState } from "#model/raft/node.ts";

export const listNodes = ({ sets, transitions }: AbstractMembers, set: number): NodeState[] =>
  sets.elements(set).map((number) => transitions.nodes.valueOf(number));
