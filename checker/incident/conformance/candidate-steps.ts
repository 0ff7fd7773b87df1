/**
 * Lists the steps of the model that could have printed a given etcd log line. Each such step
 * consists of an input and the constraints that the log lines place on the member's preceding
 * state. The caller runs the model to check whether the step actually prints the line.
 */

import { noNode, type LogIndex, type NodeId, type Term } from "#model/raft/ids.ts";
import type { Membership, Role } from "#model/raft/node.ts";
import type { NodeInput } from "#model/raft/inputs.ts";
import { createMessage, type Message, type MessageType } from "#model/raft/message.ts";
import { countImmediateRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import {
  parseMembershipLine,
  getNumericLogField,
  getStringLogField,
  type LogLineToReproduce,
} from "./expected-lines.ts";

/** An input to the member whose log is being matched. */
export type CandidateStepInput = Extract<
  NodeInput,
  { readonly kind: "tick" | "deliver" | "restart" }
>;

/** A step that may have printed a log line. "Candidate" does not refer to the Raft role here. */
export interface CandidateStep {
  readonly precondition: CandidateStepPrecondition;
  readonly input: CandidateStepInput;
}

/** Constraints on a member's state just before a step. Absent fields are unknown. */
export interface CandidateStepPrecondition {
  readonly term?: number | undefined;
  /** An exclusive upper bound on the term. */
  readonly termBelow?: number;
  readonly roles?: readonly Role[];
  readonly vote?: NodeId;
  readonly lead?: NodeId | undefined;
  readonly hasLead?: boolean;
  /** The position of the last entry in the Raft log. */
  readonly end?: RaftLogPosition | undefined;
  /** The commit index, which is logged at a restart and when a snapshot is restored. */
  readonly commit?: number;
  /** The membership loaded at a restart, or logged during the same step. */
  readonly membership?: Membership | undefined;
  /** The membership that results from a change that is yet to be applied. */
  readonly pendingMembership?: Membership;
  /** Whether a membership change is committed but the server has not applied it. */
  readonly hasUnappliedChange?: boolean;
  /**
   * The elapsed ticks of the election timer. If omitted, a follower's lease is assumed to have
   * expired.
   */
  readonly elapsed?: number;
  /** The vote responses received so far, excluding the response from `responder`. */
  readonly voteCounts?: { readonly granted: number; readonly rejected: number } | undefined;
  /** The member whose vote response the step delivers. */
  readonly responder?: NodeId;
  /** Whether the candidate is one vote short of a quorum. */
  readonly needsOneMoreVote?: boolean;
  /** Whether the member is a leader that has heard from no peer since its last quorum check. */
  readonly hasNoActivePeer?: boolean;
}

/** The term and index of an entry in a Raft log. */
export interface RaftLogPosition {
  readonly term: number;
  readonly index: number;
}

/** Identifies the member whose log is being matched, and resolves the IDs in its lines. */
export interface LogLineMatchContext {
  readonly self: NodeId;
  readonly rules: RaftRules;
  /** Maps a hexadecimal ID to a member number. Returns 0 for "0" and for unknown IDs. */
  readonly nodeOf: (id: string) => NodeId;
}

const candidateRoles: readonly Role[] = ["candidate", "preCandidate"];
export const nonLeaderRoles: readonly Role[] = ["follower", ...candidateRoles];

/**
 * Lists the steps whose first logged line could be `lines[lineIndex]`.
 *
 * @param maxLines - The most lines that are taken to belong to the step.
 */
export function listCandidateStepsForLogLine(
  lines: readonly LogLineToReproduce[],
  lineIndex: number,
  context: LogLineMatchContext,
  maxLines: number,
): readonly CandidateStep[] {
  const line = lines[lineIndex];
  if (line === undefined) return [];
  const evidence = collectEvidence(takeStepLines(lines, lineIndex).slice(0, maxLines), context);
  const term = inferTermAt(lines, lineIndex);
  const termOverride = term === undefined && !termlessKinds.has(line.kind) ? { term } : {};
  const from = context.nodeOf(getStringLogField(line, "from"));
  const isPreVote = getStringLogField(line, "type").startsWith("MsgPreVote");
  const peers = context.rules.members.filter((id) => id !== context.self);
  const step = { ...context, ...evidence, line, term: term ?? 0, from, isPreVote, peers };
  const candidates = [stepsByLineKind[line.kind]?.(step) ?? []].flat();
  return candidates.map(({ precondition, input }) => ({
    precondition: { ...evidence.precondition, ...precondition, ...termOverride },
    input,
  }));
}

/**
 * The kinds of membership and snapshot lines, which do not contain the member's term.
 */
const termlessKinds = new Set([
  "switchedConfiguration",
  "restoringSnapshot",
  "restoredSnapshot",
  "tookSnapshot",
]);

/**
 * Returns the member's term at a line, using the following lines if that line does not contain it.
 * Returns undefined if the term cannot be inferred.
 */
function inferTermAt(lines: readonly LogLineToReproduce[], lineIndex: number): number | undefined {
  if (termlessKinds.has(lines[lineIndex]?.kind ?? "")) return undefined;
  const next = lines.slice(lineIndex, lineIndex + maxLinesPerStep);
  const lineWithTerm = next.find(
    ({ kind, fields }) => "term" in fields && !termlessKinds.has(kind),
  );
  if (lineWithTerm === undefined) return undefined;
  const isLaterCandidacy =
    lineWithTerm !== lines[lineIndex] && lineWithTerm.kind === "becameCandidate";
  return getNumericLogField(lineWithTerm, "term") - (isLaterCandidacy ? 1 : 0);
}

/**
 * The kinds of line that always begin a step. Other kinds may also appear in the middle of a step.
 */
const stepStartKinds = new Set([
  "restoringSnapshot",
  "startingElection",
  "startedElectionForTransfer",
  "higherTerm",
  "lowerTerm",
  "newRaft",
  "leaseNotExpired",
  "quorumNotActive",
  "receivedVoteRejection",
  "changeNotApplied",
]);

/** The kinds of line that node.go prints. */
export const leaderChangeKinds = new Set(["electedLeader", "changedLeader", "lostLeader"]);

/** Returns the lines from `lineIndex` on that a single step could have printed. */
function takeStepLines(
  lines: readonly LogLineToReproduce[],
  lineIndex: number,
): readonly LogLineToReproduce[] {
  const rest = lines.slice(lineIndex, lineIndex + maxLinesPerStep);
  const end = rest.findIndex((line, offset) => {
    const isPeerVote = line.kind === "receivedVote" && line.fields["from"] !== line.fields["node"];
    const previous = rest[offset - 1];
    if (previous === undefined) return false;
    // Since etcd 3.5, MsgTimeoutNow starts an election in the same way as a timeout.
    if (previous.kind === "startedElectionForTransfer" && line.kind === "startingElection")
      return false;
    if (line.kind === "newRaft" && previous.kind === "becameFollower") return false;
    if (line.kind === "switchedConfiguration") return previous.kind !== "restoringSnapshot";
    if (previous.kind === "switchedConfiguration" && !previous.beginsProcess)
      return line.kind !== "restoredSnapshot";
    // A response to a vote request follows nothing but the change of term that the request causes.
    if (line.kind === "castVote" || line.kind === "rejectedVote")
      return previous.kind !== "higherTerm" && previous.kind !== "becameFollower";
    // node.go logs a change of leader only after the step, so that line comes last.
    return (
      line.beginsProcess ||
      leaderChangeKinds.has(previous.kind) ||
      isPeerVote ||
      stepStartKinds.has(line.kind)
    );
  });
  return end === -1 ? rest : rest.slice(0, end);
}

/**
 * The maximum number of lines that one step can print. A campaign prints one line per peer, and
 * this limit is sufficient for a cluster of seven members.
 */
const maxLinesPerStep = 16;

type StepEvidence = ReturnType<typeof collectEvidence>;

/** Picks out the telling lines of a step, and the constraints that they place on the state before it. */
function collectEvidence(step: readonly LogLineToReproduce[], { nodeOf }: LogLineMatchContext) {
  const find = (...kinds: readonly string[]): LogLineToReproduce | undefined =>
    step.find(({ kind }) => kinds.includes(kind));
  const lead = find("electedLeader", "changedLeader", "lostLeader");
  const voteResponse = find("castVote", "rejectedVote", "leaseNotExpired");
  const lineWithLogEnd = find("sentVoteRequest") ?? voteResponse;
  const leadField = lead?.kind === "lostLeader" ? "lead" : "from";
  const configurationLine = find("switchedConfiguration");
  const end = lineWithLogEnd && {
    term: getNumericLogField(lineWithLogEnd, "logTerm"),
    index: getNumericLogField(lineWithLogEnd, "index"),
  };
  return {
    precondition: { lead: lead && nodeOf(getStringLogField(lead, leadField)), end },
    lead,
    voteResponse,
    // Search only the first two lines, because a later tally belongs to a campaign that this step
    // starts.
    tally: step.slice(0, 2).find(({ kind }) => kind === "tally"),
    restart: find("newRaft"),
    follower: find("becameFollower"),
    snapshot: find("restoringSnapshot", "restoredSnapshot", "tookSnapshot"),
    configuration: configurationLine && parseMembershipLine(configurationLine, nodeOf),
  };
}

/** What the lines show about a step. `term`, `from` and `isPreVote` are those of its first line. */
interface LoggedStep extends StepEvidence, LogLineMatchContext {
  readonly line: LogLineToReproduce;
  readonly term: number;
  readonly from: NodeId;
  readonly isPreVote: boolean;
  readonly peers: readonly NodeId[];
}

const stepsByLineKind: Record<string, (step: LoggedStep) => CandidateStep | CandidateStep[]> = {
  startingElection: createTimeoutStep,
  becamePreCandidate: createTimeoutStep,
  changeNotApplied: (step) => constrain(createTimeoutStep(step), { hasUnappliedChange: true }),
  becameCandidate: listCampaignSteps,
  sentVoteRequest: listCampaignSteps,
  receivedVote: (step) => listVoteResponseSteps(step, true),
  receivedVoteRejection: (step) => listVoteResponseSteps(step, false),
  // Since etcd 3.6, the candidate's own vote also prints a tally.
  tally: (step) => [...listDecidingVoteSteps(step), ...listCampaignSteps(step)],
  becameLeader: listDecidingVoteSteps,
  higherTerm: listTermMismatchSteps,
  lowerTerm: listTermMismatchSteps,
  leaseNotExpired: listVoteRequestSteps,
  castVote: listVoteRequestSteps,
  rejectedVote: listVoteRequestSteps,
  quorumNotActive: createQuorumLossStep,
  newRaft: createRestartStep,
  becameFollower: listBecomeFollowerSteps,
  electedLeader: listNewLeaderSteps,
  changedLeader: listNewLeaderSteps,
  lostLeader: listLostLeaderSteps,
  switchedConfiguration: listConfigurationSteps,
  restoringSnapshot: createSnapshotStep,
  restoredSnapshot: createSnapshotStep,
  tookSnapshot: createSnapshotStep,
  startedElectionForTransfer: (step) => ({
    precondition: { term: step.term, roles: ["follower"] },
    input: createDelivery(step, "MsgTimeoutNow", step.from, step.term),
  }),
};

const constrain = (step: CandidateStep, further: CandidateStepPrecondition): CandidateStep => ({
  ...step,
  precondition: { ...step.precondition, ...further },
});

const expiringTick: CandidateStepInput = { kind: "tick", fires: true, draws: "open" };

/** Returns the step in which the election timeout expires. */
function createTimeoutStep({ term, rules }: LoggedStep): CandidateStep {
  const precondition = { term, roles: nonLeaderRoles, elapsed: rules.electionTick - 1 };
  return { precondition, input: expiringTick };
}

/** Lists the steps that begin a campaign: a timeout or, for a real vote, a successful pre-vote. */
function listCampaignSteps(step: LoggedStep): CandidateStep[] {
  if (step.isPreVote) return [createTimeoutStep(step)];
  const before = { ...step, term: step.term - 1, isPreVote: true, tally: undefined };
  return [createTimeoutStep(before), ...listDecidingVoteSteps(before)];
}

/** Returns the step in which a leader's quorum check fails. */
function createQuorumLossStep(step: LoggedStep): CandidateStep {
  return constrain(createTimeoutStep(step), { roles: ["leader"], hasNoActivePeer: true });
}

/** Lists the steps that count a vote response from a known sender. */
function listVoteResponseSteps(step: LoggedStep, isGranted: boolean): CandidateStep[] {
  const { self, from, tally, term, isPreVote } = step;
  if (from === self) return listCampaignSteps(step);
  const voteCounts = tally && {
    granted: getNumericLogField(tally, "granted") - (isGranted ? 1 : 0),
    rejected: getNumericLogField(tally, "rejected") - (isGranted ? 0 : 1),
  };
  const type = isPreVote ? "MsgPreVoteResp" : "MsgVoteResp";
  const role: Role = isPreVote ? "preCandidate" : "candidate";
  // A granted pre-vote carries the request's term or, before etcd 3.3, the voter's own term.
  const offsets = isPreVote && isGranted ? [1, 0] : [0];
  return offsets.map((offset) => ({
    precondition: { term, voteCounts, roles: [role], responder: from },
    input: createDelivery(step, type, from, term + offset, { reject: !isGranted }),
  }));
}

/** Lists the steps in which a vote response from an unknown sender decides the campaign. */
function listDecidingVoteSteps(step: LoggedStep): CandidateStep[] {
  const isPossible = ({ precondition: { voteCounts } }: CandidateStep): boolean =>
    voteCounts === undefined || (voteCounts.granted >= 1 && voteCounts.rejected >= 0);
  return step.peers
    .map((from) => ({ ...step, from }))
    .flatMap((vote) => [true, false].flatMap((isGranted) => listVoteResponseSteps(vote, isGranted)))
    .filter(isPossible)
    .map((candidate) => constrain(candidate, { needsOneMoreVote: true }));
}

function listTermMismatchSteps(step: LoggedStep): CandidateStep[] {
  const { line, from, term, voteResponse } = step;
  const type = getStringLogField(line, "type") as MessageType;
  const isRequest = type === "MsgVote" || type === "MsgPreVote";
  // A granted pre-vote never raises the receiver's term, so a MsgPreVoteResp must be a rejection.
  const plain =
    isRequest && voteResponse !== undefined
      ? parseRequestFields(voteResponse)
      : { reject: type === "MsgPreVoteResp" };
  // A vote request for a leadership transfer bypasses the lease.
  const transfers = type === "MsgVote" ? [{ ...plain, context: "CampaignTransfer" }] : [];
  return [plain, ...transfers].map((fields) => ({
    precondition: { term },
    input: createDelivery(step, type, from, getNumericLogField(line, "messageTerm"), fields),
  }));
}

const parseRequestFields = (line: LogLineToReproduce): Partial<Message> => ({
  logTerm: getNumericLogField(line, "messageLogTerm") as Term,
  index: getNumericLogField(line, "messageIndex") as LogIndex,
});

/** Lists the steps that deliver a vote or pre-vote request. */
function listVoteRequestSteps(step: LoggedStep): CandidateStep[] {
  const { line, term, from, nodeOf, rules } = step;
  const type = getStringLogField(line, "type") as MessageType;
  const vote = nodeOf(getStringLogField(line, "vote"));
  const deliver = (messageTerm: number): CandidateStep => ({
    precondition: { term, vote },
    input: createDelivery(step, type, from, messageTerm, parseRequestFields(line)),
  });
  if (line.kind === "leaseNotExpired") {
    const elapsed = rules.electionTick - getNumericLogField(line, "remaining");
    return [constrain(deliver(term + 1), { hasLead: true, elapsed })];
  }
  if (type === "MsgPreVote")
    return [term + 1, term, ...(line.kind === "rejectedVote" ? [term - 1] : [])].map(deliver);
  if (vote !== noNode) return [deliver(term)];
  const fromEarlierTerm = { ...deliver(term), precondition: { termBelow: term } };
  // A member that knows the leader rejects the request even if it has not voted.
  return [deliver(term), fromEarlierTerm, constrain(deliver(term), { hasLead: true })];
}

/** Lists the steps that switch the configuration: a restart, a snapshot or a membership change. */
function listConfigurationSteps(step: LoggedStep): CandidateStep[] {
  const { line, restart, follower, configuration: membership } = step;
  if (membership === undefined) return [];
  if (restart !== undefined) return [createRestartStep(step)];
  const term = follower && getNumericLogField(follower, "term");
  const start = { ...createRestartStep(step), precondition: { membership, term } };
  const change: CandidateStep = {
    precondition: { pendingMembership: membership },
    input: { kind: "tick", fires: false, draws: "open" },
  };
  return [change, createSnapshotStep(step), ...(line.beginsProcess ? [start] : [])];
}

/** Returns the step that delivers a snapshot. Its lines give the term of its last entry. */
function createSnapshotStep(step: LoggedStep): CandidateStep {
  const { line, configuration, snapshot = line, lead, peers, nodeOf } = step;
  const index = getNumericLogField(snapshot, "index") as LogIndex;
  const logTerm = getNumericLogField(snapshot, "term") as Term;
  const sender = lead ? nodeOf(getStringLogField(lead, "lead")) : (peers[0] ?? noNode);
  const membership = configuration === undefined ? {} : { membership: configuration };
  return {
    precondition:
      line.kind === "restoringSnapshot" ? { commit: getNumericLogField(line, "commit") } : {},
    input: createDelivery(step, "MsgSnap", sender, 0, { index, logTerm, ...membership }),
  };
}

function createRestartStep({
  line,
  restart = line,
  configuration,
  rules,
}: LoggedStep): CandidateStep {
  const read = (name: string): number => getNumericLogField(restart, name);
  const end = { term: read("lastTerm"), index: read("lastIndex") };
  return {
    precondition: { term: read("term"), end, commit: read("commit"), membership: configuration },
    input: { kind: "restart", advance: countImmediateRestartTicks(rules), draws: "open" },
  };
}

/**
 * Lists the steps that begin with "became follower": a restart, a lost campaign, a failed quorum
 * check, or a message whose receipt is not in the log.
 */
function listBecomeFollowerSteps(step: LoggedStep): CandidateStep[] {
  const { line, term, restart, lead, voteResponse, nodeOf } = step;
  if (restart !== undefined) return [createRestartStep(step)];
  const [peer = noNode] = step.peers;
  const leader = nodeOf(lead && lead.kind !== "lostLeader" ? getStringLogField(lead, "lead") : "");
  const candidate = voteResponse ? nodeOf(getStringLogField(voteResponse, "from")) : peer;
  const requestFields = voteResponse && parseRequestFields(voteResponse);
  const heartbeat = createDelivery(step, "MsgHeartbeat", leader === noNode ? peer : leader, term);
  const request = createDelivery(step, "MsgVote", candidate, term, requestFields);
  const rejection = createDelivery(step, "MsgVoteResp", peer, term, { reject: true });
  const voteCounts = { granted: 1, rejected: 1 };
  const inEarlierTerm = { termBelow: term };
  return [
    ...(line.beginsProcess ? [{ ...createRestartStep(step), precondition: { term } }] : []),
    { precondition: { term, roles: candidateRoles }, input: heartbeat },
    { precondition: { term, roles: ["candidate"], voteCounts, responder: peer }, input: rejection },
    createQuorumLossStep(step),
    ...[heartbeat, request, rejection].map((input) => ({ precondition: inEarlierTerm, input })),
  ];
}

/** Lists the steps that lose the leader, for when no preceding line shows the cause. */
function listLostLeaderSteps(step: LoggedStep): CandidateStep[] {
  const { line, term, peers, nodeOf } = step;
  const peer = peers.find((id) => id !== nodeOf(getStringLogField(line, "lead"))) ?? noNode;
  return [
    createTimeoutStep({ ...step, term: term - 1 }),
    createTimeoutStep(step),
    createQuorumLossStep(step),
    { precondition: { termBelow: term }, input: createDelivery(step, "MsgVote", peer, term) },
  ];
}

/** Lists the steps that bring a new leader, for when no preceding line shows the cause. */
function listNewLeaderSteps(step: LoggedStep): CandidateStep[] {
  const { line, term, self, nodeOf } = step;
  const lead = nodeOf(getStringLogField(line, "lead"));
  if (lead === self) return listDecidingVoteSteps(step);
  const input = createDelivery(step, "MsgHeartbeat", lead, term);
  return [
    { precondition: { term, roles: nonLeaderRoles }, input },
    { precondition: { termBelow: term }, input },
  ];
}

const createDelivery = (
  { self }: LogLineMatchContext,
  type: MessageType,
  from: NodeId,
  term: number,
  fields: Partial<Message> = {},
): CandidateStepInput => ({
  kind: "deliver",
  draws: "open",
  message: createMessage(self, type, { id: from, term: term as Term }, fields),
});
