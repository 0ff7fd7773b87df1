/** Interprets Raft log lines as state changes and election events. */

import type { TraceMemberState } from "../../schema/model-schema.ts";
import { isCandidateLogStale } from "../etcd/raft-lines.ts";
import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import { isLeaderMessageType } from "./message-edges.ts";

/** A member's state, as far as it is known. */
export type PartialMemberState = Partial<TraceMemberState>;

/** An event of an election. Members are ids until they are replaced with names. */
export type ElectionEvent = { readonly member: string } &
  /** `term` is the term campaigned for, which a pre-candidate has not entered. */
  (
    | {
        readonly kind: "campaign" | "preCampaign";
        readonly term: number;
        readonly by: "timeout" | "wonPreVotes" | "transfer";
      }
    /** `voters`: null if no line names them. */
    | { readonly kind: "elected"; readonly term: number; readonly voters: readonly string[] | null }
    | { readonly kind: "gaveUp" | "lostQuorum"; readonly term: number }
    | {
        readonly kind: "deposed";
        readonly term: number;
        /** The deposing message, or null if it was not logged. */
        readonly by: { readonly from: string; readonly type: string } | null;
        readonly newTerm: number;
      }
    | {
        readonly kind: "granted" | "rejected" | "heldLease" | "wasAhead";
        readonly candidate: string;
        /** Null if the line omits the term. */
        readonly term: number | null;
        /** For a rejection, whether the candidate's log is stale. */
        readonly isBehind: boolean;
        readonly isPreVote: boolean;
      }
    | { readonly kind: "follows"; readonly term: number; readonly lead: string | null }
    /** Before 3.3: follows a member that nobody elected. */
    | { readonly kind: "falseLead"; readonly term: number; readonly lead: string }
    | { readonly kind: "asked"; readonly to: string }
    /** An applied membership change. */
    | {
        readonly kind: "reconfigured";
        readonly voters: readonly string[];
        readonly learners: readonly string[];
      }
    /** `text` completes a sentence that starts with the member's name. */
    | { readonly kind: "note"; readonly text: string }
  );

export interface LineInterpretation {
  /** Null if the line is irrelevant to elections. */
  readonly fact: ElectionEvent | null;
  /** What it changes in the member's state. */
  readonly stateDelta: PartialMemberState;
}

/** A member's lines of raft, in order, and what is known before one of them. */
export interface LineContext {
  readonly member: string;
  readonly lines: readonly ParsedRaftLine[];
  readonly at: number;
  readonly was: PartialMemberState;
  /** The known leaders, as "TERM MEMBER". */
  readonly led: ReadonlySet<string>;
}

/** Replaces member ids with names throughout a value. */
export const substituteNames = <Value>(value: Value, nameOf: (id: string) => string): Value =>
  JSON.parse(JSON.stringify(value), (_, part: unknown) =>
    typeof part === "string" ? nameOf(part) : part,
  ) as Value;

/** Interprets the line at `context.at`. */
export function interpretRaftLine(context: LineContext): LineInterpretation {
  const line = context.lines[context.at];
  if (line === undefined) return { fact: null, stateDelta: {} };
  return { fact: factOf(line, context), stateDelta: newsOf(line, context) };
}

function newsOf(line: ParsedRaftLine, { member, lines, at, was }: LineContext): PartialMemberState {
  switch (line.kind) {
    case "newRaft": {
      const { term, commit, lastTerm, lastIndex } = line.fields;
      return { term, commit, logTerm: lastTerm, index: lastIndex, role: "follower", lead: null };
    }
    case "becameFollower": {
      const { term } = line.fields;
      const cause = causeOf(lines, at);
      if (cause !== null && isLeaderMessageType(cause.type))
        return { term, role: "follower", lead: cause.from };
      // A term has one leader.
      return { term, role: "follower", ...(term > (was.term ?? 0) ? { lead: null } : {}) };
    }
    case "higherTerm": {
      // The next line says what follows from it, unless the log ends here.
      const { type, from, messageTerm: term } = line.fields;
      return at === lines.length - 1 && isLeaderMessageType(type)
        ? { term, role: "follower", lead: from }
        : {};
    }
    case "becamePreCandidate":
      return { term: line.fields.term, role: "preCandidate", lead: null, votes: [] };
    case "becameCandidate":
      return { term: line.fields.term, role: "candidate", lead: null, votes: [] };
    case "becameLeader":
      return { term: line.fields.term, role: "leader", lead: member };
    case "quorumNotActive":
      return { role: "follower", lead: null };
    case "receivedVote":
    case "receivedVoteRejection": {
      const { from } = line.fields;
      // Where a log lacks the campaigns, each member's last answer counts.
      const others = (was.votes ?? []).filter((vote) => vote.from !== from);
      return { votes: [...others, { from, granted: line.kind === "receivedVote" }], lead: null };
    }
    case "electedLeader":
    case "changedLeader": {
      const { term, lead } = line.fields;
      return { term, lead, ...(lead === member ? { role: "leader" } : {}) };
    }
    case "castVote":
      return { vote: line.fields.from };
    default:
      return withoutLeader.has(line.kind) ? { lead: null } : {};
  }
}

/** Where a log begins in the middle of a campaign, only these show that there is no leader. */
const withoutLeader: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  "startingElection",
  "sentVoteRequest",
  "droppedProposal",
  "droppedTransfer",
  "droppedReadIndex",
  "lostLeader",
  "forgotLeader",
]);

/** Returns what a line shows of its member's state before it. */
export function inferStateBeforeLine(
  { kind, fields }: ParsedRaftLine,
  member: string,
): PartialMemberState {
  switch (kind) {
    case "higherTerm": {
      // These are responses to messages that only a leader sends.
      const isLeader = fields.type === "MsgAppResp" || fields.type === "MsgHeartbeatResp";
      return { term: fields.term, ...(isLeader ? { role: "leader", lead: member } : {}) };
    }
    case "lowerTerm":
    case "leaseNotExpired":
    case "startingElection":
    case "startedElectionForTransfer":
      return { term: fields.term };
    case "quorumNotActive":
      return { role: "leader", lead: member };
    case "rejectedAppend":
    case "changedLeader":
      return { role: fields.from === member ? "leader" : "follower", lead: fields.from };
    case "lostLeader":
    case "forgotLeader":
      return { role: fields.lead === member ? "leader" : "follower", lead: fields.lead };
    default:
      return {};
  }
}

function factOf(line: ParsedRaftLine, context: LineContext): ElectionEvent | null {
  const { member, lines, at, was } = context;
  const next = lines[at + 1];
  switch (line.kind) {
    case "startingElection":
      // An excerpt may leave out the line that names the new term.
      if (next?.kind === "becameCandidate" || next?.kind === "becamePreCandidate") return null;
      return { kind: "campaign", member, term: line.fields.term + 1, by: "timeout" };
    case "becamePreCandidate":
      return { kind: "preCampaign", member, term: line.fields.term + 1, by: "timeout" };
    case "becameCandidate": {
      const isTransfer = lines
        .slice(Math.max(0, at - 2), at)
        .some(({ kind }) => kind === "startedElectionForTransfer");
      const by = isTransfer ? "transfer" : was.role === "preCandidate" ? "wonPreVotes" : "timeout";
      return { kind: "campaign", member, term: line.fields.term, by };
    }
    case "becameLeader":
      return { kind: "elected", member, term: line.fields.term, voters: votersOf(member, was) };
    case "becameFollower":
      return followerFact(line.fields.term, context);
    case "quorumNotActive":
      return {
        kind: "lostQuorum",
        member,
        term: was.term ?? (next?.kind === "becameFollower" ? next.fields.term : 0),
      };
    case "transferStarted":
      return { kind: "asked", member, to: line.fields.to };
    case "electedLeader":
    case "changedLeader":
      return leadFact(line.fields, context);
    case "lostLeader":
    case "forgotLeader":
      // The lost leader is already implied, unless the member was told to forget it.
      if (line.kind === "lostLeader" && (was.lead === null || line.fields.lead === member))
        return null;
      return { kind: "follows", member, lead: null, term: line.fields.term };
    case "switchedConfiguration":
      return {
        kind: "reconfigured",
        member,
        voters: line.fields.voters,
        learners: line.fields.learners,
      };
    default:
      return answerOf(line, member);
  }
}

/** Returns the other members that voted for this one, or null if no vote was logged. */
function votersOf(member: string, { votes = [] }: PartialMemberState): readonly string[] | null {
  const voters = votes.flatMap(({ from, granted }) => (granted ? [from] : []));
  return voters.length === 0 ? null : [...new Set(voters)].filter((voter) => voter !== member);
}

type FieldsOf<Kind extends ParsedRaftLine["kind"]> = Extract<
  ParsedRaftLine,
  { readonly kind: Kind }
>["fields"];

/** Returns the message with a higher term that made the member a follower. */
function causeOf(lines: readonly ParsedRaftLine[], at: number): FieldsOf<"higherTerm"> | null {
  const before = lines[at - 1];
  return before?.kind === "higherTerm" ? before.fields : null;
}

/** Interprets a change to follower. A member that is still leader at this point was deposed. */
function followerFact(
  newTerm: number,
  { member, lines, at, was: { role, term: known = newTerm } }: LineContext,
): ElectionEvent | null {
  if (role === "candidate" && known === newTerm) return { kind: "gaveUp", member, term: newTerm };
  if (role !== "leader") return null;
  const cause = causeOf(lines, at);
  const by = cause && { from: cause.from, type: cause.type };
  return { kind: "deposed", member, term: cause?.term ?? known, by, newTerm };
}

/**
 * Interprets a raft.node leader line. A member's own election counts only if it was not logged
 * before.
 */
function leadFact(
  { lead, term }: FieldsOf<"electedLeader">,
  context: LineContext,
): ElectionEvent | null {
  const { member, was } = context;
  const kind = isFalseLead(lead, term, context) ? "falseLead" : "follows";
  if (lead !== member) return { kind, member, lead, term };
  return was.role === "leader" ? null : { kind: "elected", member, term, voters: null };
}

/**
 * Before 3.3.0 a member takes the sender of any message of a higher term for the leader, unless the message
 * asks for a vote (raft.go `Step`; fixed by 58b98c6a1). raft.node then logs it like a real leader.
 */
function isFalseLead(lead: string, term: number, { lines, at, led }: LineContext): boolean {
  const cause = lines
    .slice(Math.max(0, at - nearMax), at)
    .findLast(({ kind }) => changesLead.has(kind));
  if (cause?.kind !== "higherTerm" || led.has(`${term} ${lead}`)) return false;
  const { from, type, messageTerm } = cause.fields;
  return from === lead && messageTerm === term && !isLeaderMessageType(type) && !/Vote$/.test(type);
}
const changesLead: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  "higherTerm",
  "castVote",
  "lostLeader",
  "newRaft",
]);
const nearMax = 20;

/** Interprets a vote response or a change to the log. Returns null for other lines. */
function answerOf(line: ParsedRaftLine, member: string): ElectionEvent | null {
  const isPreVote = "type" in line.fields && line.fields.type === "MsgPreVote";
  switch (line.kind) {
    case "castVote":
    case "rejectedVote": {
      const { from: candidate, term } = line.fields;
      const kind = line.kind === "castVote" ? "granted" : "rejected";
      const hasOldLog = kind === "rejected" && isCandidateLogStale(line.fields);
      // The line of a pre-vote has the voter's term.
      return {
        kind,
        member,
        candidate,
        term: isPreVote ? null : term,
        isBehind: hasOldLog,
        isPreVote,
      };
    }
    case "leaseNotExpired":
      return {
        kind: "heldLease",
        member,
        candidate: line.fields.from,
        term: null,
        isBehind: false,
        isPreVote,
      };
    case "lowerTerm": {
      const { type, from: candidate, messageTerm: term } = line.fields;
      return /Vote$/.test(type)
        ? { kind: "wasAhead", member, candidate, term, isBehind: false, isPreVote }
        : null;
    }
    case "restoredSnapshot":
      return {
        kind: "note",
        member,
        text: `takes a snapshot up to index ${line.fields.index} for its log`,
      };
    case "commitOutOfRange": {
      const { commit, lastIndex } = line.fields;
      return {
        kind: "note",
        member,
        text: `is told to commit ${commit}, but its log ends at ${lastIndex}`,
      };
    }
    default:
      return null;
  }
}
