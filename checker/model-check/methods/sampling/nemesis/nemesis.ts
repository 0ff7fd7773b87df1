/**
 * Defines the *nemesis* (Jepsen's word), which injects faults into one random execution.
 *
 * This class holds the execution and its messages, and takes single actions. moves.ts combines those
 * into larger operations, such as a whole election. For example, this lets member 1 campaign while
 * member 3 is partitioned:
 *
 *     nemesis.act("timeout", 1);
 *     nemesis.flush((message) => isWithin([1, 2], message));
 *
 * An action that is not enabled is ignored, and so is every action after a violation. An operation
 * therefore need not test whether its actions have worked.
 */

import { evenChancePercent, highChancePercent, type Random } from "#checker/core/random.ts";
import type { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import {
  drawRestart,
  type ScheduleAction,
  type ScheduleState,
} from "#checker/model-check/methods/sampling/schedule.ts";
import { pickDraw } from "#checker/model-check/methods/timeout-draws.ts";
import { awaitsDisk } from "#model/cluster/faults/power-loss.ts";
import { isRollout } from "#model/cluster/variants/variant-modules.ts";
import { asLogIndex, type NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { ModelNetwork, type MessageFilter } from "./network.ts";
import { drawModelProfile, type ModelProfile } from "./profile.ts";

/** Is called after each action that has taken effect. */
export type Observer = (nemesis: ModelNemesis) => void;

/** The most messages that one exchange handles, since members may reply to each other forever. */
export const maxDeliveries = 64;

export class ModelNemesis {
  /** Selects the election timeouts of the next actions (see `ScheduleAction.draw`). Each operation sets it. */
  draw = 0;

  #execution: ScheduleState;
  #profile: ModelProfile | undefined;

  constructor(
    readonly runner: ScheduleRunner,
    readonly random: Random,
    private observer?: Observer,
    readonly network = new ModelNetwork(),
  ) {
    this.#execution = runner.initial;
  }

  get execution(): ScheduleState {
    return this.#execution;
  }

  get rules(): RaftRules {
    return this.runner.rules;
  }

  /**
   * This execution's mix of faults. It is chosen on first use, because many forks are saved and never
   * resumed.
   */
  get profile(): ModelProfile {
    return (this.#profile ??= drawModelProfile(this.runner.start.setup, this.random));
  }

  /** Returns the current state of a member. */
  node(member: NodeId): NodeState {
    return this.#execution.members[member - 1]!.node;
  }

  /** Returns a copy that continues from the same state, but chooses a new mix of faults. */
  fork(observer?: Observer): ModelNemesis {
    const copy = new ModelNemesis(this.runner, this.random, observer, this.network.copy());
    copy.#execution = this.#execution;
    return copy;
  }

  /** Calls `run` with `observer` in place of the current observer. */
  withObserver(observer: Observer, run: () => void): void {
    const usual = this.observer;
    this.observer = observer;
    try {
      run();
    } finally {
      this.observer = usual;
    }
  }

  /** Takes an action. The messages that it sends become pending. */
  apply(action: ScheduleAction): void {
    if (this.#execution.violated !== null) return;
    const next = this.runner.extend(this.#execution, action);
    if (next === null) return;
    this.#execution = next;
    this.network.send(next.lastSent);
    // A stalled write never completes, so a member that waits for one can only lose power.
    if (awaitsDisk(this.node(action.member))) this.losePower(action.member);
    else this.observer?.(this);
  }

  /** Takes an action that has no further parameters. */
  act(
    kind: "tick" | "timeout" | "restart" | "propose" | "read" | "stallDisk",
    member: NodeId,
  ): void {
    const { draw, rules, random } = this;
    this.apply(
      kind === "restart" ? drawRestart(member, draw, rules, random) : { kind, member, draw },
    );
  }

  /**
   * Lets a member take a snapshot, often at an older index. A library may snapshot at any applied
   * entry.
   */
  compact(member: NodeId): void {
    const { draw, random } = this;
    const { log, commit, applied = commit } = this.node(member);
    const olderEntries = applied - log.base.last - 1;
    if (olderEntries <= 0 || random.chance(evenChancePercent))
      return this.apply({ kind: "compact", member, draw });
    const index = asLogIndex(log.base.last + 1 + random.drawInteger(olderEntries));
    this.apply({ kind: "compact", member, draw, index });
  }

  /**
   * In a rolling upgrade, upgrades a random subset of the members. An execution has too few restarts to
   * upgrade many of them by chance.
   */
  upgradeSome(): void {
    const { random, rules } = this;
    if (!isRollout(rules)) return;
    const shuffled = random.shuffle(rules.members);
    const oldCount = random.drawInteger(rules.members.length + 1);
    for (const member of shuffled.slice(oldCount))
      this.apply({ kind: "restart", member, draw: pickDraw(random), upgrades: true });
  }

  deliver(message: Message): void {
    this.network.recordDelivery(message);
    this.apply({ kind: "deliver", member: message.to, draw: this.draw, message });
  }

  /**
   * Goes through the pending messages in order, including those that are sent meanwhile. It delivers
   * those that pass a test, and delays the others. Any beyond `limit` stay pending.
   */
  flush(passes: MessageFilter, limit = maxDeliveries): void {
    const { network } = this;
    for (let left = limit; left > 0 && network.pending.length > 0; left -= 1) {
      const message = network.takeOldest();
      if (passes(message)) this.deliver(message);
      else network.delay(message);
    }
  }

  /**
   * Cuts the power of a member whose disk has stalled, and restarts it. If its pending write has
   * several parts, some of them usually reach the disk (a torn write). Does nothing if the disk has not
   * stalled.
   */
  losePower(member: NodeId): void {
    const torn = this.node(member).disk?.torn;
    if (torn === undefined) return;
    const isTorn = torn.length > 0 && this.random.chance(highChancePercent);
    const writes = isTorn ? 1 + this.random.drawInteger(torn.length) : 0;
    this.apply({ kind: "restart", member, draw: this.draw, writes });
  }
}
