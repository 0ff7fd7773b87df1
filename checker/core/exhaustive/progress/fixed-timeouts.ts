/**
 * Restricts a cluster to one schedule: each member always draws the same election timeout, members
 * tick in order, and messages are delivered at once, in order. Without faults, a single execution
 * remains, so a livelock can be followed in a cluster of any size. Nothing is added, so every
 * execution of the restricted cluster is an execution of the original one.
 */

import { sortBy, uniqBy } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ClusterEnvironment, SharedEffect } from "#model/cluster/environment.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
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
 * @param targets - The members that may fail. If logs are equally long, theirs may fall behind.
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

/** The actions that are taken as soon as they are enabled. */
const immediateKinds: readonly ClusterAction["kind"][] = [
  "deliver",
  "peersConnect",
  "advance",
  "reportSnapshot",
];

/**
 * Returns the restricted cluster. The original must draw its timeouts lazily.
 *
 * @param timeouts - If it is null, they stay random, and only the order of steps is fixed.
 * @param hasFaults - Whether faults and client requests remain possible between rounds of ticks.
 */
export function withFixedTimeouts(
  cluster: ClusterTransitionSystem,
  timeouts: readonly number[] | null,
  hasFaults: boolean,
): ClusterTransitionSystem {
  return {
    ...cluster,
    transitions(processIndex, member) {
      const enabled = cluster.transitions(processIndex, member);
      const fires =
        timeouts !== null &&
        member.node.electionElapsed + 1 >= timeouts[processIndex]! &&
        enabled.transitions.some(({ action }) => "fires" in action && action.fires);
      // The budget may refuse this campaign, and time must then pass without it.
      const mayWait = enabled.transitions.some(
        (each) => each.sharedEffect?.spends === "soloCampaigns",
      );
      const transitions = enabled.transitions.filter(({ action }) =>
        "fires" in action
          ? timeouts === null || action.fires === fires || (mayWait && !action.fires)
          : hasFaults ||
            ["missedTick", "notice"].includes(action.kind) ||
            immediateKinds.includes(action.kind),
      );
      const first = transitions.findIndex(({ kind }) => immediateKinds.includes(kind));
      return { transitions, ample: first === -1 ? null : first, refused: enabled.refused };
    },
    guard: (environment, effect) =>
      isInTurn(environment, effect)
        ? cluster.guard(environment, effect)
        : { shared: null, refusedBy: "skew" },
  };
}

function isInTurn({ clocks }: ClusterEnvironment, effect: SharedEffect): boolean {
  if (effect.clock === "ticks") return effect.processIndex === clocks.indexOf(0);
  return effect.spends === null || clocks.every((ticks) => ticks <= 0);
}
