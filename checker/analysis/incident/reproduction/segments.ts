/**
 * Defines a segment, which is the part of the logs that one trace reproduces. It runs from a restart or
 * a disruption until the members agree on a leader again:
 *
 *     10:00:00  a1 is starting a new election at term 7       a segment begins
 *     10:00:00  b2 […] cast MsgVote for a1 […] at term 8
 *     10:00:00  raft.node: b2 elected leader a1 at term 8     and ends
 *     14:30:00  newRaft c3 [peers: [], term: 8, …]            the next one begins
 *
 * One trace cannot cover the whole log, because etcd logs neither client writes nor heartbeats in the
 * hours between two segments. split-segments.ts finds the segments, and this file has helpers to
 * shorten or extend one.
 */

import { partition } from "es-toolkit";

import { asNodeId, type NodeId } from "#model/raft/ids.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";
import { applyLine, type LoggedMemberState } from "./logged-state.ts";

export interface LogSegment {
  /** All members of the cluster, sorted by name. */
  readonly members: readonly SegmentMember[];
  /** Whether the messages to a member that is down wait for its restart. */
  readonly queuesWhileDown?: true;
}

/** A position in `LogSegment.members`, from 0. The model numbers the same members from 1. */
export type MemberIndex = number;

export const toNodeId = (member: MemberIndex): NodeId => asNodeId(member + 1);
export const toMemberIndex = (node: NodeId): MemberIndex => node - 1;

/** A member's log lines and known state during one segment. */
export interface SegmentMember {
  readonly name: string;
  readonly id: string;
  /** The election lines of this segment, or null if the member's log is missing or begins later. */
  readonly lines: readonly SegmentLine[] | null;
  readonly isVoter: boolean;
  /** The state shown by the member's earlier lines. */
  readonly stateBefore: LoggedMemberState;
  /** If this member's restart begins the segment, the Raft lines that it logged then. Otherwise none. */
  readonly restartLines: readonly LogLineToReproduce[];
  /** What follows the segment in this member's log: more lines, a restart, or nothing. */
  readonly followedBy: "lines" | "restart" | "nothing";
  /** What to add to this member's timestamps to convert them to the common reference clock. */
  readonly clockOffset: { readonly estimateMs: number; readonly errorMs: number };
}

export type SegmentLine = LogLineToReproduce & {
  /** The line's position in the causal order of all members' lines. */
  readonly position: number;
  /** If the member prints this line because it restarts, the "newRaft" line that follows it. */
  readonly restart?: LogLineToReproduce;
};

/** Refers to `segment.members[member].lines[index]`. */
export interface LineReference {
  readonly member: MemberIndex;
  readonly index: number;
}

/** The smallest cluster that a trace can describe. */
export const minTraceMembers = 2;

/** Returns the lines of all members in causal order. */
export const listSegmentLines = ({ members }: LogSegment): SegmentLine[] =>
  members.flatMap(({ lines }) => lines ?? []).sort((a, b) => a.position - b.position);

/** Returns the member whose restart begins the segment, if any. */
export const findMemberRestartedInSegment = ({ members }: LogSegment): SegmentMember | undefined =>
  members.find(({ restartLines }) => restartLines.length > 0);

/** Returns the part of a segment that precedes a position in the causal order. */
export function truncateSegment(segment: LogSegment, end: number): LogSegment {
  const members = segment.members.map((member): SegmentMember => {
    const lines = member.lines ?? [];
    const firstDropped = lines.find(({ position }) => position >= end);
    if (firstDropped === undefined) return member;

    const followedBy = firstDropped.restart === undefined ? "lines" : "restart";
    return { ...member, lines: lines.slice(0, lines.indexOf(firstDropped)), followedBy };
  });
  return { members };
}

/** Returns the part of a segment that begins at a position in the causal order. */
export function dropSegmentStart(segment: LogSegment, start: number): LogSegment {
  const members = segment.members.map((member): SegmentMember => {
    const [dropped, lines] = partition(member.lines ?? [], ({ position }) => position < start);
    const last = dropped.at(-1);
    if (last === undefined) return member;

    const stateBefore = dropped.reduce(applyLine, member.stateBefore);
    const restartLines = last.restart === undefined ? [] : [last, last.restart];
    return { ...member, lines, stateBefore, restartLines };
  });
  return { members };
}

const beforeAllLines = -1;

/**
 * Lets a segment that begins with a restart begin just before it, or returns null for any other.
 * etcd delivers the messages that it queued as soon as a peer connects. The reply can then disrupt a leader
 * before its next heartbeat, which no execution can match if it starts with an empty network.
 */
export function beginBeforeRestart(segment: LogSegment): LogSegment | null {
  const restarted = findMemberRestartedInSegment(segment);
  const [first, restart] = restarted?.restartLines ?? [];
  if (restarted === undefined || first === undefined || restart === undefined) return null;

  const lines = [{ ...first, restart, position: beforeAllLines }, ...(restarted.lines ?? [])];
  const members = segment.members.map((member) =>
    member === restarted ? { ...member, lines, restartLines: [] } : member,
  );
  return { members, queuesWhileDown: true };
}

/** The kinds of line that a member prints only in a campaign of its own, after its first line. */
export const campaignLineKinds: ReadonlySet<SegmentLine["kind"]> = new Set([
  "becamePreCandidate",
  "becameCandidate",
  "sentVoteRequest",
  "receivedVote",
  "receivedVoteRejection",
  "tally",
  "becameLeader",
]);

/** Tests whether a log begins with this line, although the same election printed earlier ones. */
export function beginsMidElection(first: SegmentLine | undefined): boolean {
  if (first?.line.order !== 0 || first.restart !== undefined) return false;

  const { kind, fields } = first;
  // A vote follows a change of term, but a pre-vote is the only line of its step.
  if (kind === "castVote") return fields.type === "MsgVote";
  return kind === "becameFollower" || kind === "lostLeader" || campaignLineKinds.has(kind);
}
