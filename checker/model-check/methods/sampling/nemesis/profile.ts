/**
 * Chooses the *profile* of a random execution: its own mix of operations and faults.
 *
 * One kind of fault often masks another. With frequent restarts, for example, no leader lasts long
 * enough to take a snapshot. So each execution omits some kinds altogether, and has many of others.
 * This is swarm testing (Groce et al., 2012).
 */

import {
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
  type Random,
} from "#checker/core/random.ts";
import type { ActionWithoutOperation } from "#checker/model-check/methods/sampling/schedule.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { allowsJointChanges } from "#model/raft/rules.ts";

/** An operation that begins with a fault, a request or a timeout at one member (see requests.ts). */
export type RequestOperation = Exclude<ClusterAction["kind"], ActionWithoutOperation> | "timeout";

/** The operations that combine actions in ways that rarely arise by chance. moves.ts dispatches them. */
const scriptedOperations = [
  "elect",
  "contest",
  "deliverLate",
  "leaveBehind",
  "divideJoint",
] as const;

export type NemesisOperation = RequestOperation | (typeof scriptedOperations)[number];

export const isRequestOperation = (operation: NemesisOperation): operation is RequestOperation =>
  !scriptedOperations.some((scripted) => scripted === operation);

/**
 * Apart from `operations`, each field is the probability, in percent, of the event that its comment
 * describes.
 */
export interface ModelProfile {
  /** The operations to pick from. Each appears as often as its weight says. */
  readonly operations: readonly NemesisOperation[];
  /** Right after a delivery, a message of an earlier term arrives on the same link. */
  readonly staleMessage: number;
  /** A random pending message is delivered next, instead of the oldest. */
  readonly reorder: number;
  /** A message arrives twice in a row. */
  readonly duplicate: number;
  /** The receiver ticks just before a delivery. */
  readonly tick: number;
  /** A member times out or restarts just before a reply reaches it. */
  readonly staleReply: number;
  /** A member gets a request right after it has received a message. */
  readonly interruption: number;
  /** A message of a rare type is delayed, although its receiver is reachable. */
  readonly rareMessageDelay: number;
  /** An operation ends early, or delays all messages of one type. */
  readonly incompleteOperation: number;
  /** An operation's messages reach every member. */
  readonly connected: number;
  /** A member compacts its log right after a commit. */
  readonly compaction: number;
  /** A disk stalls just before a delivery, or loses power just after one. */
  readonly powerLoss: number;
  /** An operation uses random election timeouts, instead of the shortest ones. */
  readonly randomTimeouts: number;
}

/**
 * Each profile picks one weight from each list. A weight of 0 disables the operation for that
 * execution.
 */
const operationWeights: Record<NemesisOperation, readonly number[]> = {
  elect: [1, 3, 6],
  contest: [0, 0, 1, 3],
  deliverLate: [0, 1, 3],
  timeout: [2, 4],
  tick: [0, 0, 1],
  restart: [0, 0, 0, 1, 2],
  propose: [1, 2, 4],
  read: [0, 0, 2, 4],
  transfer: [0, 0, 0, 2],
  compact: [0, 0, 1, 3],
  change: [1, 3, 5],
  pauseApply: [1, 3],
  leaveBehind: [0, 2, 4],
  divideJoint: [0, 2, 4],
  stallDisk: [0, 1, 3],
  input: [0, 1, 3, 6],
};
const allOperations = Object.keys(operationWeights) as NemesisOperation[];

export function drawModelProfile(setup: ModelSetup, random: Random): ModelProfile {
  const operations: NemesisOperation[] = [];
  for (const operation of allOperations) {
    if (!isPossible(operation, setup)) continue;
    for (let weight = random.pick(operationWeights[operation]); weight > 0; weight -= 1)
      operations.push(operation);
  }
  return {
    operations,
    staleMessage: random.pick([0, lowChancePercent, evenChancePercent]),
    reorder: random.pick([0, 0, lowChancePercent, highChancePercent]),
    duplicate: random.pick([0, 0, lowChancePercent]),
    tick: random.pick([0, 0, 0, lowChancePercent]),
    staleReply: random.pick([0, 0, 0, lowChancePercent]),
    interruption: random.pick([0, 0, 0, lowChancePercent]),
    rareMessageDelay: random.pick([0, lowChancePercent, evenChancePercent]),
    incompleteOperation: random.pick([lowChancePercent, evenChancePercent, highChancePercent]),
    connected: random.pick([0, lowChancePercent, highChancePercent]),
    compaction: operations.includes("compact") ? random.pick([0, evenChancePercent]) : 0,
    powerLoss: operations.includes("stallDisk") ? random.pick([0, lowChancePercent]) : 0,
    randomTimeouts: random.pick([0, 0, highChancePercent]),
  };
}

/** Tests whether the scenario and the variant have what an operation needs. */
function isPossible(operation: NemesisOperation, { variant, scenario }: ModelSetup): boolean {
  const { budgets, appliesLate } = scenario;
  switch (operation) {
    case "read":
      return Boolean(budgets.reads);
    case "transfer":
      return Boolean(budgets.transfers);
    case "compact":
      return Boolean(budgets.compactions);
    case "change":
      return Boolean(budgets.reconfigurations);
    case "pauseApply":
      return Boolean(appliesLate);
    case "stallDisk":
      return Boolean(budgets.powerLosses);
    case "input":
      return Boolean(findModule(variant.rules)?.inputs);
    case "leaveBehind":
      return Boolean(appliesLate ?? budgets.powerLosses) && Boolean(budgets.reconfigurations);
    case "divideJoint":
      return allowsJointChanges(variant.rules) && Boolean(budgets.reconfigurations);
    case "elect":
    case "contest":
    case "deliverLate":
    case "timeout":
    case "tick":
    case "restart":
    case "propose":
      return true;
  }
}
