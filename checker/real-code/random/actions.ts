/**
 * Drives one run of the random simulation.
 *
 * Choosing every step at random would seldom get further than a first election. So a run is a
 * sequence of larger *actions*, and only the details of each are random. For example:
 *
 *     elect n2 with the vote of n3
 *     write at n2, and let the entry reach only n1
 *     restart n2
 *     deliver a few delayed messages
 *
 * After each action, we look for a risky state that is worth following up (follow-ups.ts), and may
 * end the run with a liveness check (liveness-phase.ts).
 */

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

/**
 * The numbers of voters, each repeated by its weight. Three voters find most bugs soonest, but some
 * bugs need four or five.
 */
const defaultSizes: readonly number[] = [3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 4, 4, 2, 1];

/** How many of the runs that take all of their actions end with a liveness check. */
const livenessCheckPercent = 15;

/** These actions matter as much at a follower as at the leader. The others mostly go to a leader. */
const actionsForAnyMember: readonly ActionName[] = ["restart", "stall", "compact"];

const faultSchedules = {
  staleLeader: createStaleLeader,
  reelectedLeader: reelectFormerLeader,
  delayedFollower: delayFollower,
  stalledFollower: stallDiskAcrossElections,
  staleAppends: deliverStaleTermAppends,
};

const isFaultSchedule = (action: ActionName): action is keyof typeof faultSchedules =>
  action in faultSchedules;

/** @param standbyCounts - The numbers of standby members to pick from, each repeated by its weight. */
export function drawSetup(
  random: Random,
  sizes = defaultSizes,
  standbyCounts: readonly number[],
): Setup {
  const voters = random.pick(sizes);
  const standby = random.pick(standbyCounts);
  return { members: Math.min(maxMembers, voters + standby), voters, seed: drawSeed(random) };
}

/** Takes random actions in a cluster that has just started. */
export async function runInitialActions(nemesis: Nemesis): Promise<void> {
  const { random } = nemesis;
  nemesis.followUp = new FollowUps(nemesis).tryFollowUp;
  if (nemesis.faultMix.actions.includes("addLearner") && random.chance(evenChancePercent))
    await beginWithLearner(nemesis);
  for (const id of nemesis.members)
    if (random.chance(nemesis.faultMix.slowMember)) await nemesis.takeStep("stall", id);
  await takeActions(nemesis, 2 + random.drawInteger(12));
}

/** Continues a run that a script or a saved run has begun, with a few random actions. */
export async function runFurtherActions(nemesis: Nemesis): Promise<void> {
  nemesis.followUp = new FollowUps(nemesis).tryFollowUp;
  await followLastStep(nemesis);
  await takeActions(nemesis, nemesis.random.drawInteger(6));
}

/** Takes up to `count` actions. A liveness check may follow any of them, and ends the run. */
async function takeActions(nemesis: Nemesis, count: number): Promise<void> {
  const { random } = nemesis;
  for (let left = count; left > 0; left -= 1) {
    await nemesis.beginAction();
    await followUpWithRead(nemesis);
    await takeAction(nemesis, random.pick(nemesis.faultMix.actions));
    await nemesis.followUp();
    await resumeStalledMembers(nemesis);
    if (await recoverIfUnusual(nemesis)) return;
  }
  if (random.chance(livenessCheckPercent)) await recoverWithTasks(nemesis);
}

/** Adds a learner and lets it catch up. Random actions would seldom get that far, and then go on. */
async function beginWithLearner(nemesis: Nemesis): Promise<void> {
  const { members, run } = nemesis;
  if (members.length === run.setup.voters || !(await runElection(nemesis, 1, members, 3))) return;
  await write(nemesis, members);
  await nemesis.takeStep("addLearner", 1, members.length);
  await passTime(nemesis, members, 2);
}

/**
 * Ends some disk stalls. A member whose writes are stalled takes no part in the actions, so those
 * stalls are ended sooner than stalls of a state machine.
 */
async function resumeStalledMembers(nemesis: Nemesis): Promise<void> {
  const { run, random, faultMix } = nemesis;
  for (const member of [...run.stalled]) {
    if (
      !random.chance(faultMix.slowJobs.includes("write") ? evenChancePercent : lowChancePercent / 2)
    )
      continue;
    await resumeIo(nemesis, member);
    await propagate(nemesis, nemesis.pickGroup(member));
  }
}

/** Delivers some of the messages that the last steps have sent, before a new action delays them all. */
async function followLastStep(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  nemesis.actionStart = run.nextStepId - random.pick([1, 1, 10]);

  if (nemesis.isEnabled("random/rareMessages") && random.chance(lowChancePercent))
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

async function takeAction(nemesis: Nemesis, action: ActionName): Promise<void> {
  const { random, members } = nemesis;
  nemesis.usedFeatures.push(`random/${action}`);
  if (action === "competingCandidates") return runCompetingCandidates(nemesis);
  if (action === "staleVotes") return deliverStaleVotes(nemesis);

  if (isFaultSchedule(action)) {
    const leader = nemesis.findNewestLeader() ?? (await electSomebody(nemesis))?.[0];
    if (leader !== undefined) await faultSchedules[action](nemesis, leader);
    return;
  }

  const leaders = nemesis.listLeaders();
  const wantsLeader = random.chance(
    actionsForAnyMember.includes(action) ? evenChancePercent : highChancePercent,
  );
  if (wantsLeader && leaders.length === 0) return elect(nemesis);

  const member = random.pick(wantsLeader ? leaders : members);
  if (action === "rareMessages") return deliverRareMessages(nemesis);

  const voters = nemesis.run.votersOf(member);
  await submitRequest(nemesis, action, member);
  if (random.chance(highChancePercent))
    await propagateWithHeartbeats(nemesis, member, nemesis.pickGroup(member));

  // A bug in a membership change usually shows only when the new voters commit something, so write.
  if (nemesis.run.votersOf(member).length !== voters.length && random.chance(evenChancePercent)) {
    await nemesis.beginAction();
    await submitRequest(nemesis, "propose", member);
    await propagateWithHeartbeats(nemesis, member, nemesis.pickQuorum(member));
  }
}

/**
 * Elects a leader, instead of an action that needs one. The leader sometimes gets a request before
 * it has committed an entry of its own term, which libraries must treat specially.
 */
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
