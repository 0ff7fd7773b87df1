/** Reads logs and memberships, without the protocol's own functions for that. */

import type { NodeState, RaftLog, Cluster } from "./model.ts";

/** The entries of a log up to and including an index. */
export interface Prefix {
  readonly log: RaftLog;
  readonly last: number;
}

export const lastIndexOf = ({ base, runs }: RaftLog): number => (runs.at(-1) ?? base).last;

export const wholeLogOf = ({ log }: NodeState): Prefix => ({ log, last: lastIndexOf(log) });

export const committedLogOf = ({ log, commit }: NodeState): Prefix => ({
  log,
  last: Math.min(commit, lastIndexOf(log)),
});

/** Returns the term of an entry. It is undefined if the entry is missing, or inside a snapshot. */
export const termOf = ({ base, runs }: RaftLog, index: number): number | undefined =>
  index < base.last ? undefined : [base, ...runs].find(({ last }) => index <= last)?.term;

const describeChange = ({ runs }: RaftLog, index: number): string | undefined =>
  JSON.stringify(runs.find(({ last }) => last === index)?.change);

/** Lists enough indexes to compare two prefixes: between these, neither log changes its term. */
function listCommonIndexes(a: Prefix, b: Prefix): number[] {
  const [first, last] = [Math.max(a.log.base.last, b.log.base.last), Math.min(a.last, b.last)];
  const ends = [...a.log.runs, ...b.log.runs].map((run) => run.last);
  return [first, ...ends, last].filter((index) => index > 0 && first <= index && index <= last);
}

/** Tests whether two prefixes have different entries at some index. */
export const differ = (a: Prefix, b: Prefix): boolean =>
  listCommonIndexes(a, b).some((index) => {
    if (termOf(a.log, index) !== termOf(b.log, index)) return true;
    const isInSnapshot = index === a.log.base.last || index === b.log.base.last;
    return !isInSnapshot && describeChange(a.log, index) !== describeChange(b.log, index);
  });

/** Tests whether some entry of `part` is missing from `whole`, or is another one there. */
export const lacks = (whole: Prefix, part: Prefix): boolean =>
  whole.last < part.last || differ(whole, part);

/** Tests whether two logs have the same term at some index, and yet differ up to it. */
export const mismatch = (a: Prefix, b: Prefix): boolean =>
  listCommonIndexes(a, b).some(
    (last) => termOf(a.log, last) === termOf(b.log, last) && differ({ log: a.log, last }, b),
  );

interface Membership {
  /** The voters and, in joint consensus, the old voters. A quorum has a majority of each. */
  readonly voterSets: readonly (readonly number[])[];
  readonly members: readonly number[];
}

/** Computes the membership after the changes up to an index, in a cluster of `size` members. */
export function computeMembership({ log, last }: Prefix, size: number): Membership {
  const everyone = Array.from({ length: size }, (_, i) => i + 1);
  const start = log.base.membership;
  const voters = new Set<number>(start?.voters ?? everyone);
  const learners = new Set<number>([
    ...(start?.learners ?? []),
    ...(start?.outgoing?.learners ?? []),
  ]);
  let old: readonly number[] | undefined = start?.outgoing?.voters;
  for (const { change } of log.runs.filter((run) => run.last <= last)) {
    if (change === undefined) continue;
    old = change.kind === "enterJoint" ? [...voters] : undefined;
    if (change.kind === "leaveJoint") continue;
    for (const { kind, member } of change.kind === "enterJoint" ? change.changes : [change]) {
      voters.delete(member);
      learners.delete(member);
      if (kind === "addVoter") voters.add(member);
      if (kind === "addLearner") learners.add(member);
    }
  }
  const voterSets = old === undefined ? [[...voters]] : [[...voters], old];
  return { voterSets, members: [...voterSets.flat(), ...learners] };
}

/** Tests whether the last change that a member has applied enters joint consensus with `autoLeave`. */
export function isInAutomaticJoint({ log, applied }: NodeState): boolean {
  let isAutomatic = log.base.membership?.outgoing?.autoLeave === true;
  for (const { change } of log.runs.filter((run) => run.last <= (applied ?? 0)))
    if (change !== undefined) isAutomatic = change.kind === "enterJoint" && change.autoLeave;
  return isAutomatic;
}

/** Lists the sets of voters that a member uses: once they are applied, or else once appended. */
export function listVoterSets(node: NodeState, size: number): Membership["voterSets"] {
  const last = node.membership === undefined ? (node.applied ?? 0) : Infinity;
  return computeMembership({ log: node.log, last }, size).voterSets;
}

/** @param declared - A module's own rule, by which a leader needs a quorum to commit. */
export const isQuorum = (
  node: NodeState,
  size: number,
  counts: (id: number) => boolean,
  declared?: Cluster["quorum"],
): boolean =>
  listVoterSets(node, size).every((set) => {
    const voters = set.toSorted();
    const ids = voters.filter(counts);
    return declared?.({ purpose: "commit", ids, voters }) ?? 2 * ids.length > voters.length;
  });
