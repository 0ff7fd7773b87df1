/**
 * Reports a lost quorum as the cause of a progress violation.
 *
 * If two of four voters stay down, the other two ask for votes forever. That looks like a livelock, but
 * no change to Raft or to its timers would end it. The user should read "only 2 of 4 voters are
 * running" instead.
 */

import { maxBy } from "es-toolkit";

import { areLinked } from "#checker/core/properties/leaders.ts";
import { isVoterIn, viewMembership } from "#checker/core/properties/membership.ts";
import { eventuallyResigns } from "#checker/core/properties/progress-properties.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { Member } from "#model/cluster/member.ts";
import { getQuorum, type Confirmation, type ModelExecution } from "./ruling.ts";

type QuorumTest = (ids: readonly number[], voters: readonly number[]) => boolean;

/**
 * Replaces the reason for a violation of progress by one such as "only 2 of 4 voters are running", if
 * every member lacks a quorum in all states of the cycle, or in the final state if there is no cycle.
 */
export function withLostQuorum(
  execution: ModelExecution,
  ruling: Confirmation,
  property: Property | null,
): Confirmation {
  const { kind, cycle } = ruling.claim;
  // EventuallyResigns is about exactly this situation, so a lost quorum does not explain its violation.
  // And a finite worst case has no states that last forever.
  if (property?.kind !== "progress" || property === eventuallyResigns) return ruling;
  if (!ruling.isViolation || (kind !== "lasso" && kind !== "deadlock")) return ruling;

  const { steps, state } = execution.path;
  const repeated = cycle === undefined ? [] : steps.slice(cycle.firstStep - 1);
  const lasting = [state, ...repeated.map(({ before }) => before)].map((each) => each.localStates);
  // A member that has panicked is down because of the variant, and a count of voters would hide that.
  if (state.localStates.some(({ panic }) => panic !== null)) return ruling;

  // Without CheckQuorum, a leader keeps its role after losing its quorum. What it lacks is then a
  // quorum to commit.
  const hasLeader = lasting.flat().some(({ up, node }) => up && node.role === "leader");
  const purpose = hasLeader ? "commit" : "elect";
  const isQuorum: QuorumTest = (ids, voters) =>
    getQuorum(execution)?.({ purpose, ids, voters }) ?? 2 * ids.length > voters.length;

  const shortages = lasting.map((members) => describeShortage(members, isQuorum));
  if (shortages.includes(null)) return ruling;
  const effect = hasLeader ? "commit a write" : "be elected";
  return { ...ruling, lacksQuorum: true, reason: `${shortages[0]}, so no leader can ${effect}` };
}

/**
 * Describes the lack of a quorum, for the member that reaches the most voters. Returns null if some
 * running voter is connected to a quorum of the membership that it knows.
 */
function describeShortage(members: readonly Member[], isQuorum: QuorumTest): string | null {
  const shortfalls = members
    .filter(({ up, node }) => up && isVoterIn(viewMembership(node), node.id))
    .map((voter) => findShortfall(voter, members, isQuorum));
  if (shortfalls.length === 0) return "no voter is running";
  if (shortfalls.includes(undefined)) return null;

  const best = maxBy(shortfalls, (shortfall) => shortfall!.reached.length)!;
  const { noun, voters, running, reached } = best;
  const share = ({ length }: readonly number[]) => `${length} of ${voters.length} ${noun}`;

  // If a quorum is running, the cause is a partition. Otherwise, too many voters are down.
  if (isQuorum(running.toSorted(), voters))
    return `no member reaches more than ${share(reached)}, including itself`;
  return `only ${share(running)} ${running.length === 1 ? "is" : "are"} running`;
}

/** A set of voters of which one member cannot reach a quorum. */
interface Shortfall {
  /** The name of the set in a message. Joint consensus has "new voters" and "old voters". */
  readonly noun: string;
  readonly voters: readonly number[];
  readonly running: readonly number[];
  /** The voters to which the member is connected, including itself. */
  readonly reached: readonly number[];
}

/** Returns the first set of voters in which `member` lacks a quorum, or undefined if it has one in all. */
function findShortfall(
  member: Member,
  members: readonly Member[],
  isQuorum: QuorumTest,
): Shortfall | undefined {
  const voterSets = viewMembership(member.node)?.voterSets ?? [members.map(({ node }) => node.id)];
  const nouns = voterSets.length === 1 ? ["voters"] : ["new voters", "old voters"];

  return voterSets
    .map((voters, i) => ({
      noun: nouns[i]!,
      voters: voters.toSorted(),
      running: voters.filter((id) => members[id - 1]!.up),
      reached: voters.filter((id) => id === member.node.id || areLinked(member, members[id - 1]!)),
    }))
    .find(({ reached, voters }) => !isQuorum(reached.toSorted(), voters));
}
