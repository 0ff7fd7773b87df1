/**
 * Draws the *profile* of a random execution: its own mix of moves and faults.
 *
 * One kind of fault often masks another. With frequent restarts, for example, no leader lasts long enough
 * to take a snapshot. So each execution leaves some kinds out altogether, and has much of others (swarm
 * testing, Groce et al., 2012). The lists below are the values from which it picks.
 */

import {
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
  type Random,
} from "#checker/core/random.ts";
import type { ActionWithoutMove } from "#checker/model-check/methods/sampling/schedule.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { allowsJointChanges } from "#model/raft/rules.ts";

/** A move that begins with a fault, a request or a timeout at one member (see requests.ts). */
export type RequestMove = Exclude<ClusterAction["kind"], ActionWithoutMove> | "timeout";

/** A combination of actions that rarely arises by chance. moves.ts names the function of each. */
const scriptedMoves = ["elect", "contest", "deliverLate", "leaveBehind", "divideJoint"] as const;

export type Move = RequestMove | (typeof scriptedMoves)[number];

export const isRequestMove = (move: Move): move is RequestMove =>
  !scriptedMoves.some((scripted) => scripted === move);

/** Apart from `moves`, each field is the probability of something, in percent. */
export interface ModelProfile {
  /** Each move appears as often as its weight says. */
  readonly moves: readonly Move[];
  /** A message of an earlier term on the same link, right after a delivery. */
  readonly staleMessage: number;
  /** The next delivery is that of a random pending message, instead of the oldest. */
  readonly reorder: number;
  /** A message arrives twice in a row. */
  readonly duplicate: number;
  /** A tick of the receiver just before a delivery. */
  readonly tick: number;
  /** A member that times out or restarts just before an answer reaches it. */
  readonly lateAnswer: number;
  /** A request to a member that has just received a message. */
  readonly interruption: number;
  /** The delay of a rare message, although its receiver is within reach. */
  readonly rareMessageDelay: number;
  /** A move that ends early, or in which one type of message is delayed. */
  readonly incompleteMove: number;
  /** A move that reaches every member. */
  readonly connected: number;
  /** A compaction right after a commit. */
  readonly compaction: number;
  /** A disk that stalls just before a delivery, or a power loss just after one. */
  readonly powerLoss: number;
  /** A move whose election timeouts are random, rather than the shortest ones. */
  readonly randomTimeouts: number;
}

const moveWeights: Record<Move, readonly number[]> = {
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
const allMoves = Object.keys(moveWeights) as Move[];

export function drawModelProfile(setup: ModelSetup, random: Random): ModelProfile {
  const moves: Move[] = [];
  for (const move of allMoves) {
    if (!isPossible(move, setup)) continue;
    for (let weight = random.pick(moveWeights[move]); weight > 0; weight -= 1) moves.push(move);
  }
  return {
    moves,
    staleMessage: random.pick([0, lowChancePercent, evenChancePercent]),
    reorder: random.pick([0, 0, lowChancePercent, highChancePercent]),
    duplicate: random.pick([0, 0, lowChancePercent]),
    tick: random.pick([0, 0, 0, lowChancePercent]),
    lateAnswer: random.pick([0, 0, 0, lowChancePercent]),
    interruption: random.pick([0, 0, 0, lowChancePercent]),
    rareMessageDelay: random.pick([0, lowChancePercent, evenChancePercent]),
    incompleteMove: random.pick([lowChancePercent, evenChancePercent, highChancePercent]),
    connected: random.pick([0, lowChancePercent, highChancePercent]),
    compaction: moves.includes("compact") ? random.pick([0, evenChancePercent]) : 0,
    powerLoss: moves.includes("stallDisk") ? random.pick([0, lowChancePercent]) : 0,
    randomTimeouts: random.pick([0, 0, highChancePercent]),
  };
}

/** Tests whether the scenario and the variant have what a move needs. */
function isPossible(move: Move, { variant, scenario }: ModelSetup): boolean {
  const { budgets, appliesLate } = scenario;
  switch (move) {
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
