/**
 * Tests a user's invariants on the steps of a random execution.
 *
 * Such an invariant may read any field of a member, for example to assert that its `inbox` never holds
 * two snapshots. But the random search keeps no inboxes and counts no fault budgets, so we can only
 * approximate what the invariant would see in a trace. A violation therefore counts only once its trace
 * confirms it (trace.ts).
 */

import { sortBy } from "es-toolkit";

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { viewLazily } from "#checker/core/properties/user-code/lazy-view.ts";
import { isUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import {
  combineViews,
  toStrictEnvironmentView,
  type MemberView,
} from "#checker/core/properties/user-code/views.ts";
import type { ClusterEnvironment } from "#model/cluster/environment.ts";
import { stopMember } from "#model/cluster/faults/crash.ts";
import { copyMember, type InFlightMessage, type Member } from "#model/cluster/member.ts";
import { listScenarioMembers } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { ScheduleState } from "./schedule.ts";

type ViewedState = Pick<ScheduleState, "members" | "lastTaken" | "clocks">;

export class UserInvariantMonitor {
  readonly #cluster;
  /** The shared state, such as the fault budgets. We always show its initial value. */
  readonly #environment;

  constructor({ scenario, variant }: ModelSetup, initialEnvironment: ClusterEnvironment) {
    this.#cluster = { members: listScenarioMembers(scenario), rules: variant.rules };
    this.#environment = toStrictEnvironmentView(initialEnvironment);
  }

  /**
   * Returns the first user invariant in `properties` that is violated by a step of the member at index
   * `i`.
   */
  findViolated(
    properties: readonly ClusterInvariant[],
    before: ViewedState,
    after: ViewedState,
    i: number,
  ): ClusterInvariant | undefined {
    const earlier = this.#view(before.members[i]!, before);
    const members = Object.freeze(after.members.map((member) => this.#view(member, after)));
    const state = combineViews(members, this.#environment);
    return properties.find(
      (each) => isUserProperty(each) && each.isViolatedBy(earlier, members[i]!, state),
    );
  }

  /** The inbox costs a pass over the whole schedule, so it is built only if an invariant reads it. */
  #view(member: Member, state: ViewedState): MemberView {
    const { node, up } = member.up ? member : stopMember(member, this.#cluster.rules);
    const getMember = () =>
      copyMember(member, { node, inbox: up ? buildInbox(state, node.id) : [] });
    return viewLazily(node, up, getMember, this.#cluster);
  }
}

/** Lists the messages to a member that have not arrived yet, and have not exceeded the maximum delay. */
function buildInbox({ lastTaken, clocks }: ViewedState, id: NodeId): InFlightMessage[] {
  const delivered = new Set<Message>();
  const undelivered: Message[] = [];
  for (let taken = lastTaken; taken !== null; taken = taken.previous) {
    undelivered.unshift(...taken.sent.filter((sent) => sent.to === id && !delivered.has(sent)));
    if (taken.action.kind === "deliver") delivered.add(taken.action.message);
  }
  const due = undelivered.filter((message) => !clocks?.isOverdue(message));
  return sortBy(due, ["from"]).map((message) => ({ message, age: 0 }));
}
