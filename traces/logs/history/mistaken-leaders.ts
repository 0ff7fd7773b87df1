/**
 * Recognizes lines that name a leader that was never elected. Before etcd 3.3, a leader that is deposed
 * by a response logs the sender as its successor:
 *
 *     a1 [term: 7] received a MsgAppResp message with higher term from b2 [term: 8]
 *     a1 became follower at term 8
 *     raft.node: a1 changed leader from a1 to b2 at term 8
 *
 * In whole logs, the first line exposes the mistake. The functions here look for other signs of it, in
 * case a filter or a cut has removed that line. A doubtful line does not count as naming a leader.
 */

import { memoizeByObject } from "#model/memoize.ts";
import type { LogHistory, MemberHistory } from "./history.ts";
import type { MemberId } from "./identifiers.ts";
import { processOf } from "./settings.ts";
import { toComparableVersion } from "./versions.ts";

const firstCorrectRelease = toComparableVersion("3.3")!;

/** An unknown release may be an old one. */
function mayMistakeLeader(member: MemberHistory, process: number): boolean {
  const release = toComparableVersion(processOf({ member, line: { process } }).version);
  return release === null || release < firstCorrectRelease;
}

/** The message that deposed a leader is looked for within this many lines before the change of leader. */
const maxLinesSinceCause = 5;

/** A member that follows a false leader gets no heartbeat, and gives it up within this many timeouts. */
const maxMistakenTimeouts = 4;

/** "elected leader" shows only that the member gave it up earlier, so the election gets time too. */
const maxTimeoutsUntilNextLeader = 3 * maxMistakenTimeouts;

/** Tests whether the line `member.raft[index]` names a successor that may never have been elected. */
export function namesDoubtfulSuccessor(
  member: MemberHistory,
  index: number,
  { history, electionMs }: { readonly history: LogHistory; readonly electionMs: number },
): boolean {
  const { parsed, timestamp, process } = member.raft[index]!;
  const isOwnStepDown = parsed.kind === "changedLeader" && parsed.fields.from === member.id;
  if (!isOwnStepDown || !mayMistakeLeader(member, process)) return false;

  const linesBefore = member.raft.slice(Math.max(0, index - maxLinesSinceCause), index);
  const isCauseLogged = linesBefore.some((line) => line.parsed.kind === "higherTerm");
  const { lead, term } = parsed.fields;
  if (isCauseLogged || listAcceptedLeaders(history.members).has(`${term} ${lead}`)) return false;

  // Only a real leader keeps its follower for long.
  const nextChange = member.raft.find((line, i) => i > index && line.parsed.source === "node");
  if (nextChange?.timestamp == null || timestamp === null) return true;
  const maxTimeouts =
    nextChange.parsed.kind === "electedLeader" ? maxTimeoutsUntilNextLeader : maxMistakenTimeouts;
  return nextChange.timestamp.ms - timestamp.ms <= maxTimeouts * electionMs;
}

/** Returns the leaders that a member without one accepted, each formatted as "TERM ID". */
const listAcceptedLeaders = memoizeByObject((members: readonly MemberHistory[]) => {
  const lines = members.flatMap(({ raft }) => raft);
  return new Set(
    lines.flatMap(({ parsed: { kind, fields } }) =>
      kind === "electedLeader" ? `${fields.term} ${fields.lead}` : [],
    ),
  );
});

/** Tests whether the leader with which a member's log begins may never have been elected. */
export function beginsWithDoubtfulLeader(
  member: MemberHistory,
  { lead, term }: { readonly lead: MemberId; readonly term: number | undefined },
  members: readonly MemberHistory[],
): boolean {
  if (lead === member.id || !mayMistakeLeader(member, 0)) return false;
  return (
    members.some((other) => other.id === lead && campaignsWithoutHavingLed(other)) ||
    (term !== undefined && lacksEntryOfTerm(member, term)) ||
    changesLeaderRightAfterVote(member) ||
    isFirstAskedByStaleLog(member, lead)
  );
}

/** A real leader would have logged "lost leader" before it could campaign again. */
function campaignsWithoutHavingLed({ raft, processes }: MemberHistory): boolean {
  const first = raft.find(
    ({ parsed: { source, kind } }) =>
      source === "node" || kind === "startingElection" || kind === "sentVoteRequest",
  );
  const wasRunningBeforeLog = first?.process === 0 && processes[0]?.begins === false;
  return wasRunningBeforeLog && first.parsed.source !== "node";
}

/** Returns the fields of the first line that shows the member's last entry, as in `[logterm: 7, …]`. */
const findFirstLogPosition = ({ raft }: MemberHistory) =>
  raft.map(({ parsed }) => parsed.fields).find((fields) => "logTerm" in fields);

/** A real leader appends an entry of its term at once, so its followers have one. */
function lacksEntryOfTerm(member: MemberHistory, term: number): boolean {
  const position = findFirstLogPosition(member);
  return position !== undefined && position.logTerm < term;
}

/**
 * A real leader is replaced only in a later term, and a vote in a later term is followed by "lost
 * leader". If the log begins with a vote and then "changed leader", the old leader's term had no winner.
 */
const changesLeaderRightAfterVote = ({ raft: [first, second] }: MemberHistory): boolean =>
  first?.parsed.kind === "castVote" && second?.parsed.kind === "changedLeader";

/** A real leader's log is not older than its follower's. Its own request for a vote can show that it is. */
function isFirstAskedByStaleLog(member: MemberHistory, lead: MemberId): boolean {
  const request = findFirstLogPosition(member);
  if (request === undefined || !("messageLogTerm" in request)) return false;

  // If the log begins with the change of leader, the request belongs to the time after it.
  const hasLinesBeforeChange = member.raft.findIndex(({ parsed }) => parsed.source === "node") > 0;
  return request.from === lead && request.messageLogTerm < request.logTerm && hasLinesBeforeChange;
}
