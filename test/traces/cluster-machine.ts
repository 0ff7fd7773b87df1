/** A minimal `StateMachine` adapter for the cluster model, independent of the checker's adapter. */

import { createHash } from "node:crypto";

import type { Cluster } from "../../model/cluster/system.ts";
import { defaultMemberIdentities } from "../../model/cluster/scenarios.ts";
import type { StateMachine, MachineState, MachineStep } from "../../traces/trace/record.ts";

type Outcome = { readonly step: MachineStep } | { readonly refusedBy: string };
type Move = ReturnType<Cluster["moves"]>["moves"][number];

export function createReferenceMachine(cluster: Cluster): StateMachine {
  const serializeState = ({ parts, shared }: MachineState): string =>
    JSON.stringify([...parts.map(cluster.partKey), cluster.sharedKey(shared)]);
  const outcomes = (state: MachineState): readonly Outcome[] =>
    state.parts.flatMap((part, slot) => {
      const { moves, refused } = cluster.moves(slot, part);
      return [
        ...moves.map((move) => tryTransition(cluster, state, slot, move)),
        ...refused.map((refusedBy) => ({ refusedBy })),
      ];
    });
  return {
    members: defaultMemberIdentities(cluster.slots),
    initial: cluster.initial[0],
    successors: (state) =>
      outcomes(state).flatMap((outcome) => ("step" in outcome ? [outcome.step] : [])),
    limitingBounds: (state) =>
      outcomes(state).flatMap((outcome) => ("step" in outcome ? [] : [outcome.refusedBy])),
    hashOf: (state) =>
      createHash("sha256").update(serializeState(state)).digest("hex").slice(0, 12),
    canonicalKey: serializeState,
  };
}

function tryTransition(cluster: Cluster, state: MachineState, slot: number, move: Move): Outcome {
  const granted = move.demand === null ? null : cluster.guard(state.shared, move.demand);
  if (granted !== null && granted.shared === null) return { refusedBy: granted.refusedBy };
  const parts = state.parts.map((part, i) => (i === slot ? move.part : part));
  for (const { to, message } of move.messages) {
    const receiver = parts[to];
    if (receiver === undefined) throw new Error(`no slot ${to}`);
    const { outcomes, refusedBy } = cluster.receive(to, receiver, message);
    if (refusedBy !== null) return { refusedBy };
    for (const { part } of outcomes) parts[to] = part;
  }
  const { action, events, sent } = move;
  const shared = granted?.shared ?? state.shared;
  return { step: { action, events, sent, after: { parts, shared } } };
}
