/**
 * Validates the `quorum` function of a module, and finds the initial states that it rules out. For example,
 * this design commits with any two voters, and so must elect with all but one:
 *
 *     quorum: ({ purpose, ids, voters }) =>
 *       ids.length >= (purpose === "commit" ? Math.min(2, voters.length) : Math.max(1, voters.length - 1))
 */

import { maxBy, range } from "es-toolkit";

import { lastEntryOf } from "#checker/core/properties/leaders.ts";
import { findMissingEntry } from "#checker/core/properties/log-comparison.ts";
import {
  includesDeclaredQuorum,
  includesQuorum,
  viewMembership,
} from "#checker/core/properties/membership.ts";
import { runWithoutClocksOrRandomness } from "#checker/core/properties/user-code/purity.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import { formatThrownValue } from "#checker/model-check/modules/loading/evaluate.ts";
import type { Member } from "#model/cluster/member.ts";
import { noNode } from "#model/raft/ids.ts";
import type { QuorumPurpose, QuorumRule } from "#model/raft/rules.ts";
import { maxClusterSize } from "#traces/format/model-schema.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { freeze } from "#traces/util/freeze.ts";

type Query = Parameters<QuorumRule>[0];

const listSubsets = ([first, ...rest]: readonly number[]): number[][] =>
  first === undefined ? [[]] : listSubsets(rest).flatMap((set) => [set, [first, ...set]]);

/** Lists every query that a step can make, small clusters first. Each purpose has 2,186 for seven members. */
function listQueries(...purposes: QuorumPurpose[]): Query[] {
  const voterSets = listSubsets(range(1, maxClusterSize + 1))
    .filter((voters) => voters.length > 0)
    .sort((a, b) => a.length - b.length || a.at(-1)! - b.at(-1)!);

  const queries: Query[] = [];
  for (const voters of voterSets)
    for (const ids of listSubsets(voters))
      for (const purpose of purposes) queries.push(freeze({ purpose, ids, voters }));
  return queries;
}

/**
 * Says why a value is not a valid `quorum` field, or returns null. Progress is required only while the
 * quorums are running, so a rule that no cluster can meet would pass every check of progress.
 */
export function findQuorumProblem(quorum: unknown): string | null {
  if (quorum === undefined) return null;
  if (typeof quorum !== "function") return "quorum: expected a function ({ purpose, ids, voters })";
  const callQuorum = (query: Query): unknown =>
    runWithoutClocksOrRandomness(() => (quorum as QuorumRule)(query));

  for (const query of listQueries("elect", "commit")) {
    let problem;
    try {
      problem = runWithoutCoverage(() => findResultProblem(callQuorum, query));
    } catch (error) {
      problem = `it threw ${formatThrownValue(error)}`;
    }
    if (problem !== null) return `quorum(${JSON.stringify(query)}): ${problem}`;
  }
  return null;
}

const allVotersProblem =
  "expected true, because these are all voters. Membership changes can leave any number of voters, even with --members, " +
  'so derive the sizes from voters.length, as in ids.length >= (purpose === "commit" ? Math.min(2, voters.length) : Math.max(1, voters.length - 1))';

/**
 * Checks one query: all voters are a quorum, the empty set is not, and adding a voter keeps a
 * quorum one.
 */
function findResultProblem(callQuorum: (query: Query) => unknown, query: Query): string | null {
  const { ids, voters } = query;
  const isQuorum = callQuorum(query);
  if (typeof isQuorum !== "boolean")
    return `expected true or false, got ${formatValueForError(isQuorum)}`;
  if (!isQuorum) return ids.length === voters.length ? allVotersProblem : null;
  if (ids.length === 0) return "expected false, because a quorum needs a member";

  for (const added of voters) {
    const superset = voters.filter((id) => id === added || ids.includes(id));
    if (callQuorum({ ...query, ids: superset }) === false)
      return `expected this quorum to remain one if member ${added} joins it`;
  }
  return null;
}

/** Tests whether some set of voters can elect a leader without being a majority. */
export const electsWithoutMajority = (quorum: QuorumRule): boolean =>
  listQueries("elect").some(
    (query) => 2 * query.ids.length <= query.voters.length && quorum(query),
  );

/**
 * Tests whether an initial state is possible with majorities, but not with a module's smaller quorums.
 *
 * Suppose that any two of five members can elect a leader, and that a scenario begins with a committed
 * entry on only three. The other two could elect a leader that lacks the entry. But a correct design would
 * not have committed with three members, so that violation would be the scenario's fault.
 */
export function presumesMajorities(members: readonly Member[], quorum: QuorumRule): boolean {
  return canElectWithoutCommittedEntry(members, quorum) || canRepeatLastElection(members, quorum);
}

function canElectWithoutCommittedEntry(members: readonly Member[], quorum: QuorumRule): boolean {
  const { log, commit } = maxBy(members, ({ node }) => node.commit)!.node;
  const lacksEntry = ({ node }: Member): boolean =>
    findMissingEntry(node.log, log, commit) !== null;

  const candidates = members.filter(lacksEntry);
  return candidates.some((each) => winsWithoutMajority(each, lacksEntry, members, quorum));
}

/** Tests whether members that missed the last election can elect a second leader for its term. */
function canRepeatLastElection(members: readonly Member[], quorum: QuorumRule): boolean {
  const electedTerm = Math.max(...members.map(findLastTermWithLeader));
  function mayVote(voter: Member): boolean {
    const { term, vote } = voter.node;
    if (term !== electedTerm) return term < electedTerm;
    return vote === noNode && lastEntryOf(voter).term < electedTerm;
  }

  const candidates = members.filter(({ node }) => node.term < electedTerm);
  return candidates.some((each) => winsWithoutMajority(each, mayVote, members, quorum));
}

/** A term has had a leader if a member knows that leader, or has an entry of the term. */
const findLastTermWithLeader = (member: Member): number =>
  member.node.lead === noNode ? lastEntryOf(member).term : member.node.term;

function winsWithoutMajority(
  candidate: Member,
  grantsVote: (voter: Member) => boolean,
  members: readonly Member[],
  quorum: QuorumRule,
): boolean {
  const membership = viewMembership(candidate.node);
  return (
    includesDeclaredQuorum(quorum, ["elect"], membership, members, grantsVote) &&
    !includesQuorum(membership, members, grantsVote)
  );
}
