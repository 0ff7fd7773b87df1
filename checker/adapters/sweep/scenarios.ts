/** The short scenarios of a calm cluster through which the sweep goes. */

import { hasOpenEntry } from "#checker/adapters/run/member-state.ts";
import { flush, passTime } from "#checker/adapters/search/deliveries.ts";
import { runElection, raiseTerm } from "#checker/adapters/search/elections.ts";
import type { Ingredient } from "#checker/adapters/search/permission.ts";
import { changeNames, type ChangeName } from "#checker/adapters/search/profile.ts";
import { listTargets } from "#checker/adapters/search/requests.ts";
import {
  delaySnapshot,
  delayWrites,
  outrunDisk,
  outrunStateMachine,
  overtakeCompaction,
  removeEachOther,
} from "./races.ts";
import type { Stage } from "./stage.ts";

/** Returns whether it has reached its goal. */
export type Act = (stage: Stage) => Promise<boolean>;

export interface SweepScenario {
  readonly name: string;
  /** The numbers of voters. */
  readonly sizes: readonly number[];
  readonly needs: readonly Ingredient[];
  /** No fault strikes here. */
  readonly prologue: readonly Act[];
  readonly acts: readonly Act[];
}

/** Takes every act, even after one has missed its goal. Returns whether none has. */
export async function takeActs(stage: Stage, acts: readonly Act[]): Promise<boolean> {
  let areReached = true;
  for (const act of acts) if (!(await act(stage))) areReached = false;
  return areReached;
}

const patienceTimeouts = 3;
/** After a fault, a scenario may never reach its goal. */
const ticksAfterFault = 2;

const leaderOf = (stage: Stage): number => stage.findNewestLeader() ?? 1;
const lastVoterOf = ({ run }: Stage): number => run.setup.voters;
const spareOf = ({ run }: Stage): number => run.setup.voters + 1;

/** Lets messages arrive, and time pass, until a goal is reached and the leader's followers agree with it. */
export async function settleStage(stage: Stage, isReached = (): boolean => true): Promise<boolean> {
  await flush(stage, stage.members);
  for (let left = patienceTimeouts * stage.electionTicks; left > 0; left -= 1) {
    if (isSettled(stage) && isReached()) return true;
    if (stage.hasStruck) left = Math.min(left, ticksAfterFault);
    await passTime(stage, stage.listReachable(), 1);
  }
  return false;
}

function isSettled(stage: Stage): boolean {
  const { states } = stage.run;
  const leader = states[leaderOf(stage)]!;
  const followers = [...stage.run.votersOf(leaderOf(stage)), ...(leader.learners ?? [])];
  const agrees = (id: number): boolean =>
    states[id]!.commit === leader.commit && states[id]!.applied.length === leader.applied.length;
  const reachable = stage.listReachable().filter((id) => followers.includes(id));
  return leader.isLeader && !hasOpenEntry(leader) && reachable.every(agrees);
}

const elect =
  (member: number): Act =>
  async (stage) => {
    await runElection(stage, member, stage.listReachable(), 3);
    return (await settleStage(stage)) && stage.isLeader(member);
  };

const contest: Act = async (stage) => {
  for (const rival of [1, 2]) await raiseTerm(stage, rival, stage.members.slice(2));
  return settleStage(stage);
};

const restartAll: Act = async (stage) => {
  await stage.restartAll();
  return true;
};

/** Makes a request of the leader, and does not wait for it. */
const ask =
  (op: "propose" | "compact" | ChangeName, pick?: (stage: Stage) => number): Act =>
  async (stage) => {
    await stage.act(op, leaderOf(stage), op === "propose" ? stage.run.nextRequest : pick?.(stage));
    return true;
  };

const propose = ask("propose");

const commit: Act = async (stage) => {
  const { clients, nextRequest } = stage.run;
  await propose(stage);
  return settleStage(stage, () => clients.chosen.includes(nextRequest));
};

const read: Act = async (stage) => {
  const { clients, nextRequest } = stage.run;
  await stage.act("read", leaderOf(stage), nextRequest);
  return settleStage(stage, () => clients.lastAnsweredRead >= nextRequest);
};

const transfer: Act = async (stage) => {
  await stage.act("transfer", leaderOf(stage), lastVoterOf(stage));
  return settleStage(stage, () => stage.isLeader(lastVoterOf(stage)));
};

/** Only a log that is reported can show that a snapshot was not taken. */
const compact: Act = async (stage) => {
  const [leader, { states }] = [leaderOf(stage), stage.run];
  const { log } = states[leader]!;
  await stage.act("compact", leader);
  const isCompacted = (): boolean => !log || states[leader]!.log?.first !== log.first;
  return isCompacted() || settleStage(stage, isCompacted);
};

function hasChanged(stage: Stage, op: ChangeName, target: number): boolean {
  const { voters = [], outgoing = [], learners = [] } = stage.run.states[leaderOf(stage)]!;
  if (outgoing.length > 0) return false;
  if (op === "demote") return !voters.includes(target);
  if (op === "remove") return !voters.includes(target) && !learners.includes(target);
  return voters.includes(target) || (op === "addLearner" && learners.includes(target));
}

const change =
  (op: ChangeName, pick: (stage: Stage) => number): Act =>
  async (stage) => {
    const target = pick(stage);
    await stage.act(op, leaderOf(stage), target);
    return settleStage(stage, () => hasChanged(stage, op, target));
  };

/** Asks for a change of any kind, if one is possible, and does not wait for it. */
const askForChange: Act = async (stage) => {
  const listFor = (op: ChangeName): number[] => listTargets(stage, op, leaderOf(stage));
  const ops = changeNames.filter((op) => stage.may(op) && listFor(op).length > 0);
  if (ops.length === 0) return false;
  const op = stage.random.pick(ops);
  return ask(op, () => stage.random.pick(listFor(op)))(stage);
};

/** Takes a change only as far as the leader's voters show it, so a joint configuration is not yet left. */
const begin =
  (op: ChangeName, pick: (stage: Stage) => number): Act =>
  async (stage) => {
    const [leader, { states }] = [leaderOf(stage), stage.run];
    const { voters } = states[leader]!;
    const hasBegun = (): boolean => states[leader]!.voters !== voters;
    await stage.act(op, leader, pick(stage));
    for (let left = stage.electionTicks; left > 0 && !hasBegun(); left -= 1) {
      await stage.act("tick", leader, 1);
      await flush(stage, stage.members, hasBegun);
    }
    return hasBegun();
  };

/** Asks for two changes at once. A library makes a joint change of them, or must be asked again for the second. */
const replace =
  (pick: (stage: Stage) => number): Act =>
  async (stage) => {
    const target = pick(stage);
    const mayRemove = (): boolean => listTargets(stage, "remove", leaderOf(stage)).includes(target);
    await stage.act("add", leaderOf(stage), spareOf(stage));
    if (mayRemove()) await stage.act("remove", leaderOf(stage), target);
    const hasJoined = await settleStage(stage, () => hasChanged(stage, "add", spareOf(stage)));
    return (!mayRemove() || (await change("remove", () => target)(stage))) && hasJoined;
  };

/** Whether these requests succeed is up to the library. */
const askAt =
  (pick: (stage: Stage) => number): Act =>
  async (stage) => {
    await stage.act("propose", pick(stage), stage.run.nextRequest);
    if (stage.may("read")) await stage.act("read", pick(stage), stage.run.nextRequest);
    return settleStage(stage);
  };

const without =
  (pick: number | ((stage: Stage) => number), ...acts: Act[]): Act =>
  async (stage) => {
    stage.cutOff(typeof pick === "number" ? pick : pick(stage), "lost");
    const areReached = await takeActs(stage, acts);
    await stage.reconnect();
    return areReached;
  };

const releaseMessages: Act = async (stage) => {
  await stage.releaseMessages();
  return settleStage(stage);
};

const releaseJobs: Act = async (stage) => {
  await stage.releaseJobs();
  return settleStage(stage);
};

/** Only a restart shows what member 3 has kept. */
const restartThird: Act = async (stage) => {
  if (stage.may("restart")) await stage.act("restart", 3);
  return settleStage(stage);
};

const join = change("add", spareOf);
const joinAsLearner = change("addLearner", spareOf);
const leave = change("remove", lastVoterOf);
const catchUp: Act = (stage) => settleStage(stage);

const calm = [elect(1), commit];
const hasLearner = [...calm, joinAsLearner];

// In these prologues, `acts` happen while a member is still away. Otherwise it could catch up before a slow compaction ends.
const lag = (...acts: Act[]): Act[] => [...calm, without(3, commit, commit, ...acts)];
const replaceLeader = (acts: Act[]): Act => without(1, elect(2), commit, ...acts);
const diverge = (...acts: Act[]): Act[] => [...calm, propose, propose, replaceLeader(acts)];
const loseChange = (...acts: Act[]): Act[] => [
  ...calm,
  ask("remove", lastVoterOf),
  replaceLeader(acts),
];
/** So many writes that they fill a leader's window, or its limit of uncommitted entries. */
const loseBurst = [...calm, ...Array<Act>(10).fill(propose), without(1, elect(2)), catchUp];
const loseTwoChanges = [...calm, askForChange, askForChange, replaceLeader([])];
const overtakeSnapshot = [...calm, delayWrites, ask("compact"), delaySnapshot];

type Row = [string, number[], Ingredient[], Act[], Act[]];

// prettier-ignore
const rows: Row[] = [
  // Name                          Voters        Needs                             Prologue, and acts
  ["the first election",           [1, 2, 3],    [],                               [], [elect(1)]],
  ["two candidates",               [3, 5],       [],                               [], [contest]],
  ["a new leader",                 [2, 3],       [],                               calm, [elect(2)]],
  ["a leader's second term",       [3],          [],                               loseBurst, [elect(1)]],
  ["an election after an outage",  [1, 3],       ["restart"],                      [...calm, restartAll], [elect(1)]],
  ["a write",                      [1, 2, 3],    [],                               calm, [commit]],
  ["a write by a bare majority",   [3],          [],                               calm, [without(3, commit)]],
  ["two writes",                   [1, 2],       [],                               calm, [propose, commit]],
  ["a read",                       [1, 2, 3],    ["read"],                         calm, [read]],
  ["requests at a follower",       [3],          [],                               calm, [askAt(lastVoterOf)]],
  ["requests at a learner",        [1, 3],       ["addLearner"],                   hasLearner, [askAt(spareOf)]],
  ["a transfer",                   [2, 3],       ["transfer"],                     calm, [transfer]],
  ["a snapshot amid writes",       [1, 3],       ["compact"],                      calm, [commit, propose, compact, commit]],

  ["joining",                      [1, 2, 3],    ["add"],                          calm, [join]],
  ["joining by snapshot",          [2],          ["add", "compact"],               [...calm, compact], [join]],
  ["joining as a learner",         [1, 2],       ["addLearner"],                   calm, [joinAsLearner]],
  ["a learner's first snapshot",   [2],          ["addLearner", "compact"],        [...calm, compact], [joinAsLearner]],
  ["a promotion",                  [1, 2],       ["addLearner", "add"],            hasLearner, [join]],
  ["a promotion by snapshot",      [3],          ["addLearner", "add", "compact"], [...hasLearner, without(spareOf, join, compact)], [catchUp]],
  ["removing a learner",           [1],          ["addLearner", "remove"],         hasLearner, [change("remove", spareOf)]],
  ["removing a follower",          [2, 3, 4],    ["remove"],                       calm, [leave]],
  ["two removals, applied late",   [3],          ["remove", "finish"],             [...calm, outrunStateMachine], [releaseJobs]],
  ["removing the leader",          [2, 3],       ["remove"],                       calm, [change("remove", leaderOf)]],
  ["demoting a follower",          [3],          ["demote"],                       calm, [change("demote", lastVoterOf)]],
  ["demoting the leader",          [2],          ["demote"],                       calm, [change("demote", leaderOf)]],
  ["replacing a follower",         [3],          ["add", "remove"],                calm, [replace(lastVoterOf)]],
  ["replacing the leader",         [2],          ["add", "remove"],                calm, [replace(leaderOf)]],
  ["replacing an absent member",   [3],          ["add", "remove"],                calm, [without(3, replace(lastVoterOf))]],
  ["finishing an addition",        [3],          ["add"],                          [...calm, without(spareOf, begin("add", spareOf))], [catchUp]],
  ["finishing a removal",          [4],          ["remove"],                       [...calm, without(4, begin("remove", lastVoterOf))], [catchUp]],
  ["rejoining",                    [3],          ["rejoin"],                       [...calm, leave], [change("add", lastVoterOf)]],

  ["catching up",                  [3],          [],                               lag(), [catchUp]],
  ["catching up by snapshot",      [3],          ["compact"],                      lag(compact), [catchUp]],
  ["a needless snapshot",          [3, 5],       ["compact", "overtaking"],        overtakeSnapshot, [releaseMessages]],
  ["two snapshots at once",        [3],          ["compact", "finish"],            [...lag(compact), overtakeCompaction], [releaseJobs, restartThird]],
  ["repairing a log",              [3],          [],                               diverge(), [catchUp]],
  ["repairing an unwritten log",   [3],          ["stall"],                        [...calm, outrunDisk], [releaseJobs]],
  ["repairing a log by snapshot",  [3],          ["compact"],                      diverge(compact), [catchUp]],
  ["undoing a change",             [3],          ["remove"],                       loseChange(), [catchUp]],
  ["losing two requested changes", [3],          ["add"],                          loseTwoChanges, [catchUp]],
  ["rivals that ask for removals", [4],          ["remove", "restart"],            [...calm, removeEachOther], [catchUp]],
  ["undoing a change by snapshot", [3],          ["remove", "compact"],            loseChange(compact), [catchUp]],
];

export const sweepScenarios: readonly SweepScenario[] = rows.map(
  ([name, sizes, needs, prologue, acts]) => ({ name, sizes, needs, prologue, acts }),
);
