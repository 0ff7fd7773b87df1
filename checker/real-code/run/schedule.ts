/**
 * Defines a schedule, which is everything needed to reproduce a run: the cluster's setup, the steps, and
 * perhaps a liveness check after them.
 *
 * The shrinker removes steps, so a step must keep its meaning when earlier ones are gone. For example, a
 * delivery does not name "the 17th message", but "the vote request that n1 sent to n2 in step 4". If that
 * message no longer exists, a replay skips the step. Saved runs store the names in this file.
 */

import type { JobKind } from "#checker/real-code/protocol/schema.ts";

export interface Setup {
  readonly members: number;
  /** The first members are the voters. The others are standby members, which a step can add. */
  readonly voters: number;
  /** The adapter chooses the library's options from this seed. */
  readonly seed: number;
}

/** All of these are commands of the protocol, except "timeout", which ticks a member until its timer fires. */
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
  /** IDs increase within a schedule, but may have gaps. The ID 0 stands for the members' first starts. */
  readonly id: number;
  readonly op: StepOp;
  readonly member: number;
  readonly seed: number;
  /** As in the protocol. For "tick", it is the number of ticks. A step with a `job` has 0. */
  readonly arg: number;
  /** For "deliver", the message. */
  readonly message?: MessageName | undefined;
  /** For "finish" and "fail", the job. */
  readonly job?: JobName | undefined;
}

/** Names a job without the adapter's ID, which changes if an earlier step is removed. */
export interface JobName {
  readonly kind: JobKind;
  /** The ID of the step in which its member first listed it. */
  readonly cause: number;
  /** The number of jobs of this kind that the member had already listed in that step. */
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

/** The goals of liveness-goals.ts. "incident" and "reboot" are the two kinds of outage in rejoin.ts. */
export const livenessGoalNames = [
  "stay",
  "read",
  "forward",
  "change",
  "transfer",
  "incident",
  "reboot",
  "repeat",
] as const;
export type LivenessGoalName = (typeof livenessGoalNames)[number];

/** The plan of a liveness check. Its steps follow from the seed, so a schedule need not list them. */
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
