/**
 * Selects the log lines that a trace must print, and compares the model's events with them. A trace
 * reproduces the lines about terms, votes and leaders, such as "a1 became candidate at term 8". It
 * ignores the lines about replication, because those depend on client writes that etcd does not log.
 */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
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
 * Moves each candidate's own vote to the end of the step that began its campaign, as in the model. Since
 * etcd 3.6, that vote is counted only once it is persisted, and other responses may arrive before:
 *
 *     as logged                                   as the model prints it
 *     a1 […] sent MsgVote request to b2           a1 […] sent MsgVote request to b2
 *     a1 received MsgVoteResp from b2             a1 received MsgVoteResp from a1
 *     a1 has received 1 MsgVoteResp votes         a1 has received 1 MsgVoteResp votes
 *     a1 received MsgVoteResp from a1             a1 received MsgVoteResp from b2
 *     a1 has received 2 MsgVoteResp votes         a1 has received 2 MsgVoteResp votes
 */
export function hoistOwnVotes<Line extends LogLineToReproduce>(lines: readonly Line[]): Line[] {
  const result = [...lines];
  for (const [index, line] of lines.entries()) {
    const tally = lines[index + 1];
    const isOwnVote = line.kind === "receivedVote" && line.fields.from === line.fields.node;
    if (!isOwnVote || tally?.kind !== "tally") continue;
    const target = findEndOfCampaignStep(lines, index);
    if (target === null) continue;

    const overtaken = lines.slice(target, index);
    const count = (kind: Line["kind"]) => overtaken.filter((other) => other.kind === kind).length;
    const ownTally = addToTally(tally, -count("receivedVote"), -count("receivedVoteRejection"));
    const { timestamp } = lines[target - 1]!.line;
    const hoisted = [line, ownTally].map((own) => ({ ...own, line: { ...own.line, timestamp } }));
    const reordered = [...hoisted, ...overtaken.map((other) => addToTally(other, 1, 0))];
    result.splice(target, reordered.length, ...reordered);
  }
  return result;
}

/**
 * Returns the index after the step in which a candidate sent its requests, or null if the lines before its
 * own vote do not show that step. The step ends with the last request, or with "lost leader" after it.
 */
function findEndOfCampaignStep(
  lines: readonly LogLineToReproduce[],
  ownVote: number,
): number | null {
  for (let index = ownVote - 1; index >= 0; index -= 1) {
    const { kind, fields } = lines[index]!;
    if (kind === "sentVoteRequest")
      return index + (lines[index + 1]?.kind === "lostLeader" ? 2 : 1);

    const isEarlierOwnVote = kind === "receivedVote" && fields.from === fields.node;
    if (kind.startsWith("became") || isEarlierOwnVote) return null;
  }
  return null;
}

/** Changes the counts of a tally. Any other line is returned as it is. */
function addToTally<Line extends LogLineToReproduce>(
  line: Line,
  granted: number,
  rejected: number,
): Line {
  if (line.kind !== "tally") return line;
  const counts = {
    granted: line.fields.granted + granted,
    rejected: line.fields.rejected + rejected,
  };
  return { ...line, fields: { ...line.fields, ...counts } };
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
    return (
      logged === (memberIdFields.has(name) ? (members[Number(value) - 1]?.id ?? noMemberId) : value)
    );
  });
