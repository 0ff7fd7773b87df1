/**
 * Checks that members with the same log know the same voters. The voters are a function of the log up to
 * `votersIndex`, and by Log Matching the term of the entry at that index stands for all of that log. So it does
 * not matter whether a library changes its voters when it appends an entry, or when it applies one.
 */

import { isSubset } from "es-toolkit";

import { reportedTermAt, type MemberState } from "./member-state.ts";
import type { Fail } from "./properties.ts";

interface Witness {
  readonly id: number;
  readonly state: MemberState;
}

export class VoterChecks {
  /** The first member that has reported its voters as of an entry, by that entry's term and index. */
  readonly #witnesses = new Map<number, Map<number, Witness>>();

  constructor(private readonly fail: Fail) {}

  check(id: number, before: MemberState, after: MemberState): void {
    const { log, voters, votersIndex: index } = after;
    // A spare knows no voters until its log names them.
    if (log === undefined || index === undefined || !voters?.length) return;
    if (log === before.log && index === before.votersIndex && hasSameMembers(before, after)) return;
    const term = reportedTermAt(log, index);
    if (term === undefined) return;

    const ofTerm = this.#witnesses.getOrInsertComputed(term, () => new Map());
    const witness = ofTerm.getOrInsert(index, { id, state: after });
    if (hasSameMembers(witness.state, after)) return;
    const other = witness.id === id ? "it" : `member ${witness.id}`;
    this.fail(
      "SameLogSameVoters",
      `with the log up to entry ${index} of term ${term}, member ${id} has ${describeMembers(after)}, but ${other} had ${describeMembers(witness.state)}`,
    );
  }
}

export const isSameSet = (a: readonly number[] = [], b: readonly number[] = []): boolean =>
  a === b || (a.every((id) => b.includes(id)) && b.every((id) => a.includes(id)));

const hasSameMembers = (a: MemberState, b: MemberState): boolean =>
  isSameSet(a.voters, b.voters) &&
  isSameSet(a.outgoing, b.outgoing) &&
  // A leader may know further learners, which are in no log.
  (a.isLeader || isSubset(b.learners ?? [], a.learners ?? [])) &&
  (b.isLeader || isSubset(a.learners ?? [], b.learners ?? []));

/** As in: the voters {1, 2, 4} joint with {1, 2} and the learners {3}. */
function describeMembers({ voters = [], outgoing = [], learners = [] }: MemberState): string {
  const formatSet = (ids: readonly number[]): string => `{${ids.toSorted().join(", ")}}`;
  let text = `the voters ${formatSet(voters)}`;
  if (outgoing.length > 0) text += ` joint with ${formatSet(outgoing)}`;
  if (learners.length > 0) text += ` and the learners ${formatSet(learners)}`;
  return text;
}
