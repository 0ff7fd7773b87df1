/**
 * What can print a line: for each kind, the member's state just before, as far as the line and the rest of
 * its step show it, and its input. The model then decides whether the member prints it.
 */

import type { Membership, Role } from "../../model/raft/node.ts";
import type { Index, NodeId, Term } from "../../model/raft/ids.ts";
import type { Input } from "../../model/raft/inputs.ts";
import type { Message, MessageType } from "../../model/raft/message.ts";
import type { Rules } from "../../model/raft/rules.ts";
import { parseMembership, getNumberField, getStringField } from "./lines.ts";
import type { ExpectedLine } from "./lines.ts";

/** An input of the member whose lines are followed. */
export type StepInput = Extract<Input, { readonly kind: "tick" | "deliver" | "restart" }>;

export interface CandidateStep {
  readonly before: Precondition;
  readonly input: StepInput;
}

/** A member just before a step. Absent fields are unknown. */
export interface Precondition {
  readonly term?: number | undefined;
  /** The term was lower than this. */
  readonly termBelow?: number;
  readonly roles?: readonly Role[];
  readonly vote?: NodeId;
  readonly lead?: NodeId;
  readonly hasLead?: boolean;
  /** The end of its log. */
  readonly end?: LogPosition;
  /** The log that a restart or a snapshot finds. */
  readonly commit?: number;
  /** The membership that a restart finds, or that a line of the same step shows. */
  readonly membership?: Membership;
  /** The membership after a change that is still to be applied. */
  readonly changesTo?: Membership;
  /** A change is committed, and its server does not apply it yet. */
  readonly holdsChange?: boolean;
  /** Ticks since it heard from its leader; absent: its lease has run out. */
  readonly elapsed?: number;
  /** The answers to its campaign so far, except the one of `answering`. */
  readonly counted?: { readonly granted: number; readonly rejected: number };
  readonly answering?: NodeId;
  /** One more vote wins. */
  readonly isNearlyWon?: boolean;
  /** For a leader: it has heard from nobody since its last check. */
  readonly isAlone?: boolean;
}

export interface LogPosition {
  readonly term: number;
  readonly index: number;
}

/** The member whose lines these are, and the members that they name. */
export interface CandidateStepContext {
  readonly self: NodeId;
  readonly rules: Rules;
  /** 0 for "0" and for an id that belongs to no member. */
  readonly nodeOf: (id: string) => NodeId;
}

const nobody = 0 as NodeId;
const campaigners: readonly Role[] = ["candidate", "preCandidate"];
export const nonLeaderRoles: readonly Role[] = ["follower", ...campaigners];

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

/** Lines about members and snapshots do not have the member's term. */
const termless = new Set([
  "switchedConfiguration",
  "restoringSnapshot",
  "restoredSnapshot",
  "tookSnapshot",
]);

/** The term at a line; if the line has none, that of the next line with one. */
function termAt(lines: readonly ExpectedLine[], at: number): number | undefined {
  if (termless.has(lines[at]?.kind ?? "")) return undefined;
  const next = lines.slice(at, at + linesOfStepMax);
  const naming = next.find(({ kind, fields }) => "term" in fields && !termless.has(kind));
  if (naming === undefined) return undefined;
  const isLater = naming !== lines[at] && naming.kind === "becameCandidate";
  return getNumberField(naming, "term") - (isLater ? 1 : 0);
}

/** Lines that can begin a step; others may continue one. */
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

/** The lines that one step can have printed, starting here. */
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
    // node.go compares the lead only after the step.
    return line.beginsProcess || leads.has(before.kind) || isAnswer || beginnings.has(line.kind);
  });
  return end === -1 ? rest : rest.slice(0, end);
}

/** A campaign prints a line for each peer; etcd advises at most seven members. */
const linesOfStepMax = 16;

interface Told {
  /** What the lines of the step show of the state before it. */
  readonly before: Precondition;
  readonly lead: ExpectedLine | undefined;
  /** Its answer to a vote request. */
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
    // Later ones belong to a campaign that begins with this step.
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
        // From 3.6 on it counts its own vote in this way too.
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

/** Its election timeout expires. */
const campaign = (term: number, { rules }: CandidateStepContext): CandidateStep => ({
  before: { term, roles: nonLeaderRoles, elapsed: rules.electionTick - 1 },
  input: tick,
});

/** It enters this term as a candidate: its timeout has expired, or it has won the pre-vote. */
const candidacy = (term: number, reader: CandidateStepContext): readonly CandidateStep[] => [
  campaign(term - 1, reader),
  ...counts(undefined, term - 1, true, reader),
];

/** A leader's check finds no quorum. */
const alone = (term: number, { rules }: CandidateStepContext): CandidateStep => ({
  before: { term, roles: ["leader"], elapsed: rules.electionTick - 1, isAlone: true },
  input: tick,
});

/** It gets an answer to its campaign from a member that the line names. */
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
  // A pre-vote is granted with the request's term, or before 3.4 with the voter's own.
  const offsets = isPreVote && isGranted ? [1, 0] : [0];
  return offsets.map((offset) => ({
    before: { term, ...counted, roles: [role], answering: from },
    input: deliver(reader, type, from, term + offset, { reject: !isGranted }),
  }));
}

/** An answer without a line decides the campaign. */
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
  // A granted pre-vote does not show a higher term.
  const asked =
    isRequest && answer !== undefined ? request(answer) : { reject: type === "MsgPreVoteResp" };
  const ways = [{ before, input: deliver(reader, type, from, at, asked) }];
  if (type !== "MsgVote") return ways;
  // A leader transfer is accepted even during a lease.
  const context = "CampaignTransfer";
  return [...ways, { before, input: deliver(reader, type, from, at, { ...asked, context }) }];
}

const request = (line: ExpectedLine): Partial<Message> => ({
  logTerm: getNumberField(line, "messageLogTerm") as Term,
  index: getNumberField(line, "messageIndex") as Index,
});

/** It gets a request for a vote or a pre-vote. */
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

/** It starts with a configuration, gets one with a snapshot, or applies a change. */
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

/** Its leader sends a snapshot; the term in the line is that of the snapshot's last entry. */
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

/** It becomes a follower again: after a restart, a lost campaign, or a message without a line. */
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

/** The lead has changed, and no line before shows why. */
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
