/**
 * Splits a cluster state into its election timers and the rest of the state. The canonical form of
 * the state without its timers is called the *untimed state*.
 *
 * Timers that the protocol rules cannot distinguish during one tick form a *region*. Each timer is
 * replaced by the representative of its region, so that the protocol rules run once for all timers
 * in that region. The representative gives the same result as those timers in every comparison. A
 * tick can only reset a timer, increment it or leave it unchanged. The change that a tick makes to
 * the representative is then applied to the concrete timer.
 */

import { mapValues } from "es-toolkit";

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { createCanonicalStateTable } from "./chain.ts";
import { computeTimeoutExpiryProbability, tickAndDeliverAll } from "./schedule.ts";
import { memoizeByObject } from "../../../model/memoize.ts";

/**
 * A member's election timer. If `isOpen` is true, the timeout has not been drawn yet, and `timeout`
 * is its lower bound.
 */
export interface ElectionTimerState {
  readonly elapsed: number;
  readonly timeout: number;
  readonly isOpen: boolean;
}

interface AbstractTickOutcome {
  /** The resulting untimed state, or `outOfBoundsStateId` if a bound was hit. */
  readonly untimed: number;
  readonly timers: readonly ElectionTimerState[];
  readonly probability: number;
}

/** The ID of an untimed state that lies beyond the bounds of the analysis. */
export const outOfBoundsStateId = -1;

/** Numbers the untimed states of a cluster, and computes the effect of a tick on each. */
export interface UntimedStateSpace {
  readonly untimedIdOf: (members: readonly Member[]) => number;
  readonly membersOf: (untimed: number) => readonly Member[];
  readonly isLeader: (untimed: number, processIndex: number) => boolean;
  /** Returns the outcomes of one member's tick, given each member's timer region. */
  readonly listTickOutcomes: (
    untimed: number,
    processIndex: number,
    regions: readonly TimerRegion[],
  ) => readonly AbstractTickOutcome[];
  readonly symmetries: readonly MemberSymmetry[];
}

/** A permutation of the members that preserves the links, and therefore the behavior. */
interface MemberSymmetry {
  /** The new index of each process. */
  readonly processIndexes: readonly number[];
  readonly untimedIdOf: (untimed: number) => number;
}

/** The value of `electionTick` for which the representatives are defined. */
const referenceElectionTick = 8;
const resetTimer: ElectionTimerState = { elapsed: 0, timeout: referenceElectionTick, isOpen: true };
/** One representative timer for each region. */
export const representativeTimerByRegion = {
  /** The timer stays below `electionTick`, even after one more tick. */
  belowElectionTick: { elapsed: 3, timeout: 13, isOpen: true },
  /** The next tick reaches `electionTick`, but not the randomized timeout. */
  reachingElectionTick: { elapsed: 7, timeout: 13, isOpen: true },
  /**
   * The timer has already reached `electionTick`, and the next tick does not reach the randomized
   * timeout.
   */
  pastElectionTick: { elapsed: 9, timeout: 13, isOpen: true },
  /** The next tick reaches the randomized timeout, so the member campaigns. */
  expiring: { elapsed: 10, timeout: 11, isOpen: false },
} as const;
/** A class of election timers that the protocol rules cannot distinguish during one tick. */
export type TimerRegion = keyof typeof representativeTimerByRegion;

/**
 * Creates the cluster's transition system for a given election timeout, with or without symmetry
 * reduction.
 */
export type ClusterForTimeoutFactory = (
  electionTick: number,
  symmetry: "none" | "members",
) => ClusterTransitionSystem;

/**
 * Creates the abstraction for a cluster that starts with `initialMembers`. Crashed members stay
 * down.
 */
export function createUntimedStateSpace(
  createCluster: ClusterForTimeoutFactory,
  initialMembers: readonly Member[],
): UntimedStateSpace {
  const cluster = createCluster(referenceElectionTick, "none");
  const states = createCanonicalStateTable(cluster);
  const untimedIdOf = (members: readonly Member[]): number =>
    states.idOfState(members.map(toUntimedMember));
  const leaderFlags: (readonly boolean[])[] = [];
  const leaderFlagsOf = (untimed: number): readonly boolean[] =>
    (leaderFlags[untimed] ??= states
      .membersOf(untimed)
      .map(({ up, node }) => up && node.role === "leader"));
  return {
    untimedIdOf,
    membersOf: states.membersOf,
    isLeader: (untimed, processIndex) => leaderFlagsOf(untimed)[processIndex] === true,
    symmetries: findSymmetries(
      createCluster(referenceElectionTick, "members"),
      initialMembers,
      untimedIdOf,
      states.membersOf,
    ),
    listTickOutcomes: (untimed, processIndex, regions) => {
      const representatives = states
        .membersOf(untimed)
        .map((member, i) => withRepresentativeTimer[regions[i]!](member));
      return tickAndDeliverAll(cluster, representatives, processIndex).map(
        ({ members, probability }) => ({
          untimed:
            states.boundHitOf(members.map(toUntimedMember)) === null
              ? untimedIdOf(members)
              : outOfBoundsStateId,
          timers: members.map(({ node }) => electionTimerOf(node)),
          probability,
        }),
      );
    },
  };
}

/**
 * Returns a member with its timer reset and its vote tally cleared. No response is in flight
 * between ticks, so the tally can no longer decide an election.
 */
const toUntimedMember = memoizeByObject((member: Member): Member => {
  const { node, ...others } = withTimer(member, resetTimer);
  return { ...others, node: { ...node, votes: [] } };
});

const withRepresentativeTimer = mapValues(representativeTimerByRegion, (timer) =>
  memoizeByObject((member: Member) => withTimer(member, timer)),
);

function findSymmetries(
  { canonical }: ClusterTransitionSystem,
  initialMembers: readonly Member[],
  untimedIdOf: UntimedStateSpace["untimedIdOf"],
  membersOf: UntimedStateSpace["membersOf"],
): readonly MemberSymmetry[] {
  const indexes = [...initialMembers.keys()];
  return (canonical?.symmetries ?? []).flatMap(({ processIndexes, apply }) => {
    const isPreserved = (from: number): boolean => {
      const image = processIndexes?.[from] ?? from;
      const isUp = initialMembers[from]?.up === true;
      const isLinkPreserved = (to: number): boolean =>
        canDeliverBetween(initialMembers, from, to) ===
        canDeliverBetween(initialMembers, image, processIndexes?.[to] ?? to);
      return (isUp || image === from) && indexes.every(isLinkPreserved);
    };
    if (processIndexes === undefined || !indexes.every(isPreserved)) return [];
    const permuteNode = indexes.map((processIndex) =>
      memoizeByObject((member: Member) => apply(processIndex, member).node),
    );
    // A broken link is recorded in only one of the two members that it connects. The permutation
    // preserves the links, so move only the Raft node and leave the link state in place.
    const permute = (members: readonly Member[]): readonly Member[] =>
      members.map((member, to) => {
        const from = processIndexes.indexOf(to);
        const node = permuteNode[from]?.(members[from] ?? member) ?? member.node;
        return member.up ? { ...member, node } : member;
      });
    const cache: number[] = [];
    return [
      {
        processIndexes,
        untimedIdOf: (untimed) => (cache[untimed] ??= untimedIdOf(permute(membersOf(untimed)))),
      },
    ];
  });
}

/** Returns the probability that a non-leader's timeout expires on its next tick. */
export function computeNextTickExpiryProbability(
  { elapsed, timeout, isOpen }: ElectionTimerState,
  electionTick: number,
): number {
  if (elapsed + 1 < timeout) return 0;
  return isOpen ? computeTimeoutExpiryProbability(timeout, electionTick) : 1;
}

/**
 * Returns the region of a timer that does not expire. `isTicking` is true for the member that ticks
 * next.
 */
export function classifyTimerRegion(
  { elapsed }: ElectionTimerState,
  electionTick: number,
  isTicking: boolean,
): TimerRegion {
  if (elapsed >= electionTick) return "pastElectionTick";
  return isTicking && elapsed + 1 >= electionTick ? "reachingElectionTick" : "belowElectionTick";
}

/**
 * Returns the effect of a tick on the concrete timer `before`, given that the same tick changed
 * `representative` into `after`.
 */
export function applyAbstractTickToTimer(
  after: ElectionTimerState,
  representative: ElectionTimerState,
  before: ElectionTimerState,
  electionTick: number,
): ElectionTimerState {
  const elapsed = after.elapsed === 0 ? 0 : before.elapsed + after.elapsed - representative.elapsed;
  if (after.timeout === referenceElectionTick)
    return createUndrawnTimer(electionTick, elapsed, electionTick);
  if (!after.isOpen) return { elapsed, timeout: before.elapsed + 1, isOpen: false };
  // If the timer reaches the lower bound of its undrawn timeout without expiring, raise the bound.
  const hasPassedBound = before.isOpen && elapsed > 0 && elapsed >= before.timeout;
  return hasPassedBound
    ? createUndrawnTimer(elapsed + 1, elapsed, electionTick)
    : { ...before, elapsed };
}

const createUndrawnTimer = (
  timeout: number,
  elapsed: number,
  electionTick: number,
): ElectionTimerState => ({
  elapsed,
  timeout,
  isOpen: timeout < 2 * electionTick - 1,
});

/** Returns the election timer of a node. */
export const electionTimerOf = ({
  electionElapsed,
  timeout,
  timeoutOpen,
}: Member["node"]): ElectionTimerState => ({
  elapsed: electionElapsed,
  timeout,
  isOpen: timeoutOpen,
});

const withTimer = (member: Member, { elapsed, timeout, isOpen }: ElectionTimerState): Member => ({
  ...member,
  node: { ...member.node, electionElapsed: elapsed, timeout, timeoutOpen: isOpen },
});

/** Tests whether a message from one member reaches another. */
export function canDeliverBetween(members: readonly Member[], from: number, to: number): boolean {
  const [sender, receiver] = [members[from], members[to]];
  if (sender === undefined || receiver === undefined || !sender.up || !receiver.up) return false;
  const isBrokenAtSender = sender.broken?.some((link) => link.to === receiver.node.id) === true;
  const isBrokenAtReceiver =
    receiver.broken?.some((link) => link.to === sender.node.id && !link.oneWay) === true;
  return !isBrokenAtSender && !isBrokenAtReceiver;
}
