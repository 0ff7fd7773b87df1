/**
 * Chooses the fault mix of a random run: which actions it takes, and how unreliable its network is.
 *
 * A bug typically needs a few kinds of fault, and the others get in its way. For example, a stale
 * read needs an old leader that stays up, so frequent restarts would hide it. Each run therefore
 * disables many kinds of fault entirely. This is swarm testing (Groce et al., 2012).
 */

import type { JobKind } from "#checker/real-code/protocol/schema.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import type { Random } from "#checker/core/random.ts";
import type { SearchFeature, FeatureCheck } from "./features.ts";

/**
 * The actions that are a single command to one member. Each run picks one of the listed weights for
 * each action, and a weight of 0 disables the action in that run.
 */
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

/**
 * Adds the actions that take many steps. They are in elections.ts, fault-schedules.ts and
 * deliveries.ts.
 */
const actionWeights = {
  ...requestWeights,
  competingCandidates: [0, 1, 3],
  staleVotes: [0, 1, 3],
  staleLeader: [0, 2, 4],
  reelectedLeader: [0, 1, 2],
  delayedFollower: [0, 3, 6],
  staleAppends: [0, 2, 4],
  stalledFollower: [0, 0, 2],
  rareMessages: [1, 3, 6],
};

export type RequestName = keyof typeof requestWeights;
export const changeNames = ["add", "addLearner", "demote", "remove"] as const;
export type ChangeName = (typeof changeNames)[number];
export type ActionName = keyof typeof actionWeights;

const actionNames = Object.keys(actionWeights) as ActionName[];
export const requestNames = Object.keys(requestWeights) as RequestName[];
export const isRequestName = (action: ActionName): action is RequestName =>
  action in requestWeights;
const isChange = (action: ActionName): action is ChangeName =>
  changeNames.some((name) => name === action);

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
  stalledFollower: "stall",
  delayedFollower: "late",
};

export const isActionEnabled = (isEnabled: FeatureCheck, action: ActionName): boolean =>
  isEnabled(`random/${action}`) && isEnabled(needs[action] ?? "random");

/** Every number in a fault mix is a probability, in percent. */
export interface FaultMix {
  /** The actions to pick from, each repeated by its weight. */
  readonly actions: readonly ActionName[];
  /** The kinds of job that stay pending at a stalled member. Other jobs finish at once. */
  readonly slowJobs: readonly JobKind[];
  /** A member is stalled from the start of the run. */
  readonly slowMember: number;
  /** A pending job ends with an I/O error instead of succeeding. */
  readonly failure: number;
  /** An action involves all members. */
  readonly connected: number;
  /** The exchange of messages after an action is cut short. */
  readonly incomplete: number;
  /** The next message to deliver is picked at random, instead of being the oldest. */
  readonly reorder: number;
  /** A message is held back until a later action. */
  readonly delay: number;
  /** A message is delivered twice. */
  readonly duplicate: number;
  /** A message is followed by an old one from an earlier action. */
  readonly stale: number;
  /** A member gets a request right after a message. */
  readonly interrupt: number;
  /** A follower restarts right after it has replied to a message. */
  readonly crash: number;
  /** A member is stalled just before it gets a write or a rare message. */
  readonly stall: number;
  /** A membership change is submitted to a follower, which may forward it. */
  readonly forward: number;
  /** An election is started by a leadership transfer instead of a timeout. */
  readonly electByTransfer: number;
  /** A leader sends another heartbeat after an action. Some libraries send and apply only in a tick. */
  readonly extraHeartbeat: number;
  /** On a stream, a connection with messages in flight breaks between two actions. */
  readonly disconnect: number;
}

/** The mix for scenarios, in which every fault is injected on purpose. */
export const faultFreeMix: FaultMix = {
  actions: ["propose"],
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
  electByTransfer: 0,
  extraHeartbeat: 0,
  disconnect: 0,
};

export const allJobKinds: readonly JobKind[] = ["write", "snapshot", "apply"];
const slowJobChoices: readonly (readonly JobKind[])[] = [
  allJobKinds,
  ["write", "snapshot"],
  ["apply"],
  ["apply"],
  ["snapshot"],
];

/**
 * Decides whether a run changes its membership. After the first such request, we no longer know
 * what a majority is, which ends checks such as CommittedOnMajority. So we allow changes only if
 * there are standby members, and in a quarter of the other runs. We use the high bits of the seed,
 * because adapters choose their options by the low ones.
 */
const changesMembers = ({ members, voters, seed }: Setup): boolean =>
  members > voters || seed < 2 ** 29;

export function chooseFaultMix(
  random: Random,
  { setup, options }: Run,
  isEnabled: FeatureCheck,
): FaultMix {
  const { network } = options.hello;
  const actions: ActionName[] = [];
  for (const action of actionNames) {
    if (!isActionEnabled(isEnabled, action) || (isChange(action) && !changesMembers(setup)))
      continue;
    for (let left = random.pick(actionWeights[action]); left > 0; left -= 1) actions.push(action);
  }

  const pickIf = (isPossible: boolean, percents: readonly number[]): number =>
    isPossible ? random.pick(percents) : 0;
  const mayOvertake = network !== "stream";
  const slowJobs = isEnabled("finish") ? random.pick(slowJobChoices) : allJobKinds;
  return {
    actions,
    slowJobs,
    // A member that is slow to apply entries still takes part in the run. One that cannot write
    // would not.
    slowMember: pickIf(!slowJobs.includes("write"), [0, 0, 40]),
    failure: pickIf(isEnabled("fail"), [0, 30]),
    connected: random.pick([10, 30, 75]),
    incomplete: random.pick([10, 40, 70]),
    reorder: pickIf(mayOvertake, [0, 0, 10, 60]),
    delay: pickIf(mayOvertake, [0, 5, 10, 30]),
    duplicate: pickIf(network === "any" && isEnabled("late"), [0, 0, 10]),
    stale: pickIf(mayOvertake && isEnabled("late"), [0, 0, 5, 25]),
    interrupt: random.pick([0, 0, 3, 10]),
    crash: pickIf(isEnabled("restart"), [0, 0, 5, 25]),
    stall: pickIf(isEnabled("stall"), [0, 0, 30]),
    forward: random.pick([0, 0, 50]),
    electByTransfer: pickIf(mayOvertake && isEnabled("transfer"), [0, 0, 50]),
    extraHeartbeat: random.pick([0, 50, 80]),
    disconnect: random.pick([0, 0, 20, 60, 100]),
  };
}
