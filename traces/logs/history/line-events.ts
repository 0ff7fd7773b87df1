/**
 * Turns a member's Raft lines into election events. One step of Raft prints several lines, but must
 * yield its event only once. So one line reports the event, and looks at its neighbors for the details:
 *
 *     a1 [term: 7] received a MsgAppResp message with higher term from b2 [term: 8]     no event
 *     a1 became follower at term 8                                                      "deposed" by b2
 *     raft.node: a1 lost leader a1 at term 8                                            no event
 */

import {
  isLeaderMessageType,
  type ElectionEvent,
  type PartialMemberState,
} from "#traces/format/election-events.ts";
import { isCandidateLogStale, type ParsedRaftLine } from "#traces/format/raft-lines.ts";
import { noMemberId } from "./identifiers.ts";
import {
  computeStateDelta,
  findHigherTermMessage,
  type FieldsOf,
  type RaftLineContext,
} from "./line-states.ts";

export interface RaftLineInterpretation {
  /** The event that the line represents, or null if the line is irrelevant to elections. */
  readonly electionEvent: ElectionEvent | null;
  /** The changes to the member's role, term and leader, and to the votes that it has received. */
  readonly stateDelta: PartialMemberState;
}

/** Interprets the line at `context.lineIndex`. */
export function interpretRaftLine(context: RaftLineContext): RaftLineInterpretation {
  const line = context.lines[context.lineIndex]!;
  return {
    electionEvent: extractElectionEvent(line, context),
    stateDelta: computeStateDelta(line, context),
  };
}

function extractElectionEvent(
  line: ParsedRaftLine,
  context: RaftLineContext,
): ElectionEvent | null {
  const { member, lines, lineIndex, stateBefore } = context;
  const next = lines[lineIndex + 1];
  switch (line.kind) {
    case "startingElection":
      // The next line normally reports the campaign. Report it here only if that line is missing.
      if (next?.kind === "becameCandidate" || next?.kind === "becamePreCandidate") return null;
      return { kind: "campaign", member, term: line.fields.term + 1, by: "timeout" };
    case "becamePreCandidate":
      return { kind: "preCampaign", member, term: line.fields.term + 1, by: "timeout" };
    case "becameCandidate":
      return { kind: "campaign", member, term: line.fields.term, by: findCampaignCause(context) };
    case "becameLeader":
      return {
        kind: "elected",
        member,
        term: line.fields.term,
        voters: listVoters(member, stateBefore),
      };
    case "becameFollower":
      return interpretBecameFollower(line.fields.term, context);
    case "quorumNotActive":
      return {
        kind: "lostQuorum",
        member,
        term: stateBefore.term ?? (next?.kind === "becameFollower" ? next.fields.term : 0),
      };
    case "transferStarted":
      return { kind: "transferRequested", member, to: line.fields.to };
    case "electedLeader":
    case "changedLeader":
      return interpretLeaderLine(line.fields, context);
    case "lostLeader":
    case "forgotLeader":
      // Skip a "lost leader" line if the member is already known to have no leader, or if the lost
      // leader is the member itself, which means that it has stepped down.
      if (line.kind === "lostLeader" && (stateBefore.lead === null || line.fields.lead === member))
        return null;
      return { kind: "follows", member, lead: null, term: line.fields.term };
    case "switchedConfiguration":
      return {
        kind: "reconfigured",
        member,
        voters: line.fields.voters,
        learners: line.fields.learners,
      };
    case "restoredSnapshot":
      return {
        kind: "note",
        member,
        text: `replaces its log with a snapshot up to index ${line.fields.index}`,
      };
    case "commitOutOfRange": {
      const { commit, lastIndex } = line.fields;
      return {
        kind: "note",
        member,
        text: `receives commit index ${commit}, but its log ends at ${lastIndex}`,
      };
    }
    default:
      return interpretVoteRequest(line, member);
  }
}

function findCampaignCause({ lines, lineIndex, stateBefore }: RaftLineContext) {
  // Since etcd 3.5, "is starting a new election" stands between a transfer's line and "became candidate".
  const lastTwo = [lines[lineIndex - 2], lines[lineIndex - 1]];
  if (lastTwo.some((line) => line?.kind === "startedElectionForTransfer")) return "transfer";
  return stateBefore.role === "preCandidate" ? "wonPreVotes" : "timeout";
}

/** Returns the other members that voted for this one, or null if no vote was logged. */
function listVoters(member: string, { votes = [] }: PartialMemberState): readonly string[] | null {
  const voters = votes.flatMap(({ from, granted }) => (granted ? [from] : []));
  return voters.length === 0 ? null : [...new Set(voters)].filter((voter) => voter !== member);
}

/** Interprets a "became follower" line. If the member was the leader, it has been deposed. */
function interpretBecameFollower(
  newTerm: number,
  { member, lines, lineIndex, stateBefore: { role, term: oldTerm = newTerm } }: RaftLineContext,
): ElectionEvent | null {
  if (role === "candidate" && oldTerm === newTerm)
    return { kind: "abandonedCampaign", member, term: newTerm };
  if (role !== "leader") return null;
  const cause = findHigherTermMessage(lines, lineIndex);
  const by = cause && { from: cause.from, type: cause.type };
  return { kind: "deposed", member, term: cause?.term ?? oldTerm, by, newTerm };
}

/**
 * Interprets an "elected leader" or "changed leader" line of raft.node. If the line names the
 * member itself as the leader, it counts as an election only if the member is not already known to
 * be the leader, for example from a "became leader" line.
 */
function interpretLeaderLine(
  { lead, term }: FieldsOf<"electedLeader">,
  context: RaftLineContext,
): ElectionEvent | null {
  const { member, stateBefore } = context;
  const kind = isFalseLead(lead, term, context) ? "falseLead" : "follows";
  if (lead !== member) return { kind, member, lead, term };
  return stateBefore.role === "leader" ? null : { kind: "elected", member, term, voters: null };
}

/** The last line of these kinds shows how a member came by its leader. */
const leaderChangeKinds: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  "higherTerm",
  "castVote",
  "lostLeader",
  "newRaft",
]);
/** How far back we look for such a line. */
const maxLinesToCause = 20;

/**
 * Tests whether the member follows a leader that was never elected. Before etcd 3.3.0, a member
 * treats the sender of any higher-term message other than a vote request as the leader (raft.go
 * `Step`; fixed by 58b98c6a1), and raft.node logs that sender like a real leader.
 */
function isFalseLead(
  lead: string,
  term: number,
  { lines, lineIndex, wonTerms }: RaftLineContext,
): boolean {
  const cause = lines
    .slice(Math.max(0, lineIndex - maxLinesToCause), lineIndex)
    .findLast(({ kind }) => leaderChangeKinds.has(kind));
  if (cause?.kind !== "higherTerm" || wonTerms.has(`${term} ${lead}`)) return false;
  const { from, type, messageTerm } = cause.fields;
  const isResponse = !isLeaderMessageType(type) && !isVoteRequestType(type);
  return isResponse && from === lead && messageTerm === term;
}

const isVoteRequestType = (type: string): boolean => type.endsWith("Vote");

/** Interprets a line in which a member answers or ignores a vote request. Returns null for any other. */
function interpretVoteRequest(
  { kind, fields }: ParsedRaftLine,
  member: string,
): ElectionEvent | null {
  const isPreVote = "type" in fields && fields.type === "MsgPreVote";
  const request = { member, isPreVote, hasStaleLog: false };
  switch (kind) {
    case "castVote":
    case "rejectedVote": {
      const { from: candidate, vote } = fields;
      // For a pre-vote, the line contains the voter's term and not the candidate's.
      const answer = { ...request, candidate, term: isPreVote ? null : fields.term };
      if (kind === "castVote") return { kind: "granted", ...answer };

      const hasStaleLog = isCandidateLogStale(fields);
      const rejection = { kind: "rejected", ...answer, hasStaleLog } as const;
      const hasVotedForOther = !isPreVote && vote !== noMemberId && vote !== candidate;
      return hasVotedForOther ? { ...rejection, votedFor: vote } : rejection;
    }
    case "leaseNotExpired":
      return { kind: "ignoredInLease", ...request, candidate: fields.from, term: null };
    case "lowerTerm": {
      const { type, from: candidate, messageTerm: term } = fields;
      if (!isVoteRequestType(type)) return null;
      return { kind: "ignoredLowerTerm", ...request, candidate, term };
    }
    default:
      return null;
  }
}
