/**
 * Finds the blockers: the faults that an operator must repair first, because they still keep members
 * apart when the logs end. A blocker need not be what began the outage. For example, a leader is
 * stopped for maintenance, and meanwhile the peer certificates expire. The stop is the cause, but
 * only new certificates bring the cluster back.
 *
 * Members are identified by ID. render/blocker-advice.ts turns each blocker into advice.
 */

import type { ConnectionError } from "#traces/logs/history/known-errors.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { BrokenLink } from "./broken-links.ts";
import { findFatalExit, isBroken } from "./failures.ts";
import { listMembers } from "./lifecycle.ts";
import type { LastState } from "./member-states.ts";
import { findQuorumProblem, isGone, type QuorumProblem } from "./quorum-problem.ts";
import { findLastBrokenLinks, findRepeatedRejection } from "./unreachable.ts";

export type Blocker =
  | QuorumProblem
  | DivergedHistories
  | { readonly kind: "brokenLink"; readonly link: BrokenLink }
  /** A member without a leader keeps rejecting connections, which may be those of its peers. */
  | { readonly kind: "rejections"; readonly member: string; readonly error: ConnectionError }
  /** These members are down, while those that run reject each other. */
  | { readonly kind: "alsoDown"; readonly members: readonly string[] };

/** Some members have begun a new history of Raft, as after a restore, and others have not. */
export interface DivergedHistories {
  readonly kind: "diverged";
  readonly oldMembers: readonly string[];
  readonly newMembers: readonly string[];
  readonly hasOldLeader: boolean;
}

type LastStates = ReadonlyMap<string, LastState>;

/** Lists the blockers, the most urgent first. If the histories have diverged, that is the only one. */
export function listBlockers(states: LastStates, logs: LogAnalysis): Blocker[] {
  // To reconnect or start a member of the wrong history could lose the only copy of some writes.
  const diverged = findDivergedHistories(logs);
  if (diverged !== null) return [diverged];

  const links = findLastBrokenLinks(logs).filter((link) => isBlocking(link, states, logs));
  const blockers = links.map((link): Blocker => ({ kind: "brokenLink", link }));

  // Members that reject each other look unreachable, but they run. The quorum does not need a start.
  const rejecting = links.filter(({ error }) => error.isPeerRunning);
  if (rejecting.length > 0) {
    const members = listOthersDown(rejecting, states, logs);
    return members.length > 0 ? [...blockers, { kind: "alsoDown", members }] : blockers;
  }

  const rejection = findRepeatedRejection(logs);
  if (rejection !== undefined) {
    blockers.push({ kind: "rejections", ...rejection });
    // Unless a line shows that a peer is gone, the rejections explain why none answers.
    if (![...states.values()].some(isGone)) return blockers;
  }

  const quorumProblem = findQuorumProblem(states, logs);
  return quorumProblem === null ? blockers : [quorumProblem, ...blockers];
}

function findDivergedHistories(logs: LogAnalysis): DivergedHistories | null {
  const [oldest, ...newer] = logs.groups;
  if (oldest === undefined) return null;
  // The old history is over once all of its members have exited because they were removed.
  if (oldest.members.every((id) => findFatalExit(id, logs)?.exit === "removed")) return null;
  return {
    kind: "diverged",
    oldMembers: oldest.members,
    newMembers: newer.flatMap(({ members }) => members),
    hasOldLeader: oldest.hasLeader,
  };
}

/** Tests whether a failed connection needs a repair of its own, and is not just the echo of an exit. */
function isBlocking(link: BrokenLink, states: LastStates, logs: LogAnalysis): boolean {
  const state = states.get(link.member)?.state;
  const peerState = states.get(link.peer)?.state;
  const hasPeerLeft = peerState === undefined;
  if (hasPeerLeft || state === "down") return false;
  if (peerState === "down" && !wouldOutlastRestart(link, logs)) return false;

  // A rejection never ends by itself. Other errors are urgent only while they leave no leader.
  if (link.error.isPeerRunning) return true;
  return state === "leaderless" && logs.leader.state !== "leads";
}

/** Tests whether an error about a peer that is down would also keep that peer from returning. */
function wouldOutlastRestart({ peer, error, timeMs }: BrokenLink, logs: LogAnalysis): boolean {
  const isLongAfterExit = listMembers(logs.downtimes, timeMs - logs.staleLogMs).includes(peer);
  return isLongAfterExit && (error.isPeerRunning || error.reason === "unresolvedName");
}

/** Lists the members that are down and could be started, other than the ends of some links. */
function listOthersDown(links: readonly BrokenLink[], states: LastStates, logs: LogAnalysis) {
  const linked = links.flatMap(({ member, peer }) => [member, peer]);
  return [...states.keys()].filter(
    (id) => states.get(id)?.state === "down" && !linked.includes(id) && !isBroken(id, logs),
  );
}
