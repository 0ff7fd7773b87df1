/**
 * Defines the last faults that are injected before an attempt to recover (attempt.ts).
 *
 * Some liveness bugs show only in states in which a random execution seldom ends. For example, a
 * follower that never catches up goes unnoticed until the leader needs it for a majority. Each function
 * here takes a run into one such state.
 */

import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { isVote } from "#checker/model-check/methods/sampling/nemesis/network.ts";
import { drawRestart } from "#checker/model-check/methods/sampling/schedule.ts";
import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { listMembers, type RandomRun } from "./random-run.ts";

/** Crashes as many members as possible while the cluster must still recover. Sometimes it crashes none. */
export function crashMinority(run: RandomRun): void {
  const { random, runner } = run;

  const targets = random.chance(lowChancePercent) ? [] : random.shuffle(run.listRunning());
  const countLeader = ({ role }: NodeState): number => Number(role === "leader");
  const startsWithLeaders = random.chance(evenChancePercent);
  if (startsWithLeaders) targets.sort((a, b) => countLeader(b) - countLeader(a));

  for (const { id } of targets) {
    const down = [...run.down, id];
    if (mustRecover(listMembers(run.execution, down), runner.quorum)) run.down = down;
  }
}

/**
 * Lets all election timeouts expire together, up to twice, to split the vote. That never happens
 * otherwise in these runs, because each election ends before the next member ticks.
 */
export function collideTimeouts(run: RandomRun): void {
  const lossPercent = run.random.pick([0, 0, lowChancePercent]);
  for (let rounds = run.random.drawInteger(3); rounds > 0; rounds -= 1) {
    for (const { id: member, role } of run.listRunning()) {
      if (role !== "leader") run.apply({ kind: "timeout", member, draw: run.drawTimeouts() });
    }
    run.deliverAll(() => lossPercent);
  }
}

/**
 * Brings back the members that are down. Before that, the others make up to two membership changes that
 * concern them, and compact their logs.
 */
export function endOutage(run: RandomRun): void {
  for (let left = run.random.drawInteger(3); left > 0; left -= 1) run.requestChange(run.down);
  for (const { id } of run.listRunning()) run.apply({ kind: "compact", member: id, draw: 0 });
  run.down = [];
}

/** Brings back the members that are down, and lets two of the others campaign in the same term. */
export function startCompetingCampaigns(run: RandomRun): void {
  const candidates = run.random.shuffle(run.listRunning()).slice(0, 2);
  run.down = [];

  // With PreVote, a member ignores candidates while it still hears from a leader. So we first let two
  // timeouts pass, and drop all messages.
  for (const { id: member } of run.listRunning()) {
    for (let left = 2 * run.runner.rules.electionTick; left > 0; left -= 1)
      run.apply({ kind: "tick", member, draw: 0 });
  }
  run.loseAll();

  for (const { id: member } of candidates)
    run.apply({ kind: "timeout", member, draw: run.drawTimeouts() });
  // Drop most of the rejections, so that the loser usually remains a candidate.
  run.deliverAll((message) => (isVote(message) && message.reject ? highChancePercent : 0));
}

/** Compacts the followers' logs, so that a leader may resend entries which they no longer have. */
export function compactFollowers(run: RandomRun): void {
  for (const { id: member, role } of run.listRunning()) {
    if (role !== "leader") run.apply({ kind: "compact", member, draw: 0 });
  }
}

/**
 * Lets the cluster become idle, and then restarts a member or gives it one of the module's custom
 * inputs.
 */
export function disturbIdleCluster(run: RandomRun): void {
  const { random, runner } = run;
  run.wait(1);

  const { id: member } = random.pick(run.listRunning());
  const inputs = random.chance(evenChancePercent) ? listOwnInputs(runner.rules, member) : [];
  const draw = run.drawTimeouts();
  if (inputs.length > 0) run.apply({ kind: "input", ...random.pick(inputs), member, draw });
  else run.apply(drawRestart(member, draw, runner.rules, random));

  // A third of the messages that this causes are lost.
  run.deliverAll(() => random.pick([0, 0, 100]));
}
