/** The model's concrete steps. This is all that the reference checker shares with `check`. */

import type { ClusterAction } from "#model/cluster/actions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ClusterEnvironment } from "#model/cluster/environment.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { createTimerValueCanonicalizer } from "#model/cluster/timers/free-timers.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { ReadIndexResult } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, RaftLog } from "#model/raft/node.ts";

export type { ClusterAction, Member, ModelSetup, NodeState, RaftLog };

export interface Cluster {
  /** Member `n` has position `n - 1`. */
  readonly members: readonly Member[];
  readonly shared: ClusterEnvironment;
  /** The rule that a module declares in place of the majority. */
  readonly quorum: ReturnType<typeof findDeclaredQuorum>;
}

/** What one member did. It has no log events and no labels, because those are the model's opinion. */
export interface Step {
  readonly action: ClusterAction;
  readonly before: Member;
  readonly after: Member;
  readonly sent: readonly Message[];
  readonly readStates: readonly ReadIndexResult[];
  /** Whether it is a client's write that gets an error. */
  readonly isRefused: boolean;
  /** Whether it is a tick of a member that could have taken a true notice instead. */
  readonly passesNotice?: true;
}

export interface Successors<State> {
  readonly next: readonly { readonly step: Step; readonly state: State }[];
  /** Whether a bound has cut off a step that a real cluster could take. */
  readonly isOpen: boolean;
}

export interface Model {
  readonly initial: Cluster;
  readonly keyOf: (cluster: Cluster) => string;
  readonly listSuccessors: (cluster: Cluster) => Successors<Cluster>;
}

/** What a transition, or the arrival of a message, does to a member and to the environment. */
type Change = Pick<ModelMemberTransition, "localState" | "sharedEffect">;

/** The bounds that keep a search finite. The others define the network and the faults. */
const cuttingBounds = ["capacity", "campaigns"];

/** Creates the model of a setup, with no reduction other than drawing timeouts lazily. */
export function createModel(setup: ModelSetup): Model {
  const searchConfig = overrideSearchConfig(setup.searchConfig, {
    termNormalization: false,
    por: false,
    symmetry: false,
    abstraction: "none",
  });
  const system = createUnreducedCluster({ ...setup, searchConfig });
  const quorum = findDeclaredQuorum(setup.variant.rules);
  const numberMember = createNumbering(system.localStateKey);
  const numberShared = createNumbering(system.sharedKey);
  // With `--expiries`, the model counts no ticks, and its steps expect timers with fixed values.
  const normalizeTimers = createTimerValueCanonicalizer(system.memberRules);
  const normalize = (member: Member): Member =>
    searchConfig.network.timers === "free" && member.up
      ? { ...member, node: normalizeTimers(member.node) }
      : member;
  const stepsByMember: (readonly [Step, ModelMemberTransition])[][] = [];

  const refusesWrite = (node: NodeState): boolean =>
    system.steps.outcomes(node, { kind: "propose" }).every(({ step }) => step.error !== null);

  function listSteps(before: Member) {
    return (stepsByMember[numberMember(before)] ??= system
      .transitions(before.node.id - 1, before)
      .transitions.map((transition) => {
        const { action, sent, readStates = [] } = transition;
        const after = normalize(transition.localState);
        const isRefused = action.kind === "propose" && refusesWrite(before.node);
        return [
          { action, before, after, sent, readStates, isRefused },
          { ...transition, localState: after },
        ] as const;
      }));
  }

  /** Takes a transition and puts its messages in flight, or returns the bound that forbids it. */
  function take(cluster: Cluster, transition: ModelMemberTransition): Cluster | string {
    const members = [...cluster.members];
    let { shared } = cluster;
    let change: Change | undefined = transition;
    for (let sent = 0; change !== undefined; sent += 1) {
      members[change.localState.node.id - 1] = change.localState;
      if (change.sharedEffect !== null) {
        const result = system.guard(shared, change.sharedEffect);
        if (result.shared === null) return result.refusedBy;
        shared = result.shared;
      }
      const next = transition.messages[sent];
      const arrival = next && system.receive(next.to, members[next.to]!, next.message);
      if (arrival?.refusedBy) return arrival.refusedBy;
      change = arrival?.outcomes[0];
    }
    return { members, shared, quorum };
  }

  const [{ localStates, shared }] = system.initial;
  return {
    initial: { members: localStates.map(normalize), shared, quorum },
    keyOf: ({ members, shared }) => `${members.map(numberMember).join()} ${numberShared(shared)}`,
    listSuccessors(cluster) {
      const next = [];
      let isOpen = false;
      for (const member of cluster.members) {
        for (const [step, transition] of listSteps(member)) {
          const state = take(cluster, transition);
          if (typeof state === "string") isOpen ||= cuttingBounds.includes(state);
          else next.push({ step, state });
        }
      }
      const notices = next.filter(({ step }) => step.action.kind === "notice");
      for (const each of next.filter(({ step }) => step.action.kind === "tick"))
        if (notices.some(({ step }) => step.action.member === each.step.action.member))
          each.step = { ...each.step, passesNotice: true };
      return { next, isOpen };
    },
  };
}

/** Creates a model in which a client may write, and a function that grants a cluster one write. */
export function createModelWithWrite(setup: ModelSetup) {
  const budgets = { ...setup.scenario.budgets, proposals: 1 };
  return {
    ...createModel({ ...setup, scenario: { ...setup.scenario, budgets } }),
    grantWrite: ({ members, shared, quorum }: Cluster): Cluster => ({
      members,
      quorum,
      shared: { ...shared, remainingBudget: { ...shared.remainingBudget, proposals: 1 } },
    }),
  };
}

/** Returns a function that gives values with equal keys the same number. */
function createNumbering<Value extends object>(keyOf: (value: Value) => string) {
  const byKey = new Map<string, number>();
  const byObject = new Map<Value, number>();
  return (value: Value): number => {
    let number = byObject.get(value);
    if (number !== undefined) return number;
    const key = keyOf(value);
    number = byKey.get(key) ?? byKey.size;
    byKey.set(key, number);
    byObject.set(value, number);
    return number;
  };
}
