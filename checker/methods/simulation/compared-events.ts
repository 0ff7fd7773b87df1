/**
 * Simulates one run of the comparison with a base: a cluster boots, settles, meets an event, and recovers.
 *
 * The cluster must really have run before the event, because many changes act on what a member has
 * learned in the meantime. In tikv#8216, for example, a follower falls asleep after a heartbeat, and then
 * misses the first election after its leader's death. A cluster that merely begins with a dead leader
 * has never had a heartbeat, and shows no difference.
 *
 * Each stage begins at time 0 and has its own seed. If one variant takes longer to boot, both thus still
 * get the same random numbers in the later stages.
 */

import { partition } from "es-toolkit";

import { mustRecover } from "#checker/core/properties/must-recover.ts";
import type { ComparedEventName } from "./compared-figures.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createNode } from "#model/raft/restart.ts";
import { copyNode } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { PairedRun, PairedSimulator } from "./paired-simulator.ts";
import { purposes, resetClock } from "./simulator.ts";

/** A cluster that has not settled or recovered after this many election timeouts is given up. */
export const horizonTimeouts = 50;

/** How a cluster fared after an event. For a member's absence, both figures count from its return. */
export interface Recovery {
  readonly kind: "measured";
  /** The time of the last election: 0 if none was needed, and Infinity if the run was given up. */
  readonly ms: number;
  readonly stepDowns: number;
}

/** A run in which the event could not be applied. */
export interface SkippedRun {
  readonly kind: "skipped";
  readonly reason: string;
}

/** Identifies a run. Both variants simulate it with the same random numbers. */
export interface RunKey {
  readonly seed: number;
  readonly number: number;
}

const stages = { boot: 1, settle: 2, absence: 3, recovery: 4 };

/**
 * The ranges of the random waits, in election timeouts. A fixed wait would always meet a periodic timer in
 * the same part of its period.
 */
const waits = {
  /** How long the leader has led when the event occurs. */
  settled: { min: 2, max: 3 },
  /** No timeout is longer than 2, so a member that is cut off has time to campaign. */
  cutOff: { min: 2, max: 5 },
  down: { min: 0, max: 4 },
};

/** The late member boots after this many election timeouts at most. The others may need it for a quorum. */
const maxLateTimeouts = 5;

/** @param simulator - Its scenario must be a cluster with empty disks. */
export function simulateEvent(
  simulator: PairedSimulator,
  event: ComparedEventName,
  { seed, number }: RunKey,
): Recovery | SkippedRun {
  // The members take turns, because a change may treat them differently.
  const chosenId = 1 + (number % simulator.cluster.members.length);

  simulator.reseed(seed, number, stages.boot);
  const { run, late } = bootAllBut(simulator, chosenId);

  simulator.reseed(seed, number, stages.settle);
  simulator.restart(run, late);
  if (!settle(simulator, run)) {
    // A boot is a cold start too. It says nothing about the other events, which never occur.
    if (event === "coldStart") return { kind: "measured", ms: Infinity, stepDowns: 0 };
    return { kind: "skipped", reason: "the cluster did not settle before the event" };
  }

  simulator.reseed(seed, number, stages.absence);
  const stopped = applyEvent(simulator, run, event, chosenId);
  if (stopped === null) return { kind: "skipped", reason: "no quorum is left" };

  simulator.reseed(seed, number, stages.recovery);
  simulator.restart(run, stopped);
  return awaitRecovery(simulator, run);
}

/**
 * Boots all members but one, and runs until they have elected a leader. A member that wins every election
 * would otherwise never be a follower, as member 1 does in scylladb#30099.
 */
function bootAllBut(simulator: PairedSimulator, lateId: number) {
  const { initial, memberRules } = simulator.cluster;
  const nodes = initial[0].localStates.map(({ node }, i) => {
    const rules = memberRules[i]!;
    // Only a module's `init` can set a durable field such as a member's priority. The boot resets the rest.
    return copyNode(
      createNode(node.id, node, rules, rules.electionTick),
      pickDefined(node, ["own"]),
    );
  });
  const run = simulator.createRun(nodes.map(() => null));
  const [late, early] = partition(nodes, ({ id }) => id === lateId);
  simulator.restart(run, early);

  const maxMs = maxLateTimeouts * simulator.timeoutMs;
  runUntil(simulator, run, (nowMs) => run.electedMs !== null || nowMs >= maxMs);
  return { run, late };
}

/**
 * Runs until a leader has led for a while, and returns whether one did. This ignores the simulator's own
 * test of stability, which ends the run of a release sooner than that of a module.
 */
function settle(simulator: PairedSimulator, run: PairedRun): boolean {
  const waitMs = drawWaitMs(simulator, waits.settled);
  const isSettled = (nowMs: number) =>
    nowMs - run.leaderChangedMs >= waitMs && simulator.hasLeaderWithQuorum(run);
  return runUntil(simulator, run, isSettled);
}

/**
 * Applies an event to a settled cluster, up to the moment from which its recovery counts.
 *
 * @param chosenId - The follower that is absent. If that member leads, another one is taken.
 * @returns The members that must now restart, or null if the event leaves no quorum.
 */
function applyEvent(
  simulator: PairedSimulator,
  run: PairedRun,
  event: ComparedEventName,
  chosenId: number,
): NodeState[] | null {
  const nodes = run.states.flatMap((state) => state?.node ?? []);
  if (event === "coldStart") return nodes;

  const leader = nodes.find(({ role }) => role === "leader")!;
  if (event === "deadLeader") {
    run.states[leader.id - 1] = null;
    return mustRecover(simulator.listMembers(run), simulator.quorum) ? [] : null;
  }

  const followers = nodes.filter((node) => node !== leader);
  const follower = followers.find(({ id }) => id === chosenId) ?? followers[0];
  if (follower === undefined) return null;
  const member = follower.id - 1;
  if (event === "restart") {
    run.states[member] = null;
    wait(simulator, run, waits.down);
    return [follower];
  }

  // As in the incident, a member that rejoins has been cut off, and has missed a write.
  run.cutOff = member;
  simulator.propose(run, leader);
  wait(simulator, run, waits.cutOff);
  run.cutOff = null;
  return [run.states[member]?.node ?? follower];
}

/** Runs from time 0 until the leader is stable, and no member is left out. */
export function awaitRecovery(simulator: PairedSimulator, run: PairedRun): Recovery {
  const horizonMs = horizonTimeouts * simulator.timeoutMs;
  for (let nowMs = 0; nowMs < horizonMs; nowMs += simulator.tickMs) {
    const isStable = simulator.advance(run, nowMs);
    if (isStable && simulator.findLeftOutMember(run) === null)
      return { kind: "measured", ms: run.electedMs ?? 0, stepDowns: run.stepDowns };
  }
  return { kind: "measured", ms: Infinity, stepDowns: run.stepDowns };
}

type WaitRange = (typeof waits)[keyof typeof waits];

function wait(simulator: PairedSimulator, run: PairedRun, range: WaitRange): void {
  const waitMs = drawWaitMs(simulator, range);
  runUntil(simulator, run, (nowMs) => nowMs >= waitMs);
}

function drawWaitMs(simulator: PairedSimulator, { min, max }: WaitRange): number {
  return (min + simulator.random(purposes.wait, 0, 0) * (max - min)) * simulator.timeoutMs;
}

/**
 * Runs from time 0 until `isDone`, and then resets the clock for the next stage.
 *
 * @returns False if the horizon came first.
 */
function runUntil(
  simulator: PairedSimulator,
  run: PairedRun,
  isDone: (nowMs: number) => boolean,
): boolean {
  const horizonMs = horizonTimeouts * simulator.timeoutMs;
  for (let nowMs = 0; nowMs < horizonMs; nowMs += simulator.tickMs) {
    if (isDone(nowMs)) {
      resetClock(run, nowMs);
      return true;
    }
    simulator.advance(run, nowMs);
  }
  return false;
}
