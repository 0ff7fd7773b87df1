/**
 * Draws the character of one run: which moves it makes, and how bad its network is. A bug needs a few kinds of
 * faults and is disturbed by the others, so each run leaves many of them out (swarm testing; Groce et al., 2012).
 */

import type { JobKind } from "#checker/real-code/protocol/schema.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import type { Random } from "#checker/core/random.ts";
import type { SearchFeature, FeatureCheck } from "./features.ts";

/** The moves that are one step at one member, with the weights from which a run draws each one's share. */
const requestWeights = {
  timeout: [1, 2],
  propose: [1, 3, 5],
  restart: [0, 0, 1, 2],
  read: [0, 1, 3],
  compact: [0, 1, 3],
  transfer: [0, 0, 1, 3],
  add: [0, 3, 5],
  addLearner: [0, 2, 4],
  demote: [0, 0, 1],
  remove: [0, 2, 4],
  stall: [0, 0, 1, 3],
};

const moveWeights = {
  ...requestWeights,
  duel: [0, 1, 3],
  echo: [0, 1, 3],
  usurp: [0, 2, 4],
  comeback: [0, 1, 2],
  straggler: [0, 3, 6],
  interlude: [0, 2, 4],
  backlog: [0, 0, 2],
  rare: [1, 3, 6],
};

export type RequestName = keyof typeof requestWeights;
export const changeNames = ["add", "addLearner", "demote", "remove"] as const;
export type ChangeName = (typeof changeNames)[number];
export type ActionName = keyof typeof moveWeights;

const moveNames = Object.keys(moveWeights) as ActionName[];
export const requestNames = Object.keys(requestWeights) as RequestName[];
export const isRequestName = (move: ActionName): move is RequestName => move in requestWeights;
const isChange = (move: ActionName): move is ChangeName =>
  changeNames.some((name) => name === move);

const needs: Partial<Record<ActionName, SearchFeature>> = {
  restart: "restart",
  read: "read",
  compact: "compact",
  transfer: "transfer",
  add: "add",
  addLearner: "addLearner",
  demote: "demote",
  remove: "remove",
  stall: "stall",
  backlog: "stall",
  straggler: "late",
};

export const isActionEnabled = (may: FeatureCheck, move: ActionName): boolean =>
  may(`random/${move}`) && may(needs[move] ?? "random");

/** All numbers are probabilities in percent. */
export interface FaultMix {
  /** Each move appears as often as its weight says. */
  readonly moves: readonly ActionName[];
  /** The jobs that wait at a stalled member. The others end at once. */
  readonly slowJobs: readonly JobKind[];
  /** That a member is stalled from the start, and that a job which ends is one that fails. */
  readonly slowMember: number;
  readonly failure: number;
  /** That a move reaches every member. */
  readonly connected: number;
  /** That the exchange of messages after a move is cut short. */
  readonly incomplete: number;
  /** That the next message is not the oldest, is held back, arrives twice, or is followed by an old one. */
  readonly reorder: number;
  readonly delay: number;
  readonly duplicate: number;
  readonly stale: number;
  /** That a member gets a request right after a message, or restarts right after it has answered one. */
  readonly interrupt: number;
  readonly crash: number;
  /** That a write or a rare message finds its member stalled. */
  readonly stall: number;
  /** That a change of members is asked of a follower, which may forward it. */
  readonly forward: number;
  /** That a campaign begins with a transfer, and not with a timeout. */
  readonly handover: number;
  /** That a leader gets another tick after a move. Some libraries send and apply only in a tick. */
  readonly pump: number;
  /** On a stream, that a connection with messages in flight breaks between two moves. */
  readonly disconnect: number;
}

/** Does no harm by chance. */
export const faultFreeMix: FaultMix = {
  moves: ["propose"],
  slowJobs: [],
  slowMember: 0,
  failure: 0,
  connected: 100,
  incomplete: 0,
  reorder: 0,
  delay: 0,
  duplicate: 0,
  stale: 0,
  interrupt: 0,
  crash: 0,
  stall: 0,
  forward: 0,
  handover: 0,
  pump: 0,
  disconnect: 0,
};

const allJobs: readonly JobKind[] = ["write", "snapshot", "apply"];
const slowJobChoices: readonly (readonly JobKind[])[] = [
  allJobs,
  ["write", "snapshot"],
  ["apply"],
  ["apply"],
  ["snapshot"],
];

/**
 * Once a change of members was requested, no majority is known, and some checks must end. So only some setups
 * have changes. The seed's high bits decide, since adapters choose their options by the low ones.
 */
const changesMembers = ({ members, voters, seed }: Setup): boolean =>
  members > voters || seed < 2 ** 29;

export function chooseFaultMix(
  random: Random,
  { setup, options }: Run,
  may: FeatureCheck,
): FaultMix {
  const { network } = options.hello;
  const moves: ActionName[] = [];
  for (const move of moveNames) {
    if (!isActionEnabled(may, move) || (isChange(move) && !changesMembers(setup))) continue;
    for (let left = random.pick(moveWeights[move]); left > 0; left -= 1) moves.push(move);
  }

  const pickIf = (isPossible: boolean, percents: readonly number[]): number =>
    isPossible ? random.pick(percents) : 0;
  const mayOvertake = network !== "stream";
  const slowJobs = may("finish") ? random.pick(slowJobChoices) : allJobs;
  return {
    moves,
    slowJobs,
    // A member whose writes wait takes no part, but one that applies late does.
    slowMember: pickIf(!slowJobs.includes("write"), [0, 0, 40]),
    failure: pickIf(may("fail"), [0, 30]),
    connected: random.pick([10, 30, 75]),
    incomplete: random.pick([10, 40, 70]),
    reorder: pickIf(mayOvertake, [0, 0, 10, 60]),
    delay: pickIf(mayOvertake, [0, 5, 10, 30]),
    duplicate: pickIf(network === "any" && may("late"), [0, 0, 10]),
    stale: pickIf(mayOvertake && may("late"), [0, 0, 5, 25]),
    interrupt: random.pick([0, 0, 3, 10]),
    crash: pickIf(may("restart"), [0, 0, 5, 25]),
    stall: pickIf(may("stall"), [0, 0, 30]),
    forward: random.pick([0, 0, 50]),
    handover: pickIf(mayOvertake && may("transfer"), [0, 0, 50]),
    pump: random.pick([0, 50, 80]),
    disconnect: random.pick([0, 0, 20, 60, 100]),
  };
}
