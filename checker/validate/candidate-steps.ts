/**
 * Lists the steps that could have printed a log line. A candidate step consists of an input and of
 * what the log reveals about the member's preceding state. The caller runs the model to see whether
 * the step really prints the line.
 */

import type { Membership, Role } from "../../model/raft/node.ts";
import type { Index, NodeId, Term } from "../../model/raft/ids.ts";
import type { Input } from "../../model/raft/inputs.ts";
import type { Message, MessageType } from "../../model/raft/message.ts";
import type { Rules } from "../../model/raft/rules.ts";
import { parseMembership, getNumberField, getStringField } from "./lines.ts";
import type { ExpectedLine } from "./lines.ts";

/** An input to the member whose log is being matched. */
export type StepInput = Extract<Input, { readonly kind: "tick" | "deliver" | "restart" }>;

export interface CandidateStep {
  readonly before: Precondition;
  readonly input: StepInput;
}

/** Constraints on a member's state just before a step. Absent fields are unknown. */
export interface Precondition {
  readonly term?: number | undefined;
  /** An exclusive upper bound on the term. */
  readonly termBelow?: number;
  readonly roles?: readonly Role[];
  readonly vote?: NodeId;
  readonly lead?: NodeId;
  readonly hasLead?: boolean;
  /** The position of the last entry in the Raft log. */
  readonly end?: LogPosition;
  /** The commit index, which is logged at a restart and when a snapshot is restored. */
  readonly commit?: number;
  /** The membership loaded at a restart, or logged during the same step. */
  readonly membership?: Membership;
  /** The membership that results from a change that is yet to be applied. */
  readonly changesTo?: Membership;
  /** True if a membership change is committed but the server has not applied it. */
  readonly holdsChange?: boolean;
  /** The ticks on the election timer. If absent, a follower's lease has expired. */
  readonly elapsed?: number;
  /** The vote responses received so far, excluding that of `responder`. */
  readonly counted?: { readonly granted: number; readonly rejected: number };
  readonly answering?: NodeId;
  readonly isNearlyWon?: boolean;
  /** True for a leader that has heard from no peer since its last quorum check. */
  readonly isAlone?: boolean;
}

export interface LogPosition {
  readonly term: number;
  readonly index: number;
}

/** Identifies the member whose log is being matched, and resolves the IDs in its lines. */
export interface CandidateStepContext {
  readonly self: NodeId;
  readonly rules: Rules;
  /** Maps a hexadecimal ID to a member number. Returns 0 for "0" and for unknown IDs. */
  readonly nodeOf: (id: string) => NodeId;
}

const nobody = 0 as NodeId;
const campaigners: readonly Role[] = ["candidate", "preCandidate"];
export const nonLeaderRoles: readonly Role[] = ["follower", ...campaigners];

/** Lists the steps whose first logged line could be `lines[lineIndex]`. */
export function listCandidateSteps(
  lines: readonly ExpectedLine[],
  at: number,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const line = lines[at];
  if (line === undefined) return [];
  const told = toldBy(stepFrom(lines, at), reader);
  const term = termAt(lines, at);
  const untold = term === undefined && !termless.has(line.kind) ? { term } : {};
  const ways = waysOf(line, term ?? 0, told, reader);
  return ways.map(({ before, input }) => ({
    before: { ...told.before, ...before, ...untold },
    input,
  }));
}

/** Lines about membership and snapshots do not contain the member's term. */
const termless = new Set([
  "switchedConfiguration",
  "restoringSnapshot",
  "restoredSnapshot",
  "tookSnapshot",
]);

/** Returns the member's term at a line, looking ahead if the line does not contain it. */
function termAt(lines: readonly ExpectedLine[], at: number): number | undefined {
  if (termless.has(lines[at]?.kind ?? "")) return undefined;
  const next = lines.slice(at, at + linesOfStepMax);
  const naming = next.find(({ kind, fields }) => "term" in fields && !termless.has(kind));
  if (naming === undefined) return undefined;
  const isLater = naming !== lines[at] && naming.kind === "becameCandidate";
  return getNumberField(naming, "term") - (isLater ? 1 : 0);
}

/** The kinds of line that always begin a step. Other kinds may continue one. */
const beginnings = new Set([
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

const leads = new Set(["electedLeader", "changedLeader", "lostLeader"]);

/** Returns the lines from `lineIndex` on that a single step could have printed. */
function stepFrom(lines: readonly ExpectedLine[], at: number): readonly ExpectedLine[] {
  const rest = lines.slice(at, at + linesOfStepMax);
  const end = rest.findIndex((line, offset) => {
    const isAnswer = line.kind === "receivedVote" && line.fields["from"] !== line.fields["node"];
    const before = rest[offset - 1];
    if (before === undefined) return false;
    if (line.kind === "newRaft" && before.kind === "becameFollower") return false;
    if (line.kind === "switchedConfiguration") return before.kind !== "restoringSnapshot";
    if (before.kind === "switchedConfiguration" && !before.beginsProcess)
      return line.kind !== "restoredSnapshot";
    // node.go logs a change of leader only after the step, so that line comes last.
    return line.beginsProcess || leads.has(before.kind) || isAnswer || beginnings.has(line.kind);
  });
  return end === -1 ? rest : rest.slice(0, end);
}

/** A campaign prints one line per peer, and etcd recommends at most seven members. */
const linesOfStepMax = 16;

interface Told {
  /** What the step's lines reveal about the preceding state. */
  readonly before: Precondition;
  readonly lead: ExpectedLine | undefined;
  /** The member's response to a vote request. */
  readonly answer: ExpectedLine | undefined;
  readonly tally: ExpectedLine | undefined;
  readonly restart: ExpectedLine | undefined;
  readonly follower: ExpectedLine | undefined;
  readonly snapshot: ExpectedLine | undefined;
  readonly configuration: Membership | undefined;
}

function toldBy(step: readonly ExpectedLine[], { nodeOf }: CandidateStepContext): Told {
  const find = (...kinds: readonly string[]): ExpectedLine | undefined =>
    step.find(({ kind }) => kinds.includes(kind));
  const lead = find("electedLeader", "changedLeader", "lostLeader");
  const answer = find("castVote", "rejectedVote", "leaseNotExpired");
  const positioned = answer ?? find("sentVoteRequest");
  const leadField = lead?.kind === "lostLeader" ? "lead" : "from";
  const switched = find("switchedConfiguration");
  return {
    before: {
      ...(lead === undefined ? {} : { lead: nodeOf(getStringField(lead, leadField)) }),
      ...(positioned === undefined
        ? {}
        : {
            end: {
              term: getNumberField(positioned, "logTerm"),
              index: getNumberField(positioned, "index"),
            },
          }),
    },
    lead,
    answer,
    // A later tally belongs to a campaign that this step starts.
    tally: step.slice(0, 2).find(({ kind }) => kind === "tally"),
    restart: find("newRaft"),
    follower: find("becameFollower"),
    snapshot: find("restoringSnapshot", "restoredSnapshot", "tookSnapshot"),
    configuration: switched === undefined ? undefined : parseMembership(switched, nodeOf),
  };
}

function waysOf(
  line: ExpectedLine,
  term: number,
  told: Told,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const { self, nodeOf } = reader;
  const from = nodeOf(getStringField(line, "from"));
  const isPreVote = getStringField(line, "type").startsWith("MsgPreVote");
  if (line.kind === "switchedConfiguration") return configured(line, told, reader);
  if (termless.has(line.kind)) return [restored(line, told, reader)];
  switch (line.kind) {
    case "startingElection":
    case "becamePreCandidate":
      return [campaign(term, reader)];
    case "changeNotApplied":
      return [
        {
          ...campaign(term, reader),
          before: { ...campaign(term, reader).before, holdsChange: true },
        },
      ];
    case "becameCandidate":
      return candidacy(term, reader);
    case "sentVoteRequest":
      return isPreVote ? [campaign(term, reader)] : candidacy(term, reader);
    case "receivedVote":
    case "receivedVoteRejection":
      if (from === self) return isPreVote ? [campaign(term, reader)] : candidacy(term, reader);
      return answered(from, line.kind === "receivedVote", told.tally, term, isPreVote, reader);
    case "tally":
      return [
        ...counts(told.tally, term, isPreVote, reader),
        // From etcd 3.6 on, the candidate's own vote also prints a tally.
        ...(isPreVote ? [campaign(term, reader)] : candidacy(term, reader)),
      ];
    case "becameLeader":
      return counts(told.tally, term, false, reader);
    case "higherTerm":
    case "lowerTerm":
      return ofOtherTerm(line, told, reader);
    case "leaseNotExpired":
    case "castVote":
    case "rejectedVote":
      return requested(line, reader);
    case "quorumNotActive":
      return [alone(term, reader)];
    case "newRaft":
      return [restarted(line, told, reader)];
    case "becameFollower":
      return followed(line, told, reader);
    case "electedLeader":
    case "changedLeader":
    case "lostLeader":
      return ofLead(line, told, reader);
    case "startedElectionForTransfer":
      return [
        {
          before: { term, roles: ["follower"] },
          input: deliver(reader, "MsgTimeoutNow", from, term),
        },
      ];
    default:
      return [];
  }
}

const tick: StepInput = { kind: "tick", fires: true, draws: "open" };

/** Returns the step in which the election timeout expires. */
const campaign = (term: number, { rules }: CandidateStepContext): CandidateStep => ({
  before: { term, roles: nonLeaderRoles, elapsed: rules.electionTick - 1 },
  input: tick,
});

/**
 * Lists the steps that make the member a candidate of `term`: a timeout, or a successful pre-vote.
 */
const candidacy = (term: number, reader: CandidateStepContext): readonly CandidateStep[] => [
  campaign(term - 1, reader),
  ...counts(undefined, term - 1, true, reader),
];

/** Returns the step in which a leader's quorum check fails. */
const alone = (term: number, { rules }: CandidateStepContext): CandidateStep => ({
  before: { term, roles: ["leader"], elapsed: rules.electionTick - 1, isAlone: true },
  input: tick,
});

/** Lists the steps that deliver a vote response from a known sender. */
function answered(
  from: NodeId,
  isGranted: boolean,
  tally: ExpectedLine | undefined,
  term: number,
  isPreVote: boolean,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const counted =
    tally === undefined
      ? {}
      : {
          counted: {
            granted: getNumberField(tally, "granted") - (isGranted ? 1 : 0),
            rejected: getNumberField(tally, "rejected") - (isGranted ? 0 : 1),
          },
        };
  const type = isPreVote ? "MsgPreVoteResp" : "MsgVoteResp";
  const role: Role = isPreVote ? "preCandidate" : "candidate";
  // A granted pre-vote carries the request's term or, before etcd 3.4, the voter's own term.
  const offsets = isPreVote && isGranted ? [1, 0] : [0];
  return offsets.map((offset) => ({
    before: { term, ...counted, roles: [role], answering: from },
    input: deliver(reader, type, from, term + offset, { reject: !isGranted }),
  }));
}

/** Lists the steps in which a vote response from an unknown sender decides the campaign. */
function counts(
  tally: ExpectedLine | undefined,
  term: number,
  isPreVote: boolean,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const { self, rules } = reader;
  return rules.members
    .filter((from) => from !== self)
    .flatMap((from) =>
      [true, false].flatMap((isGranted) =>
        answered(from, isGranted, tally, term, isPreVote, reader),
      ),
    )
    .filter(
      ({ before }) => (before.counted?.granted ?? 1) >= 1 && (before.counted?.rejected ?? 0) >= 0,
    )
    .map(({ before, input }) => ({ before: { isNearlyWon: true, ...before }, input }));
}

function ofOtherTerm(
  line: ExpectedLine,
  { answer }: Told,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const { nodeOf } = reader;
  const type = getStringField(line, "type") as MessageType;
  const from = nodeOf(getStringField(line, "from"));
  const at = getNumberField(line, "messageTerm");
  const before = { term: getNumberField(line, "term") };
  const isRequest = type === "MsgVote" || type === "MsgPreVote";
  // A granted pre-vote never raises the receiver's term, so a MsgPreVoteResp must be a rejection.
  const asked =
    isRequest && answer !== undefined ? request(answer) : { reject: type === "MsgPreVoteResp" };
  const ways = [{ before, input: deliver(reader, type, from, at, asked) }];
  if (type !== "MsgVote") return ways;
  // A vote request for a leadership transfer bypasses the lease.
  const context = "CampaignTransfer";
  return [...ways, { before, input: deliver(reader, type, from, at, { ...asked, context }) }];
}

const request = (line: ExpectedLine): Partial<Message> => ({
  logTerm: getNumberField(line, "messageLogTerm") as Term,
  index: getNumberField(line, "messageIndex") as Index,
});

/** Lists the steps that deliver a vote or pre-vote request. */
function requested(line: ExpectedLine, reader: CandidateStepContext): readonly CandidateStep[] {
  const { nodeOf, rules } = reader;
  const type = getStringField(line, "type") as MessageType;
  const term = getNumberField(line, "term");
  const from = nodeOf(getStringField(line, "from"));
  const vote = nodeOf(getStringField(line, "vote"));
  const ask = (at: number): StepInput => deliver(reader, type, from, at, request(line));
  if (line.kind === "leaseNotExpired") {
    const elapsed = rules.electionTick - getNumberField(line, "remaining");
    return [{ before: { term, vote, hasLead: true, elapsed }, input: ask(term + 1) }];
  }
  if (type === "MsgPreVote") {
    const terms = [term + 1, term, ...(line.kind === "rejectedVote" ? [term - 1] : [])];
    return terms.map((at) => ({ before: { term, vote }, input: ask(at) }));
  }
  const here = { before: { term, vote }, input: ask(term) };
  return vote === nobody ? [here, { before: { termBelow: term }, input: ask(term) }] : [here];
}

/** Lists the steps that switch the configuration: a restart, a snapshot or a membership change. */
function configured(
  line: ExpectedLine,
  told: Told,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const { restart, follower, configuration: membership } = told;
  if (membership === undefined) return [];
  if (restart !== undefined) return [restarted(restart, told, reader)];
  const term = follower === undefined ? {} : { term: getNumberField(follower, "term") };
  const start: CandidateStep = {
    before: { membership, ...term },
    input: restarted(line, told, reader).input,
  };
  const change: CandidateStep = {
    before: { changesTo: membership },
    input: { kind: "tick", fires: false, draws: "open" },
  };
  return [change, restored(line, told, reader), ...(line.beginsProcess ? [start] : [])];
}

/**
 * Returns the step that delivers a snapshot. The logged term is that of the snapshot's last entry.
 */
function restored(line: ExpectedLine, told: Told, reader: CandidateStepContext): CandidateStep {
  const { configuration, snapshot = line, lead } = told;
  const [index, logTerm] = [
    getNumberField(snapshot, "index") as Index,
    getNumberField(snapshot, "term") as Term,
  ];
  const { self, rules, nodeOf } = reader;
  const [peer = nobody] = rules.members.filter((id) => id !== self);
  const sender = lead === undefined ? peer : nodeOf(getStringField(lead, "lead"));
  const membership = configuration === undefined ? {} : { membership: configuration };
  return {
    before: {
      ...(line.kind === "restoringSnapshot" ? { commit: getNumberField(line, "commit") } : {}),
    },
    input: deliver(reader, "MsgSnap", sender, 0, { index, logTerm, ...membership }),
  };
}

function restarted(
  line: ExpectedLine,
  { configuration }: Told,
  { rules }: CandidateStepContext,
): CandidateStep {
  const { electionTick, restartTicks } = rules;
  const advance = restartTicks === "electionTickLess1AtOnce" ? electionTick - 1 : 0;
  return {
    before: {
      term: getNumberField(line, "term"),
      end: { term: getNumberField(line, "lastTerm"), index: getNumberField(line, "lastIndex") },
      commit: getNumberField(line, "commit"),
      ...(configuration === undefined ? {} : { membership: configuration }),
    },
    input: { kind: "restart", advance, draws: "open" },
  };
}

/**
 * Lists the steps that begin with "became follower": a restart, a lost campaign, a failed quorum
 * check, or a message whose receipt is not in the log.
 */
function followed(
  line: ExpectedLine,
  told: Told,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const term = getNumberField(line, "term");
  const { restart, lead, answer } = told;
  if (restart !== undefined) return [restarted(restart, told, reader)];
  const { self, rules, nodeOf } = reader;
  const leader =
    lead?.kind === "lostLeader"
      ? nobody
      : nodeOf(lead === undefined ? "" : getStringField(lead, "lead"));
  const [peer = nobody] = rules.members.filter((id) => id !== self);
  const asker = answer === undefined ? peer : nodeOf(getStringField(answer, "from"));
  const asked = answer === undefined ? {} : request(answer);
  const heard = deliver(reader, "MsgHeartbeat", leader === nobody ? peer : leader, term);
  const refusal = deliver(reader, "MsgVoteResp", peer, term, { reject: true });
  const outbid = [heard, deliver(reader, "MsgVote", asker, term, asked), refusal];
  const lost = { term, roles: ["candidate"], counted: { granted: 1, rejected: 1 } } as const;
  return [
    ...(line.beginsProcess
      ? [{ before: { term }, input: restarted(line, told, reader).input }]
      : []),
    { before: { term, roles: campaigners }, input: heard },
    { before: { ...lost, answering: peer }, input: refusal },
    alone(term, reader),
    ...outbid.map((input) => ({ before: { termBelow: term }, input })),
  ];
}

/** Lists the steps that change the known leader when no preceding line shows the cause. */
function ofLead(
  line: ExpectedLine,
  told: Told,
  reader: CandidateStepContext,
): readonly CandidateStep[] {
  const { self, nodeOf } = reader;
  const term = getNumberField(line, "term");
  const lead = nodeOf(getStringField(line, "lead"));
  if (line.kind === "lostLeader") {
    const [peer = nobody] = reader.rules.members.filter((id) => id !== self && id !== lead);
    const asked = deliver(reader, "MsgVote", peer, term);
    const campaigns = [campaign(term - 1, reader), campaign(term, reader)];
    return [...campaigns, alone(term, reader), { before: { termBelow: term }, input: asked }];
  }
  if (lead === self) return counts(told.tally, term, false, reader);
  const input = deliver(reader, "MsgHeartbeat", lead, term);
  return [
    { before: { term, roles: nonLeaderRoles }, input },
    { before: { termBelow: term }, input },
  ];
}

const deliver = (
  { self }: CandidateStepContext,
  type: MessageType,
  from: NodeId,
  term: number,
  fields: Partial<Message> = {},
): StepInput => ({
  kind: "deliver",
  draws: "open",
  message: {
    type,
    from,
    to: self,
    term: term as Term,
    logTerm: 0 as Term,
    index: 0 as Index,
    commit: 0 as Index,
    reject: false,
    rejectHint: 0 as Index,
    entries: [],
    context: "",
    ...fields,
  },
});
