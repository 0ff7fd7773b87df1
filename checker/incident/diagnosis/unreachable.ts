/**
 * Finds why members cannot reach each other, from the errors that they logged at the time:
 *
 *     a: prober detected unhealthy status  {"remote-peer-id":"b","error":"x509: certificate has expired"}
 *
 * Such a line, once we know both members, is a *broken link* from a to b. Broken links are common:
 * every restart causes some, and etcd reports them seconds late. So each question below selects the
 * few that were in force at the time that it asks about.
 */

import { minBy, sortBy, sumBy, uniq } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import { isRaftHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import {
  connectionErrors,
  type ConnectionError,
  type ConnectionFailure,
} from "#traces/logs/history/known-errors.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { LogAnalysis } from "./analysis.ts";
import { maxProbeAgeMs } from "./connections.ts";
import { leavesNoQuorum } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listMembers, listMembersAtEnd } from "./lifecycle.ts";
import { placeWarnings, type PlacedWarning } from "./placed-warnings.ts";

/** A line in which `member` reports that it cannot reach `peer`. Both are IDs. */
export interface BrokenLink {
  readonly member: string;
  readonly peer: string;
  readonly error: ConnectionError;
  readonly timeMs: number;
  readonly warning: PlacedWarning;
}

/** A failed connection that a member reports. If it was an incoming one, `peer` is null. */
type FailedConnection = Omit<BrokenLink, "peer"> & ConnectionFailure;

/** etcd probes a peer every 5 s, so reports this close describe the same state. */
const probeIntervalMs = 5000;

/**
 * Returns the links that kept one member from a quorum as an outage began, or none. For an outage of
 * the whole cluster, that member must be the leader, or too many members must be in the same position.
 */
export function findDecisiveLinks(outage: LeaderOutage, logs: LogAnalysis): BrokenLink[] {
  const { startMs, endMs, observers, previous, isClusterWide } = outage;
  const onsetMs = Math.min(startMs + logs.failoverMs, endMs);
  const down = listMembers(logs.downtimes, onsetMs);
  const nearby = sliceByTime(listBrokenLinks(logs), startMs - logs.warningMarginMs, endMs);
  const inForce = nearby.filter((link) => wasBrokenAtOnset(link, startMs, onsetMs, logs));

  const isolated = [...groupToMap(inForce, ({ member }) => member)]
    .map(([member, own]) => ({ member, links: selectOnePerPeer(own) }))
    .filter(({ member, links }) => {
      const outOfReach = [...links.map(({ peer }) => peer), ...down.filter((id) => id !== member)];
      return observers.includes(member) && cannotWinWithout(outOfReach, member, startMs, logs);
    });

  // One isolated follower does not explain why the others had no leader.
  const unavailable = [...isolated.map(({ member }) => member), ...down];
  const explaining =
    !isClusterWide || leavesNoQuorum(unavailable, logs, startMs)
      ? isolated
      : isolated.filter(({ member }) => member === previous?.leader);
  return minBy(explaining, ({ links }) => Math.max(...links.map(vaguenessOf)))?.links ?? [];
}

/** Tests whether a link that was reported at some other time was also broken as an outage began. */
function wasBrokenAtOnset(
  { member, peer, timeMs }: BrokenLink,
  startMs: number,
  onsetMs: number,
  logs: LogAnalysis,
): boolean {
  const summary = logs.summaries.get(member)!;
  const hadHealedBefore = summary.listContacts(peer, timeMs, startMs).length > 0;
  // A message of Raft between the onset and the report shows that they concern different faults.
  const between = summary.listContacts(peer, Math.min(onsetMs, timeMs), Math.max(onsetMs, timeMs));
  return !hadHealedBefore && !between.some(isRaftHistoryEvent);
}

function cannotWinWithout(
  peers: readonly string[],
  candidate: string,
  timeMs: number,
  logs: LogAnalysis,
): boolean {
  if (leavesNoQuorum(peers, logs, timeMs)) return true;
  // If the size of the cluster is unknown, a campaign still names all peers.
  const requests = logs
    .raftEvents("sentVoteRequest")
    .filter(({ member }) => member.id === candidate);
  return requests.length > 0 && requests.every(({ line }) => peers.includes(line.parsed.fields.to));
}

/** etcd gives up a silent connection after 5 s, and the attempt to reconnect takes a few more. */
const maxReportDelayMs = 10_000;

/**
 * Returns the broken links to a leader that lost contact, or else those from it. They are reported
 * seconds after the fault, and so often after the next election.
 */
export function findLeaderLinks(
  { previous, startMs }: LeaderOutage,
  logs: LogAnalysis,
): BrokenLink[] {
  // A refused connection shows that a process is gone, and not that the network failed.
  const links = sliceByTime(listBrokenLinks(logs), startMs, startMs + maxReportDelayMs).filter(
    (link) => link.error.reason !== "refused" && !isLateProbe(link, logs),
  );
  const toLeader = links.filter(({ peer }) => peer === previous?.leader);
  const fromLeader = links.filter(({ member }) => member === previous?.leader);
  return selectOnePerPeer(toLeader.length > 0 ? toLeader : fromLeader);
}

/** Returns the latest reason for each peer that a member has not heard from since. */
export const findLastBrokenLinks = memoizeByObject((logs: LogAnalysis): BrokenLink[] => {
  const unhealed = listBrokenLinks(logs).filter((link) => {
    const contactsSince = logs.summaries.get(link.member)!.listContacts(link.peer, link.timeMs);
    return contactsSince.length === 0 && !isLateProbe(link, logs);
  });
  const lastReportMs = new Map(unhealed.map(({ peer, timeMs }) => [peer, timeMs]));
  return selectOnePerPeer(
    unhealed.filter(({ peer, timeMs }) => timeMs > lastReportMs.get(peer)! - probeIntervalMs),
  );
});

/** Tests whether an error is the result of a probe that may have begun before the peer reconnected. */
function isLateProbe({ member, peer, timeMs, error }: BrokenLink, logs: LogAnalysis): boolean {
  const contacts = logs.summaries.get(member)!.listContacts(peer, timeMs - maxProbeAgeMs, timeMs);
  const reconnection = contacts.findLast((contact) => !isRaftHistoryEvent(contact));
  if (reconnection === undefined || error.isPeerRunning) return false;
  // The error is current after all if the member has lost the peer again, perhaps in this very line.
  const losses = sliceByTime(logs.serverEvents("peerInactive"), reconnection.timeMs, timeMs + 1);
  return !losses.some((loss) => loss.member.id === member && loss.line.event.peer === peer);
}

/** The table of errors has the most specific first. A bad certificate also causes timeouts. */
const vaguenessOf = ({ error }: BrokenLink): number => connectionErrors.indexOf(error);

/** Keeps the most specific link to each peer, among the first three probes. A later one is another fault. */
function selectOnePerPeer(links: readonly BrokenLink[]): BrokenLink[] {
  return [...groupToMap(links, ({ peer }) => peer).values()].map((own) => {
    const firstProbes = sliceByTime(own, -Infinity, own[0]!.timeMs + 3 * probeIntervalMs);
    return minBy(firstProbes, vaguenessOf)!;
  });
}

/** Returns all broken links of the logs, in chronological order. */
const listBrokenLinks = memoizeByObject((logs: LogAnalysis): BrokenLink[] => {
  const failures = placeWarnings(logs).flatMap((warning): FailedConnection[] => {
    const { failure, timeMs } = warning;
    const member = warning.memberId ?? warning.writer;
    if (failure === null || timeMs === null || member === null) return [];
    return logs.summaries.has(member) ? [{ ...failure, member, timeMs, warning }] : [];
  });
  const outgoing = failures.flatMap(({ peer, ...rest }) =>
    peer !== null && logs.memberIds.includes(peer) ? { ...rest, peer } : [],
  );

  const rejections = failures.filter(({ peer, error }) => peer === null && error.isPeerRunning);
  const byHost = groupToMap(rejections, ({ member, host }) => `${member} ${host}`);
  const incoming = [...byHost.values()].flatMap((group) => {
    const peer = identifyRejectedPeer(group, outgoing, logs);
    return peer === undefined ? [] : group.map((rejection) => ({ ...rejection, peer }));
  });
  return sortBy([...outgoing, ...incoming], ["timeMs"]);
});

/**
 * A line such as `rejected connection from "10.0.0.2:51234"` names only a host, on which clients may
 * run too. Returns the peer on that host, if everything suggests that the connections were its own.
 *
 * @param rejections - Those of one member and one host, in chronological order.
 */
function identifyRejectedPeer(
  rejections: readonly FailedConnection[],
  outgoing: readonly (BrokenLink & FailedConnection)[],
  logs: LogAnalysis,
): string | undefined {
  // A peer keeps trying.
  if (rejections.length < 2) return undefined;
  const { member, host, timeMs: firstMs } = rejections[0]!;
  const lastMs = rejections.at(-1)!.timeMs;
  if (host === null || !listMembers(logs.leaderless, lastMs).includes(member)) return undefined;

  const [peer, ...othersOnHost] = uniq([
    ...outgoing.filter((link) => link.host === host).map((link) => link.peer),
    ...listMembersWithUrlOn(host, logs),
  ]);
  if (peer === undefined || peer === member || othersOnHost.length > 0) return undefined;

  const wasHeard = logs.summaries.get(member)!.listContacts(peer, firstMs, lastMs).length > 0;
  const hasOtherReason = outgoing.some(
    (link) => link.peer === peer && link.timeMs > firstMs && !link.error.isPeerRunning,
  );
  return wasHeard || hasOtherReason ? undefined : peer;
}

const listMembersWithUrlOn = (host: string, { serverEvents }: LogAnalysis): string[] =>
  serverEvents("memberMap")
    .flatMap(({ line }) => line.event.entries)
    .filter((entry) => entry.kind === "idAndUrl")
    .filter(({ url }) => url.includes(`//${host}:`))
    .map(({ id }) => id);

/** Each of two peers retries at least once per campaign, so fewer rejections in 5 s are not theirs. */
const minPeerRetries = 5;

/** Finds a member without a leader that still keeps rejecting connections, whoever makes them. */
export function findRepeatedRejection(
  logs: LogAnalysis,
): Pick<BrokenLink, "member" | "error"> | undefined {
  const leaderless = listMembersAtEnd(logs.leaderless);
  const recent = placeWarnings(logs).flatMap(({ failure, writer, timeMs, count }) => {
    const isRejection = failure?.peer === null && failure.error.isPeerRunning;
    const isRecent = timeMs !== null && timeMs > logs.lastMs - probeIntervalMs;
    if (!isRejection || !isRecent || writer === null || !leaderless.includes(writer)) return [];
    return { member: writer, error: failure.error, count };
  });
  const countAlike = (one: (typeof recent)[number]) =>
    sumBy(recent, ({ member, error, count }) =>
      member === one.member && error === one.error ? count : 0,
    );

  // No client sends a cluster ID, so one such rejection is enough.
  const found =
    recent.find(({ error }) => error.reason === "otherCluster") ??
    recent.find((rejection) => countAlike(rejection) >= minPeerRetries);
  return found && { member: found.member, error: found.error };
}
