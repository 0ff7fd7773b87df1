/**
 * Keeps a schedule within a network's bounds on skew and delay.
 *
 * With a skew of 2, a member that is two ticks ahead of the slowest may tick again only after the slowest
 * has ticked. With a delay of 1, a message is *overdue*, and so is lost, once its receiver has ticked twice.
 *
 * Every counterexample is repeated in the model with those bounds (trace.ts), so a mistake here cannot cause
 * a false alarm.
 */

import type { ClusterActionKind } from "#model/cluster/actions.ts";
import { getMaxMessageDelayTicks, type SearchConfig } from "#model/cluster/config.ts";
import { clocksAfter } from "#model/cluster/environment.ts";
import type { InFlightMessage } from "#model/cluster/member.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { countDeferredRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** A step that the passing of time brings about. */
export type ClockAction = { readonly member: NodeId; readonly draw: number } & (
  | { readonly kind: "tick" | "advance" }
  | { readonly kind: "reportSnapshot"; readonly to: NodeId; readonly hasFailed: true }
);

/** The time in one state of a schedule. */
export class Clocks {
  constructor(
    readonly searchConfig: SearchConfig,
    /** The ticks by which each member is ahead of the slowest. */
    readonly ahead: readonly number[],
    /** The ticks since each member sent a snapshot that is unanswered, as in `Member.snapshotTicks`. */
    readonly snapshotTicks: readonly number[] = ahead.map(() => 0),
    /** The members that have not ticked since they restarted. */
    readonly restarted: readonly NodeId[] = [],
    /** If the delay is bounded, the messages that may still arrive, or arrive again. */
    readonly inFlight: readonly InFlightMessage[] = [],
  ) {}

  get #skew(): number {
    return Number(this.searchConfig.network.skew);
  }

  /** The most ticks that a message can take, or null if there is no bound. */
  get #delay(): number | null {
    return getMaxMessageDelayTicks(this.searchConfig.network);
  }

  isOverdue(message: Message): boolean {
    return this.#delay !== null && this.inFlight.every((each) => each.message !== message);
  }

  /** Lists the steps up to and including a member's next tick. The slowest members may have to catch up. */
  listStepsToTick(member: NodeId, draw: number, nodes: readonly NodeState[], rules: RaftRules) {
    const isFurthestAhead = this.ahead[member - 1] === this.#skew;
    const laggards = isFurthestAhead ? rules.members.filter((id) => this.ahead[id - 1] === 0) : [];
    return [...laggards, member].flatMap((id) => this.#listOwnSteps(nodes[id - 1]!, draw, rules));
  }

  /** Lists one member's tick, after the steps that the model requires of it first. */
  #listOwnSteps(
    { id: member, progress }: NodeState,
    draw: number,
    rules: RaftRules,
  ): ClockAction[] {
    const steps: ClockAction[] = [];
    // The ticks that etcd adds after a restart come as late as possible. They then also shorten a promise
    // not to vote that the member has given since the restart.
    const advances = this.restarted.includes(member) ? countDeferredRestartTicks(rules) : 0;
    for (let i = 0; i < advances; i += 1) steps.push({ kind: "advance", member, draw });

    // A snapshot that is unanswered after the longest round trip is reported (see snapshot-reports.ts).
    const longestRoundTrip = 2 * (this.#skew + (this.#delay ?? Infinity));
    if (this.snapshotTicks[member - 1]! > longestRoundTrip) {
      for (const { id: to, state } of progress)
        if (state === "snapshot")
          steps.push({ kind: "reportSnapshot", member, draw, to, hasFailed: true });
    }
    return [...steps, { kind: "tick", member, draw }];
  }

  /** Returns the time after one step, which has led to `node`. */
  afterStep(
    kind: ClusterActionKind | "timeout",
    node: NodeState,
    sent: readonly Message[],
  ): Clocks {
    const member = node.id;
    const delay = this.#delay;
    let { ahead, restarted, inFlight } = this;
    if (kind === "restart") {
      ahead = this.#moveClock(this.#moveClock(ahead, member, "stops"), member, "starts");
      restarted = [...restarted, member];
    } else if (kind === "tick") {
      ahead = this.#moveClock(ahead, member, "ticks");
      restarted = restarted.filter((id) => id !== member);
      // A message ages with the ticks of its receiver.
      inFlight = inFlight
        .map((each) => (each.message.to === member ? { ...each, age: each.age + 1 } : each))
        .filter(({ age }) => age <= (delay ?? Infinity));
    }
    if (delay !== null) inFlight = inFlight.concat(sent.map((message) => ({ message, age: 0 })));

    const snapshotTicks = this.snapshotTicks.with(
      member - 1,
      this.#countSnapshotTicks(node, sent, kind === "tick"),
    );
    return new Clocks(this.searchConfig, ahead, snapshotTicks, restarted, inFlight);
  }

  /** Returns how long a member has waited for the answer to its latest snapshot, or 0 if it awaits none. */
  #countSnapshotTicks(node: NodeState, sent: readonly Message[], hasTicked: boolean): number {
    const isWaiting = node.progress.some(({ state }) => state === "snapshot");
    if (!isWaiting || sent.some(({ type }) => type === "MsgSnap")) return 0;
    return this.snapshotTicks[node.id - 1]! + (hasTicked ? 1 : 0);
  }

  /** The move is always allowed, because `listStepsToTick` lets the slowest members tick first. */
  #moveClock(ahead: readonly number[], member: NodeId, clock: "ticks" | "stops" | "starts") {
    return clocksAfter(ahead, { processIndex: member - 1, clock }, this.searchConfig)!.relative;
  }
}
