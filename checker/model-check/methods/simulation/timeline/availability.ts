/**
 * Says whether a simulated cluster can commit writes, and whether it will keep doing so.
 *
 * Having a leader is not enough for the first. A leader that is paused, or partitioned from the majority,
 * still calls itself the leader for a second or two, but its clients are already waiting.
 */

import { uniq } from "es-toolkit";

import {
  areLinked,
  followsLeader,
  lastEntryOf,
  listLeadersWithQuorum,
} from "#checker/core/properties/leaders.ts";
import type { Simulator } from "#checker/model-check/methods/simulation/simulator.ts";
import { canReach, setLinkBroken, type Member } from "#model/cluster/member.ts";
import { noNode } from "#model/raft/ids.ts";
import { logTermAt } from "#model/raft/log.ts";
import type { FaultyRun } from "./faulty-run.ts";
import type { Link } from "./network.ts";

/** Returns a leader that accepts writes, and exchanges messages with a quorum of running members. */
export function findCommittingLeader(
  run: FaultyRun,
  { quorum }: Simulator,
  unusedLinks: readonly Link[] = [],
): Member | undefined {
  if (!run.members.some(acceptsWrites)) return undefined;

  // The model's quorum test knows neither pauses nor short partitions, so we present them as crashes
  // and broken links.
  const members = run.members.map((member) =>
    isRunning(member) ? member : { ...member, up: false },
  );
  const silentLinks = run.network.links.filter(({ silentUntil }) => run.now < silentUntil);
  for (const { from, to } of [...silentLinks, ...unusedLinks])
    members[from - 1] = setLinkBroken(members[from - 1]!, { to, oneWay: true }, true);

  const leader = listLeadersWithQuorum(members, quorum).find(acceptsWrites);
  return leader && run.members[leader.node.id - 1];
}

/** Returns the round trip between the leader and its nearest quorum, or Infinity if no leader can commit. */
export function measureCommitLatencyMs(run: FaultyRun, simulator: Simulator): number {
  const { network } = run;
  // A fault may slow down only one direction.
  const measureMs = ({ from, to, roundTripMs }: Link): number =>
    (roundTripMs + network.getLink(to, from).roundTripMs) / 2;
  const canCommitWithin = (limitMs: number): boolean => {
    const slowerLinks = network.links.filter((link) => measureMs(link) > limitMs);
    return findCommittingLeader(run, simulator, slowerLinks) !== undefined;
  };
  return Math.min(...uniq(network.links.map(measureMs)).filter(canCommitWithin));
}

export const isRunning = ({ up, paused }: Member): boolean => up && paused === undefined;

/** A leader drops writes during a transfer. A new leader must first commit its empty entry, if it appends one. */
function acceptsWrites(member: Member): boolean {
  const { role, leadTransferee, log, commit, term } = member.node;
  if (role !== "leader" || leadTransferee !== noNode) return false;
  return logTermAt(log, commit) === term || lastEntryOf(member).term !== term;
}

/**
 * Tests whether only a further fault can make a committing leader step down. A run can then end, or skip
 * ahead to its next fault.
 *
 * With the built-in rules, a leader steps down only if it sees a higher term, or fails its quorum check.
 * Neither happens if all of the following hold:
 * - Each member that can send to the leader's followers is itself such a follower, and has just heard
 *   from the leader. The others cannot disturb them.
 * - A round trip and two ticks fit into the election timeout, and no delayed message is in the way. So
 *   heartbeats reset those followers' timers in time, and responses arrive between any two quorum checks.
 * - The leader has already had a response from each of them since its last check.
 * - No message with a higher term is in flight.
 */
export function isLeaderSecure(leader: Member, run: FaultyRun, simulator: Simulator): boolean {
  const { members, network, now } = run;
  if (!simulator.hasBuiltInRules) return false;

  const isActiveFollower = (member: Member): boolean =>
    isRunning(member) &&
    areLinked(leader, member) &&
    followsLeader(member, leader) &&
    member.node.electionElapsed <= 1 &&
    leader.node.progress.some(({ id, recentActive }) => id === member.node.id && recentActive);
  const group = members.filter((member) => member === leader || isActiveFollower(member));
  const canDisturbGroup = (member: Member): boolean =>
    isRunning(member) &&
    !group.includes(member) &&
    group.some(({ node }) => canReach(members, member.node.id, node.id));

  return (
    !members.some(canDisturbGroup) &&
    !network.hasBacklog(now) &&
    network.findLongestRoundTripMs() + 2 * simulator.tickMs <= simulator.shortestTimeoutMs &&
    !run.hasInFlight(({ term }) => term > leader.node.term)
  );
}
