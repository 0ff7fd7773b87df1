/**
 * Finds the steps that a restart may have undone. They can look like a violation, but are none:
 *
 *     a became follower at term 3
 *     (its disk hangs, and it is killed)
 *     newRaft a [term: 2, …]
 *
 * etcd logs a step at once, and goes on stepping while it waits for its disk. But it sends a term or a vote
 * only after it has persisted them (etcdserver/raft.go, `start`). So a step is known to be on disk only if a
 * peer has *witnessed* it or a later step of the same process, or if a start has read it back.
 */

import { dropWhile, takeRightWhile, uniqBy } from "es-toolkit";

import type {
  LogHistory,
  MemberHistory,
  RaftLogLine,
} from "#checker/analysis/logs/history/history.ts";
import {
  findSendReceiveEdges,
  readReceipt,
  type Receipt,
} from "#checker/analysis/logs/history/message-edges.ts";
import { listFilteredMembers } from "#checker/analysis/logs/history/missing-lines.ts";
import { findTermDecreases, readCurrentTerm, readNewTerm } from "./member-log.ts";

/**
 * Returns the lines whose steps their writer may have lost in a restart. What they say about its peers
 * still holds.
 *
 * @param mayLackLines - Whether to assume that a log may lack its end, a start or a whole process,
 * wherever the other lines leave room for that. This is a guess, so the caller may use it to make a
 * conflict undecided, but never to hide one.
 */
export function findUnpersistedLines(history: LogHistory, mayLackLines: boolean): Set<RaftLogLine> {
  const edges = new Map(findSendReceiveEdges(history).map((edge) => [edge.received, edge.sent]));

  const unpersisted = history.members.flatMap((member) => {
    const receipts = listReceiptsFrom(member, history);
    const witnessed = findWitnessedLines(member, receipts, edges, mayLackLines);
    const isUnproven = (line: RaftLogLine) => !witnessed.has(line) && !provesPersistence(line);

    const stretches = splitAtRestarts(member, history, mayLackLines);
    return stretches.flatMap((lines, i) => {
      // The disk is written in order, so only the steps after the last proven one can be lost.
      const unproven = takeRightWhile(lines, isUnproven);
      const next = stretches[i + 1]?.[0];

      // A restart that the log does not show may have undone all of them.
      const isSplitByGuess = next?.process === lines[0]!.process;
      const mayHaveRunUnlogged =
        mayLackLines && receipts.some(({ line }) => isBetween(line, lines.at(-1), next));
      if (isSplitByGuess || mayHaveRunUnlogged) return unproven;
      if (next === undefined) return [];

      // If the next start is not in the logs, it may have restored any term.
      const start = member.processes[next.process]!.begins ? stretches[i + 1]! : [];
      const restoredTerm = start.map(readNewTerm).find((term) => term !== null);
      return dropWhile(unproven, (line) => !goesBeyond(restoredTerm ?? 0, line));
    });
  });
  return new Set(unpersisted);
}

/**
 * Returns a member's lines whose step must have reached its disk, because a peer received a message from it.
 *
 * @param receipts - The peers' lines about messages from this member.
 * @param sentLinesByReceipt - For such a line, the member's lines that may have sent the message.
 */
function findWitnessedLines(
  member: MemberHistory,
  receipts: readonly (Receipt & { line: RaftLogLine })[],
  sentLinesByReceipt: ReadonlyMap<RaftLogLine, readonly RaftLogLine[]>,
  mayLackLines: boolean,
): Set<RaftLogLine> {
  const linesByNewTerm = Map.groupBy(member.raft, readNewTerm);
  const witnessed = new Set<RaftLogLine>();

  for (const { line, type, term } of receipts.filter(showsTermOfSender)) {
    // A message that arrived after the member's log ends may be from a later process. A vote cannot,
    // because a voter gets each request only once.
    const isLoggedVote = provesPersistence(line) && sentLinesByReceipt.has(line);
    if (mayLackLines && !isLoggedVote && isBetween(line, member.raft.at(-1))) continue;

    // A vote shows that its sender has entered the term, but not that it has campaigned in it.
    const enteringTerm = linesByNewTerm
      .get(term)
      ?.filter(({ parsed }) => type !== "MsgVoteResp" || parsed.kind === "becameFollower");
    const senders = uniqBy(
      sentLinesByReceipt.get(line) ?? enteringTerm ?? [],
      ({ process }) => process,
    );

    // If two processes can have sent the message, only the clocks tell which, and they may differ.
    if (mayLackLines && senders.length > 1) continue;
    const sender = senders.findLast((sent) => isBetween(line, sent)) ?? senders[0];
    if (sender !== undefined) witnessed.add(sender);
  }
  return witnessed;
}

/**
 * Splits a member's lines at its restarts.
 *
 * @param mayLackLines - Whether to split also where the log may hide a restart: between two files, at a
 * silence of a second or more, where the term decreases, and anywhere in a log whose start-up lines
 * were filtered out.
 */
export function splitAtRestarts(
  member: MemberHistory,
  { members }: LogHistory,
  mayLackLines: boolean,
): RaftLogLine[][] {
  const { raft } = member;
  const afterFalls = new Set(findTermDecreases(raft).map(({ second }) => second));
  const mayLackStarts =
    raft.every(({ parsed }) => parsed.kind !== "newRaft") &&
    listFilteredMembers(members).includes(member);
  const mayHideRestart = (previous: RaftLogLine, line: RaftLogLine) =>
    mayLackStarts ||
    afterFalls.has(line) ||
    line.location.file !== previous.location.file ||
    (member.processes[line.process]!.pid === null && leaveTimeForRestart(previous, line));

  const stretches: RaftLogLine[][] = [];
  for (const [i, line] of raft.entries()) {
    const previous = raft[i - 1];
    const isFirst =
      previous?.process !== line.process || (mayLackLines && mayHideRestart(previous, line));
    if (isFirst) stretches.push([]);
    stretches.at(-1)!.push(line);
  }
  return stretches;
}

/**
 * The least time in which a step can be lost: a disk must stall, and someone must notice that and
 * restart the member.
 */
const minLossMs = 1000;

const leaveTimeForRestart = (
  { timestamp: before }: RaftLogLine,
  { timestamp: after }: RaftLogLine,
): boolean => before === null || after === null || after.ms - before.ms >= minLossMs;

const listReceiptsFrom = (sender: MemberHistory, { members }: LogHistory) =>
  members
    .flatMap((peer) => (peer === sender ? [] : peer.raft))
    .flatMap((line) => {
      const receipt = readReceipt(line.parsed);
      return receipt?.from === sender.id ? { line, ...receipt } : [];
    });

/**
 * Tests whether a received message carries its sender's own term. A pre-vote and its grant carry the term
 * that the candidate would have. A rejection has the voter's own, and only it is logged as a "higher term".
 */
function showsTermOfSender({ line, type, term }: Receipt & { line: RaftLogLine }): boolean {
  if (term === null || type === "MsgPreVote") return false;
  return type !== "MsgPreVoteResp" || line.parsed.kind === "higherTerm";
}

/** A start shows what is on disk, and a peer's response to a campaign shows that the request was sent. */
function provesPersistence({ parsed: { kind, fields } }: RaftLogLine): boolean {
  if (kind !== "receivedVote" && kind !== "receivedVoteRejection") return kind === "newRaft";
  return fields.type === "MsgVoteResp" && fields.from !== fields.node;
}

/** Tests whether a step can be missing from a disk that holds `term`. A start does not log its vote. */
function goesBeyond(term: number, line: RaftLogLine): boolean {
  const { kind, fields } = line.parsed;
  if (kind === "higherTerm") return fields.messageTerm > term;
  if (kind === "castVote" || kind === "rejectedVote" || kind === "leaseNotExpired")
    return fields.term >= term;
  return (readCurrentTerm(line) ?? 0) > term;
}

/** Tests whether a line can be later than `last`, and earlier than `next` if there is one. */
function isBetween({ timestamp }: RaftLogLine, last?: RaftLogLine, next?: RaftLogLine): boolean {
  const { ms, resolutionMs } = timestamp ?? { ms: 0, resolutionMs: 0 };
  const canBeLater = ms + resolutionMs > (last?.timestamp?.ms ?? Infinity);
  return canBeLater && ms <= (next?.timestamp?.ms ?? Infinity);
}
