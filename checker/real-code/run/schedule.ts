/**
 * A schedule is all that it takes to repeat a run: the cluster, the steps, and perhaps a recovery after them.
 * A step means the same if others are removed, and is left out if it has become impossible.
 */

import type { JobKind } from "#checker/real-code/protocol/schema.ts";

export interface Setup {
  readonly members: number;
  /** The first members are the voters. The others are spares, which `add` can bring in. */
  readonly voters: number;
  /** The adapter chooses the library's options from this. */
  readonly seed: number;
}

/** All but "timeout" are commands of the protocol. That ticks until the member sends something, or its role or jobs change. */
export const stepOps = [
  "timeout",
  "tick",
  "deliver",
  "propose",
  "restart",
  "read",
  "compact",
  "add",
  "remove",
  "transfer",
  "stall",
  "sync",
  "disconnect",
  "addLearner",
  "finish",
  "fail",
  "suspect",
  "demote",
  "crash",
  "tornRestart",
] as const;
export type StepOp = (typeof stepOps)[number];

/** Tests whether a step or command replaces a member's process. The three differ only in which writes survive. */
export const isRestartOp = (op: string): op is "restart" | "crash" | "tornRestart" =>
  op === "restart" || op === "crash" || op === "tornRestart";

/** The steps whose `arg` names a member. */
export const opsAboutMembers: readonly StepOp[] = [
  "add",
  "addLearner",
  "demote",
  "remove",
  "transfer",
  "disconnect",
  "suspect",
];

export interface Step {
  /** IDs rise within a schedule. The first starts of the members have the ID 0. */
  readonly id: number;
  readonly op: StepOp;
  readonly member: number;
  readonly seed: number;
  /** As in the protocol. For "tick", it is the number of ticks. A step with a `job` has 0. */
  readonly arg: number;
  /** What a delivery delivers. */
  readonly message?: MessageName | undefined;
  /** What "finish" or "fail" ends. */
  readonly job?: JobName | undefined;
}

/** Names a job without the adapter's ID, which changes if an earlier step is removed. */
export interface JobName {
  readonly kind: JobKind;
  /** The ID of the step in which its member first listed it. */
  readonly cause: number;
  /** The number of jobs of this kind that the step had already listed there. */
  readonly nth: number;
}

/** Names a message without its body, which may differ from one replay to the next. */
export interface MessageName {
  readonly from: number;
  readonly type: string;
  /** The ID of the step that sent it. */
  readonly cause: number;
  /** The number of messages of this type that the step had already sent on the same link. */
  readonly nth: number;
}

/** What a cluster must manage once it has recovered. "incident" cuts a follower off, and lets it return. */
export const livenessGoalNames = [
  "stay",
  "read",
  "forward",
  "change",
  "transfer",
  "incident",
  "reboot",
] as const;
export type LivenessGoalName = (typeof livenessGoalNames)[number];

export interface RecoveryPlan {
  readonly seed: number;
  /** A minority that stays down. */
  readonly down: readonly number[];
  readonly tasks: readonly LivenessGoalName[];
}

export interface Schedule {
  readonly setup: Setup;
  readonly steps: readonly Step[];
  readonly recovery?: RecoveryPlan | undefined;
}
