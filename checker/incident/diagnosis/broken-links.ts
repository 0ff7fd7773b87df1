/**
 * Reads the *broken links* from the servers' warnings. A broken link is a report that one member cannot
 * connect with another, together with the reason. Both of these lines of a can show one between a and b:
 *
 *     prober detected unhealthy status  {"remote-peer-id":"b","error":"x509: certificate has expired"}
 *     rejected connection from "10.0.0.2:51234" (error "x509: certificate has expired")
 *
 * The first is about an outgoing connection, and names the peer. The second is about an incoming one,
 * and names only a host, so the peer has to be inferred.
 *
 * Every restart causes some broken links, so most of them mean nothing. causes/outage-links.ts selects
 * those that explain an outage, and unreachable.ts those that still need a repair.
 */

import { minBy, sortBy, uniq } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import { isRaftHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { connectionErrors, type ConnectionFailure } from "#traces/logs/history/known-errors.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { LogAnalysis } from "./analysis.ts";
import { maxProbeAgeMs } from "./connections.ts";
import { listMembers } from "./lifecycle.ts";
import { placeWarnings, type PlacedWarning } from "./placed-warnings.ts";

/** A warning about a connection. For an incoming connection, `peer` is null. */
interface FailedConnection extends ConnectionFailure {
  /** The ID of the member that logged the warning. */
  readonly member: string;
  readonly timeMs: number;
  readonly warning: PlacedWarning;
}

/** A failed connection whose other end is known to be the member with the ID `peer`. */
export interface BrokenLink extends FailedConnection {
  readonly peer: string;
}

/** How often etcd probes each peer, and thus repeats its report of a lasting fault. */
export const probeIntervalMs = 5000;

/** Returns all broken links of the logs, in chronological order. */
export const listBrokenLinks = memoizeByObject((logs: LogAnalysis): BrokenLink[] => {
  const failures = listFailedConnections(logs);
  const outgoing = failures.filter(
    (failure): failure is BrokenLink =>
      failure.peer !== null && logs.memberIds.includes(failure.peer),
  );

  const byHost = groupToMap(
    failures.filter(isRejection),
    ({ member, host }) => `${member} ${host}`,
  );
  const incoming = [...byHost.values()].flatMap((rejections) => {
    const peer = identifyRejectedPeer(rejections, outgoing, logs);
    return peer === undefined ? [] : rejections.map((rejection) => ({ ...rejection, peer }));
  });
  return sortBy([...outgoing, ...incoming], ["timeMs"]);
});

function listFailedConnections(logs: LogAnalysis): FailedConnection[] {
  return placeWarnings(logs).flatMap((warning) => {
    const { failure, timeMs } = warning;
    const member = warning.memberId ?? warning.writer;
    if (failure === null || timeMs === null || member === null) return [];
    return logs.summaries.has(member) ? { ...failure, member, timeMs, warning } : [];
  });
}

/** Tests whether a member turned down an incoming connection, as for its certificate or cluster ID. */
export const isRejection = ({ peer, error }: ConnectionFailure): boolean =>
  peer === null && error.isPeerRunning;

/**
 * Returns the peer whose connections a member rejected. Returns undefined if they may have come from
 * a client, since clients can run on the host of a peer.
 *
 * @param rejections - The connections that one member rejected from one host, in chronological order.
 */
function identifyRejectedPeer(
  rejections: readonly FailedConnection[],
  outgoing: readonly BrokenLink[],
  logs: LogAnalysis,
): string | undefined {
  const { member, host, timeMs: firstMs } = rejections[0]!;
  const lastMs = rejections.at(-1)!.timeMs;
  // A rejected peer keeps trying, and a member that rejects its peers has no leader.
  const isLeaderless = listMembers(logs.leaderless, lastMs).includes(member);
  if (host === null || rejections.length < 2 || !isLeaderless) return undefined;

  const [peer, ...othersOnHost] = listMembersOnHost(host, outgoing, logs);
  if (peer === undefined || peer === member || othersOnHost.length > 0) return undefined;

  // The connections were not the peer's if its messages arrived meanwhile, or if it was not running.
  const wasHeard = logs.summaries.get(member)!.listContacts(peer, firstMs, lastMs).length > 0;
  const mayBeDown = outgoing.some(
    (link) => link.peer === peer && link.timeMs > firstMs && !link.error.isPeerRunning,
  );
  return wasHeard || mayBeDown ? undefined : peer;
}

/** Lists the members that were dialed at a host, or whose logged peer URL names it. */
function listMembersOnHost(
  host: string,
  outgoing: readonly BrokenLink[],
  logs: LogAnalysis,
): string[] {
  const dialed = outgoing.filter((link) => link.host === host).map(({ peer }) => peer);
  const configured = logs
    .serverEvents("memberMap")
    .flatMap(({ line }) => line.event.entries)
    .filter((entry) => entry.kind === "idAndUrl")
    .filter(({ url }) => url.includes(`//${host}:`))
    .map(({ id }) => id);
  return uniq([...dialed, ...configured]);
}

/**
 * Tests whether a link may have healed before it was reported. The prober logs its latest result, which
 * can be seconds old:
 *
 *     10:00:04  peer b became active
 *     10:00:05  health check for peer b could not connect: connection refused
 */
export function mayBeOutdated(
  { member, peer, timeMs, error }: BrokenLink,
  logs: LogAnalysis,
): boolean {
  const contacts = logs.summaries.get(member)!.listContacts(peer, timeMs - maxProbeAgeMs, timeMs);
  const reconnection = contacts.findLast((contact) => !isRaftHistoryEvent(contact));
  if (reconnection === undefined || error.isPeerRunning) return false;

  // The error is current if the member has lost the peer again. The extra millisecond includes a loss
  // that the warning itself reports.
  const losses = sliceByTime(logs.serverEvents("peerInactive"), reconnection.timeMs, timeMs + 1);
  return !losses.some((loss) => loss.member.id === member && loss.line.event.peer === peer);
}

/** Ranks a link's error by its place in the table of errors, which has the most specific first. */
export const vaguenessOf = ({ error }: BrokenLink): number => connectionErrors.indexOf(error);

/** An error that appears this long after the first one counts as the result of another fault. */
const sameFaultMs = 3 * probeIntervalMs;

/**
 * Keeps one link to each peer. A fault causes several errors, such as a rejected certificate and a
 * timeout, so the link with the most specific error stands for all.
 *
 * @param links - In chronological order.
 */
export function selectOnePerPeer(links: readonly BrokenLink[]): BrokenLink[] {
  return [...groupToMap(links, ({ peer }) => peer).values()].map((toPeer) => {
    const ofFirstFault = sliceByTime(toPeer, -Infinity, toPeer[0]!.timeMs + sameFaultMs);
    return minBy(ofFirstFault, vaguenessOf)!;
  });
}
