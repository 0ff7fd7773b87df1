/** Draws one run: where it starts, its moves, and whether it ends with a recovery. */

import { maxMembers } from "#checker/real-code/protocol/schema.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import {
  lowChancePercent,
  evenChancePercent,
  highChancePercent,
  type Random,
} from "#checker/core/random.ts";
import { followUpWithRead, FollowUps, write } from "./follow-ups.ts";
import {
  passTime,
  deliverRareMessages,
  followReplies,
  propagate,
  propagateWithHeartbeats,
} from "./deliveries.ts";
import {
  runCompetingCandidates,
  deliverStaleVotes,
  electSomebody,
  runElection,
} from "./elections.ts";
import { recoverIfUnusual, recoverWithTasks } from "./liveness-phase.ts";
import type { Nemesis } from "./nemesis.ts";
import {
  reelectFormerLeader,
  deliverStaleTermAppends,
  stallDiskAcrossElections,
  delayFollower,
  createStaleLeader,
} from "./fault-schedules.ts";
import type { ActionName } from "./fault-mix.ts";
import { drawRequest, resumeIo, submitRequest } from "./requests.ts";

/** Three voters find most bugs soonest. Some need four or five. */
const defaultSizes: readonly number[] = [3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 4, 4, 2, 1];

const recoveredPercent = 15;

/** These moves are as likely to matter at a follower. */
const movesForAnyMember: readonly ActionName[] = ["restart", "stall", "compact"];

const plots = {
  usurp: createStaleLeader,
  comeback: reelectFormerLeader,
  straggler: delayFollower,
  backlog: stallDiskAcrossElections,
  interlude: deliverStaleTermAppends,
};

const isPlot = (move: ActionName): move is keyof typeof plots => move in plots;

export function drawSetup(random: Random, sizes = defaultSizes, hasSpares: boolean): Setup {
  const voters = random.pick(sizes);
  const spares = hasSpares ? random.pick([0, 0, 1, 2]) : 0;
  return { members: Math.min(maxMembers, voters + spares), voters, seed: drawSeed(random) };
}

/** Takes random moves in a cluster that has just started. */
export async function runInitialActions(nemesis: Nemesis): Promise<void> {
  const { random } = nemesis;
  nemesis.followUp = new FollowUps(nemesis).chase;
  if (nemesis.faultMix.moves.includes("addLearner") && random.chance(evenChancePercent))
    await beginWithLearner(nemesis);
  for (const id of nemesis.members)
    if (random.chance(nemesis.faultMix.slowMember)) await nemesis.takeStep("stall", id);
  await takeMoves(nemesis, 2 + random.drawInteger(12));
}

/** Follows up the last step of a run, and takes a few random moves. */
export async function runFurtherActions(nemesis: Nemesis): Promise<void> {
  nemesis.followUp = new FollowUps(nemesis).chase;
  await followLastStep(nemesis);
  await takeMoves(nemesis, nemesis.random.drawInteger(6));
}

/** A recovery may follow any of the moves, and ends the run. */
async function takeMoves(nemesis: Nemesis, count: number): Promise<void> {
  const { random } = nemesis;
  for (let left = count; left > 0; left -= 1) {
    await nemesis.beginAction();
    await followUpWithRead(nemesis);
    await takeMove(nemesis, random.pick(nemesis.faultMix.moves));
    await nemesis.followUp();
    await relieveStalled(nemesis);
    if (await recoverIfUnusual(nemesis)) return;
  }
  if (random.chance(recoveredPercent)) await recoverWithTasks(nemesis);
}

/** Few runs would otherwise make their moves beside a learner that has caught up. */
async function beginWithLearner(nemesis: Nemesis): Promise<void> {
  const { members, run } = nemesis;
  if (members.length === run.setup.voters || !(await runElection(nemesis, 1, members, 3))) return;
  await write(nemesis, members);
  await nemesis.takeStep("addLearner", 1, members.length);
  await passTime(nemesis, members, 2);
}

/** A member that waits for its disk takes no part in the moves, so most such stalls must soon end. */
async function relieveStalled(nemesis: Nemesis): Promise<void> {
  const { run, random, faultMix: profile } = nemesis;
  for (const member of [...run.stalled]) {
    if (
      !random.chance(profile.slowJobs.includes("write") ? evenChancePercent : lowChancePercent / 2)
    )
      continue;
    await resumeIo(nemesis, member);
    await propagate(nemesis, nemesis.pickGroup(member));
  }
}

async function followLastStep(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  nemesis.actionStart = run.nextStepId - random.pick([1, 1, 10]);

  if (nemesis.isEnabled("random/rare") && random.chance(lowChancePercent))
    return deliverRareMessages(nemesis);
  const { member, message } = run.steps.at(-1)!;
  if (!nemesis.isStream && random.chance(evenChancePercent))
    await followReplies(nemesis, message?.from);
  else if (random.chance(highChancePercent))
    await propagateWithHeartbeats(nemesis, member, [
      ...nemesis.pickGroup(member),
      message?.from ?? member,
    ]);
}

async function takeMove(nemesis: Nemesis, move: ActionName): Promise<void> {
  const { random, members } = nemesis;
  nemesis.usedFeatures.push(`random/${move}`);
  if (move === "duel") return runCompetingCandidates(nemesis);
  if (move === "echo") return deliverStaleVotes(nemesis);

  if (isPlot(move)) {
    const leader = nemesis.findNewestLeader() ?? (await electSomebody(nemesis))?.[0];
    if (leader !== undefined) await plots[move](nemesis, leader);
    return;
  }

  const leaders = nemesis.listLeaders();
  const wantsLeader = random.chance(
    movesForAnyMember.includes(move) ? evenChancePercent : highChancePercent,
  );
  if (wantsLeader && leaders.length === 0) return elect(nemesis);

  const member = random.pick(wantsLeader ? leaders : members);
  if (move === "rare") return deliverRareMessages(nemesis);

  const voters = nemesis.run.votersOf(member);
  await submitRequest(nemesis, move, member);
  if (random.chance(highChancePercent))
    await propagateWithHeartbeats(nemesis, member, nemesis.pickGroup(member));

  // New voters matter once they have committed something.
  if (nemesis.run.votersOf(member).length !== voters.length && random.chance(evenChancePercent)) {
    await nemesis.beginAction();
    await submitRequest(nemesis, "propose", member);
    await propagateWithHeartbeats(nemesis, member, nemesis.pickQuorum(member));
  }
}

/** Takes the place of a move that needs a leader. The new leader may get a request before it has committed anything of its own. */
async function elect(nemesis: Nemesis): Promise<void> {
  const { random } = nemesis;
  const voters = await electSomebody(nemesis);
  if (voters === null) return;

  const leader = voters[0]!;
  await followUpWithRead(nemesis);
  if (random.chance(lowChancePercent))
    await submitRequest(nemesis, drawRequest(nemesis, ["read", "add", "remove"]), leader);
  if (!random.chance(highChancePercent)) return;
  const group = random.chance(evenChancePercent) ? voters : nemesis.pickGroup(leader);
  await propagateWithHeartbeats(nemesis, leader, group);
}
