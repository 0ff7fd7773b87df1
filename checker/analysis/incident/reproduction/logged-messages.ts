/**
 * Indexes the messages that a segment's lines show. Most lines of an election report an *arrival*:
 *
 *     b2 […] cast MsgVote for a1 […] at term 8            a1's MsgVote of term 8 arrived at b2
 *     raft.node: b2 elected leader a1 at term 8           some message of the leader a1 arrived at b2
 *
 * Only vote requests are also logged by their senders.
 */

import { readReceipt } from "#checker/analysis/logs/history/message-edges.ts";
import {
  listSegmentLines,
  type SegmentLine,
  type SegmentMember,
  type LineReference,
  type LogSegment,
  type MemberIndex,
} from "./segments.ts";

/** A line that shows the arrival of a message. `member` is the receiver. */
export interface LoggedArrival extends LineReference {
  readonly line: SegmentLine;
  readonly from: MemberIndex;
  /** The type of the message, or null if it is any message from a leader. */
  readonly type: string | null;
  /** The term of the message, or null if the line does not show it. */
  readonly term: number | null;
}

export interface LoggedMessages {
  readonly references: ReadonlyMap<SegmentLine, LineReference>;
  /** In causal order. */
  readonly arrivals: readonly LoggedArrival[];
  /** Maps a line that sent a vote request to the request's arrival, if that is logged. */
  readonly arrivalsByRequest: ReadonlyMap<SegmentLine, LoggedArrival>;
  /** For each member, the lines that show a message from it or to it that arrived, in causal order. */
  readonly contacts: readonly (readonly LineReference[])[];
  /** The terms in which a leadership transfer started a campaign. No lease stops such a campaign. */
  readonly transferTerms: ReadonlySet<number>;
  /** The members that are known to have campaigned, by term. */
  readonly candidatesByTerm: ReadonlyMap<number, ReadonlySet<MemberIndex>>;
}

type Members = readonly SegmentMember[];

export function indexLoggedMessages(segment: LogSegment): LoggedMessages {
  const { members } = segment;
  const lines = listSegmentLines(segment);
  const references = new Map(
    members.flatMap((own, member) =>
      (own.lines ?? []).map((line, index) => [line, { member, index }] as const),
    ),
  );
  const arrivals = lines.flatMap((line) => readArrival(line, references.get(line)!, members) ?? []);
  const arrivalsByRequest = pairRequests(arrivals, members);

  const messagesByLine = new Map(arrivalsByRequest);
  for (const arrival of arrivals) messagesByLine.set(arrival.line, arrival);
  function involves(line: SegmentLine, member: MemberIndex): boolean {
    const message = messagesByLine.get(line);
    return message?.member === member || message?.from === member;
  }
  const contacts = members.map((_, member) =>
    lines.filter((line) => involves(line, member)).map((line) => references.get(line)!),
  );

  return {
    references,
    arrivals,
    arrivalsByRequest,
    contacts,
    transferTerms: collectTransferTerms(lines, arrivals, members),
    candidatesByTerm: collectCandidates(arrivals, members),
  };
}

/**
 * A vote request of a higher term prints up to four lines in one step:
 *
 *     b2 [term: 7] received a MsgVote message with higher term from a1 [term: 8]
 *     b2 became follower at term 8
 *     b2 […] cast MsgVote for a1 […] at term 8
 *     raft.node: b2 lost leader c3 at term 8
 */
const voteStep = { length: 4, offsetOfVote: 2 };

function readArrival(
  line: SegmentLine,
  { member, index }: LineReference,
  members: Members,
): LoggedArrival | null {
  const receipt = readReceipt(line.line.parsed);
  const from = members.findIndex(({ id }) => id === receipt?.from);
  if (receipt === null || from === -1 || from === member) return null;
  const { type, term } = receipt;

  // One message must count once, so the vote does not if its step began by reporting the same request.
  const isVote = term !== null && !("messageTerm" in line.fields) && type?.startsWith("MsgVote");
  const stepStart = members[member]!.lines?.[index - voteStep.offsetOfVote];
  if (isVote && stepStart?.kind === "higherTerm" && stepStart.fields.type === type) return null;

  return { member, index, line, from, type, term };
}

/** Tests whether a leader accepts a vote request in this line, which it does only in a transfer. */
export function isTransferAtLeader({ member, index }: LineReference, members: Members): boolean {
  const [first, ...rest] = members[member]!.lines?.slice(index, index + voteStep.length) ?? [];
  const wasLeader = rest.some(
    ({ kind, fields }) => kind === "lostLeader" && fields.lead === fields.node,
  );
  return first?.kind === "higherTerm" && first.fields.type === "MsgVote" && wasLeader;
}

/** Pairs each arrival of a vote request, from the last, with the latest unpaired line that may have sent it. */
function pairRequests(arrivals: readonly LoggedArrival[], members: Members) {
  const paired = new Map<SegmentLine, LoggedArrival>();
  for (const arrival of arrivals.toReversed()) {
    const request = members[arrival.from]!.lines?.findLast(
      (line) => mayHaveSent(line, arrival, members) && !paired.has(line),
    );
    if (request !== undefined) paired.set(request, arrival);
  }
  return paired;
}

/** Even an idle server may write a line this late, so a sender's line may follow the receiver's. */
export const minToleranceMs = 25;

function mayHaveSent(sent: SegmentLine, arrival: LoggedArrival, members: Members): boolean {
  if (sent.kind !== "sentVoteRequest" || sent.fields.type !== arrival.type) return false;
  const [sender, receiver] = [members[arrival.from]!, members[arrival.member]!];
  if (sent.fields.to !== receiver.id) return false;

  // A pre-candidate logs its own term, but asks for the next.
  const askedTerm = sent.fields.term + (arrival.type === "MsgPreVote" ? 1 : 0);
  if (arrival.term !== null) return askedTerm === arrival.term;

  // Without a term, only the time can rule out a request.
  const [sentAt, arrivedAt] = [sent.line.timestamp, arrival.line.line.timestamp];
  if (sentAt === null || arrivedAt === null) return true;
  const clockShiftMs = receiver.clockOffset.estimateMs - sender.clockOffset.estimateMs;
  const slackMs = Math.max(arrivedAt.resolutionMs / 2, minToleranceMs);
  return sentAt.ms <= arrivedAt.ms + clockShiftMs + slackMs;
}

function collectTransferTerms(
  lines: readonly SegmentLine[],
  arrivals: readonly LoggedArrival[],
  members: Members,
): Set<number> {
  const loggedByTarget = lines.flatMap(({ kind, fields }) =>
    kind === "startedElectionForTransfer" ? fields.term + 1 : [],
  );
  const loggedByLeader = arrivals
    .filter((arrival) => isTransferAtLeader(arrival, members))
    .flatMap(({ term }) => term ?? []);
  return new Set([...loggedByTarget, ...loggedByLeader]);
}

function collectCandidates(arrivals: readonly LoggedArrival[], members: Members) {
  const candidatesByTerm = new Map<number, Set<MemberIndex>>();
  function add(term: number, member: MemberIndex): void {
    candidatesByTerm.set(term, (candidatesByTerm.get(term) ?? new Set<MemberIndex>()).add(member));
  }

  for (const [member, { lines }] of members.entries()) {
    for (const { kind, fields } of lines ?? [])
      if (kind === "becameCandidate") add(fields.term, member);
  }
  for (const { type, term, from } of arrivals) {
    const isFromCandidateOrWinner = type === "MsgVote" || type === null;
    if (term !== null && isFromCandidateOrWinner) add(term, from);
  }
  return candidatesByTerm;
}
