/**
 * Reads facts from log lines. Each comes from the few lines of one step:
 *
 *     a1 [term: 7] received a MsgAppResp message with higher term from b2 [term: 8]
 *     a1 became follower at term 8                                    a was "deposed" by b
 *     raft.node: a1 lost leader a1 at term 8
 *
 * No role or term is carried from one step to the next, so a lost line loses a fact, but invents none.
 */

import { range, takeWhile } from "es-toolkit";

import { isLeaderMessageType } from "#traces/format/election-events.ts";
import { isCandidateLogStale, type ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { HistoryEvent } from "#checker/analysis/logs/history/causal-order.ts";
import type {
  LogLine,
  MemberHistory,
  ServerLogEvent,
} from "#checker/analysis/logs/history/history.ts";
import { noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { mayMistakeLeader, namesResponder } from "#checker/analysis/logs/history/versions.ts";
import {
  isKind,
  type CampaignReason,
  type Fact,
  type FactDetails,
  type FactOf,
  type RefusalReason,
} from "./facts.ts";

type NameOf = (id: string) => string;

/** @param lines - The lines of all members, in causal order. The facts keep that order. */
export function readFacts(
  members: readonly MemberHistory[],
  lines: readonly HistoryEvent[],
  nameOf: NameOf,
): Fact[] {
  const indexes = new Map(members.flatMap(({ raft }) => raft.map((line, i) => [line, i] as const)));
  const byProcess = Map.groupBy(lines, ({ member, line }) => `${member.id} ${line.process}`);

  const facts = [...byProcess.values()].flatMap((ownLines) => {
    const own = ownLines.flatMap((source) => {
      const { member, line } = source;
      const details =
        line.source === "server"
          ? readServerEvent(line.event, nameOf)
          : readRaftLine(member, indexes.get(line)!, nameOf);
      if (details === null) return [];
      const proof =
        line.source === "raft" ? findProof(details, member, indexes.get(line)!) : undefined;
      return createFact(details, source, proof);
    });
    return markExit(trackConnections(own), ownLines.at(-1)!);
  });
  return facts.sort((a, b) => a.source.position - b.source.position);
}

function createFact(details: FactDetails, source: HistoryEvent, proof: LogLine | undefined): Fact {
  return { ...details, member: source.member.name, source, proof, timeMs: source.timeMs };
}

/** Returns the line that gives the reason for a change of role, if the fact includes that reason. */
function findProof(
  details: FactDetails,
  { raft }: MemberHistory,
  index: number,
): LogLine | undefined {
  switch (details.kind) {
    case "lostQuorum":
    case "deposed":
    case "enteredTerm":
      return raft[index - 1];
    case "started":
      return raft[index + 1]?.parsed.kind === "newRaft" ? raft[index + 1] : undefined;
    case "campaign":
      if (details.by !== "transfer") return undefined;
      return [raft[index - 1], raft[index - 2]].find(
        (line) => line?.parsed.kind === "startedElectionForTransfer",
      );
    default:
      return undefined;
  }
}

/**
 * etcd's prober reports its latest result, which can predate a reconnection. A probe is made every five
 * seconds and takes as long to time out, so a failure that is reported later than this is news. In etcd
 * 3.6, it can be the only sign of a partition.
 */
const maxProbeAgeMs = 15_000;

/** A prober that keeps failing says so every five seconds. This allows for one missed report. */
const maxProbeGapMs = 11_000;

/** Drops the failed probes that closely follow a connection, unless they go on until one is news. */
function dropOutdatedProbes(ofProcess: readonly Fact[]): Fact[] {
  const links = new Map<
    string,
    { readonly connectedMs: number; unconfirmed: FactOf<"disconnected">[] }
  >();
  const outdated = new Set<Fact>();
  const confirmed = new Set<Fact>();
  for (const fact of ofProcess) {
    if (fact.kind === "connected")
      links.set(fact.peer, { connectedMs: fact.timeMs, unconfirmed: [] });
    if (fact.kind !== "disconnected") continue;
    const link = links.get(fact.peer);
    if (link === undefined) continue;

    const previousMs = link.unconfirmed.at(-1)?.timeMs ?? fact.timeMs;
    if (fact.timeMs - previousMs > maxProbeGapMs) link.unconfirmed = [];
    if (fact.isProbe && fact.timeMs - link.connectedMs < maxProbeAgeMs) {
      link.unconfirmed.push(fact);
      outdated.add(fact);
      continue;
    }
    if (fact.isProbe) for (const probe of link.unconfirmed) confirmed.add(probe);
    links.delete(fact.peer);
  }
  return ofProcess.flatMap((fact) => {
    // Its error may still be that of the time before the connection.
    if (confirmed.has(fact)) return { ...fact, isClosedByPeer: false, error: undefined };
    return outdated.has(fact) ? [] : fact;
  });
}

/**
 * Sets `wasOutOfContact` on each connection failure, so that the report can tell "lost contact with b"
 * from "could not reach b".
 */
function trackConnections(ofProcess: readonly Fact[]): Fact[] {
  const showsStart = ofProcess.some(({ kind }) => kind === "started");
  const latestByPeer = new Map<string, Fact>();
  const kept: Fact[] = [];
  for (const fact of dropOutdatedProbes(ofProcess)) {
    if (fact.kind === "disconnected") {
      const latest = latestByPeer.get(fact.peer);
      const isConnected = latest?.kind === "connected";
      kept.push({ ...fact, wasOutOfContact: latest === undefined ? showsStart : !isConnected });
    } else {
      kept.push(fact);
    }
    if (isKind(fact, "connected", "disconnected")) latestByPeer.set(fact.peer, fact);
  }
  return kept;
}

/**
 * Removes the noise of a shutdown, and adds the fact "exited". A process announces its end in several
 * lines and then loses all peers, and we keep only the first announcement. etcd logs nothing when it
 * finally exits, so the last line of the process stands for the exit.
 *
 * If the next start is missing, as after `--tail`, the lines of two processes look like those of one.
 * Where later lines may belong to a new process, we claim neither an exit nor a start.
 */
function markExit(ofProcess: readonly Fact[], lastLine: HistoryEvent): readonly Fact[] {
  const endIndex = ofProcess.findIndex((fact) => isKind(fact, "stopped", "failed"));
  const end = ofProcess[endIndex];
  if (end === undefined) return ofProcess;

  const shutdown = takeWhile(ofProcess.slice(endIndex + 1), (fact) => !mayFollowRestart(fact, end));
  const later = ofProcess.slice(endIndex + 1 + shutdown.length);
  const kept = [
    ...ofProcess.slice(0, endIndex + 1),
    ...shutdown.filter(
      (fact) => fact.timeMs <= end.timeMs || !isKind(fact, "stopped", "failed", "disconnected"),
    ),
  ];
  if (later.length > 0) return [...kept, ...markExit(later, lastLine)];

  const showsExit = end.kind === "stopped" && areInOneFile(end.source, lastLine);
  return showsExit ? [...kept, createFact({ kind: "exited" }, lastLine, end.source.line)] : kept;
}

/**
 * Tests whether a fact after a shutdown may be from a new process: it is in another file, or a stopping
 * process would hardly log it.
 */
const mayFollowRestart = (fact: Fact, end: Fact): boolean =>
  !areInOneFile(end.source, fact.source) || isKind(fact, "connected", "elected");

const areInOneFile = (a: HistoryEvent, b: HistoryEvent): boolean =>
  a.line.location.file === b.line.location.file;

function readServerEvent(event: ServerLogEvent, nameOf: NameOf): FactDetails | null {
  switch (event.kind) {
    case "stopping":
      return { kind: "stopped" };
    case "panic":
    case "exitReport":
      return { kind: "failed" };
    case "stalled":
      return event;
    case "peerActive":
    case "streamUp":
      return { kind: "connected", peer: nameOf(event.peer) };
    case "peerInactive":
    case "streamLost":
    case "peerUnhealthy":
      return {
        kind: "disconnected",
        peer: nameOf(event.peer),
        isClosedByPeer: event.isClosedByPeer,
        error: event.error,
        isProbe: event.kind === "peerUnhealthy",
        wasOutOfContact: false,
      };
    default:
      return null;
  }
}

/** Returns the line at an offset from the one that is being read, if the same process wrote it. */
type Neighbors = (offset: number) => ParsedRaftLine | undefined;

/** Lines about a vote, entries or a snapshot can stand between a change of term and that of the leader. */
export const maxLinesInStep = 8;
const stepOffsets = range(1, maxLinesInStep + 1);

const followsHigherTerm = (near: Neighbors): boolean =>
  stepOffsets.some((offset) => near(-offset)?.kind === "higherTerm");

function readRaftLine(member: MemberHistory, index: number, nameOf: NameOf): FactDetails | null {
  const { parsed, process } = member.raft[index]!;
  const near: Neighbors = (offset) => {
    const line = member.raft[index + offset];
    return line?.process === process ? line.parsed : undefined;
  };

  const { kind, fields } = parsed;
  switch (kind) {
    case "becameFollower":
      return readChangeOfTerm(fields.term, near, member, index, nameOf);
    case "becamePreCandidate":
      return { kind: "preCampaign", term: fields.term, by: "timeout" };
    case "becameCandidate": {
      const request = stepOffsets.map(near).find((line) => line?.kind === "sentVoteRequest");
      const logTerm = request?.fields.term === fields.term ? request.fields.logTerm : undefined;
      return { kind: "campaign", term: fields.term, by: findCampaignReason(near), logTerm };
    }
    case "becameLeader":
      return { kind: "elected", term: fields.term };
    case "electedLeader":
    case "changedLeader":
      // The member's own win is read from "became leader".
      if (fields.lead === member.id) return null;
      if (mayNameWrongLeader(member, index, near)) return null;
      return { kind: "follows", term: fields.term, leader: nameOf(fields.lead) };
    default:
      return readRefusal(parsed, nameOf);
  }
}

/** Tests whether a line that names a leader may come from the bug of etcd before 3.3. See {@link namesResponder}. */
function mayNameWrongLeader(member: MemberHistory, index: number, near: Neighbors): boolean {
  const line = member.raft[index]!;
  // If the line about the message that made this leader step down is missing, that may have been a response.
  const lacksCause = readFormerLeader(line.parsed) === member.id && !followsHigherTerm(near);
  if (!lacksCause && !namesResponder(line.parsed, near(-2))) return false;
  return mayMistakeLeader(processOf({ member, line }));
}

/** Raft logs "became follower" at a start, at a step-down, and when it hears of a higher term. */
function readChangeOfTerm(
  term: number,
  near: Neighbors,
  member: MemberHistory,
  index: number,
  nameOf: NameOf,
): FactDetails | null {
  const { id, raft, processes } = member;
  const cause = near(-1);
  if (cause?.kind === "quorumNotActive") return { kind: "lostQuorum", term };
  if (cause?.kind !== "higherTerm") {
    const isFirstOfStart = cause === undefined && processes[raft[index]!.process]!.begins;
    return isFirstOfStart || near(1)?.kind === "newRaft" ? { kind: "started", term } : null;
  }

  const { type, term: oldTerm } = cause.fields;
  const from = nameOf(cause.fields.from);
  const change = stepOffsets.map(near).find((line) => line?.source === "node");
  const hasLed = readFormerLeader(change) === id && readOwnTerm(change!) === term;
  if (hasLed) {
    const isMistaken =
      near(1) === change &&
      namesResponder(change!, cause) &&
      mayMistakeLeader(processOf({ member, line: raft[index]! }));
    const mistake = isMistaken ? raft[index + 1] : undefined;
    return { kind: "deposed", oldTerm, term, from, isReply: type.endsWith("Resp"), mistake };
  }
  if (!isLeaderMessageType(type)) return { kind: "enteredTerm", term, from };
  // Only a leader sends such a message. The next line says so, and yields the fact, unless the log ends here.
  return near(1) === undefined ? { kind: "follows", term, leader: from } : null;
}

/** Returns the ID of the leader that a line says its writer has had until now. */
export function readFormerLeader(line: ParsedRaftLine | undefined): string | null {
  if (line?.kind === "lostLeader") return line.fields.lead;
  return line?.kind === "changedLeader" ? line.fields.from : null;
}

function findCampaignReason(near: Neighbors): CampaignReason {
  // Since etcd 3.5, "is starting a new election" stands between a transfer's line and this one.
  if ([near(-1), near(-2)].some((line) => line?.kind === "startedElectionForTransfer"))
    return "transfer";

  // The only voter of a cluster logs no tally, and a filter may have removed all lines about votes.
  const previous = near(-1);
  const endsPreVote =
    previous?.kind === "tally" ||
    previous?.kind === "becamePreCandidate" ||
    (previous?.kind === "receivedVote" && previous.fields.type === "MsgPreVoteResp");
  return endsPreVote ? "wonPreVotes" : "timeout";
}

function readRefusal({ kind, fields }: ParsedRaftLine, nameOf: NameOf): FactDetails | null {
  const isPreVote = "type" in fields && fields.type === "MsgPreVote";
  const refuse = (candidate: string, reason: RefusalReason) =>
    ({ kind: "refused", candidate: nameOf(candidate), reason, isPreVote }) as const;

  if (kind === "leaseNotExpired") return refuse(fields.from, "lease");
  if (kind === "lowerTerm" && fields.type === "MsgVote") return refuse(fields.from, "oldTerm");
  if (kind !== "rejectedVote") return null;

  if (isCandidateLogStale(fields)) return refuse(fields.from, "staleLog");
  const hasVoted = !isPreVote && fields.vote !== noMemberId;
  return hasVoted ? refuse(fields.from, "otherVote") : null;
}
