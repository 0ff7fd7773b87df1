/**
 * Checks the entries of the members' Raft logs. No line lists them, but a request for votes shows the
 * last entry of the candidate, and a restart shows the commit index:
 *
 *     a: newRaft a [term: 4, commit: 20, lastindex: 20, lastterm: 4]
 *     b: b [logterm: 4, index: 17] sent MsgVote request to c at term 5
 *     b: b became leader at term 5
 *
 * Here b was elected without the committed entries 18 to 20, which violates LeaderCompleteness.
 */

import { sortBy, uniqBy } from "es-toolkit";

import {
  isFirstHand,
  subjectAndTermOf,
  type CommitFact,
  type LogEndFact,
  type LoggedFacts,
  type TermFact,
} from "./logged-facts.ts";
import { createViolation, formatEntry, type LogViolation, type NameOf } from "./violations.ts";

/** A leader, and its request for votes, which shows the end of its log when it was elected. */
interface ElectedLog {
  readonly leader: TermFact;
  readonly request: LogEndFact;
}

/** Returns the elections whose request is in the logs, by term. */
function mapElectedLogs({ leaders, requests }: LoggedFacts): Map<number, ElectedLog> {
  const requestsByCandidate = Map.groupBy(requests, subjectAndTermOf);
  const elected = new Map<number, ElectedLog>();
  for (const leader of leaders) {
    const request = requestsByCandidate.get(subjectAndTermOf(leader))?.[0];
    // The leader's own line is the best one to cite, and tells which of its processes led.
    const isBetter = !elected.has(leader.term) || leader.line.parsed.kind === "becameLeader";
    if (request !== undefined && isBetter) elected.set(leader.term, { leader, request });
  }
  return elected;
}

/** Finds leaders that lack a committed entry. */
export function findLostCommits(facts: LoggedFacts, nameOf: NameOf): LogViolation[] {
  const elections = sortBy([...mapElectedLogs(facts).values()], [({ request }) => request.term]);
  const commits = uniqBy(facts.commits, ({ term, commitIndex }) => `${term} ${commitIndex}`);

  return commits.flatMap((commit) => {
    const committed = `${commit.member.name} has committed index ${commit.commitIndex}`;
    const fromTerm = findFirstTermWithEntry(commit);
    const lacking = elections.find(
      ({ request }) => request.term >= fromTerm && lacksCommit(request, commit),
    );
    if (lacking !== undefined) {
      const { request, leader } = lacking;
      const message = `${committed}, but ${nameOf(request.subject)} was elected in term ${request.term} with a log that ends at ${formatEntry(request)}`;
      return createViolation("LeaderCompleteness", message, commit, request, leader);
    }

    // Even if its election is not in the logs, an entry that a leader created shows where its log ended.
    const replaced = facts.logEnds.find(
      ({ logTerm, index }) => logTerm >= fromTerm && index < commit.commitIndex,
    );
    if (replaced === undefined) return [];
    const message = `${committed}, but the leader of term ${replaced.logTerm} later created an entry at index ${replaced.index}`;
    return createViolation("LeaderCompleteness", message, commit, replaced);
  });
}

/**
 * Returns the first term whose leader must have been elected with a committed entry. A member in term
 * T knows only of commits up to T, so every later leader must. The leader of T itself must too if the
 * entry is from an earlier term, since it cannot have created that.
 */
const findFirstTermWithEntry = ({ term, logTerm }: CommitFact): number =>
  logTerm < term ? term : term + 1;

function lacksCommit(end: LogEndFact, commit: CommitFact): boolean {
  if (end.index < commit.commitIndex) return true;
  // The term of the committed entry is known only if it was the last one.
  return commit.commitIndex === commit.index && end.logTerm < commit.logTerm;
}

/** Finds entries that lie before the first or after the last entry that their leader created. */
export function findForeignEntries(facts: LoggedFacts, nameOf: NameOf): LogViolation[] {
  const elected = mapElectedLogs(facts);
  const lastCreated = mapLastCreatedEntries(facts, elected);
  // The entries with which a cluster is bootstrapped were created by no leader.
  const initial = facts.logEnds.filter(({ term }) => term === 0);
  const bootstrapTerm = initial.reduce((max, { logTerm }) => Math.max(max, logTerm), 1);

  return facts.logEnds.flatMap((end) => {
    if (end.logTerm <= bootstrapTerm) return [];
    const entry = `${nameOf(end.subject)} has the entry ${formatEntry(end)}`;
    const request = elected.get(end.logTerm)?.request;
    if (request !== undefined && end.index <= request.index) {
      const message = `${entry}, but the entries of that term begin after index ${request.index}`;
      return createViolation("LogMatching", message, request, end);
    }

    const last = lastCreated.get(end.logTerm);
    if (last === undefined || end.index <= last.index) return [];
    const message = `${entry}, but the leader of that term wrote only up to index ${last.index}`;
    return createViolation("LogMatching", message, last, end);
  });
}

/**
 * Returns the last entry that each term's leader created, as its own log shows after it stepped down.
 * A leader sends entries before it persists them, so this holds only if it has not restarted since.
 */
function mapLastCreatedEntries(
  { logEnds }: LoggedFacts,
  elected: ReadonlyMap<number, ElectedLog>,
): Map<number, LogEndFact> {
  const lastCreated = new Map<number, LogEndFact>();
  for (const end of logEnds) {
    const leader = elected.get(end.logTerm)?.leader;
    if (leader === undefined || !isFirstHand(leader) || !isFirstHand(end)) continue;
    const isSameProcess = leader.member === end.member && leader.line.process === end.line.process;
    const hasSteppedDown = end.term > end.logTerm;
    if (isSameProcess && hasSteppedDown && !lastCreated.has(end.logTerm))
      lastCreated.set(end.logTerm, end);
  }
  return lastCreated;
}
