/** Selects the log lines that a trace must print, and compares the model's events with them. */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "#traces/logs/history/history.ts";
import type { RaftEvent } from "#model/raft/events.ts";

/** The fields that several kinds of line have. Members are given by their hexadecimal IDs. */
type CommonFields = Record<"node" | "from" | "to" | "lead" | "vote" | "type", string> &
  Record<"term" | "messageTerm", number>;

/** A line of a real log, which the model must reproduce. */
export type LogLineToReproduce = ParsedRaftLine & {
  readonly line: RaftLogLine;
  readonly fields: Partial<CommonFields>;
  /** Whether this is the first such line since the server process started. */
  readonly beginsProcess: boolean;
  /** The time of a server line just before it. In the text logs of 3.4, only those have fractions of a second. */
  readonly notBeforeMs?: number | undefined;
};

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

/** Returns a member's election and restart lines. */
export function selectLinesToReproduce({ id, raft, server }: MemberHistory): LogLineToReproduce[] {
  const serverTimes = new Map(server.map(({ order, timestamp }) => [order, timestamp?.ms]));
  const lines = raft
    .filter(({ parsed }) => electionLineKinds.has(parsed.kind) || parsed.kind === "newRaft")
    .map((line, i, all) => ({
      line,
      ...line.parsed,
      beginsProcess: all[i - 1]?.process !== line.process,
      notBeforeMs: serverTimes.get(line.order - 1),
    })) as LogLineToReproduce[];
  // Since etcd 3.6, a member acknowledges its own writes late. The model does so at once.
  return lines.filter(({ kind, fields }) => kind !== "lowerTerm" || fields.from !== id);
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
    granted += line.fields.granted;
    rejected += line.fields.rejected;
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
    const isOwnVote = vote?.kind === "receivedVote" && vote.fields.from === vote.fields.node;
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

const memberIdFields = new Set(["node", "from", "to", "lead", "vote"]);

/** Tests whether an event of the model prints exactly this election line. */
export const eventMatchesLogLine = (
  event: RaftEvent,
  { kind, fields }: LogLineToReproduce,
  members: readonly { readonly id: string }[],
): boolean =>
  event.kind === kind &&
  Object.entries(fields).every(([name, logged]) => {
    const value: unknown = event[name as keyof RaftEvent];
    return logged === (memberIdFields.has(name) ? (members[Number(value) - 1]?.id ?? "0") : value);
  });
