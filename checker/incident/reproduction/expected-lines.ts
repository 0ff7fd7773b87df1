/** Selects the log lines that a trace must print, and compares the model's events with them. */

import type { NodeId } from "#model/raft/ids.ts";
import type { LogHistory, RaftLogLine } from "#traces/logs/history/history.ts";
import type { RaftEvent } from "#model/raft/events.ts";

/** A line of a real log, which the model must reproduce. */
export interface LogLineToReproduce {
  readonly line: RaftLogLine;
  readonly kind: string;
  /** The parsed fields of the line. Fields that refer to a member hold its hexadecimal ID. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Whether this is the first such line since the server process started. */
  readonly beginsProcess: boolean;
  /** The time of a server line just before it. In the text logs of 3.4, only those have fractions of a second. */
  readonly notBeforeMs?: number | undefined;
}

/** A member of the cluster and, if its log was provided, its log lines. */
export interface MemberSeenInLogs {
  /** The member's number, starting at 1. */
  readonly node: NodeId;
  readonly name: string;
  /** The hexadecimal ID, or "" if no line mentions this member. */
  readonly id: string;
  /**
   * The lines to reproduce, or null if the log was not provided. In that case, the member's behavior
   * is unconstrained.
   */
  readonly lines: readonly LogLineToReproduce[] | null;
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

/** Lists every member that has a log, is mentioned in a log, or is implied by the cluster size. */
export function listMembersSeenInLogs(history: LogHistory): readonly MemberSeenInLogs[] {
  // Skip members whose ID is unknown, because they have no Raft lines to reproduce.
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
    const { raft, server = [] } = history.members.find(({ id }) => id === member.id) ?? {};
    const serverTimes = new Map(server.map(({ order, timestamp }) => [order, timestamp?.ms]));
    const lines = raft
      ?.filter(({ parsed }) => electionLineKinds.has(parsed.kind) || parsed.kind === "newRaft")
      .map((line, j, all) => {
        const { kind, fields } = line.parsed;
        return {
          line,
          kind,
          fields,
          beginsProcess: all[j - 1]?.process !== line.process,
          notBeforeMs: serverTimes.get(line.order - 1),
        };
      });
    return {
      node: (i + 1) as NodeId,
      name: member.name ?? member.id,
      id: member.id,
      lines: lines ?? null,
    };
  });
}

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

const memberIdFields = new Set(["node", "from", "to", "lead", "vote"]);

/** Tests whether an event of the model prints exactly this election line. */
export const eventMatchesLogLine = (
  event: RaftEvent,
  { kind, fields }: LogLineToReproduce,
  members: readonly MemberSeenInLogs[],
): boolean =>
  event.kind === kind &&
  Object.entries(fields).every(([name, logged]) => {
    const value: unknown = event[name as keyof RaftEvent];
    return logged === (memberIdFields.has(name) ? (members[Number(value) - 1]?.id ?? "0") : value);
  });
