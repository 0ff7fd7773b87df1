/**
 * Runs a *schedule*, the list of actions of a random execution (schedule.ts), and tests invariants
 * after every step.
 *
 *     const runner = new ScheduleRunner(start, step, [electionSafety]);
 *     const state = runner.run([{ kind: "timeout", member: 1, draw: 0 }, …]);
 *     state.violated; // null, or the invariant that the last action violated
 *
 * Most actions of a schedule are one step of the model, but some expand into several *parts*
 * (parts.ts). For example, a "timeout" is as many ticks as the member needs to react.
 */

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { drawTimeouts, drawInitialTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import { ConcreteCluster, type MemberStep } from "#model/cluster/concrete.ts";
import { awaitsDisk } from "#model/cluster/faults/power-loss.ts";
import type { Member } from "#model/cluster/member.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import { traitsOf, type Message } from "#model/raft/message.ts";
import type { RaftRules, QuorumRule } from "#model/raft/rules.ts";
import { Clocks } from "./clocks.ts";
import { findDeliverable } from "./find-message.ts";
import { InvariantMonitor } from "./invariant-monitor.ts";
import {
  forwardsRead,
  forwardsTransferAgain,
  readsAtRemovedLeader,
  campaignsBeforeApplying,
} from "./known-bugs.ts";
import { listParts } from "./parts.ts";
import { ScheduleState, type ScheduleStart, type ScheduleAction } from "./schedule.ts";

/** A member that sends nothing for this many election timeouts is assumed to have no running timer. */
const maxSilentTimeouts = 8;

export class ScheduleRunner {
  readonly rules: RaftRules;
  /** The quorums that the variant declares, by which a search picks the members that it needs. */
  readonly quorum: QuorumRule | undefined;
  readonly initial: ScheduleState;

  readonly #cluster: ConcreteCluster;
  readonly #monitor: InvariantMonitor;
  /** Caches the election timeouts of the last action, since the next one usually has the same `draw`. */
  #lastDrawn: { readonly draw: number; readonly timeouts: readonly number[] };

  /**
   * @param start - The initial state, and the rules of the execution.
   * @param properties - The invariants to test. If the caller later removes one from the array, it is
   *   no longer tested.
   * @param onStep - Called for each step of the model, even if a later step makes the whole action
   *   impossible.
   */
  constructor(
    readonly start: ScheduleStart,
    readonly step: ConcreteTimeoutStepFunction,
    readonly properties: readonly ClusterInvariant[],
    private readonly onStep?: (step: MemberStep) => void,
  ) {
    const { setup } = start;
    this.#cluster = new ConcreteCluster(setup, step);
    const { rules, initial } = this.#cluster;
    this.rules = rules;
    this.quorum = findDeclaredQuorum(rules);
    this.#lastDrawn = { draw: 0, timeouts: drawTimeouts(0, rules) };

    const members = drawInitialTimeouts(initial.localStates, start.draw, rules);
    const clocks = start.isTimed
      ? new Clocks(setup.searchConfig, initial.shared.clocks)
      : undefined;
    this.#monitor = new InvariantMonitor(properties, setup, initial.shared);
    this.initial = this.#monitor.begin(members, clocks);
  }

  /** Applies actions up to the first violation, skipping those that are not possible. */
  run(actions: readonly ScheduleAction[], from = this.initial): ScheduleState {
    let state = from;
    for (const action of actions) {
      if (state.violated !== null) break;
      state = this.apply(state, action) ?? state;
    }
    return state;
  }

  /**
   * Applies one action of a schedule that may have been edited. After shrinking, a delivery can name a message
   * that was never sent. The runner therefore looks the message up, and takes a similar one if it must.
   *
   * @returns Null if the action is not possible, or ends in a panic that violates none of the properties.
   */
  apply(state: ScheduleState, action: ScheduleAction): ScheduleState | null {
    if (action.kind !== "deliver") return this.#take(state, action);
    const message = findDeliverable(action.message, state, this.#arrivesOnce(action.message));
    return message === undefined ? null : this.#take(state, { ...action, message });
  }

  /** Like {@link apply}, for a caller that delivers only messages that were sent. This saves the lookup. */
  extend(state: ScheduleState, action: ScheduleAction): ScheduleState | null {
    if (action.kind !== "deliver") return this.#take(state, action);
    // Even a message that was sent may be undeliverable: it has arrived before, or it names another
    // sender.
    const { message } = action;
    const needsLookup = this.#arrivesOnce(message) || isForwarded(message);
    return needsLookup ? this.apply(state, action) : this.#take(state, action);
  }

  /**
   * Tests whether a message must not be duplicated. Duplicating a forwarded read would trigger a known
   * bug of etcd.
   */
  #arrivesOnce(message: Message): boolean {
    if (!supports(this.rules, "duplicates")) return true;
    return forwardsRead(message) && !this.start.meetsKnownBugs;
  }

  /** Takes all the steps of one action. Returns null if the action is not possible. */
  #take(before: ScheduleState, action: ScheduleAction): ScheduleState | null {
    if (action.kind === "timeout") return this.#tickUntilReaction(before, action);
    const parts = listParts(action, before, this.rules);
    return parts.length === 0 ? null : this.#takeAll(before, parts, action, before);
  }

  /** Lets a member tick until it sends a message, or changes its role. */
  #tickUntilReaction(before: ScheduleState, action: ScheduleAction): ScheduleState | null {
    const { member, draw } = action;
    const tick = { kind: "tick", member, draw } as const;
    const { role, isApplyPaused } = before.members[member - 1]!.node;

    let state = before;
    for (let left = maxSilentTimeouts * this.rules.electionTick; left > 0; left -= 1) {
      const next = this.#takeAll(state, listParts(tick, state, this.rules), action, before);
      if (next === null) return null;
      state = next;

      const { node } = state.members[member - 1]!;
      const hasReacted = state.lastSent.some(({ from }) => from === member) || node.role !== role;
      // A member with unapplied entries may restart its timer instead of campaigning. More ticks would
      // only repeat that.
      const hasDeclined = isApplyPaused && node.electionElapsed === 0;
      if (state.violated || hasReacted || hasDeclined || awaitsDisk(node)) break;
    }
    return state;
  }

  /**
   * Takes some parts of an action, up to the first violation. `origin` is the state in which the action
   * began.
   *
   * All parts are recorded as one action, because "member 1 times out" keeps its meaning when shrinking
   * removes earlier actions, whereas "member 1 ticks seven times" would not.
   */
  #takeAll(
    from: ScheduleState,
    parts: readonly MemberAction[],
    action: ScheduleAction,
    origin: ScheduleState,
  ): ScheduleState | null {
    let state = from;
    for (const part of parts) {
      const step = this.#applyPart(state.members[part.member - 1]!, part, action.draw);
      if (step === null) return null;
      this.onStep?.(step);

      const sent = state === origin ? step.sent : state.lastSent.concat(step.sent);
      const taken = { action, sent, previous: origin.lastTaken };
      state = this.#monitor.extend(state, step, taken, origin.length + 1);
      if (state.violated !== null) break;
      // The random operations assume that every member is up, so we cannot continue after a panic.
      if (step.member.panic !== null) return null;
    }
    return state;
  }

  /** Returns null if the action is not possible, or runs into a known bug of etcd. */
  #applyPart(member: Member, part: MemberAction, draw: number): MemberStep | null {
    const { rules } = this;
    const { node } = member;
    const avoidsKnownBugs = !this.start.meetsKnownBugs;
    if (forwardsTransferAgain(part, node)) return null;
    if (avoidsKnownBugs && readsAtRemovedLeader(part, node, rules)) return null;

    const step = this.#cluster.apply(member, part, this.#drawTimeouts(draw));
    if (!avoidsKnownBugs || !node.isApplyPaused || step?.call === undefined) return step;
    return campaignsBeforeApplying(step.call.input, step.call.result, rules) ? null : step;
  }

  #drawTimeouts(draw: number): readonly number[] {
    if (draw !== this.#lastDrawn.draw)
      this.#lastDrawn = { draw, timeouts: drawTimeouts(draw, this.rules) };
    return this.#lastDrawn.timeouts;
  }
}

const isForwarded = (message: Message): boolean =>
  traitsOf(message.type).kind === "forwarded" || forwardsRead(message);
