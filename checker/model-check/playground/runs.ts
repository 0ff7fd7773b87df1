/**
 * The moves that take many steps: "Deliver everything", Play, "times out", and a run until a leader is
 * stable. Each lets the scheduler continue a branch without faults, and decides where to stop.
 */

import { hasLeaderWithQuorum, isLeaderFollowedByAll } from "#checker/core/properties/leaders.ts";
import { Random } from "#checker/core/random.ts";
import { edgeLabelFlags, leaderChangeLabels } from "#model/cluster/edge-labels.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { isElectionType } from "#model/raft/message.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { getTip, hasMessages, type Branch } from "./branch.ts";
import { takeSteps, type PlaygroundStep } from "./scheduler.ts";

/** A run gives up after this many election timeouts. */
export const horizonTimeouts = 40;

/** A leader is stable once all members have followed it for this many election timeouts. By then, any timer would have expired. */
export const followedTimeouts = 2;

/** A leader that some member never follows is stable once it has kept its quorum for this many election timeouts. */
export const quorumTimeouts = 10;

/** Delivers the messages in flight, and those that they cause. Throws `UsageError` if there is none. */
export function deliverEverything(branch: Branch): PlaygroundStep[] {
  const { state } = getTip(branch);
  if (!hasMessages(state)) throw new UsageError("No message is in flight to a running member.");
  const schedule = { tickOffsets: state.shared.clocks, fires: () => false, random: new Random(0) };
  const steps: PlaygroundStep[] = [];
  for (const step of takeSteps(branch, schedule)) {
    steps.push(step);
    if (!hasMessages(step.after)) break;
  }
  return steps;
}

/** A member whose clock is behind ticks first, but a clock that is far ahead does not wait for it. */
const listTickOffsets = (branch: Branch): number[] =>
  getTip(branch).state.shared.clocks.map((clock) => Math.min(clock, 1));

/** Lets each running member tick `count` times, with random timeouts. All messages arrive. */
export function passTicks(branch: Branch, count: number, seed: number): PlaygroundStep[] {
  // Every tick offset is below 1, so that each member ticks once in each unit of time.
  const tickOffsets = listTickOffsets(branch).map((offset) => Math.max(0, offset) / 2);
  const steps: PlaygroundStep[] = [];
  for (const step of takeSteps(branch, { tickOffsets, random: new Random(seed) })) {
    if (step.time >= count) break;
    steps.push(step);
  }
  if (steps.length === 0) throw new UsageError("No member is running.");
  return steps;
}

const findLongestElectionTick = (branch: Branch): number =>
  Math.max(...getTip(branch).cluster.memberRules.map(({ electionTick }) => electionTick));

/**
 * Lets time pass until a member's election timeout expires, while the others' last as long as they
 * can. The messages of an election stay in flight, so that its votes can split.
 *
 * @throws UsageError if the member does not time out.
 */
export function timeOutNext(branch: Branch, id: number): PlaygroundStep[] {
  const { cluster, state } = getTip(branch);
  const { up, node } = state.localStates[id - 1]!;

  // A leader does not tick alone, because it would step down for lack of replies.
  const paces: Pace[] = node.role === "leader" ? ["last", "first"] : ["last", "first", "alone"];
  for (const pace of paces) {
    const steps = tryToTimeOut(branch, id, pace);
    if (steps !== null) return steps;
  }

  let reason = `it does not campaign within ${quorumTimeouts} election timeouts`;
  if (!up) reason = "it is down";
  else if (node.role === "leader") reason = "it is the leader";
  throw new UsageError(`${cluster.members[id - 1]!.name} does not time out: ${reason}.`);
}

/** When the member that is to time out takes its ticks. */
type Pace =
  /** After the others in each round. Their leases have then run out too, so that they can vote. */
  | "last"
  /** Before the others, one of which would otherwise have to time out first. */
  | "first"
  /** While no other clock runs and no message arrives. It would otherwise keep hearing from a leader. */
  | "alone";

/** Returns the steps up to the member's timeout, or null if it does not come first or not at all. */
function tryToTimeOut(branch: Branch, id: number, pace: Pace): PlaygroundStep[] | null {
  const electionTick = findLongestElectionTick(branch);
  const maxTime = quorumTimeouts * electionTick;
  const headStart = { last: -0.5, first: 0.5, alone: maxTime }[pace];
  const run = takeSteps(branch, {
    tickOffsets: listTickOffsets(branch).map((offset, i) =>
      i === id - 1 ? offset - headStart : offset,
    ),
    random: new Random(0),
    fires: ({ node }) => node.id === id,
    isHeld: ({ type }) => pace === "alone" || isElectionType(type),
  });

  const steps: PlaygroundStep[] = [];
  for (const step of run) {
    steps.push(step);
    if (step.edgeLabels & edgeLabelFlags.timeout) return step.action.member === id ? steps : null;
    // After two election timeouts, CheckQuorum has made any leader without a quorum step down. A timer that
    // is still being reset then will never expire.
    const isTimerReset = step.after.localStates[id - 1]!.node.electionElapsed === 0;
    if (step.time > (isTimerReset ? 2 * electionTick + 1 : maxTime)) return null;
  }
  return null;
}

/**
 * Continues with random timeouts and tick offsets until a leader is stable.
 *
 * @returns The steps, and the time until that leader was elected. It is 0 if the leader stayed, and
 *   `Infinity` if the run gave up.
 */
export function runUntilStable(branch: Branch, seed: number) {
  const { setup, state } = getTip(branch);
  const electionTick = findLongestElectionTick(branch);
  const quorum = findDeclaredQuorum(setup.variant.rules);
  const random = new Random(seed);
  const tickOffsets = drawTickOffsets(state.shared.clocks, random);

  const steps: PlaygroundStep[] = [];
  // The times at which the leader was elected, and since which it has had a quorum, and all followers.
  let [electedAt, quorumSince, followedSince] = [0, 0, 0];
  for (const step of takeSteps(branch, { tickOffsets, random })) {
    const { time, edgeLabels, after } = step;
    const isStable =
      time - followedSince > followedTimeouts * electionTick + 1 ||
      time - quorumSince > quorumTimeouts * electionTick;
    if (isStable) return { steps, recoveryMs: electedAt * setup.scenario.tickMs };
    if (time > horizonTimeouts * electionTick) break;

    steps.push(step);
    if (edgeLabels & edgeLabelFlags.election) electedAt = time;
    if (edgeLabels & leaderChangeLabels || !hasLeaderWithQuorum(after.localStates, quorum))
      quorumSince = time;
    if (quorumSince === time || !isLeaderFollowedByAll(after.localStates, quorum))
      followedSince = time;
  }
  return { steps, recoveryMs: Infinity };
}

/** Draws a tick offset between 0 and 1 for each member. One whose clock is behind must tick first. */
function drawTickOffsets(clocks: readonly number[], random: Random): number[] {
  const order = random.shuffle([...clocks.keys()]).sort((a, b) => clocks[a]! - clocks[b]!);
  const fractions = clocks.map(random.drawFraction).sort((a, b) => a - b);
  return clocks.map((_, member) => fractions[order.indexOf(member)]!);
}
