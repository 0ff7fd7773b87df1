/**
 * Computes the next state of a random execution, and tests the invariants on each step.
 *
 * Some invariants relate steps that are far apart, so the state includes a history. For example, when
 * member 2 grants a vote, the monitor adds it to the history, and looks there for another vote in the
 * same term. It returns a new state and leaves the old one unchanged, so that executions can branch.
 */

import { History } from "#checker/core/properties/history.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { isUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import type { MemberStep } from "#model/cluster/concrete.ts";
import { advanceClients, type ClusterEnvironment } from "#model/cluster/environment.ts";
import { toObservableMemberState, type Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Clocks } from "./clocks.ts";
import { observeMemberStep, isViolatedByStep, type ObservedTransition } from "./observed-steps.ts";
import { ScheduleState, type TakenAction } from "./schedule.ts";
import { UserInvariantMonitor } from "./user-invariants.ts";

export class InvariantMonitor {
  readonly #userInvariants: UserInvariantMonitor | null;

  constructor(
    private readonly properties: readonly ClusterInvariant[],
    setup: ModelSetup,
    private readonly initialEnvironment: ClusterEnvironment,
  ) {
    this.#userInvariants = properties.some(isUserProperty)
      ? new UserInvariantMonitor(setup, initialEnvironment)
      : null;
  }

  begin(members: readonly Member[], clocks: Clocks | undefined): ScheduleState {
    const nodes = members.map(({ node }) => node);
    const history = History.begin(this.properties, members.map(toObservableMemberState), nodes);
    return new ScheduleState(members, this.initialEnvironment.clients, clocks, history);
  }

  /**
   * Returns the state after one step of the model.
   *
   * @param lastTaken - The action to which the step belongs. One action, such as a timeout, can take
   *   several steps.
   * @param length - The number of actions in the execution, including that one.
   */
  extend(
    state: ScheduleState,
    step: MemberStep,
    lastTaken: TakenAction,
    length: number,
  ): ScheduleState {
    const { properties } = this;
    const { member, sent, read } = step;
    const processIndex = member.node.id - 1;
    const before = state.members[processIndex]!;

    let { history, clients } = state;
    let violated: ClusterInvariant | undefined;
    const observed = properties.length > 0 ? observeMemberStep(before, member, sent) : null;
    if (observed !== null) {
      history = history.extend([observed]);
      violated = findViolated(properties, observed, history);
    }
    if (clients !== undefined && read !== undefined) {
      clients = advanceClients(clients, { processIndex, read });
      if (clients.stale) violated ??= properties.find(({ kind }) => kind === "reads");
    }

    const members = state.members.with(processIndex, member);
    const clocks = state.clocks?.after(step, before);
    const after = { members, lastTaken, clocks };
    violated ??= this.#userInvariants?.findViolated(properties, state, after, processIndex);
    return new ScheduleState(members, clients, clocks, history, lastTaken, length, violated);
  }
}

/** Finds an invariant that a step violates, by itself or together with the `history` that includes it. */
function findViolated(
  properties: readonly ClusterInvariant[],
  step: ObservedTransition,
  { violations }: History,
): ClusterInvariant | undefined {
  return properties.find(
    (invariant) =>
      (invariant.kind !== "user" && isViolatedByStep(invariant, step)) ||
      (invariant.history !== undefined && violations.has(invariant.history)),
  );
}
