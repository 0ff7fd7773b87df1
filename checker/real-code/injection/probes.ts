/**
 * Shows whether a fault has done harm. A member that has lost an acknowledged entry looks healthy until it is
 * elected, or votes. So after its scenario, each run has one of a few *endings*, and then a recovery.
 */

import { membershipOps } from "#checker/real-code/run/response-errors.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { recover } from "#checker/real-code/run/liveness-check.ts";
import type { LivenessGoalName } from "#checker/real-code/run/schedule.ts";
import { readAtOldLeader, write } from "#checker/real-code/random/follow-ups.ts";
import { flush } from "#checker/real-code/random/deliveries.ts";
import { runElection, prepare } from "#checker/real-code/random/elections.ts";
import { drawTasks, pickLastFault } from "#checker/real-code/random/liveness-phase.ts";
import { listTargets, submitRequest } from "#checker/real-code/random/requests.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { InjectionScenario } from "./script.ts";
import { waitForConvergence, type ScenarioDriver } from "./scenario-driver.ts";

/** Returns the leader, and then the members that it reaches, or null if there is none. */
type LeaderChoice = (stage: ScenarioDriver, victim: number) => Promise<readonly number[] | null>;

export type Probe = readonly LeaderChoice[];

/** Who leads after the scenario, and serves clients. The first matters because writes and elections mend much. */
export const probes: readonly Probe[] = [
  [],
  [keepLeader],
  [removeMember],
  [electVictim],
  [electRival],
  [electRival, electVictim],
];

/** A leader that is cut off shows nothing until it has a successor. */
export const successorProbe: Probe = [electRival];

const maxDuplicates = 16;

export async function runProbe(
  stage: ScenarioDriver,
  scenario: InjectionScenario,
  ending: Probe,
  victim: number,
): Promise<void> {
  const { network } = stage.run;
  const ofVictim = network.sent.filter(({ from, to }) => from === victim || to === victim);
  for (const [i, chooseLeader] of ending.entries()) {
    const quorum = await chooseLeader(stage, victim);
    if (quorum === null) continue;
    // A rival that is replaced at once leaves entries that were never committed.
    if (i === ending.length - 1) await serveClients(stage, scenario, quorum, victim);
    else if (stage.random.chance(evenChancePercent)) await write(stage, quorum);
  }

  // Duplicates of all that the victim has last sent and got show more than one at a time would. They are likeliest
  // to mislead a leader that does not know of its successor.
  const duplicatedPercent = stage.listLeaders().length > 1 ? highChancePercent : lowChancePercent;
  if (network.kind === "any" && stage.isEnabled("late") && stage.random.chance(duplicatedPercent))
    for (const message of ofVictim.slice(-maxDuplicates)) stage.delay(message);

  if (stage.isEnabled("late")) stage.actionStart = 0;
  await stage.reconnect();
  await stage.releaseMessages();
  await flush(stage, stage.members);
  await stage.releaseJobs();
  await flush(stage, stage.members);
  // Only a restart shows what the victim has stored.
  if (stage.isEnabled("restart") && stage.random.chance(lowChancePercent))
    await stage.takeStep("restart", victim);
}

/** Demands a recovery, often with the kind of request that the fault has disturbed. */
export async function recoverFromScenario(
  stage: ScenarioDriver,
  { needs }: InjectionScenario,
): Promise<void> {
  const { run, random, hasInjectedFault: hasStruck } = stage;
  stage.direct = null;
  const isRelated = (task: LivenessGoalName): boolean => needs.some((op) => tasksByOp[op] === task);
  const tasks = drawTasks(stage, (task) =>
    isRelated(task) || !hasStruck ? evenChancePercent : lowChancePercent / 2,
  );
  if (tasks.includes("change") && random.chance(evenChancePercent)) await repeatChange(stage);
  const down = hasStruck && random.chance(lowChancePercent) ? pickLastFault(stage).down : [];
  await recover(run, { seed: drawSeed(random), down, tasks });
}

/** A client that has had no answer asks again. That mostly has no effect, and must not block the next change. */
async function repeatChange(stage: ScenarioDriver): Promise<void> {
  const last = stage.run.steps.findLast(({ op }) => membershipOps.includes(op));
  const leader = stage.findNewestLeader();
  if (last !== undefined && leader !== undefined) await stage.takeStep(last.op, leader, last.arg);
}

const tasksByOp: Partial<Record<InjectionScenario["needs"][number], LivenessGoalName>> = {
  read: "read",
  transfer: "transfer",
  add: "change",
  demote: "change",
  remove: "change",
};

async function keepLeader(stage: ScenarioDriver, victim: number): ReturnType<LeaderChoice> {
  const leader = stage.findNewestLeader();
  return leader === undefined ? electRival(stage, victim) : [leader, ...stage.members];
}

/** Removes the victim, or else the last member, while what concerns it may still be under way. */
async function removeMember(stage: ScenarioDriver, victim: number): ReturnType<LeaderChoice> {
  const quorum = await keepLeader(stage, victim);
  if (quorum === null || !stage.isEnabled("remove")) return quorum;

  const leader = quorum[0]!;
  const followers = listTargets(stage, "remove", leader).filter((id) => id !== leader);
  if (followers.length === 0) return quorum;
  await stage.takeStep("remove", leader, followers.includes(victim) ? victim : followers.at(-1));
  await waitForConvergence(stage);
  return quorum;
}

/** The victim may have lost something, so those who could tell it so are not asked. */
async function electVictim(stage: ScenarioDriver, victim: number): ReturnType<LeaderChoice> {
  if (!stage.couldWin(victim) && stage.random.chance(evenChancePercent)) {
    await stage.beginAction();
    await waitForConvergence(stage);
  }
  return electAmong(stage, victim, (id) => stage.isAhead(id, victim));
}

/** Elects the member with the worst log that can win, if possible without the victim. */
async function electRival(stage: ScenarioDriver, victim: number): ReturnType<LeaderChoice> {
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
  stage: ScenarioDriver,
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
  stage: ScenarioDriver,
  { needs }: InjectionScenario,
  quorum: readonly number[],
  victim: number,
): Promise<void> {
  const { run, random } = stage;
  const leader = quorum[0]!;
  if (stage.isEnabled("read")) await submitRequest(stage, "read", leader);
  const change = needs.find((op) => op === "add" || op === "remove");
  if (change !== undefined && random.chance(evenChancePercent))
    await submitRequest(stage, change, leader);
  if (random.chance(lowChancePercent)) return stage.takeStep("propose", leader, run.nextRequest);

  await write(stage, quorum);
  if (random.chance(evenChancePercent)) await flush(stage, quorum);
  if (stage.isEnabled("compact") && random.chance(evenChancePercent))
    for (const id of new Set(quorum))
      if (random.chance(evenChancePercent)) await stage.takeStep("compact", id);
  const deposed = stage.listLeaders().find((id) => stage.termOf(id) < stage.termOf(leader));
  if (deposed !== undefined && stage.isEnabled("read") && random.chance(evenChancePercent)) {
    await stage.beginAction();
    await readAtOldLeader(stage, deposed);
  }
  for (const id of new Set([...stage.listLeaders(), victim]))
    await stage.takeStep(stage.isEnabled("read") ? "read" : "propose", id, run.nextRequest);
}
