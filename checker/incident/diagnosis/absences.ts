/**
 * Finds the members that a cluster still lacks at the end of the logs, although it may have a leader.
 * For example, the leader of three members is killed, and the other two elect a new one. The outage
 * is over, but one more failure would lose the quorum. Members are identified by ID.
 */

import { quorumSize } from "#model/raft/quorum.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { BrokenLink } from "./broken-links.ts";
import { hasInfoLines, isBroken, isLostLogExit } from "./failures.ts";
import type { LastState } from "./member-states.ts";
import { findLastBrokenLinks } from "./unreachable.ts";

export type Absence =
  /** It cannot start, or has lost its log. A plain start would not bring it back. */
  | { readonly kind: "broken" }
  | { readonly kind: "down" }
  | { readonly kind: "unreachable" }
  /** It runs, and keeps campaigning while the others have a leader. */
  | { readonly kind: "cutOff" }
  /** Its own log shows no trouble, but a healthy member's last attempt to reach it failed. */
  | { readonly kind: "doubtful"; readonly link: BrokenLink };

type LastStates = ReadonlyMap<string, LastState>;

/** Returns the absent members. There are none if the logs show that no member leads. */
export function findAbsences(states: LastStates, logs: LogAnalysis): Map<string, Absence> {
  const absences = new Map<string, Absence>();
  if (logs.leader.state === "none") return absences;

  for (const [id, last] of states) {
    const absence = classifyAbsence(id, last, logs);
    if (absence !== null) absences.set(id, absence);
  }
  for (const link of listLinksFromHealthyMembers(states, logs))
    if (!absences.has(link.peer)) absences.set(link.peer, { kind: "doubtful", link });
  return absences;
}

function classifyAbsence(id: string, last: LastState, logs: LogAnalysis): Absence | null {
  // To start a member of an earlier history could revive a second cluster.
  if (logs.summaries.has(id) && logs.lineageOf(id) !== logs.mainLineage) return null;

  if (last.sign === "exit" && isLostLogExit(last.downtime)) return { kind: "broken" };
  // A filter by level hides a member's return. Only a lost log is sure to last, as no restart mends it.
  if (!hasInfoLines(logs)) return null;

  if (last.sign === "exit") return { kind: isBroken(id, logs) ? "broken" : "down" };
  if (last.state === "unreachable") return { kind: "unreachable" };

  // A member that has only just started has not had the time to find the leader.
  const isStarting = last.sign === "loss" && last.loss.campaigns.length < 2;
  const isCutOff = last.state === "leaderless" && !isStarting && logs.leader.state === "leads";
  return isCutOff ? { kind: "cutOff" } : null;
}

/** A member's own log does not show that its host is off, or that its port is blocked. Its peers' logs do. */
function listLinksFromHealthyMembers(states: LastStates, logs: LogAnalysis): BrokenLink[] {
  // After a new history has begun, the peer may belong to the old one.
  if (logs.mainLineage !== 0) return [];
  return findLastBrokenLinks(logs).filter(
    ({ member, peer, error }) =>
      states.get(member)?.state === "healthy" && states.has(peer) && !error.isPeerRunning,
  );
}

/** Tests whether some voters are absent, and the rest are exactly a quorum. */
export function isQuorumAtRisk(
  voters: readonly string[],
  absences: ReadonlyMap<string, Absence>,
): boolean {
  const present = voters.filter((id) => !absences.has(id));
  return present.length < voters.length && present.length === quorumSize(voters.length);
}
