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
 * Returns the lines whose writer may have forgotten them. What they say about its peers still holds.
 *
 * @param mayLackLines - Whether to allow that a log lacks its end or a whole process, if a peer hears from the
 *   member at such a time, or that it lacks a start. That is a guess, so it may raise a doubt, but not hide a conflict.
 */
export function findUnpersistedLines(history: LogHistory, mayLackLines: boolean): Set<RaftLogLine> {
  const edges = new Map(findSendReceiveEdges(history).map((edge) => [edge.received, edge.sent]));

  const unpersisted = history.members.flatMap((member) => {
    const receipts = listReceiptsFrom(member, history);
    const byTerm = Map.groupBy(member.raft, readNewTerm);
    const witnesses = receipts.filter(showsTermOfSender).filter(({ line }) => {
      // A voter gets each request once, so no later process can have answered the same one.
      const isResponse = provesPersistence(line) && edges.has(line);
      return !mayLackLines || isResponse || !isBetween(line, member.raft.at(-1));
    });
    const witnessed = new Set(
      witnesses.flatMap(({ line, type, term }) => {
        // A vote shows that its sender has entered the term, but not that it has campaigned in it.
        const entries = byTerm
          .get(term)
          ?.filter(({ parsed }) => type !== "MsgVoteResp" || parsed.kind === "becameFollower");
        const senders = edges.get(line) ?? entries ?? [];
        const byProcess = uniqBy(senders, ({ process }) => process);
        // If two processes can have sent a message, only clocks tell which. They may differ, so they prove nothing.
        if (mayLackLines) return byProcess.length === 1 ? byProcess : [];
        return byProcess.findLast((sent) => isBetween(line, sent)) ?? byProcess[0] ?? [];
      }),
    );
    const isUnproven = (line: RaftLogLine) => !witnessed.has(line) && !provesPersistence(line);

    const stretches = splitAtRestarts(member, history, mayLackLines);
    return stretches.flatMap((lines, i) => {
      const next = stretches[i + 1]?.[0];
      const unproven = takeRightWhile(lines, isUnproven);
      // A restart that the log does not show may have undone all of these.
      if (next?.process === lines[0]!.process) return unproven;
      if (mayLackLines && receipts.some(({ line }) => isBetween(line, lines.at(-1), next)))
        return unproven;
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
 * Divides a member's lines into stretches, each of which one process has written.
 *
 * @param mayLackLines - Whether to allow for a restart that the log does not show. `--tail` can hide one between
 *   two files, or at any pause if those were joined, which without times is anywhere, and `grep` between any two lines. A term that falls is a
 *   sign of one.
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

/** A disk must hang, and someone must notice that and restart the member, before a step is lost. */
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

/** A start shows what is on disk, and a peer's answer to a campaign shows that the request was sent. */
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
