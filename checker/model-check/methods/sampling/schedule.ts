/**
 * Defines a *schedule*: the list of actions that make up one random execution. For example:
 *
 *     { kind: "timeout", member: 1 }
 *     { kind: "deliver", member: 2, message: MsgVote from 1 }
 *     { kind: "restart", member: 2 }
 *
 * Its actions are the model's, but a few stand for several, so that they keep their meaning while a schedule is
 * shrunk. A schedule has no partitions. Any message that was sent may arrive at any time and any number of
 * times, and a lost message is one that is never delivered.
 *
 * nemesis/ generates schedules, runner.ts runs them, and trace.ts records them.
 */

import type { History } from "#checker/core/properties/history.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { Random } from "#checker/core/random.ts";
import type { Sampling } from "#checker/model-check/methods/scopes.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import type { ReadLinearizabilityState } from "#model/cluster/environment.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { isRollout } from "#model/cluster/variants/variant-modules.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { Clocks } from "./clocks.ts";

/** One action of a schedule.  */
export type ScheduleAction = {
  readonly member: NodeId;
  /** Selects the election timeouts that the action draws (see {@link drawTimeouts}). 0 selects the shortest. */
  readonly draw: number;
} & (
  | PlainAction
  /** The member ticks until it sends a message or changes its role. */
  | { readonly kind: "timeout" }
  /** A client reads. If the member already has a pending read, this retries it. */
  | { readonly kind: "read" }
  /** The member crashes or loses power, and starts again. Messages to it stay in flight. */
  | { readonly kind: "restart"; readonly writes?: number; readonly upgrades?: true }
);

/** The actions that a schedule takes just as the model has them. */
type PlainAction = MemberAction & {
  readonly kind:
    | Exclude<MemberAction["kind"], ActionWithoutOperation | "read" | "restart">
    | "deliver"
    | "reportSnapshot"
    | "resumeApply";
};

/**
 * The model's actions that need no operation of their own in the random search. Any other action is a
 * compile error until nemesis/profile.ts gives it one, so a new fault or request cannot be left
 * untested by mistake.
 */
export type ActionWithoutOperation =
  // A message may arrive at any time, any number of times, or never. That includes all partitions.
  | ("deliver" | "duplicate" | "lose" | "isolate" | "cut" | "heal")
  // A member may take any number of ticks, or none, between the steps of the others.
  | ("pause" | "resume" | "missedTick" | "peersConnect" | "advance")
  // These are part of the operations "restart", "read", "timeout" and "pauseApply".
  | ("crash" | "losePower" | "retryRead" | "reportSnapshot" | "resumeApply")
  // The search for unrecoverable states takes these steps after the schedule has ended.
  | ("stopFaults" | "notice");

/** The initial state of a schedule, and the rules under which it runs. */
export interface ScheduleStart extends Pick<Sampling, "isTimed" | "handsOver"> {
  /** Gives the rules, the timers and the initial state. Reads need a budget above 0. */
  readonly setup: ModelSetup;
  /** Selects the initial election timeouts, like `ScheduleAction.draw`. */
  readonly draw: number;
  /** Whether to allow the steps that run into bugs of etcd, for which no variant is to blame. */
  readonly meetsKnownBugs?: boolean;
}

/** An action with the messages that it sent. It links to the actions before it. */
export interface TakenAction {
  readonly action: ScheduleAction;
  readonly sent: readonly Message[];
  readonly previous: TakenAction | null;
}

/** The state of the cluster after a schedule. It is immutable, so executions share their common prefix. */
export class ScheduleState {
  #nodes: readonly NodeState[] | undefined;

  constructor(
    readonly members: readonly Member[],
    /** What the clients have seen, if the scenario has reads. */
    readonly clients: ReadLinearizabilityState | undefined,
    /** The members' clocks, if the schedule respects bounds on skew and delay. */
    readonly clocks: Clocks | undefined,
    /** What the invariants remember of earlier steps, such as the votes of each term. */
    readonly history: History,
    readonly lastTaken: TakenAction | null = null,
    /** The number of actions. */
    readonly length = 0,
    /** An invariant that the last action violated, or null. */
    readonly violated: ClusterInvariant | null = null,
  ) {}

  get nodes(): readonly NodeState[] {
    return (this.#nodes ??= this.members.map(({ node }) => node));
  }

  get lastSent(): readonly Message[] {
    return this.lastTaken?.sent ?? [];
  }

  get schedule(): ScheduleAction[] {
    const actions: ScheduleAction[] = [];
    for (let taken = this.lastTaken; taken !== null; taken = taken.previous)
      actions.push(taken.action);
    return actions.reverse();
  }
}

/**
 * Returns a restart action. In a rolling upgrade, half of them also upgrade the member, if it is still
 * old.
 */
export function drawRestart(
  member: NodeId,
  draw: number,
  rules: RaftRules,
  random: Random,
): ScheduleAction {
  const restart = { kind: "restart", member, draw } as const;
  return isRollout(rules) && random.drawInteger(2) === 0 ? { ...restart, upgrades: true } : restart;
}
