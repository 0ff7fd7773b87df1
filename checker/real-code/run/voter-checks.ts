/**
 * Checks SameLogSameVoters: members with the same log have the same configuration.
 *
 * For example, a member that keeps a membership change in force after its entry was truncated can later
 * count the wrong majority. That takes many more steps, but its configuration differs from the others' at once.
 *
 * A configuration is a function of the log up to `votersIndex`. By Log Matching, the index and term of that
 * entry identify the whole prefix. So we compare members that report the same entry, and it does not matter
 * whether the library changes its configuration when it appends an entry or when it applies one.
 */

import { isSubset } from "es-toolkit";

import { labelMember } from "./labels.ts";
import { reportedTermAt, type MemberState } from "./member-state.ts";
import type { Fail } from "./properties.ts";

interface ConfigurationReport {
  readonly id: number;
  readonly state: MemberState;
}

export class VoterChecks {
  /** The report with which we compare all others for the same entry, by the entry's term and then its index. */
  readonly #references = new Map<number, Map<number, ConfigurationReport>>();

  constructor(private readonly fail: Fail) {}

  check(id: number, before: MemberState, after: MemberState): void {
    const { log, voters, votersIndex: index } = after;
    // A standby member has no voters until it receives a log that names them.
    if (log === undefined || index === undefined || !voters?.length) return;
    const isUnchanged =
      log === before.log &&
      index === before.votersIndex &&
      hasSameVoters(before, after) &&
      isSameSet(before.learners, after.learners);
    const term = reportedTermAt(log, index);
    if (isUnchanged || term === undefined) return;

    const report = { id, state: after };
    const referencesByIndex = this.#references.getOrInsertComputed(term, () => new Map());
    const reference = referencesByIndex.getOrInsert(index, report);
    if (!hasSameVoters(reference.state, after) || !haveCompatibleLearners(reference.state, after))
      this.fail(
        "SameLogSameVoters",
        `with the same log up to index ${index} (term ${term}), ${labelMember(id)} has ${describeConfiguration(after)}, but ${reference.id === id ? "it" : labelMember(reference.id)} had ${describeConfiguration(reference.state)}`,
      );

    // Only a follower's learners are exactly those in the log, so its report is the stricter reference.
    if (reference.state.isLeader && !after.isLeader) referencesByIndex.set(index, report);
  }
}

export const isSameSet = (a: readonly number[] = [], b: readonly number[] = []): boolean =>
  a === b || (a.every((id) => b.includes(id)) && b.every((id) => a.includes(id)));

const hasSameVoters = (a: MemberState, b: MemberState): boolean =>
  isSameSet(a.voters, b.voters) && isSameSet(a.outgoing, b.outgoing);

/** A leader may list additional learners: new servers that are catching up, and are not yet in the log. */
const haveCompatibleLearners = (a: MemberState, b: MemberState): boolean =>
  (a.isLeader || isSubset(b.learners ?? [], a.learners ?? [])) &&
  (b.isLeader || isSubset(a.learners ?? [], b.learners ?? []));

/** For example, "the voters {n1, n2, n4} joint with {n1, n2} and the learners {n3}". */
function describeConfiguration({ voters = [], outgoing = [], learners = [] }: MemberState): string {
  const formatSet = (ids: readonly number[]): string =>
    `{${ids.toSorted().map(labelMember).join(", ")}}`;
  let text = `the voters ${formatSet(voters)}`;
  if (outgoing.length > 0) text += ` joint with ${formatSet(outgoing)}`;
  if (learners.length > 0) text += ` and the learners ${formatSet(learners)}`;
  return text;
}
