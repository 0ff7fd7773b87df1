/**
 * Restricts a cluster to one deterministic schedule, to find livelocks in clusters too large to
 * explore.
 *
 * Each member always uses the same election timeout, members tick in order, and messages are delivered
 * at once, in order. For example, a member with a stale log always times out one tick before the
 * others. Without faults, a single execution remains, so we can follow it in a cluster of any size.
 *
 * The restriction only removes steps. A livelock that it shows is therefore real, but its absence
 * proves nothing.
 */

import { sortBy, uniqBy } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ClusterEnvironment, SharedEffect } from "#model/cluster/environment.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import { lastIndex } from "#model/raft/log.ts";

/**
 * The timeouts to try, as ticks above the shortest one: first for the member with the shortest log,
 * then for all others. Livelocks arise when members time out together, or when a member that
 * cannot win times out just before the others.
 */
const timeoutOffsets = [
  [0, 0],
  [1, 2],
  [0, 1],
  [0, Infinity],
  [Infinity, 0],
] as const;

/**
 * Lists assignments of an election timeout, in ticks, to each member.
 *
 * @param targets - The members that may fail. Among equally long logs, theirs counts as the shortest,
 *   because it may fall behind.
 */
export function listTimeoutAssignments(
  cluster: ClusterTransitionSystem,
  targets: readonly number[],
): (readonly number[])[] {
  const [{ localStates }] = cluster.initial;
  const [stalest] = sortBy(localStates, [
    ({ node }) => lastIndex(node.log),
    ({ node }) => Number(!targets.includes(node.id)),
  ]);
  const assignments = timeoutOffsets.map(([ofStalest, ofOthers]) =>
    cluster.memberRules.map((rules, i) => {
      const offset = localStates[i] === stalest ? ofStalest : ofOthers;
      return Math.min(rules.electionTick + offset, computeMaxElectionTimeout(rules));
    }),
  );
  return uniqBy(assignments, String);
}

/**
 * Returns the restricted cluster. The original must choose its timeouts lazily, so that each tick of a
 * follower comes in two versions: one on which its timeout `fires`, and one on which it does not.
 *
 * @param timeouts - One for each member, in ticks.
 * @param hasFaults - Whether faults and client requests remain possible between rounds of ticks.
 */
export function withFixedTimeouts(
  cluster: ClusterTransitionSystem,
  timeouts: readonly number[],
  hasFaults: boolean,
): ClusterTransitionSystem {
  return {
    ...cluster,

    transitions(processIndex, member) {
      const enabled = cluster.transitions(processIndex, member);
      const ticks = selectTicks(member, enabled.transitions, timeouts[processIndex]!);
      const transitions = enabled.transitions.filter(({ action }) => {
        if ("fires" in action) return action.fires ? ticks.mayFire : ticks.mayWait;
        return hasFaults || faultFreeKinds.includes(action.kind);
      });
      // The search takes the `ample` transition, if there is one, and no other.
      const first = transitions.findIndex(({ kind }) => immediateKinds.includes(kind));
      return { transitions, ample: first === -1 ? null : first, refused: enabled.refused };
    },

    guard: (environment, effect) =>
      isInTurn(environment, effect)
        ? cluster.guard(environment, effect)
        : { shared: null, refusedBy: "skew" },
  };
}

/** The actions that are taken as soon as they are enabled. */
const immediateKinds: readonly ClusterAction["kind"][] = [
  "deliver",
  "peersConnect",
  "advance",
  "reportSnapshot",
];

/** The actions besides ticks that occur even without faults and requests. */
const faultFreeKinds: readonly ClusterAction["kind"][] = [
  ...immediateKinds,
  "missedTick",
  "notice",
];

/** Says which versions of a member's next tick agree with its fixed timeout. */
function selectTicks(
  { node }: Member,
  enabled: readonly ModelMemberTransition[],
  timeout: number,
): { mayFire: boolean; mayWait: boolean } {
  const canFire = enabled.some(({ action }) => "fires" in action && action.fires);
  const isDue = canFire && node.electionElapsed + 1 >= timeout;
  // The budget for an isolated member's campaigns may forbid this timeout. Time must then pass without
  // it.
  const mayBeRefused = enabled.some(({ sharedEffect }) => sharedEffect?.spends === "soloCampaigns");
  return { mayFire: isDue, mayWait: !isDue || mayBeRefused };
}

/**
 * Lets members tick in the order of their numbers, and faults occur only between two rounds of ticks.
 * A member's clock is 1 if it has ticked in this round, 0 if it has yet to, and -1 if it is down.
 */
function isInTurn({ clocks }: ClusterEnvironment, effect: SharedEffect): boolean {
  const nextToTick = clocks.indexOf(0);
  if (effect.clock === "ticks") return effect.processIndex === nextToTick;

  const isFaultOrRequest = effect.spends !== null;
  return !isFaultOrRequest || clocks.every((ticks) => ticks <= 0);
}
