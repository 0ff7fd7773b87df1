/**
 * Derives the changes of a member's role and leader: it steps down, campaigns, wins, or follows another.
 *
 * A member's own state cannot be trusted for these, because a trace often shows a bug. A faulty candidate
 * may count a vote of an earlier term, and a follower may follow a member that never won. So an
 * {@link ElectionRecord} keeps what has really happened.
 */

import { uniq, without } from "es-toolkit";

import type { Trace } from "#traces/format/documents.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import type { TraceMessage } from "#traces/format/model-schema.ts";
import { isVoteRequest, isVoteResponse } from "#traces/render/messages.ts";
import type { TimelineEvent } from "#traces/render/timeline.ts";
import type { TracedTransition } from "./transition.ts";

/** The term of a vote. A pre-vote has none here, because etcd also counts one from an earlier round. */
type Ballot = number | "preVote";

/** The elections that have been won so far, the votes that have arrived, and the leadership transfers. */
export class ElectionRecord {
  readonly #wins = new Set<string>();
  readonly #grants = new Set<string>();
  readonly #transferCampaigns = new Set<string>();

  /** We trust the leaders and votes of the initial states, since no step shows how they arose. */
  constructor({ members }: Trace["initial"]) {
    for (const [name, { role, term, lead, votes }] of Object.entries(members)) {
      if (lead !== null) this.#wins.add(keyOfCampaign(lead, term));
      const ballot = role === "candidate" ? term : "preVote";
      for (const { from } of votes) this.#grants.add(keyOfGrant(from, name, ballot));
    }
  }

  add({ member, before, after, message }: TracedTransition): void {
    if (after.role === "leader") this.#wins.add(keyOfCampaign(member, after.term));
    if (message?.type === "MsgTimeoutNow" && after.term > before.term && after.role !== "follower")
      this.#transferCampaigns.add(keyOfCampaign(member, after.term));
    if (message === undefined || !isVoteResponse(message) || message.reject) return;
    const ballot = message.type === "MsgVoteResp" ? (message.term ?? 0) : "preVote";
    this.#grants.add(keyOfGrant(message.from, member, ballot));
  }

  hasWon(member: string, term: number): boolean {
    return this.#wins.has(keyOfCampaign(member, term));
  }

  hasCampaignedByTransfer(member: string, term: number): boolean {
    return this.#transferCampaigns.has(keyOfCampaign(member, term));
  }

  hasGranted(voter: string, candidate: string, ballot: Ballot): boolean {
    return this.#grants.has(keyOfGrant(voter, candidate, ballot));
  }
}

const keyOfCampaign = (member: string, term: number): string => `${member}\n${term}`;

const keyOfGrant = (voter: string, candidate: string, ballot: Ballot): string =>
  `${voter}\n${candidate}\n${ballot}`;

/** Derives that a leader or a candidate gives up. A crash or a restart has its own event. */
export function deriveStepDown(
  transition: TracedTransition,
  record: ElectionRecord,
): TimelineEvent[] {
  const { member, action, before, after, message, differs = [] } = transition;
  const { role, term } = before;
  if (!before.up || !after.up || role === after.role) return [];
  if (role !== "leader")
    return after.role === "follower" ? [{ kind: "abandonedCampaign", member, term }] : [];

  // On a tick, etcd steps down only for CheckQuorum. A module may have another reason.
  if (action.kind === "tick" && !differs.includes("role"))
    return [{ kind: "lostQuorum", member, term }];
  const by = message !== undefined && (message.term ?? 0) > term ? message : null;
  const stepDown = { kind: "deposed", member, term, by, newTerm: after.term } as const;
  const successor = by && findTransferee(transition, by, record);
  return [successor === null ? stepDown : { ...stepDown, successor }];
}

/**
 * Returns the transferee, or null if the step-down is not part of a leadership transfer. A pending
 * transfer is not enough, because another member may campaign meanwhile. The transferee must have begun the new
 * term at the leader's request, and the leader must hear of it from that member or from a follower's reply.
 */
function findTransferee(
  { before, after }: TracedTransition,
  message: TraceMessage,
  record: ElectionRecord,
): string | null {
  const transferee = before.leadTransferee;
  if (transferee === null || !record.hasCampaignedByTransfer(transferee, after.term)) return null;
  return message.from === transferee || message.type === "MsgAppResp" ? transferee : null;
}

/** Derives that a leader aborts its leadership transfer. */
export function deriveAbandonedTransfer(transition: TracedTransition): TimelineEvent[] {
  const { member, action, before, after, differs = [] } = transition;
  const to = before.leadTransferee;
  const staysLeader = after.up && after.role === "leader" && after.term === before.term;
  if (to === null || after.leadTransferee !== null || !staysLeader) return [];
  // On a tick, etcd ends a transfer only after an election timeout. A module may have another reason.
  const isTimeout = action.kind === "tick" && !differs.includes("leadTransferee");
  return [{ kind: "abandonedTransfer", member, to, isTimeout }];
}

/** Derives that a member requests pre-votes, campaigns or wins. In a single-voter cluster, it does several in one step. */
export function deriveCampaign(
  transition: TracedTransition,
  record: ElectionRecord,
): TimelineEvent[] {
  const { member, before, after, sent } = transition;
  const { term } = after;
  const sends = (type: TraceMessage["type"]) => sent.some((request) => request.type === type);
  const becomes = (role: typeof after.role) =>
    after.role === role && (before.role !== role || before.term !== term);

  const events: TimelineEvent[] = [];
  if (sends("MsgPreVote") || becomes("preCandidate"))
    events.push({ kind: "preCampaign", member, term: term + 1, by: "timeout" });
  if (sends("MsgVote") || becomes("candidate") || winsAtOnce(transition))
    events.push(createCampaignEvent(transition, record));
  // A faulty leader may lower its term, which is no election.
  if (winsAtOnce(transition) || (after.role === "leader" && before.role !== "leader"))
    events.push({ kind: "elected", member, term, voters: listElectors(transition, record) });
  return events;
}

const winsAtOnce = ({ before, after }: TracedTransition): boolean =>
  after.role === "leader" && after.term > before.term;

function createCampaignEvent(transition: TracedTransition, record: ElectionRecord): TimelineEvent {
  const { member, before, after, message } = transition;
  const campaign = { kind: "campaign", member, term: after.term } as const;
  if (before.role === "preCandidate" && message?.type === "MsgPreVoteResp")
    return {
      ...campaign,
      by: "wonPreVotes",
      voters: listSupporters(transition, "preVote", record),
    };
  return { ...campaign, by: message?.type === "MsgTimeoutNow" ? "transfer" : "timeout" };
}

/** Lists the other members that have elected a new leader, or returns null if it had no vote at all. */
function listElectors(transition: TracedTransition, record: ElectionRecord): string[] | null {
  const { member, before, after, message } = transition;
  const countsVotes = before.role === "candidate" || message?.type === "MsgVoteResp";
  if (countsVotes && !winsAtOnce(transition)) return listSupporters(transition, after.term, record);
  return after.vote === member ? [] : null;
}

/** Lists the other members that a candidate has counted, and that have really granted this ballot. */
function listSupporters(
  { member, before, message }: TracedTransition,
  ballot: Ballot,
  record: ElectionRecord,
): string[] {
  const counted = before.votes.filter(({ granted }) => granted).map(({ from }) => from);
  const responseType = ballot === "preVote" ? "MsgPreVoteResp" : "MsgVoteResp";
  if (message?.type === responseType && !message.reject) counted.push(message.from);
  return without(uniq(counted), member).filter((voter) => record.hasGranted(voter, member, ballot));
}

/** Derives that a follower has a new leader, or none. */
export function deriveLeader(
  transition: TracedTransition,
  record: ElectionRecord,
): TimelineEvent[] {
  const { member, before, after, message } = transition;
  const { lead, term } = after;
  if (!before.up || !after.up || after.role !== "follower") return [];
  if (lead === before.lead && term === before.term) return [];

  if (lead === null) {
    // A member always loses its leader when it steps down or receives a vote request, so we do not mention that.
    const isWorthMentioning = before.role === "follower" && !isVoteRequest(message);
    return isWorthMentioning ? [{ kind: "follows", member, lead, term }] : [];
  }
  const isLeader = record.hasWon(lead, term) || (message && isLeaderMessageType(message.type));
  return [{ kind: isLeader ? "follows" : "falseLead", member, lead, term }];
}
