/**
 * Keeps a schedule within a network's bounds on skew and delay. A message that is overdue is lost, and
 * a tick comes after the steps that the model requires first. Every counterexample is repeated in the
 * model with those bounds (trace.ts), so a mistake here cannot cause a false alarm.
 */

import { getMaxMessageDelayTicks, type SearchConfig } from "#model/cluster/config.ts";
import { clocksAfter } from "#model/cluster/environment.ts";
import type { InFlightMessage } from "#model/cluster/member.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { countDeferredRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** A step that the passing of time brings about. */
export type TimedStep = { readonly member: NodeId; readonly draw: number } & (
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

  get #delay(): number | null {
    return getMaxMessageDelayTicks(this.searchConfig.network);
  }

  isOverdue(message: Message): boolean {
    return this.#delay !== null && this.inFlight.every((each) => each.message !== message);
  }

  /** Lists the steps up to and including a member's next tick. The slowest members may have to catch up. */
  listStepsToTick(member: NodeId, draw: number, nodes: readonly NodeState[], rules: RaftRules) {
    const skew = Number(this.searchConfig.network.skew);
    const isAhead = this.ahead[member - 1] === skew;
    const laggards = rules.members.filter((id) => isAhead && this.ahead[id - 1] === 0);
    return [...laggards, member].flatMap((id) => {
      const steps: TimedStep[] = [];
      // The ticks that etcd adds after a restart come late, so that they also shorten a new promise.
      const advances = this.restarted.includes(id) ? countDeferredRestartTicks(rules) : 0;
      while (steps.length < advances) steps.push({ kind: "advance", member: id, draw });
      const isUnanswered = this.snapshotTicks[id - 1]! > 2 * (skew + (this.#delay ?? Infinity));
      for (const { id: to, state } of isUnanswered ? nodes[id - 1]!.progress : [])
        if (state === "snapshot")
          steps.push({ kind: "reportSnapshot", member: id, draw, to, hasFailed: true });
      return [...steps, { kind: "tick", member: id, draw } as const];
    });
  }

  /** Returns the time after one step, which has led to `node`. */
  afterStep(kind: string, node: NodeState, sent: readonly Message[]): Clocks {
    const { searchConfig } = this;
    const member = node.id;
    const [delay, processIndex] = [this.#delay, member - 1];
    let { ahead, restarted, inFlight } = this;
    const move = (clock: "ticks" | "stops" | "starts") =>
      (ahead = clocksAfter(ahead, { processIndex, clock }, searchConfig)!.relative);
    if (kind === "restart") {
      move("stops");
      move("starts");
      restarted = [...restarted, member];
    } else if (kind === "tick") {
      move("ticks");
      restarted = restarted.filter((id) => id !== member);
      inFlight = inFlight
        .map((each) => (each.message.to === member ? { ...each, age: each.age + 1 } : each))
        .filter(({ age }) => age <= delay!);
    }
    if (delay !== null) inFlight = inFlight.concat(sent.map((message) => ({ message, age: 0 })));
    const isWaiting =
      node.progress.some(({ state }) => state === "snapshot") &&
      !sent.some(({ type }) => type === "MsgSnap");
    const waited = isWaiting ? this.snapshotTicks[processIndex]! + Number(kind === "tick") : 0;
    const snapshotTicks = this.snapshotTicks.with(processIndex, waited);
    return new Clocks(searchConfig, ahead, snapshotTicks, restarted, inFlight);
  }
}
