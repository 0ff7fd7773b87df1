/**
 * Before etcd 3.3, a leader that a response deposes logs the sender as the new leader. Whole logs show
 * that response. These functions recognize the mistake if a filter or a cut has removed it.
 */

import type { MemberHistory, LogHistory } from "./history.ts";
import { toComparableVersion } from "./versions.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { processOf } from "./settings.ts";

const mayMistakeLeader = (member: MemberHistory, process: number): boolean =>
  (toComparableVersion(processOf({ member, line: { process } }).version) ?? 0) < 303;

/** A member that follows a false leader gets no heartbeat, and gives it up within this many timeouts. */
const maxMistakenTimeouts = 4;

/** Returns the leaders that a member without one accepted, each formatted as "TERM ID". */
const listElectedLeaders = memoizeByObject(
  (members: readonly MemberHistory[]) =>
    new Set(
      members
        .flatMap(({ raft }) => raft)
        .flatMap(({ parsed: { kind, fields } }) =>
          kind === "electedLeader" ? `${fields.term} ${fields.lead}` : [],
        ),
    ),
);

/** Tests whether the line `member.raft[index]` names a successor that may never have been elected. */
export function namesDoubtfulSuccessor(
  member: MemberHistory,
  index: number,
  { history, electionMs }: { readonly history: LogHistory; readonly electionMs: number },
): boolean {
  const { parsed, timestamp, process } = member.raft[index]!;
  if (parsed.kind !== "changedLeader" || parsed.fields.from !== member.id) return false;
  const step = member.raft.slice(Math.max(0, index - 5), index);
  if (!mayMistakeLeader(member, process) || step.some((line) => line.parsed.kind === "higherTerm"))
    return false;
  const { lead, term } = parsed.fields;
  if (listElectedLeaders(history.members).has(`${term} ${lead}`)) return false;
  const later = member.raft.find((line, i) => i > index && line.parsed.source === "node");
  if (later?.timestamp == null || timestamp === null) return true;
  // A member logs "elected leader" only if it has none, so it gave this one up some time before.
  const maxTimeouts = maxMistakenTimeouts * (later.parsed.kind === "electedLeader" ? 3 : 1);
  return later.timestamp.ms - timestamp.ms <= maxTimeouts * electionMs;
}

/** Tests whether a running member's log has a campaign before any line about its leader. */
function campaignsWithoutHavingLed({ raft, processes }: MemberHistory): boolean {
  const first = raft.find(
    ({ parsed }) =>
      parsed.source === "node" ||
      parsed.kind === "startingElection" ||
      parsed.kind === "sentVoteRequest",
  );
  return first?.process === 0 && first.parsed.source !== "node" && processes[0]?.begins === false;
}

/**
 * Tests whether a member's log begins with a leader that may never have been elected. A real leader
 * appends an entry of its term, so its followers have one, and its own log is not older than theirs.
 */
export function beginsWithDoubtfulLeader(
  member: MemberHistory,
  { lead, term }: { readonly lead: string; readonly term: number | undefined },
  members: readonly MemberHistory[],
): boolean {
  if (lead === member.id || !mayMistakeLeader(member, 0)) return false;
  if (members.some((named) => named.id === lead && campaignsWithoutHavingLed(named))) return true;
  const [vote] = member.raft.flatMap(({ parsed: { fields } }) =>
    "logTerm" in fields ? fields : [],
  );
  if (vote !== undefined && vote.logTerm < (term ?? 0)) return true;
  // A leader is replaced only in a later term.
  const change = member.raft.findIndex(({ parsed }) => parsed.source === "node");
  const [before, line] = [member.raft[change - 1]?.parsed, member.raft[change]?.parsed];
  if (line?.kind === "changedLeader" && before?.kind === "castVote" && change === 1) return true;
  return (
    vote !== undefined &&
    "messageLogTerm" in vote &&
    vote.from === lead &&
    vote.messageLogTerm < vote.logTerm &&
    change > 0
  );
}
