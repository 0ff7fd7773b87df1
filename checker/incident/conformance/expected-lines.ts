/** Selects the log lines that `validate` checks, and infers the membership from them. */

import type { Membership, NodeState, SingleChange } from "#model/raft/node.ts";
import type { LogIndex, NodeId } from "#model/raft/ids.ts";
import type { EveryField } from "#model/raft/update.ts";
import type { LogHistory, RaftLogLine } from "#traces/logs/history/history.ts";

/** A line of a real log, which the model must reproduce for validation to succeed. */
export interface LogLineToReproduce {
  readonly line: RaftLogLine;
  readonly kind: string;
  /** The parsed fields of the line. Fields that refer to a member hold its hexadecimal ID. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Whether this is the first validated line since the server process started. */
  readonly beginsProcess: boolean;
}

/** A member of the cluster and, if its log was provided, its log lines. */
export interface MemberSeenInLogs {
  /** The member's number, starting at 1. Like etcd, validation orders members by ID. */
  readonly node: NodeId;
  readonly name: string;
  /** The hexadecimal ID, or "" if no line mentions this member. */
  readonly id: string;
  /**
   * The lines to validate, or null if the log was not provided. In that case, the member's behavior
   * is unconstrained.
   */
  readonly lines: readonly LogLineToReproduce[] | null;
  /** The number of Raft lines whose kind is not in `validatedLineKinds`. */
  readonly ignored: number;
}

/** The kinds of log line that a trace must reproduce: those about terms, votes and leaders. */
export const electionLineKinds: ReadonlySet<string> = new Set([
  "becameFollower",
  "becamePreCandidate",
  "becameCandidate",
  "becameLeader",
  "startingElection",
  "startedElectionForTransfer",
  "quorumNotActive",
  "sentVoteRequest",
  "receivedVote",
  "receivedVoteRejection",
  "tally",
  "higherTerm",
  "lowerTerm",
  "leaseNotExpired",
  "castVote",
  "rejectedVote",
  "electedLeader",
  "changedLeader",
  "lostLeader",
]);

/**
 * The kinds of log line that are validated. They cover terms, votes, leaders, restarts, membership
 * and snapshots. The remaining kinds concern replication or leadership transfer, or are debug
 * output.
 */
export const validatedLineKinds: ReadonlySet<string> = new Set([
  ...electionLineKinds,
  "newRaft",
  "switchedConfiguration",
  "restoringSnapshot",
  "restoredSnapshot",
  "tookSnapshot",
  "changeNotApplied",
]);

/** Lists every member that has a log, is mentioned in a log, or is implied by the cluster size. */
export function listMembersSeenInLogs(history: LogHistory): readonly MemberSeenInLogs[] {
  // Skip members whose ID is unknown, because they have no Raft lines to validate.
  const known = [...history.members, ...history.absent].filter(({ id }) =>
    /^[0-9a-f]{1,16}$/.test(id),
  );
  const byId = known.toSorted((a, b) => (a.id.padStart(16, "0") < b.id.padStart(16, "0") ? -1 : 1));
  const size = history.clusterSize ?? 3;
  const unnamedCount = Math.max(0, size - known.length);
  const unnamed = Array.from({ length: unnamedCount }, () => ({
    name: "an unknown member",
    id: "",
  }));
  return [...byId, ...unnamed].map((member, i) => {
    const raft = history.members.find(({ id }) => id === member.id)?.raft;
    const lines = raft
      ?.filter(({ parsed }) => validatedLineKinds.has(parsed.kind))
      .filter(isOwnLine)
      .map((line, j, all) => {
        const { kind, fields } = line.parsed;
        return { line, kind, fields, beginsProcess: all[j - 1]?.process !== line.process };
      });
    return {
      node: (i + 1) as NodeId,
      name: member.name ?? member.id,
      id: member.id,
      lines: lines ?? null,
      ignored: (raft?.length ?? 0) - (lines?.length ?? 0),
    };
  });
}

/**
 * Tests whether a line is certain to be the member's. The line that begins a snapshot's restore names
 * no member, so in a shared file only the lines that complete the restore show whose it is.
 */
const isOwnLine = ({ parsed }: RaftLogLine, i: number, all: readonly RaftLogLine[]): boolean =>
  parsed.kind !== "restoringSnapshot" ||
  all
    .slice(i + 1, i + 4)
    .some((later) => ["restoredSnapshot", "tookSnapshot"].includes(later.parsed.kind));

/**
 * Moves each candidate's own vote and its tally to the end of the step that began the campaign, as
 * in the model. Since etcd 3.6, that vote is counted only once it is persisted, and the member
 * handles other messages in the meantime. The tallies are adjusted to the new order.
 */
export function hoistOwnVotes<Line extends LogLineToReproduce>(lines: readonly Line[]): Line[] {
  const result: Line[] = [];
  const adjust = (line: Line, granted: number, rejected: number): Line => {
    if (line.kind !== "tally") return line;
    granted += getNumericLogField(line, "granted");
    rejected += getNumericLogField(line, "rejected");
    return { ...line, fields: { ...line.fields, granted, rejected } };
  };
  let stepEnd: number | null = null;
  for (const line of lines) {
    const vote = result.at(-1);
    const endsStep =
      line.kind === "sentVoteRequest" || (line.kind === "lostLeader" && stepEnd === result.length);
    if (line.kind.startsWith("became")) stepEnd = null;
    result.push(line);
    if (endsStep) stepEnd = result.length;
    const isOwnVote = vote?.kind === "receivedVote" && vote.fields["from"] === vote.fields["node"];
    if (stepEnd === null || line.kind !== "tally" || !isOwnVote) continue;
    const between = result.splice(stepEnd).slice(0, -2);
    const count = (kind: string): number => between.filter((other) => other.kind === kind).length;
    const tally = adjust(line, -count("receivedVote"), -count("receivedVoteRejection"));
    const { timestamp } = result.at(-1)!.line;
    result.push(
      ...[vote, tally].map((own) => ({ ...own, line: { ...own.line, timestamp } })),
      ...between.map((other) => adjust(other, 1, 0)),
    );
    stepEnd = null;
  }
  return result;
}

/** Returns a numeric field of a line, or 0 if the line has no such field. */
export const getNumericLogField = (
  { fields }: Pick<LogLineToReproduce, "fields">,
  name: string,
): number => {
  const value = fields[name];
  return typeof value === "number" ? value : 0;
};

/** Returns a string field of a line, or "" if the line has no such field. */
export const getStringLogField = (
  { fields }: Pick<LogLineToReproduce, "fields">,
  name: string,
): string => {
  const value = fields[name];
  return typeof value === "string" ? value : "";
};

/*
 * Membership is inferred from configuration lines and from the recipients of vote requests. A
 * membership change is matched as a separate step, because the server applies entries outside
 * Raft's Step (node.go `ApplyConfChange`).
 */

/** Returns the membership in a "switched to configuration" line. */
export function parseMembershipLine(
  { fields }: LogLineToReproduce,
  nodeOf: (id: string) => NodeId,
): Membership {
  const parseNodes = (name: string): readonly NodeId[] =>
    ((fields[name] ?? []) as readonly string[]).map(nodeOf).toSorted((a, b) => a - b);
  return { voters: parseNodes("voters"), learners: parseNodes("learners") };
}

/**
 * Lists the possible memberships at the start of a member's log. One possibility consists of the
 * member and the peers to which it sent vote requests before its first configuration line. The
 * other possibilities are the configurations, from any member's log, in which the member and all of
 * those peers are voters. An `undefined` element means that all members are voters.
 */
export function listPossibleInitialMemberships(
  { node, lines }: MemberSeenInLogs,
  members: readonly MemberSeenInLogs[],
  nodeOf: (id: string) => NodeId,
): readonly (Membership | undefined)[] {
  const ownLines = lines ?? [];
  const first = ownLines.findIndex(isConfiguration);
  const before = ownLines.slice(0, first === -1 ? undefined : first);
  if (before.length === 0) return [undefined];
  const requests = before.filter(({ kind }) => kind === "sentVoteRequest");
  const participants = new Set([
    node,
    ...requests.map((line) => nodeOf(getStringLogField(line, "to"))),
  ]);
  // At startup, members are added one at a time, so use only the last of a run of configuration
  // lines.
  const finalConfigurations = members.flatMap(({ lines: all }) =>
    (all ?? []).filter((line, i) => isConfiguration(line) && !isConfiguration(all?.[i + 1])),
  );
  if (finalConfigurations.length === 0) return [undefined];
  const possible = [
    ...(participants.size === 1
      ? []
      : [{ voters: [...participants].toSorted((a, b) => a - b), learners: [] }]),
    ...finalConfigurations.map((line) => parseMembershipLine(line, nodeOf)),
  ].filter(
    ({ voters }) =>
      voters.length < members.length && [...participants].every((id) => voters.includes(id)),
  );
  const distinct = new Map(possible.map((membership) => [membership.voters.join(), membership]));
  return [undefined, ...distinct.values()];
}

/**
 * Returns the candidate and the recipients of its vote requests, or null if no campaign begins at
 * `lineIndex`.
 */
export function inferVotersFromCampaign(
  lines: readonly LogLineToReproduce[],
  lineIndex: number,
  self: NodeId,
  nodeOf: (id: string) => NodeId,
): readonly NodeId[] | null {
  if (!campaignStartKinds.has(lines[lineIndex]?.kind ?? "")) return null;
  const participants = new Set([self]);
  for (const line of lines.slice(lineIndex + 1)) {
    const isOwnVote =
      line.kind === "receivedVote" && nodeOf(getStringLogField(line, "from")) === self;
    if (line.kind === "sentVoteRequest") participants.add(nodeOf(getStringLogField(line, "to")));
    else if (participants.size > 1 || !(isOwnVote || campaignStartKinds.has(line.kind))) break;
  }
  return [...participants].toSorted((a, b) => a - b);
}

const campaignStartKinds = new Set(["startingElection", "becamePreCandidate", "becameCandidate"]);

const isConfiguration = (line: LogLineToReproduce | undefined): boolean =>
  line?.kind === "switchedConfiguration";

/** Sets a node's membership and marks all committed entries as applied. */
export function withMembership(node: NodeState, membership: Membership | undefined): NodeState {
  if (membership === undefined) return node;
  const { base, runs } = node.log;
  const runsWithoutChanges = runs.map(({ term, last }) => ({ term, last }));
  return {
    ...node,
    applied: node.commit,
    log: { base: { ...base, membership }, runs: runsWithoutChanges },
  };
}

/**
 * Returns a copy of `node` whose Raft log ends in a committed but unapplied membership change.
 * Applying that change yields the membership `to`. `isKnown` is false if reaching `to` takes more
 * than one change, which means that the lines for the earlier changes are missing from the server's
 * log.
 */
export function withPendingConfChange(
  node: NodeState,
  to: Membership,
): { node: NodeState; isKnown: boolean } {
  const from = node.log.base.membership;
  const singleChange = from === undefined ? null : findSingleChange(from, to);
  const change = singleChange ?? { kind: "addVoter", member: to.voters[0] ?? node.id };
  const { term, last } = node.log.runs.at(-1) ?? node.log.base;
  const changeIndex = Math.max(last, 1);
  const [applied, commit] = [(changeIndex - 1) as LogIndex, changeIndex as LogIndex];
  const membership = singleChange === null || from === undefined ? to : from;
  const log = { base: { term, last: applied, membership }, runs: [{ term, last: commit, change }] };
  return {
    node: { ...node, applied, commit, log },
    isKnown: from === undefined || singleChange !== null,
  };
}

/**
 * Returns the single-member change between two memberships, or null if they differ in several
 * members. For equal memberships, it returns a no-op change that adds an existing voter.
 */
function findSingleChange(from: Membership, to: Membership): SingleChange | null {
  const changeKindFor = (
    { voters, learners }: EveryField<Membership, "voters" | "learners" | "outgoing">,
    id: NodeId,
  ): SingleChange["kind"] => {
    if (voters.includes(id)) return "addVoter";
    return learners.includes(id) ? "addLearner" : "remove";
  };
  const all = [...from.voters, ...from.learners, ...to.voters, ...to.learners];
  const changed = [...new Set(all)].filter(
    (id) => changeKindFor(from, id) !== changeKindFor(to, id),
  );
  const [member = to.voters[0]] = changed;
  if (changed.length > 1 || member === undefined) return null;
  return { kind: changeKindFor(to, member), member };
}
