/**
 * Checks invariants along one concrete execution, step by step.
 *
 * A search tests most invariants on single states. Here we also keep their full history, so we notice,
 * for example, that n2 is elected in a term that n1 led ten steps earlier. The playground runs this
 * file in a browser, so it must not import anything from Node.js.
 */

import { History } from "#checker/core/properties/history.ts";
import {
  formatInvariantFailure,
  type InvariantFailure,
} from "#checker/core/properties/invariant-failure.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { ObservableEnvironmentState } from "#model/cluster/environment.ts";
import type { ObservableMemberState } from "#model/cluster/member.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { InvolvedMember } from "#traces/format/involved-member.ts";

type ObservedCluster = Pick<
  ClusterTransitionSystem,
  "members" | "pastNodes" | "observe" | "observeShared"
>;

/** The first violation of an invariant. `claim.step` is 0 if the initial state violates it. */
export interface Violation extends Pick<Trace, "claim" | "reason"> {
  readonly invariant: ClusterInvariant;
  readonly involvedMembers: readonly InvolvedMember[];
}

/**
 * Returns the first violation of each invariant that an execution violates, earliest first.
 *
 * @param cluster - For a user's invariant, it must observe the full state.
 */
export function findViolations(
  cluster: ObservedCluster,
  { initial, steps }: { readonly initial: ClusterState; readonly steps: readonly ClusterStep[] },
  invariants: readonly ClusterInvariant[],
): Violation[] {
  const violations: Violation[] = [];
  function checkPosition(step: number, position: Position): void {
    for (const invariant of invariants) {
      if (violations.some((known) => known.invariant === invariant)) continue;
      const failure = findFailure(invariant, position);
      if (failure !== null) violations.push(describeViolation(cluster, invariant, step, failure));
    }
  }

  let position = observeStart(cluster, initial, invariants);
  checkPosition(0, position);
  for (const [index, step] of steps.entries()) {
    if (violations.length === invariants.length) break;
    position = observeStep(cluster, position, step);
    checkPosition(index + 1, position);
  }
  return violations;
}

/** A position in an execution: its state, and everything that an invariant can see there. */
interface Position {
  readonly state: ClusterState;
  readonly observed: {
    readonly localStates: readonly ObservableMemberState[];
    readonly shared: ObservableEnvironmentState;
  };
  /** The members before the last step. A member that has not changed is the same object in `observed`. */
  readonly membersBefore: readonly ObservableMemberState[];
  readonly history: History;
}

function observeStart(
  cluster: ObservedCluster,
  state: ClusterState,
  invariants: readonly ClusterInvariant[],
): Position {
  const localStates = state.localStates.map((member, i) => cluster.observe(i, member));
  return {
    state,
    observed: { localStates, shared: cluster.observeShared(state.shared) },
    membersBefore: localStates,
    history: History.begin(invariants, localStates, cluster.pastNodes),
  };
}

function observeStep(
  cluster: ObservedCluster,
  previous: Position,
  { action, sent, after: state }: ClusterStep,
): Position {
  const membersBefore = previous.observed.localStates;
  const localStates = state.localStates.map((member, i) =>
    member === previous.state.localStates[i] ? membersBefore[i]! : cluster.observe(i, member),
  );
  const memberSteps = localStates.map((member, i) => ({
    before: membersBefore[i]!,
    after: member,
    sent: member.id === action.member ? sent : [],
  }));
  return {
    state,
    observed: { localStates, shared: cluster.observeShared(state.shared) },
    membersBefore,
    history: previous.history.extend(memberSteps),
  };
}

function findFailure(
  { checkState, checkTransition, history: historyRule }: ClusterInvariant,
  { observed, membersBefore, history }: Position,
): InvariantFailure | string | null {
  const inHistory = historyRule && history.violations.get(historyRule);

  // A rule for histories takes the place of `checkState`. But if the present state shows the same conflict,
  // we prefer its description, which names the members in which a reader can see the conflict.
  if (historyRule === undefined || inHistory !== undefined) {
    const inState = checkState?.(observed) ?? null;
    if (inState !== null) return inState;
  }

  for (const [i, after] of observed.localStates.entries()) {
    const before = membersBefore[i]!;
    if (after === before) continue;
    const inStep = checkTransition?.(before, after) ?? null;
    if (inStep !== null) return inStep;
  }
  return inHistory ?? null;
}

function describeViolation(
  cluster: Pick<ClusterTransitionSystem, "members">,
  invariant: ClusterInvariant,
  step: number,
  failure: InvariantFailure | string,
): Violation {
  const claim = { kind: "counterexample", property: invariant.name, step } as const;
  const members = new Set<string>();
  const reason = formatInvariantFailure(failure, (id) => {
    const { name } = cluster.members[id - 1]!;
    members.add(name);
    return name;
  });
  const involvedMembers = typeof failure === "string" ? [] : failure.involvedMembers;
  if (invariant.kind === "user") return { invariant, claim, reason, involvedMembers };
  return { invariant, claim: { ...claim, members: [...members].sort() }, reason, involvedMembers };
}
