/**
 * Separates a cluster state into its election timers and the canonical remainder, called its form.
 *
 * Each timer is replaced by the representative of its region, so the rules run once for many
 * timers. A representative is on the same side of every comparison as the timers in its region. A
 * tick can only reset a timer, increment it or leave it unchanged, and that effect carries over to
 * the real timer.
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { createCanonicalStateTable } from "./chain.ts";
import { computeTimeoutExpiryProbability, tickAndDeliverAll } from "./schedule.ts";
import { memoizeByObject } from "../../../model/memoize.ts";

/** A member's election timer, as in `NodeState`: while it is open, the timeout is at least `timeout`. */
export interface ElectionTimer {
  readonly elapsed: number;
  readonly timeout: number;
  readonly isOpen: boolean;
}

interface Turned {
  /** This is `outOfBoundsStateId` if a bound was hit. */
  readonly form: number;
  readonly timers: readonly ElectionTimer[];
  readonly probability: number;
}

export const outOfBoundsStateId = -1;

export interface TimerAbstraction {
  readonly formOf: (members: readonly Member[]) => number;
  readonly membersOf: (form: number) => readonly Member[];
  readonly leads: (form: number, processIndex: number) => boolean;
  /** Returns the outcomes of one member's tick, given each member's timer region. */
  readonly turnOf: (
    form: number,
    processIndex: number,
    stands: readonly TimerRegion[],
  ) => readonly Turned[];
  readonly renamings: readonly Renaming[];
}

/** A permutation of members that preserves the links, and therefore the behaviour. */
interface Renaming {
  /** The new index of each process. */
  readonly processIndexes: readonly number[];
  readonly formOf: (form: number) => number;
}

/** The election timeout against which the regions' representatives are defined. */
const standingTick = 8;
const fresh: ElectionTimer = { elapsed: 0, timeout: standingTick, isOpen: true };
export const timerRegionRepresentatives = {
  /** Below the election timeout, also after one more tick. */
  young: { elapsed: 3, timeout: 13, isOpen: true },
  /** Its next tick reaches the election timeout, but not its own. */
  due: { elapsed: 7, timeout: 13, isOpen: true },
  /** Beyond the election timeout, but not at its own. */
  old: { elapsed: 9, timeout: 13, isOpen: true },
  /** Its next tick reaches its own timeout, and it campaigns. */
  expiring: { elapsed: 10, timeout: 11, isOpen: false },
} as const;
export type TimerRegion = keyof typeof timerRegionRepresentatives;

/** Creates the cluster for an election timeout, with or without symmetry. */
export type ClusterFactory = (
  electionTick: number,
  symmetry: "none" | "members",
) => ClusterTransitionSystem;

/** Creates the abstraction for the initial members `first`. Crashed members stay down. */
export function createTimerAbstraction(
  sized: ClusterFactory,
  first: readonly Member[],
): TimerAbstraction {
  const cluster = sized(standingTick, "none");
  const states = createCanonicalStateTable(cluster);
  const formOf = (members: readonly Member[]): number => states.numberOf(members.map(atRest));
  const leaders: (readonly boolean[])[] = [];
  const leadersIn = (form: number): readonly boolean[] =>
    (leaders[form] ??= states.membersOf(form).map(({ up, node }) => up && node.role === "leader"));
  return {
    formOf,
    membersOf: states.membersOf,
    leads: (form, processIndex) => leadersIn(form)[processIndex] === true,
    renamings: renamingsOf(sized(standingTick, "members"), first, formOf, states.membersOf),
    turnOf: (form, processIndex, stands) => {
      const begun = states
        .membersOf(form)
        .map((member, i) => begunAs[stands[i] ?? "young"](member));
      return tickAndDeliverAll(cluster, begun, processIndex).map(({ members, probability }) => ({
        form: states.hitOf(members.map(atRest)) === null ? formOf(members) : outOfBoundsStateId,
        timers: members.map(({ node }) => electionTimerOf(node)),
        probability,
      }));
    },
  };
}

/** No message is in flight, so nobody waits for votes any more. */
const atRest = memoizeByObject((member: Member): Member => {
  const { node, ...others } = withTimer(member, fresh);
  return { ...others, node: { ...node, votes: [] } };
});

const beginning = (timer: ElectionTimer): ((member: Member) => Member) =>
  memoizeByObject((member) => withTimer(member, timer));

const begunAs: Readonly<Record<TimerRegion, (member: Member) => Member>> = {
  young: beginning(timerRegionRepresentatives.young),
  due: beginning(timerRegionRepresentatives.due),
  old: beginning(timerRegionRepresentatives.old),
  expiring: beginning(timerRegionRepresentatives.expiring),
};

function renamingsOf(
  { canonical }: ClusterTransitionSystem,
  first: readonly Member[],
  formOf: TimerAbstraction["formOf"],
  membersOf: TimerAbstraction["membersOf"],
): readonly Renaming[] {
  const all = [...first.keys()];
  return (canonical?.symmetries ?? []).flatMap(({ processIndexes, apply }) => {
    const isKept = (from: number): boolean => {
      const named = processIndexes?.[from] ?? from;
      const isUp = first[from]?.up === true;
      const carries = (to: number): boolean =>
        canDeliverBetween(first, from, to) ===
        canDeliverBetween(first, named, processIndexes?.[to] ?? to);
      return (isUp || named === from) && all.every(carries);
    };
    if (processIndexes === undefined || !all.every(isKept)) return [];
    const renamedAt = all.map((processIndex) =>
      memoizeByObject((member: Member) => apply(processIndex, member).node),
    );
    // A link is stored at one of its ends, so link state is not permuted.
    const renamed = (members: readonly Member[]): readonly Member[] =>
      members.map((member, to) => {
        const from = processIndexes.indexOf(to);
        const node = renamedAt[from]?.(members[from] ?? member) ?? member.node;
        return member.up ? { ...member, node } : member;
      });
    const known: number[] = [];
    return [
      { processIndexes, formOf: (form) => (known[form] ??= formOf(renamed(membersOf(form)))) },
    ];
  });
}

/**
 * Returns the probability that the timeout of a member that does not lead expires with its next
 * tick.
 */
export function computeNextTickExpiryProbability(
  { elapsed, timeout, isOpen }: ElectionTimer,
  electionTick: number,
): number {
  if (elapsed + 1 < timeout) return 0;
  return isOpen ? computeTimeoutExpiryProbability(timeout, electionTick) : 1;
}

/** Returns a timer's region. For the ticking member, the value after its tick decides. */
export function classifyTimerRegion(
  { elapsed }: ElectionTimer,
  electionTick: number,
  ticks: boolean,
): TimerRegion {
  if (elapsed >= electionTick) return "old";
  return ticks && elapsed + 1 >= electionTick ? "due" : "young";
}

/** Applies the change of a representative timer to the real timer. */
export function concretizeTimer(
  after: ElectionTimer,
  stoodIn: ElectionTimer,
  before: ElectionTimer,
  electionTick: number,
): ElectionTimer {
  const elapsed = after.elapsed === 0 ? 0 : before.elapsed + after.elapsed - stoodIn.elapsed;
  if (after.timeout === standingTick) return atLeast(electionTick, elapsed, electionTick);
  const isKnown = !after.isOpen;
  if (isKnown) return { elapsed, timeout: before.elapsed + 1, isOpen: false };
  // If the timer passes its lower bound without expiring, the bound rises.
  const isSurvived = before.isOpen && elapsed > 0 && elapsed >= before.timeout;
  return isSurvived ? atLeast(elapsed + 1, elapsed, electionTick) : { ...before, elapsed };
}

const atLeast = (timeout: number, elapsed: number, electionTick: number): ElectionTimer => ({
  elapsed,
  timeout,
  isOpen: timeout < 2 * electionTick - 1,
});

export const electionTimerOf = ({
  electionElapsed,
  timeout,
  timeoutOpen,
}: Member["node"]): ElectionTimer => ({
  elapsed: electionElapsed,
  timeout,
  isOpen: timeoutOpen,
});

const withTimer = (member: Member, { elapsed, timeout, isOpen }: ElectionTimer): Member => ({
  ...member,
  node: { ...member.node, electionElapsed: elapsed, timeout, timeoutOpen: isOpen },
});

/** Tests whether a message from one member reaches another. */
export function canDeliverBetween(members: readonly Member[], from: number, to: number): boolean {
  const [sender, receiver] = [members[from], members[to]];
  if (sender === undefined || receiver === undefined || !sender.up || !receiver.up) return false;
  const isCut = sender.broken?.some((link) => link.to === receiver.node.id) === true;
  const isDeaf =
    receiver.broken?.some((link) => link.to === sender.node.id && !link.oneWay) === true;
  return !isCut && !isDeaf;
}
