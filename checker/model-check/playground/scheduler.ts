/**
 * Chooses the steps of a run without faults. The model allows many next steps, and a run takes the
 * first of these that is possible:
 *
 * 1. a step that takes no time, such as fast-forwarding a timer after a restart;
 * 2. the delivery of a message;
 * 3. a module's notice that a peer is down;
 * 4. the report on a snapshot, or the tick, of the member whose tick is due first.
 *
 * So all messages arrive before the next tick, and the members tick in turn.
 */

import { isEqual, sortBy } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import { computeExpiryChance } from "#checker/model-check/methods/simulation/steps.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { toRaftInput } from "#model/cluster/apply-action.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { Message } from "#model/raft/message.ts";
import { applyTransition } from "#model/system/successors.ts";
import { getTip, type Branch } from "./branch.ts";

/** A module's members may exchange messages forever, so every run ends after this many steps. */
export const maxRunSteps = 10_000;

interface Schedule {
  /** The time of each member's next tick, in ticks from now. Its later ticks follow at intervals of 1. */
  readonly tickOffsets: readonly number[];
  readonly random: Random;
  /** Decides whether an election timeout expires, if the model allows both. By default, that is random. */
  readonly fires?: (member: Member) => boolean;
  /** Selects the messages that stay in flight. */
  readonly isHeld?: (message: Message) => boolean;
}

/** A step, and its time in ticks from the start of the run. */
export type PlaygroundStep = ClusterStep & { readonly time: number };

/** Yields the steps that follow a branch, until none is possible or the run is too long. */
export function* takeSteps(branch: Branch, schedule: Schedule): Generator<PlaygroundStep> {
  const { cluster, state } = getTip(branch);
  const scheduler = new Scheduler(cluster, state, schedule);
  for (let count = 0; count < maxRunSteps; count += 1) {
    const step = scheduler.takeStep();
    if (step === undefined) return;
    yield step;
  }
}

type ActionTest = (action: ClusterAction, member: Member) => boolean;

class Scheduler {
  #time = 0;
  /** The time of each member's next tick. */
  readonly #dueAt: number[];
  #hasJustReported = false;

  /**
   * No time passes while messages arrive. But they arrive in the order that the latencies of
   * `RecoveryTime` would give them, so each gets a time of arrival on this separate clock.
   */
  #networkTime = 0;
  readonly #arrivalOf = memoizeByObject<object, number>(
    () => this.#networkTime + 0.5 + this.schedule.random.drawFraction(),
  );

  readonly #transitionsOf = memoizeByObject(
    (member: Member) => this.cluster.transitions(member.node.id - 1, member).transitions,
  );

  constructor(
    private readonly cluster: ClusterTransitionSystem,
    private state: ClusterState,
    private readonly schedule: Schedule,
  ) {
    this.#dueAt = [...schedule.tickOffsets];
  }

  takeStep(): PlaygroundStep | undefined {
    const next =
      this.#tryImmediate() ?? this.#tryDelivery() ?? this.#tryNotice() ?? this.#tryReportOrTick();
    if (next === undefined) return undefined;

    const { processIndex, transition, edgeLabels, after } = next;
    const { action, events, sent } = transition;
    const before = this.state;
    if (isTick(action, before.localStates[processIndex]!)) {
      this.#time = Math.max(this.#time, this.#dueAt[processIndex]!);
      this.#dueAt[processIndex]! += 1;
    }
    this.#hasJustReported = isSnapshotSuccess(action);
    this.state = after;
    return { action, events, sent, edgeLabels, before, after, time: this.#time };
  }

  #tryImmediate() {
    return findFirst(this.state.localStates, (member) => this.#tryAction(member, isImmediate));
  }

  #tryDelivery() {
    const inFlight = this.state.localStates.flatMap((member) =>
      member.inbox.map((queued) => ({ ...queued, member, arrival: this.#arrivalOf(queued) })),
    );
    for (const { member, message, arrival } of sortBy(inFlight, ["arrival"])) {
      if (this.schedule.isHeld?.(message)) continue;
      const next = this.#tryAction(
        member,
        (action) => action.kind === "deliver" && action.message === message,
      );
      if (next === undefined) continue;
      this.#networkTime = Math.max(this.#networkTime, arrival);
      return next;
    }
    return undefined;
  }

  /** The model allows a notice once between two ticks, and only while it is true. */
  #tryNotice() {
    return findFirst(this.state.localStates, (member) => {
      const notices = this.#transitionsOf(member).filter(({ action }) => action.kind === "notice");
      return findFirst(notices, (notice) =>
        this.#tryAction(member, (action) => isSameInput(action, notice.action)),
      );
    });
  }

  #tryReportOrTick() {
    // A module may ignore a report, which must not keep it from ticking.
    const kinds = this.#hasJustReported ? [isTick, isSnapshotSuccess] : [isSnapshotSuccess, isTick];
    const members = sortBy(this.state.localStates, [({ node }) => this.#dueAt[node.id - 1]]);
    return findFirst(members, (member) =>
      findFirst(kinds, (kind) => this.#tryAction(member, kind)),
    );
  }

  /** Returns the result of a member's first wanted action, or undefined if the model allows none. */
  #tryAction(member: Member, isWanted: ActionTest) {
    const wanted = this.#transitionsOf(member).filter(({ action }) => isWanted(action, member));
    if (wanted.length === 0) return undefined;

    const expiry = wanted.findIndex(({ action }) => "fires" in action && action.fires);
    const first = expiry !== -1 && this.#letsTimeoutExpire(member) ? expiry : 0;
    // The model lists an action once for each of its outcomes, next to each other and in their order.
    const chosen =
      wanted[first + this.#drawOutcome(member, wanted[first]!.action, first === expiry)]!;
    return applyTransition(this.cluster, this.state, member.node.id - 1, chosen, [])[0];
  }

  #letsTimeoutExpire(member: Member): boolean {
    const { fires, random } = this.schedule;
    if (fires !== undefined) return fires(member);
    return random.drawFraction() < computeExpiryChance(this.cluster, member.node);
  }

  /** Draws the index of one of an action's outcomes, each with its probability. */
  #drawOutcome({ node }: Member, action: ClusterAction, fires: boolean): number {
    // Saved links depend on which actions take a random number.
    if (action.kind === "stopFaults" || action.kind === "reportSnapshot") return 0;
    const input = toRaftInput(action, node);
    if (input === null) return 0;
    const outcomes = this.cluster.steps.outcomes(
      node,
      input.kind === "tick" ? { ...input, fires } : input,
    );

    let rest = this.schedule.random.drawFraction();
    for (const [index, { probability }] of outcomes.entries()) {
      rest -= probability;
      if (rest < 0) return index;
    }
    // Rounding can leave the sum of the probabilities below 1.
    return 0;
  }
}

/** Returns the first result of `attempt` that is defined. */
function findFirst<Item, Result>(
  items: readonly Item[],
  attempt: (item: Item) => Result | undefined,
): Result | undefined {
  for (const item of items) {
    const result = attempt(item);
    if (result !== undefined) return result;
  }
  return undefined;
}

const isImmediate = ({ kind }: ClusterAction): boolean =>
  ["peersConnect", "advance", "resume", "resumeApply"].includes(kind);

const isSnapshotSuccess = (action: ClusterAction): boolean =>
  action.kind === "reportSnapshot" && !action.hasFailed;

const isSameInput = (a: ClusterAction, b: ClusterAction): boolean =>
  isEqual({ ...a, draws: null }, { ...b, draws: null });

/** The model repeats "pause" for each tick that a paused member misses. */
const isTick = ({ kind }: ClusterAction, { paused }: Member): boolean =>
  kind === "tick" || kind === "missedTick" || (kind === "pause" && paused !== undefined);
