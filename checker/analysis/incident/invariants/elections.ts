/**
 * Checks the votes and leaders that different lines report against each other. For example, b cannot
 * have both granted and refused the vote that these lines are about:
 *
 *     a: a received MsgVoteResp from b at term 5
 *     b: b rejected MsgVote from a at term 5
 */

import { uniqBy } from "es-toolkit";

import { isLeaderMessageType } from "#traces/format/election-events.ts";
import type { RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import {
  isFirstHand,
  subjectAndTermOf,
  type LoggedFacts,
  type LoggedLine,
  type TermFact,
  type VoteFact,
} from "./logged-facts.ts";
import { createViolation, formatEntry, type LogViolation, type NameOf } from "./violations.ts";

export const findTwoLeaders = ({ leaders }: LoggedFacts, nameOf: NameOf): LogViolation[] =>
  findConflicts(
    leaders,
    ({ term }) => term,
    ({ subject }) => subject,
  ).map(([first, second]) => {
    const message = `${nameOf(first.subject)} and ${nameOf(second.subject)} both became leader at term ${first.term}`;
    return createViolation("ElectionSafety", message, first, second);
  });

export const findDoubleVotes = ({ votes }: LoggedFacts, nameOf: NameOf): LogViolation[] =>
  findConflicts(votes, subjectAndTermOf, ({ candidate }) => candidate).map(([first, second]) => {
    const candidates = `${nameOf(first.candidate)} and for ${nameOf(second.candidate)}`;
    const message = `${nameOf(first.subject)} voted for ${candidates} at term ${first.term}`;
    return createViolation("VoteOncePerTerm", message, first, second);
  });

export const findAlteredRequests = ({ requests }: LoggedFacts, nameOf: NameOf): LogViolation[] =>
  findConflicts(requests, subjectAndTermOf, formatEntry).map(([first, second]) => {
    const message = `${nameOf(first.subject)} requested votes with ${formatEntry(first)} in term ${first.term}, but ${second.member.name} logs ${formatEntry(second)}`;
    return createViolation("ReceivedWasSent", message, first, second);
  });

/**
 * Groups facts that must agree, such as the leaders of one term, and returns each pair that disagrees.
 * A member's lines about itself come first, because they are the best ones to cite.
 */
function findConflicts<Fact extends TermFact>(
  facts: readonly Fact[],
  groupOf: (fact: Fact) => string | number,
  valueOf: (fact: Fact) => string,
): (readonly [Fact, Fact])[] {
  const sorted = facts.toSorted((a, b) => Number(isFirstHand(b)) - Number(isFirstHand(a)));
  return [...Map.groupBy(sorted, groupOf).values()].flatMap(([first, ...others]) =>
    others
      .filter((fact) => valueOf(fact) !== valueOf(first!))
      .map((fact) => [first!, fact] as const),
  );
}

/** Finds the votes and campaigns that a peer logs, but that the sender's own log rules out. */
export function findUnsentVotes(
  lines: readonly LoggedLine[],
  { votes }: LoggedFacts,
  nameOf: NameOf,
): LogViolation[] {
  const byMember = Map.groupBy(lines, ({ member }) => member.id);
  const confirmed = new Set(votes.filter(isFirstHand).map(subjectAndTermOf));
  const unconfirmed = votes.filter((vote) => !confirmed.has(subjectAndTermOf(vote)));

  return uniqBy(unconfirmed, subjectAndTermOf).flatMap((vote) => {
    const { subject, candidate, term } = vote;
    const refuting = byMember.get(subject)?.find(({ line }) => rulesOutVote(line, vote));
    if (refuting === undefined) return [];

    const statement =
      subject === candidate
        ? `${vote.member.name} logs a campaign of ${nameOf(subject)}`
        : `${nameOf(candidate)} counts a vote of ${nameOf(subject)}`;
    const denial =
      refuting.line.parsed.kind === "rejectedVote" ? "logs as rejected" : "cannot have sent";
    const message = `${statement} in term ${term}, which ${nameOf(subject)} ${denial}`;
    return createViolation("ReceivedWasSent", message, refuting, vote);
  });
}

/** Tests whether a line of the supposed voter shows that it did not cast a vote. */
function rulesOutVote({ parsed }: RaftLogLine, { subject, candidate, term }: VoteFact): boolean {
  const isOwnCampaign = subject === candidate;
  if (parsed.kind === "rejectedVote") {
    // It rejected this very candidate. Or it answered another in this term without having campaigned,
    // and a later campaign of its own would be in a later term.
    const { type, from, term: ownTerm } = parsed.fields;
    return type === "MsgVote" && ownTerm === term && (from === candidate || isOwnCampaign);
  }
  if (parsed.kind !== "higherTerm") return false;

  // A message took the voter from `ownTerm` to `messageTerm`. That matters if it reached or passed the term.
  const { type, from, term: ownTerm, messageTerm } = parsed.fields;
  if (ownTerm >= term || messageTerm < term) return false;
  // It was never in that term.
  if (messageTerm > term) return true;
  // It entered the term as a follower, whereas a campaign always begins a term.
  if (isOwnCampaign) return true;
  // It entered the term only after the candidate had won it.
  return isLeaderMessageType(type) && from === candidate;
}

/** Finds the rejections that a candidate counts, although the voter logs only that it granted the vote. */
export function findUnsentRejections(
  lines: readonly LoggedLine[],
  { leaders }: LoggedFacts,
  nameOf: NameOf,
): LogViolation[] {
  const leadersByTerm = Map.groupBy(leaders, ({ term }) => term);
  const responses = Map.groupBy(lines, ({ line: { parsed } }) => {
    if (parsed.kind !== "castVote" && parsed.kind !== "rejectedVote") return null;
    const { type, node: voter, from: candidate, term } = parsed.fields;
    return type === "MsgVote" ? `${voter} ${candidate} ${term}` : null;
  });

  return lines.flatMap((received) => {
    const { parsed } = received.line;
    if (parsed.kind !== "receivedVoteRejection" || parsed.fields.type !== "MsgVoteResp") return [];
    const { node: candidate, from: voter, term } = parsed.fields;
    const sent = responses.get(`${voter} ${candidate} ${term}`);
    if (sent === undefined || sent.some(({ line }) => line.parsed.kind !== "castVote")) return [];
    // A voter that has granted a request rejects a copy of it once it follows another leader. That
    // line may be missing.
    if (leadersByTerm.get(term)?.some(({ subject }) => subject !== candidate)) return [];

    const message = `${nameOf(candidate)} counts a rejection by ${nameOf(voter)} in term ${term}, which ${nameOf(voter)} logs as a vote`;
    return createViolation("ReceivedWasSent", message, sent[0]!, received);
  });
}
