/**
 * Once the last possible loss has happened, the stronger reductions for a network without losses apply
 * (partial-order.ts, idle-members.ts, stable-leader.ts). None depends on how a state was reached, except that stable-leader.ts
 * allows for the losses so far. So a search has one cluster for each number of losses left, and each member
 * records that number. A loss changes it at one member; the canonical form, which sees all members, then
 * changes it at the others.
 */

import type { Cluster, ClusterCanonicalizer, MemberRelabelling } from "../cluster/system.ts";
import type { Member } from "../cluster/member.ts";
import { memoizeByString } from "../memoize.ts";

/** Absent: no message has been lost yet. */
interface Counting extends Member {
  readonly lossesLeft?: number;
}

/** Its signature with so many losses left, and with one less. */
type Signature = readonly [left: number, own: string, next: string];

/** `byLeft`: the cluster with 0, 1, 2 … losses left; the last one is the whole. */
export function specializeByRemainingLosses(byLeft: readonly Cluster[], whole: Cluster): Cluster {
  const leftOf = ({ lossesLeft = byLeft.length - 1 }: Counting): number => lossesLeft;
  const clusterWith = (left: number): Cluster => byLeft[left] ?? whole;
  const withLeft = (member: Counting, lossesLeft: number): Counting =>
    member.lossesLeft === lossesLeft ? member : { ...member, lossesLeft };
  const afterLoss = (slot: number, member: Counting, left: number): Counting =>
    withLeft(clusterWith(left).atRest(slot, member), left);
  return {
    ...whole,
    partKey: (member: Counting) => `${whole.partKey(member)} ${leftOf(member)}`,
    partName: (member: Counting) => `${whole.partName(member)} ${leftOf(member)}`,
    moves: (slot, member: Counting) => {
      const left = leftOf(member);
      const found = clusterWith(left).moves(slot, member);
      const moves = found.moves.map((move) => {
        const part =
          move.kind === "lose" ? afterLoss(slot, move.part, left - 1) : withLeft(move.part, left);
        return { ...move, part };
      });
      return { ...found, moves };
    },
    receive: (slot, member: Counting, message) => {
      const left = leftOf(member);
      const found = clusterWith(left).receive(slot, member, message);
      const outcomes = found.outcomes.map((outcome) => ({
        ...outcome,
        part: withLeft(outcome.part, left),
      }));
      return { ...found, outcomes };
    },
    canonical: canonicalWithLosses(
      byLeft.map(({ canonical }) => canonical),
      leftOf,
      afterLoss,
    ),
  };
}

/** The canonical form with the least number of losses left that any member has recorded. */
function canonicalWithLosses(
  byLeft: readonly (ClusterCanonicalizer | null)[],
  leftOf: (member: Member) => number,
  afterLoss: (slot: number, member: Member, left: number) => Member,
): ClusterCanonicalizer {
  const read = memoizeByString((text) => JSON.parse(text) as Signature);
  const signatureWith = (left: number, slot: number, member: Member): string =>
    byLeft[left]?.signature(slot, member) ?? "";
  return {
    signature: (slot, member) => {
      const left = leftOf(member);
      const next =
        left === 0 ? "" : signatureWith(left - 1, slot, afterLoss(slot, member, left - 1));
      return JSON.stringify([left, signatureWith(left, slot, member), next] satisfies Signature);
    },
    relabelling: (signatures) => {
      const found = signatures.map(read);
      const least = Math.min(...found.map(([left]) => left));
      const isNewLoss = found.some(([left]) => left > least);
      const known = found.map(([left, own, next]) => (left === least ? own : next));
      const plain = byLeft[least]?.relabelling(known);
      const updated = (relabelling: MemberRelabelling | null): MemberRelabelling => ({
        ...relabelling,
        key: `${least} ${isNewLoss} ${relabelling?.key ?? ""}`,
        hit: relabelling?.hit ?? null,
        apply: (slot, member) => {
          const own = leftOf(member) === least ? member : afterLoss(slot, member, least);
          return { ...(relabelling?.apply(slot, own) ?? own), lossesLeft: least } as Member;
        },
        ...(relabelling?.other && { other: updated(relabelling.other) }),
      });
      return isNewLoss || plain ? updated(plain ?? null) : null;
    },
    symmetries: byLeft.at(-1)?.symmetries ?? [],
  };
}
