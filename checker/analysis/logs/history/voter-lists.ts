/**
 * Reads the lists of voters in one member's log. There are two kinds. A *configuration* names all
 * voters in one line, as in "switched to configuration voters=(…)". A *campaign* names them one by
 * one, here a1, b2 and c3:
 *
 *     a1 became candidate at term 2
 *     a1 […] sent MsgVote request to b2 at term 2
 *     a1 […] sent MsgVote request to c3 at term 2
 *
 * A member that starts *replays* its past changes of membership, and logs a configuration after each:
 * (a1), then (a1 b2), then (a1 b2 c3). Only the last of those is a list of the current voters.
 */

import { uniq } from "es-toolkit";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "./history.ts";
import { noMemberId, type MemberId } from "./identifiers.ts";

/** The voters, by the line that completes their list. */
export type VotersByLine = ReadonlyMap<RaftLogLine, readonly MemberId[]>;

/** Returns the lists of voters in a member's log, in the order of their lines. */
export function listLoggedVoters(member: MemberHistory): VotersByLine {
  const campaigns = readCampaigns(member);
  const configurations = readConfigurations(member.raft, campaigns);

  const lists = new Map<RaftLogLine, readonly MemberId[]>();
  for (const line of member.raft) {
    const voters = campaigns.get(line) ?? configurations.get(line);
    if (voters !== undefined) lists.set(line, uniq(voters));
  }
  return lists;
}

/** Returns the voters of each campaign: the candidate, and the members that it asked for a vote. */
function readCampaigns({ id, raft }: MemberHistory): VotersByLine {
  const lists = new Map<RaftLogLine, readonly MemberId[]>();
  /** The voters that the campaign under way has named, or null between campaigns. */
  let voters: MemberId[] | null = null;

  for (const [i, line] of raft.entries()) {
    const { kind, fields } = line.parsed;
    const nextKind = raft[i + 1]?.parsed.kind;
    if (kind === "becameCandidate" || kind === "becamePreCandidate") voters = [id];
    // Only the next line can show that a list is complete.
    if (voters === null || nextKind === undefined) continue;

    if (kind === "sentVoteRequest") {
      voters.push(fields.to);
      if (nextKind === "sentVoteRequest") continue;
      lists.set(line, voters);
      voters = null;
    } else if (kind === "receivedVote" && fields.from === id) {
      // A candidate that wins by its own vote or pre-vote, without asking anyone, is the only voter.
      const hasWon = nextKind === "becameLeader" || nextKind === "becameCandidate";
      if (hasWon) lists.set(line, [...voters]);
    }
  }
  return lists;
}

/** Returns the voters of each configuration, except for the partial ones of a replay. */
function readConfigurations(raft: readonly RaftLogLine[], campaigns: VotersByLine): VotersByLine {
  const lists = new Map<RaftLogLine, readonly MemberId[]>();
  // The log may begin in the middle of a replay.
  let mayBeReplaying = true;

  for (const [i, line] of raft.entries()) {
    const voters = listConfiguredVoters(line.parsed);
    if (!("voters" in line.parsed.fields)) {
      mayBeReplaying = isStartupLine(line.parsed) || (mayBeReplaying && replayGoesOn(raft, i));
    } else if (mayBeReplaying) {
      // The log may also end in one, so its last line counts only if it lists as many voters as were known.
      const isComplete =
        i === raft.length - 1
          ? voters.length > 1 && voters.length >= countLatestVoters(raft, lists, campaigns)
          : endsReplay(raft, i);
      if (!isComplete) continue;
    }
    if (voters.length > 0) lists.set(line, voters);
  }
  return lists;
}

/** Returns the length of the latest list, or Infinity if there is none. */
function countLatestVoters(raft: readonly RaftLogLine[], ...kinds: VotersByLine[]): number {
  const lists = new Map(kinds.flatMap((each) => [...each]));
  const latest = raft.findLast((line) => lists.has(line));
  return latest === undefined ? Infinity : lists.get(latest)!.length;
}

/** Lists the voters that one line names. During a replay, those are not all. */
export function listConfiguredVoters({ kind, fields }: ParsedRaftLine): MemberId[] {
  if (kind === "newRaft") return fields.peers.filter((peer) => peer !== "");
  return "voters" in fields ? fields.voters.filter((voter) => voter !== noMemberId) : [];
}

const isStartupLine = ({ kind, fields }: ParsedRaftLine): boolean =>
  kind === "becameFollower" || kind === "newRaft" || "voters" in fields;

const endsReplay = (raft: readonly RaftLogLine[], index: number): boolean =>
  !isStartupLine(raft[index + 1]!.parsed) && !replayGoesOn(raft, index);

/** A member handles messages during a replay, so its configurations can be this far apart. */
const maxReplayDistance = { lines: 20, ms: 500 };

/** Tests whether another configuration of the same process follows the line `raft[index]` at once. */
function replayGoesOn(raft: readonly RaftLogLine[], index: number): boolean {
  const { process, timestamp } = raft[index]!;
  if (timestamp === null) return false;

  return raft
    .slice(index + 1, index + 1 + maxReplayDistance.lines)
    .filter((later) => "voters" in later.parsed.fields && later.process === process)
    .some(
      (later) =>
        later.timestamp !== null && later.timestamp.ms - timestamp.ms < maxReplayDistance.ms,
    );
}
