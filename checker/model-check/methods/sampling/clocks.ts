/**
 * Keeps a random execution within the network's bounds on clock skew and message delay. A lease is safe
 * only within such bounds, so a search that ignored them would find stale reads that cannot happen.
 *
 * With a skew of 2, a member that is two ticks ahead of the slowest may tick again only after the
 * slowest has ticked. With a delay of 1, a message is *overdue* once its receiver has ticked twice, and
 * counts as lost.
 *
 * A counterexample is replayed in a model that has the same bounds, so a mistake here cannot cause a
 * false alarm.
 */

import type { MemberAction } from "#model/cluster/actions.ts";
import { findClockEffect } from "#model/cluster/apply-action.ts";
import type { MemberStep } from "#model/cluster/concrete.ts";
import { getMaxMessageDelayTicks, type SearchConfig } from "#model/cluster/config.ts";
import { clocksAfter } from "#model/cluster/environment.ts";
import type { InFlightMessage, Member } from "#model/cluster/member.ts";
import { findOverdueSnapshotPeer } from "#model/cluster/requests/snapshot-reports.ts";
import { listActionsAfterRestart } from "#model/cluster/server-routine.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";

/** The members' clocks and the ages of the messages, in one state. It is immutable. */
export class Clocks {
  constructor(
    readonly searchConfig: SearchConfig,
    /** The ticks by which each member is ahead of the slowest. */
    readonly ahead: readonly number[],
    /** If the delay is bounded, the messages that may still arrive, or arrive again. */
    readonly inFlight: readonly InFlightMessage[] = [],
  ) {}

  /** The most ticks that a message can take, or null if there is no bound. */
  get #delay(): number | null {
    return getMaxMessageDelayTicks(this.searchConfig.network);
  }

  isOverdue(message: Message): boolean {
    return this.#delay !== null && this.inFlight.every((each) => each.message !== message);
  }

  /** Lists the actions up to and including a member's next tick. The slowest members may have to catch up. */
  listActionsToTick(member: NodeId, members: readonly Member[]): MemberAction[] {
    const isFurthestAhead = this.ahead[member - 1] === this.searchConfig.network.skew;
    const slowest = isFurthestAhead ? members.filter((_, i) => this.ahead[i] === 0) : [];
    return [...slowest, members[member - 1]!].flatMap((each) => this.#listOwnActions(each));
  }

  /** Lists one member's tick, after the actions that the bounds require of it first. */
  #listOwnActions(member: Member): MemberAction[] {
    const { id, progress } = member.node;
    // After a restart, etcd advances the election timer by some ticks. We apply those as late as
    // possible, so that they also shorten any promise not to vote that the member has made since the
    // restart.
    const actions = listActionsAfterRestart(member);
    if (findOverdueSnapshotPeer(member, this.searchConfig.network) !== null) {
      for (const { id: to, state } of progress)
        if (state === "snapshot")
          actions.push({ kind: "reportSnapshot", member: id, to, hasFailed: true });
    }
    return [...actions, { kind: "tick", member: id }];
  }

  /** Returns the clocks after a step. */
  after({ action, sent }: MemberStep, before: Member): Clocks {
    const delay = this.#delay;
    const effect = { processIndex: action.member - 1, clock: findClockEffect(action, before) };
    // The bound on skew allows this, because `listActionsToTick` lets the slowest members tick first.
    const ahead = clocksAfter(this.ahead, effect, this.searchConfig)!.relative;
    if (delay === null) return new Clocks(this.searchConfig, ahead);

    let { inFlight } = this;
    if (action.kind === "tick") {
      // A message ages with the ticks of its receiver.
      inFlight = inFlight
        .map((each) => (each.message.to === action.member ? { ...each, age: each.age + 1 } : each))
        .filter(({ age }) => age <= delay);
    }
    return new Clocks(
      this.searchConfig,
      ahead,
      inFlight.concat(sent.map((message) => ({ message, age: 0 }))),
    );
  }
}
