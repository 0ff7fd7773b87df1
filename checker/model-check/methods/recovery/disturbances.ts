/**
 * The last faults before an attempt to recover (attempt.ts). Each leads to a kind of state that random
 * executions seldom end in. For example, a bug may stay hidden until only a bare majority is running.
 */

import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { isVote } from "#checker/model-check/methods/sampling/nemesis/network.ts";
import { drawRestart } from "#checker/model-check/methods/sampling/schedule.ts";
import { listOwnInputs } from "#model/cluster/requests/own-inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { listMembers, type RandomRun } from "./random-run.ts";

/** Usually crashes as many members as it can while recovery can still be demanded, and otherwise none. */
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

/** Lets all timeouts expire together, up to twice. That splits the vote, which a synchronous network cannot. */
export function collideTimeouts(run: RandomRun): void {
  const lossPercent = run.random.pick([0, 0, lowChancePercent]);
  for (let rounds = run.random.drawInteger(3); rounds > 0; rounds -= 1) {
    for (const { id: member, role } of run.listRunning()) {
      if (role !== "leader") run.apply({ kind: "timeout", member, draw: run.drawTimeouts() });
    }
    run.deliverAll(() => lossPercent);
  }
}

/** Lets the members that are down return, after up to two membership changes about them, and a compaction. */
export function endOutage(run: RandomRun): void {
  for (let left = run.random.drawInteger(3); left > 0; left -= 1) run.requestChange(run.down);
  for (const { id } of run.listRunning()) run.apply({ kind: "compact", member: id, draw: 0 });
  run.down = [];
}

/** Lets the members that are down return, and two of the others campaign in one term. */
export function startCompetingCampaigns(run: RandomRun): void {
  const rivals = run.random.shuffle(run.listRunning()).slice(0, 2);
  run.down = [];

  // With PreVote, that needs a silence in which every lease expires.
  for (const { id: member } of run.listRunning()) {
    for (let left = 2 * run.runner.rules.electionTick; left > 0; left -= 1)
      run.apply({ kind: "tick", member, draw: 0 });
  }
  run.loseAll();

  for (const { id: member } of rivals)
    run.apply({ kind: "timeout", member, draw: run.drawTimeouts() });
  // The loser usually misses its refusals, and so stays a candidate.
  run.deliverAll((message) => (isVote(message) && message.reject ? highChancePercent : 0));
}

/** Compacts the logs of the members that do not lead. A leader may then resend what they have dropped. */
export function compactFollowers(run: RandomRun): void {
  for (const { id: member, role } of run.listRunning()) {
    if (role !== "leader") run.apply({ kind: "compact", member, draw: 0 });
  }
}

/** Lets the cluster fall idle, and then restarts a member, or gives it one of the module's inputs. */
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
