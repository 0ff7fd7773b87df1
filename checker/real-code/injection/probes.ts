/**
 * Shows whether a fault has done harm. A member that has lost an acknowledged entry looks healthy until it is
 * elected, or votes. So after its scenario, each run has one of a few *endings*, and then a recovery.
 */

import { membershipOps } from "#checker/real-code/run/response-errors.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { recover } from "#checker/real-code/run/liveness-check.ts";
import type { TaskName } from "#checker/real-code/run/schedule.ts";
import { readAtOldLeader, write } from "#checker/real-code/random/follow-ups.ts";
import { flush } from "#checker/real-code/random/deliveries.ts";
import { runElection, prepare } from "#checker/real-code/random/elections.ts";
import { drawTasks, pickLastFault } from "#checker/real-code/random/liveness-phase.ts";
import { listTargets, submitRequest } from "#checker/real-code/random/requests.ts";
import { rarely, sometimes, usually } from "#checker/core/random.ts";
import type { SweepScenario } from "./script.ts";
import { settleStage, type Stage } from "./scenario-driver.ts";

/** Returns the leader, and then the members that it reaches, or null if there is none. */
type LeaderChoice = (stage: Stage, victim: number) => Promise<readonly number[] | null>;

export type Ending = readonly LeaderChoice[];

/** Who leads after the scenario, and serves clients. The first matters because writes and elections mend much. */
export const endings: readonly Ending[] = [
  [],
  [keepLeader],
  [removeMember],
  [electVictim],
  [electRival],
  [electRival, electVictim],
];

/** A leader that is cut off shows nothing until it has a successor. */
export const succession: Ending = [electRival];

const maxDuplicates = 16;

export async function takeEnding(
  stage: Stage,
  scenario: SweepScenario,
  ending: Ending,
  victim: number,
): Promise<void> {
  const { network } = stage.run;
  const ofVictim = network.sent.filter(({ from, to }) => from === victim || to === victim);
  for (const [i, chooseLeader] of ending.entries()) {
    const quorum = await chooseLeader(stage, victim);
    if (quorum === null) continue;
    // A rival that is replaced at once leaves entries that were never committed.
    if (i === ending.length - 1) await serveClients(stage, scenario, quorum, victim);
    else if (stage.random.happens(sometimes)) await write(stage, quorum);
  }

  // Duplicates of all that the victim has last sent and got show more than one at a time would. They are likeliest
  // to mislead a leader that does not know of its successor.
  const duplicatedPercent = stage.listLeaders().length > 1 ? usually : rarely;
  if (network.kind === "any" && stage.may("late") && stage.random.happens(duplicatedPercent))
    for (const message of ofVictim.slice(-maxDuplicates)) stage.delay(message);

  if (stage.may("late")) stage.moveStart = 0;
  await stage.reconnect();
  await stage.releaseMessages();
  await flush(stage, stage.members);
  await stage.releaseJobs();
  await flush(stage, stage.members);
  // Only a restart shows what the victim has stored.
  if (stage.may("restart") && stage.random.happens(rarely)) await stage.act("restart", victim);
}

/** Demands a recovery, often with the kind of request that the fault has disturbed. */
export async function recoverFromScenario(stage: Stage, { needs }: SweepScenario): Promise<void> {
  const { run, random, hasStruck } = stage;
  stage.direct = null;
  const isRelated = (task: TaskName): boolean => needs.some((op) => tasksByOp[op] === task);
  const tasks = drawTasks(stage, (task) =>
    isRelated(task) || !hasStruck ? sometimes : rarely / 2,
  );
  if (tasks.includes("change") && random.happens(sometimes)) await repeatChange(stage);
  const down = hasStruck && random.happens(rarely) ? pickLastFault(stage).down : [];
  await recover(run, { seed: drawSeed(random), down, tasks });
}

/** A client that has had no answer asks again. That mostly has no effect, and must not block the next change. */
async function repeatChange(stage: Stage): Promise<void> {
  const last = stage.run.steps.findLast(({ op }) => membershipOps.includes(op));
  const leader = stage.findNewestLeader();
  if (last !== undefined && leader !== undefined) await stage.act(last.op, leader, last.arg);
}

const tasksByOp: Partial<Record<SweepScenario["needs"][number], TaskName>> = {
  read: "read",
  transfer: "transfer",
  add: "change",
  demote: "change",
  remove: "change",
};

async function keepLeader(stage: Stage, victim: number): ReturnType<LeaderChoice> {
  const leader = stage.findNewestLeader();
  return leader === undefined ? electRival(stage, victim) : [leader, ...stage.members];
}

/** Removes the victim, or else the last member, while what concerns it may still be under way. */
async function removeMember(stage: Stage, victim: number): ReturnType<LeaderChoice> {
  const quorum = await keepLeader(stage, victim);
  if (quorum === null || !stage.may("remove")) return quorum;

  const leader = quorum[0]!;
  const followers = listTargets(stage, "remove", leader).filter((id) => id !== leader);
  if (followers.length === 0) return quorum;
  await stage.act("remove", leader, followers.includes(victim) ? victim : followers.at(-1));
  await settleStage(stage);
  return quorum;
}

/** The victim may have lost something, so those who could tell it so are not asked. */
async function electVictim(stage: Stage, victim: number): ReturnType<LeaderChoice> {
  if (!stage.couldWin(victim) && stage.random.happens(sometimes)) {
    await stage.beginMove();
    await settleStage(stage);
  }
  return electAmong(stage, victim, (id) => stage.isAhead(id, victim));
}

/** Elects the member with the worst log that can win, if possible without the victim. */
async function electRival(stage: Stage, victim: number): ReturnType<LeaderChoice> {
  const others = stage.random.shuffle(
    stage.members.filter((id) => id !== victim && !stage.isLeader(id)),
  );
  others.sort((a, b) => Number(stage.isAhead(a, b)) - Number(stage.isAhead(b, a)));
  const rival =
    others.find((id) => stage.couldWin(id, [victim])) ??
    others.find((id) => stage.run.votersOf(id).includes(id));
  if (rival === undefined) return null;
  return electAmong(stage, rival, (id) => id === victim || stage.isAhead(id, rival));
}

async function electAmong(
  stage: Stage,
  candidate: number,
  isShunned: (id: number) => boolean,
): ReturnType<LeaderChoice> {
  const quorum = stage.pickQuorum(candidate, isShunned);
  if (stage.findNewestLeader() === candidate) return quorum;

  await prepare(stage, candidate);
  const attempts = stage.couldWin(candidate) ? 3 : 1;
  return (await runElection(stage, candidate, quorum, attempts)) ? quorum : null;
}

/** Clients turn to the new leader at once, and then to the old ones and the victim. */
async function serveClients(
  stage: Stage,
  { needs }: SweepScenario,
  quorum: readonly number[],
  victim: number,
): Promise<void> {
  const { run, random } = stage;
  const leader = quorum[0]!;
  if (stage.may("read")) await submitRequest(stage, "read", leader);
  const change = needs.find((op) => op === "add" || op === "remove");
  if (change !== undefined && random.happens(sometimes)) await submitRequest(stage, change, leader);
  if (random.happens(rarely)) return stage.act("propose", leader, run.nextRequest);

  await write(stage, quorum);
  if (random.happens(sometimes)) await flush(stage, quorum);
  if (stage.may("compact") && random.happens(sometimes))
    for (const id of new Set(quorum)) if (random.happens(sometimes)) await stage.act("compact", id);
  const deposed = stage.listLeaders().find((id) => stage.termOf(id) < stage.termOf(leader));
  if (deposed !== undefined && stage.may("read") && random.happens(sometimes)) {
    await stage.beginMove();
    await readAtOldLeader(stage, deposed);
  }
  for (const id of new Set([...stage.listLeaders(), victim]))
    await stage.act(stage.may("read") ? "read" : "propose", id, run.nextRequest);
}
