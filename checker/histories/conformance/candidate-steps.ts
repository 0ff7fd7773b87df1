/**
 * Lists the steps of the model that could have printed a given etcd log line. Each such step
 * consists of an input and the constraints that the log lines place on the member's preceding
 * state. The caller runs the model to check whether the step actually prints the line.
 */

import { noNode, type LogIndex, type NodeId, type Term } from "../../../model/raft/ids.ts";
import type { Membership, Role } from "../../../model/raft/node.ts";
import type { NodeInput } from "../../../model/raft/inputs.ts";
import { createMessage, type Message, type MessageType } from "../../../model/raft/message.ts";
import { countImmediateRestartTicks } from "../../../model/raft/restart.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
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
  readonly lead?: NodeId;
  readonly hasLead?: boolean;
  /** The position of the last entry in the Raft log. */
  readonly end?: RaftLogPosition;
  /** The commit index, which is logged at a restart and when a snapshot is restored. */
  readonly commit?: number;
  /** The membership loaded at a restart, or logged during the same step. */
  readonly membership?: Membership;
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
  readonly voteCounts?: { readonly granted: number; readonly rejected: number };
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
  const candidates = listStepsForLine(line, term ?? 0, evidence, context);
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

interface StepEvidence {
  /** The constraints that the step's lines place on the preceding state. */
  readonly precondition: CandidateStepPrecondition;
  readonly lead: LogLineToReproduce | undefined;
  /** The member's response to a vote request. */
  readonly voteResponse: LogLineToReproduce | undefined;
  readonly tally: LogLineToReproduce | undefined;
  readonly restart: LogLineToReproduce | undefined;
  readonly follower: LogLineToReproduce | undefined;
  readonly snapshot: LogLineToReproduce | undefined;
  readonly configuration: Membership | undefined;
}

function collectEvidence(
  step: readonly LogLineToReproduce[],
  { nodeOf }: LogLineMatchContext,
): StepEvidence {
  const find = (...kinds: readonly string[]): LogLineToReproduce | undefined =>
    step.find(({ kind }) => kinds.includes(kind));
  const lead = find("electedLeader", "changedLeader", "lostLeader");
  const voteResponse = find("castVote", "rejectedVote", "leaseNotExpired");
  const lineWithLogEnd = find("sentVoteRequest") ?? voteResponse;
  const leadField = lead?.kind === "lostLeader" ? "lead" : "from";
  const configurationLine = find("switchedConfiguration");
  return {
    precondition: {
      ...(lead === undefined ? {} : { lead: nodeOf(getStringLogField(lead, leadField)) }),
      ...(lineWithLogEnd === undefined
        ? {}
        : {
            end: {
              term: getNumericLogField(lineWithLogEnd, "logTerm"),
              index: getNumericLogField(lineWithLogEnd, "index"),
            },
          }),
    },
    lead,
    voteResponse,
    // Search only the first two lines, because a later tally belongs to a campaign that this step
    // starts.
    tally: step.slice(0, 2).find(({ kind }) => kind === "tally"),
    restart: find("newRaft"),
    follower: find("becameFollower"),
    snapshot: find("restoringSnapshot", "restoredSnapshot", "tookSnapshot"),
    configuration:
      configurationLine === undefined ? undefined : parseMembershipLine(configurationLine, nodeOf),
  };
}

function listStepsForLine(
  line: LogLineToReproduce,
  term: number,
  evidence: StepEvidence,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const { self, nodeOf } = context;
  const from = nodeOf(getStringLogField(line, "from"));
  const isPreVote = getStringLogField(line, "type").startsWith("MsgPreVote");
  if (line.kind === "switchedConfiguration") return listConfigurationSteps(line, evidence, context);
  if (termlessKinds.has(line.kind)) return [createSnapshotStep(line, evidence, context)];
  switch (line.kind) {
    case "startingElection":
    case "becamePreCandidate":
      return [createTimeoutStep(term, context)];
    case "changeNotApplied": {
      const { precondition, input } = createTimeoutStep(term, context);
      return [{ precondition: { ...precondition, hasUnappliedChange: true }, input }];
    }
    case "becameCandidate":
      return listCandidacySteps(term, context);
    case "sentVoteRequest":
      return isPreVote ? [createTimeoutStep(term, context)] : listCandidacySteps(term, context);
    case "receivedVote":
    case "receivedVoteRejection":
      if (from === self)
        return isPreVote ? [createTimeoutStep(term, context)] : listCandidacySteps(term, context);
      return listVoteResponseSteps(
        from,
        line.kind === "receivedVote",
        evidence.tally,
        term,
        isPreVote,
        context,
      );
    case "tally":
      return [
        ...listDecidingVoteSteps(evidence.tally, term, isPreVote, context),
        // Since etcd 3.6, the candidate's own vote also prints a tally.
        ...(isPreVote ? [createTimeoutStep(term, context)] : listCandidacySteps(term, context)),
      ];
    case "becameLeader":
      return listDecidingVoteSteps(evidence.tally, term, false, context);
    case "higherTerm":
    case "lowerTerm":
      return listTermMismatchSteps(line, evidence, context);
    case "leaseNotExpired":
    case "castVote":
    case "rejectedVote":
      return listVoteRequestSteps(line, context);
    case "quorumNotActive":
      return [createQuorumLossStep(term, context)];
    case "newRaft":
      return [createRestartStep(line, evidence, context)];
    case "becameFollower":
      return listBecomeFollowerSteps(line, evidence, context);
    case "electedLeader":
    case "changedLeader":
    case "lostLeader":
      return listLeaderChangeSteps(line, evidence, context);
    case "startedElectionForTransfer":
      return [
        {
          precondition: { term, roles: ["follower"] },
          input: createDelivery(context, "MsgTimeoutNow", from, term),
        },
      ];
    default:
      return [];
  }
}

const expiringTick: CandidateStepInput = { kind: "tick", fires: true, draws: "open" };

/** Returns the step in which the election timeout expires. */
const createTimeoutStep = (term: number, { rules }: LogLineMatchContext): CandidateStep => ({
  precondition: { term, roles: nonLeaderRoles, elapsed: rules.electionTick - 1 },
  input: expiringTick,
});

/**
 * Lists the steps that make the member a candidate in `term`: a timeout, or a successful pre-vote.
 */
const listCandidacySteps = (
  term: number,
  context: LogLineMatchContext,
): readonly CandidateStep[] => [
  createTimeoutStep(term - 1, context),
  ...listDecidingVoteSteps(undefined, term - 1, true, context),
];

/** Returns the step in which a leader's quorum check fails. */
const createQuorumLossStep = (term: number, { rules }: LogLineMatchContext): CandidateStep => ({
  precondition: { term, roles: ["leader"], elapsed: rules.electionTick - 1, hasNoActivePeer: true },
  input: expiringTick,
});

/** Lists the steps that deliver a vote response from a known sender. */
function listVoteResponseSteps(
  from: NodeId,
  isGranted: boolean,
  tally: LogLineToReproduce | undefined,
  term: number,
  isPreVote: boolean,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const voteCounts =
    tally === undefined
      ? {}
      : {
          voteCounts: {
            granted: getNumericLogField(tally, "granted") - (isGranted ? 1 : 0),
            rejected: getNumericLogField(tally, "rejected") - (isGranted ? 0 : 1),
          },
        };
  const type = isPreVote ? "MsgPreVoteResp" : "MsgVoteResp";
  const role: Role = isPreVote ? "preCandidate" : "candidate";
  // A granted pre-vote carries the request's term or, before etcd 3.3, the voter's own term.
  const offsets = isPreVote && isGranted ? [1, 0] : [0];
  return offsets.map((offset) => ({
    precondition: { term, ...voteCounts, roles: [role], responder: from },
    input: createDelivery(context, type, from, term + offset, { reject: !isGranted }),
  }));
}

/** Lists the steps in which a vote response from an unknown sender decides the campaign. */
function listDecidingVoteSteps(
  tally: LogLineToReproduce | undefined,
  term: number,
  isPreVote: boolean,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const { self, rules } = context;
  return rules.members
    .filter((from) => from !== self)
    .flatMap((from) =>
      [true, false].flatMap((isGranted) =>
        listVoteResponseSteps(from, isGranted, tally, term, isPreVote, context),
      ),
    )
    .filter(
      ({ precondition }) =>
        (precondition.voteCounts?.granted ?? 1) >= 1 &&
        (precondition.voteCounts?.rejected ?? 0) >= 0,
    )
    .map(({ precondition, input }) => ({
      precondition: { needsOneMoreVote: true, ...precondition },
      input,
    }));
}

function listTermMismatchSteps(
  line: LogLineToReproduce,
  { voteResponse }: StepEvidence,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const { nodeOf } = context;
  const type = getStringLogField(line, "type") as MessageType;
  const from = nodeOf(getStringLogField(line, "from"));
  const messageTerm = getNumericLogField(line, "messageTerm");
  const precondition = { term: getNumericLogField(line, "term") };
  const isRequest = type === "MsgVote" || type === "MsgPreVote";
  // A granted pre-vote never raises the receiver's term, so a MsgPreVoteResp must be a rejection.
  const requestFields =
    isRequest && voteResponse !== undefined
      ? parseRequestFields(voteResponse)
      : { reject: type === "MsgPreVoteResp" };
  const candidates = [
    { precondition, input: createDelivery(context, type, from, messageTerm, requestFields) },
  ];
  if (type !== "MsgVote") return candidates;
  // A vote request for a leadership transfer bypasses the lease.
  const transfer = { ...requestFields, context: "CampaignTransfer" };
  return [
    ...candidates,
    { precondition, input: createDelivery(context, type, from, messageTerm, transfer) },
  ];
}

const parseRequestFields = (line: LogLineToReproduce): Partial<Message> => ({
  logTerm: getNumericLogField(line, "messageLogTerm") as Term,
  index: getNumericLogField(line, "messageIndex") as LogIndex,
});

/** Lists the steps that deliver a vote or pre-vote request. */
function listVoteRequestSteps(
  line: LogLineToReproduce,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const { nodeOf, rules } = context;
  const type = getStringLogField(line, "type") as MessageType;
  const term = getNumericLogField(line, "term");
  const from = nodeOf(getStringLogField(line, "from"));
  const vote = nodeOf(getStringLogField(line, "vote"));
  const deliverRequest = (messageTerm: number): CandidateStepInput =>
    createDelivery(context, type, from, messageTerm, parseRequestFields(line));
  if (line.kind === "leaseNotExpired") {
    const elapsed = rules.electionTick - getNumericLogField(line, "remaining");
    return [
      { precondition: { term, vote, hasLead: true, elapsed }, input: deliverRequest(term + 1) },
    ];
  }
  if (type === "MsgPreVote") {
    const terms = [term + 1, term, ...(line.kind === "rejectedVote" ? [term - 1] : [])];
    return terms.map((messageTerm) => ({
      precondition: { term, vote },
      input: deliverRequest(messageTerm),
    }));
  }
  const inSameTerm = { precondition: { term, vote }, input: deliverRequest(term) };
  if (vote !== noNode) return [inSameTerm];
  return [
    inSameTerm,
    { precondition: { termBelow: term }, input: deliverRequest(term) },
    // A member that knows the leader rejects the request even if it has not voted.
    { ...inSameTerm, precondition: { term, vote, hasLead: true } },
  ];
}

/** Lists the steps that switch the configuration: a restart, a snapshot or a membership change. */
function listConfigurationSteps(
  line: LogLineToReproduce,
  evidence: StepEvidence,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const { restart, follower, configuration: membership } = evidence;
  if (membership === undefined) return [];
  if (restart !== undefined) return [createRestartStep(restart, evidence, context)];
  const term = follower === undefined ? {} : { term: getNumericLogField(follower, "term") };
  const start: CandidateStep = {
    precondition: { membership, ...term },
    input: createRestartStep(line, evidence, context).input,
  };
  const change: CandidateStep = {
    precondition: { pendingMembership: membership },
    input: { kind: "tick", fires: false, draws: "open" },
  };
  return [
    change,
    createSnapshotStep(line, evidence, context),
    ...(line.beginsProcess ? [start] : []),
  ];
}

/**
 * Returns the step that delivers a snapshot. The term in the log line is the term of the snapshot's
 * last entry.
 */
function createSnapshotStep(
  line: LogLineToReproduce,
  evidence: StepEvidence,
  context: LogLineMatchContext,
): CandidateStep {
  const { configuration, snapshot = line, lead } = evidence;
  const [index, logTerm] = [
    getNumericLogField(snapshot, "index") as LogIndex,
    getNumericLogField(snapshot, "term") as Term,
  ];
  const { self, rules, nodeOf } = context;
  const [peer = noNode] = rules.members.filter((id) => id !== self);
  const sender = lead === undefined ? peer : nodeOf(getStringLogField(lead, "lead"));
  const membership = configuration === undefined ? {} : { membership: configuration };
  return {
    precondition:
      line.kind === "restoringSnapshot" ? { commit: getNumericLogField(line, "commit") } : {},
    input: createDelivery(context, "MsgSnap", sender, 0, { index, logTerm, ...membership }),
  };
}

function createRestartStep(
  line: LogLineToReproduce,
  { configuration }: StepEvidence,
  { rules }: LogLineMatchContext,
): CandidateStep {
  return {
    precondition: {
      term: getNumericLogField(line, "term"),
      end: {
        term: getNumericLogField(line, "lastTerm"),
        index: getNumericLogField(line, "lastIndex"),
      },
      commit: getNumericLogField(line, "commit"),
      ...(configuration === undefined ? {} : { membership: configuration }),
    },
    input: { kind: "restart", advance: countImmediateRestartTicks(rules), draws: "open" },
  };
}

/**
 * Lists the steps that begin with "became follower": a restart, a lost campaign, a failed quorum
 * check, or a message whose receipt is not in the log.
 */
function listBecomeFollowerSteps(
  line: LogLineToReproduce,
  evidence: StepEvidence,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const term = getNumericLogField(line, "term");
  const { restart, lead, voteResponse } = evidence;
  if (restart !== undefined) return [createRestartStep(restart, evidence, context)];
  const { self, rules, nodeOf } = context;
  const leader =
    lead?.kind === "lostLeader"
      ? noNode
      : nodeOf(lead === undefined ? "" : getStringLogField(lead, "lead"));
  const [peer = noNode] = rules.members.filter((id) => id !== self);
  const candidate =
    voteResponse === undefined ? peer : nodeOf(getStringLogField(voteResponse, "from"));
  const requestFields = voteResponse === undefined ? {} : parseRequestFields(voteResponse);
  const heartbeat = createDelivery(
    context,
    "MsgHeartbeat",
    leader === noNode ? peer : leader,
    term,
  );
  const rejection = createDelivery(context, "MsgVoteResp", peer, term, { reject: true });
  const higherTermInputs = [
    heartbeat,
    createDelivery(context, "MsgVote", candidate, term, requestFields),
    rejection,
  ];
  const lostCampaign = {
    term,
    roles: ["candidate"],
    voteCounts: { granted: 1, rejected: 1 },
  } as const;
  return [
    ...(line.beginsProcess
      ? [{ precondition: { term }, input: createRestartStep(line, evidence, context).input }]
      : []),
    { precondition: { term, roles: candidateRoles }, input: heartbeat },
    { precondition: { ...lostCampaign, responder: peer }, input: rejection },
    createQuorumLossStep(term, context),
    ...higherTermInputs.map((input) => ({ precondition: { termBelow: term }, input })),
  ];
}

/**
 * Lists the steps that can change the member's leader. These steps are needed when no preceding
 * line shows the cause of the change.
 */
function listLeaderChangeSteps(
  line: LogLineToReproduce,
  evidence: StepEvidence,
  context: LogLineMatchContext,
): readonly CandidateStep[] {
  const { self, nodeOf } = context;
  const term = getNumericLogField(line, "term");
  const lead = nodeOf(getStringLogField(line, "lead"));
  if (line.kind === "lostLeader") {
    const [peer = noNode] = context.rules.members.filter((id) => id !== self && id !== lead);
    const voteRequest = createDelivery(context, "MsgVote", peer, term);
    const campaigns = [createTimeoutStep(term - 1, context), createTimeoutStep(term, context)];
    return [
      ...campaigns,
      createQuorumLossStep(term, context),
      { precondition: { termBelow: term }, input: voteRequest },
    ];
  }
  if (lead === self) return listDecidingVoteSteps(evidence.tally, term, false, context);
  const input = createDelivery(context, "MsgHeartbeat", lead, term);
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
