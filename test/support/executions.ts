/**
 * Builds scripted executions and models. They need not follow the rules of Raft, so they can show the
 * judge and the properties what no correct search would.
 */

import { omit } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { ClusterEnvironment } from "#model/cluster/environment.ts";
import {
  createSharedEffect,
  type ModelMemberTransition,
} from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import { Path } from "#model/cluster/path.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, RaftLog } from "#model/raft/node.ts";
import {
  buildFixtureSetup,
  buildLog,
  buildMember,
  type FixtureOverrides,
  type MemberFixtureOverrides,
  type Unbranded,
} from "./builders.ts";

/** Fields of a member and of its node. A log may be written as for {@link buildLog}. */
export type Fields = Omit<MemberFixtureOverrides, "log"> & { log?: string | Unbranded<RaftLog> };

/** A step, with the fields that it changes. By default, it is a tick of member 1 without labels. */
export interface Move extends Fields {
  readonly at?: number;
  readonly kind?: ClusterAction["kind"];
  readonly message?: Message;
  /** Further fields of the action. */
  readonly details?: object;
  readonly labels?: readonly (keyof typeof edgeLabelFlags)[];
  readonly sent?: readonly Message[];
  /** What changes in the environment. */
  readonly shared?: FixtureOverrides<ClusterEnvironment>;
  /** In a model, the bound that disables this step. */
  readonly refusedBy?: string;
}

const realCluster = createUnreducedCluster(buildFixtureSetup());

const update = ({ node, ...server }: Member, { log = node.log, ...fields }: Fields): Member =>
  buildMember({
    ...node,
    ...omit(server, ["peerWaitTicks"]),
    ...fields,
    log: typeof log === "string" ? buildLog(log) : log,
  });

/** Builds members 1, 2 and so on, which by default follow member 1. */
export const buildState = (members: readonly Fields[]): ClusterState => ({
  localStates: members.map((fields, i) => update(buildMember({ id: i + 1, lead: 1 }), fields)),
  shared: realCluster.initial[0].shared,
});

function buildTransition(member: Member, move: Move): ModelMemberTransition {
  const {
    kind = "tick",
    message,
    details,
    labels = [],
    sent = [],
    ...fields
  } = omit(move, ["at", "shared"]);
  return {
    kind,
    action: {
      kind,
      member: member.node.id,
      ...(message && { message }),
      ...details,
    } as ClusterAction,
    localState: update(member, fields),
    edgeLabels: labels.reduce((bits, label) => bits | edgeLabelFlags[label], 0),
    sharedEffect: move.shared
      ? Object.assign(createSharedEffect(member), { changes: move.shared })
      : null,
    messages: [],
    events: [],
    sent,
  };
}

export function buildPath(members: readonly Fields[], moves: readonly Move[]): Path {
  const path = new Path(buildState(members), () => []);
  for (const move of moves) {
    const [before, index] = [path.state, (move.at ?? 1) - 1];
    const transition = buildTransition(before.localStates[index]!, move);
    const localStates = before.localStates.with(index, transition.localState);
    const shared = { ...before.shared, ...move.shared } as ClusterEnvironment;
    path.push({ ...transition, before, after: { localStates, shared } });
  }
  return path;
}

/** Lists the steps that member 1 can take. */
export type ToyRules = (node: Unbranded<NodeState>) => readonly Move[];

/** Builds a model in which only member 1 acts. The members are named mn-0, mn-1 and sn-2. */
export const buildToyModel = (listMoves: ToyRules = () => []): ClusterTransitionSystem => ({
  ...realCluster,
  pastNodes: [],
  guard: (shared, effect) => ({
    shared: "changes" in effect ? Object.assign({}, shared, effect.changes) : shared,
    edgeLabels: 0,
    refusedBy: null,
  }),
  transitions(processIndex, member) {
    const moves = processIndex === 0 ? listMoves(member.node) : [];
    const enabled = moves.filter(({ refusedBy }) => refusedBy === undefined);
    return {
      transitions: enabled.map((move) => buildTransition(member, move)),
      refused: moves.flatMap(({ refusedBy }) => refusedBy ?? []),
      ample: null,
    };
  },
});

/** Returns rules that allow these steps in this order. The election timer counts them. */
export const inSequence =
  (...moves: readonly Move[]): ToyRules =>
  ({ electionElapsed: taken }) =>
    taken < moves.length ? [{ electionElapsed: taken + 1, ...moves[taken] }] : [];

/** Rules under which a new state always follows. */
export const countForever: ToyRules = ({ term }) => [{ term: term + 1 }];
