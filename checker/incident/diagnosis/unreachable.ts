/** Finds why members cannot reach each other, from the errors that they logged at the time. */

import { minBy, sortBy, sumBy, uniq } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import { groupToMap } from "#traces/util/group.ts";
import { isRaftHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { connectionErrors, type ConnectionError } from "#traces/logs/history/known-errors.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LogAnalysis } from "./analysis.ts";
import { leavesNoQuorum } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listMembers, maxProbeAgeMs } from "./lifecycle.ts";
import { placeWarnings, type PlacedWarning } from "./warnings.ts";

/** A line in which `member` reports that it cannot reach `peer`. Both are IDs. */
export interface BrokenLink {
  readonly member: string;
  readonly peer: string;
  readonly error: ConnectionError;
  readonly timeMs: number;
  readonly warning: PlacedWarning;
}

/** Returns the reports that concern two members, in chronological order. */
const listReports = memoizeByObject((logs: LogAnalysis): BrokenLink[] => {
  const failures = placeWarnings(logs).flatMap((warning) => {
    const { failure, timeMs, writer, memberId } = warning;
    const member = memberId ?? writer;
    if (failure === null || timeMs === null || member === null || !logs.summaries.has(member))
      return [];
    return { ...failure, member, timeMs, warning };
  });
  const outgoing = failures.flatMap(({ peer, ...rest }) =>
    peer !== null && logs.memberIds.includes(peer) ? { ...rest, peer } : [],
  );
  const urls = logs
    .serverEvents("memberMap")
    .flatMap(({ line }) => line.event.entries)
    .filter((entry) => entry.kind === "idAndUrl");
  const listMembersOnHost = (host: string | null) =>
    uniq([
      ...outgoing.filter((report) => host !== null && report.host === host).map(({ peer }) => peer),
      ...urls.filter(({ url }) => url.includes(`//${host}:`)).map(({ id }) => id),
    ]);
  // A rejected connection names only a host, on which clients may run too. It is taken for a peer's
  // only if it recurs, as a peer's attempts do, and if no later line gives another reason.
  const rejections = failures.filter(({ peer, error }) => peer === null && error.isPeerRunning);
  const incoming = [
    ...groupToMap(rejections, ({ member, host }) => `${member} ${host}`).values(),
  ].flatMap((group) => {
    const { member, host, timeMs } = group[0]!;
    const [peer, ...others] = listMembersOnHost(host);
    if (peer === undefined || peer === member || others.length > 0) return [];
    const isContradicted = outgoing.some(
      (report) => report.peer === peer && report.timeMs > timeMs && !report.error.isPeerRunning,
    );
    // A peer that was heard between two rejections was not the one that was rejected.
    const lastMs = group.at(-1)!.timeMs;
    const wasHeard = logs.summaries.get(member)!.listContacts(peer, timeMs, lastMs).length > 0;
    const isLeaderless = listMembers(logs.leaderless, lastMs).includes(member);
    if (isContradicted || wasHeard || !isLeaderless || group.length < 2) return [];
    return group.map((report) => ({ ...report, peer }));
  });
  return sortBy([...outgoing, ...incoming], ["timeMs"]);
});

const rankOf = ({ error }: BrokenLink): number => connectionErrors.indexOf(error);

/** etcd probes a peer every 5 s, so reports this close describe the same state. */
const probeIntervalMs = 5000;

/** Keeps the most specific of each peer's first reports. A much later reason is another fault. */
const selectByPeer = (reports: readonly BrokenLink[]): BrokenLink[] =>
  [...groupToMap(reports, ({ peer }) => peer).values()].map((own) =>
    minBy(sliceByTime(own, -Infinity, own[0]!.timeMs + 3 * probeIntervalMs), rankOf)!,
  );

/**
 * Returns the links that kept one member from a quorum since an outage began, or none. For an outage
 * of the whole cluster, that member must be the leader, or no other may have heard from a peer.
 */
export function findDecisiveLinks(outage: LeaderOutage, logs: LogAnalysis): BrokenLink[] {
  const { startMs, endMs, witnesses, previous, isClusterWide } = outage;
  const onsetMs = Math.min(startMs + logs.failoverMs, endMs);
  const reports = sliceByTime(listReports(logs), startMs - logs.warningMarginMs, endMs).filter(
    ({ member, peer, timeMs }) => {
      const own = logs.summaries.get(member)!;
      const nearby = own.listContacts(peer, Math.min(onsetMs, timeMs), Math.max(onsetMs, timeMs));
      return !own.listContacts(peer, timeMs, startMs)[0] && !nearby.some(isRaftHistoryEvent);
    },
  );
  const down = listMembers(logs.downtimes, onsetMs);
  function isDecisive(member: string, links: readonly BrokenLink[]): boolean {
    const gone = [...links.map(({ peer }) => peer), ...down.filter((id) => id !== member)];
    // If the size of the cluster is unknown, a campaign still names all peers.
    const asked = logs
      .raftEvents("sentVoteRequest")
      .filter((request) => request.member.id === member);
    return (
      leavesNoQuorum(gone, logs, startMs) ||
      (asked.length > 0 && asked.every(({ line }) => gone.includes(line.parsed.fields.to)))
    );
  }
  const blocked = [...groupToMap(reports, ({ member }) => member)]
    .map(([member, own]) => ({ member, links: selectByPeer(own) }))
    .filter(({ member, links }) => witnesses.includes(member) && isDecisive(member, links));
  const isQuorumBlocked = leavesNoQuorum(
    [...blocked.map(({ member }) => member), ...down],
    logs,
    startMs,
  );
  const relevant = blocked.filter(
    ({ member }) => !isClusterWide || isQuorumBlocked || member === previous?.leader,
  );
  return minBy(relevant, ({ links }) => Math.max(...links.map(rankOf)))?.links ?? [];
}

/** Tests whether an error is the result of a probe that may have begun before the peer reconnected. */
function isLateProbe({ member, peer, timeMs, error }: BrokenLink, logs: LogAnalysis): boolean {
  const contacts = logs.summaries.get(member)!.listContacts(peer, timeMs - maxProbeAgeMs, timeMs);
  const reconnection = contacts.findLast((contact) => !isRaftHistoryEvent(contact));
  if (reconnection === undefined || error.isPeerRunning) return false;
  const since = sliceByTime(logs.serverEvents("peerInactive"), reconnection.timeMs, timeMs + 1);
  return !since.some((loss) => loss.member.id === member && loss.line.event.peer === peer);
}

/** etcd gives up a silent connection after 5 s, and the attempt to reconnect takes a few more. */
const maxReportDelayMs = 10_000;

/**
 * Returns the failed connections to a leader that lost contact, or else those from it. They are
 * reported seconds after the fault, and so often after the next election.
 */
export function findLeaderLinks({ previous, startMs }: LeaderOutage, logs: LogAnalysis) {
  const reports = sliceByTime(listReports(logs), startMs, startMs + maxReportDelayMs).filter(
    (link) => link.error.reason !== "refused" && !isLateProbe(link, logs),
  );
  const incoming = reports.filter(({ peer }) => peer === previous?.leader);
  const outgoing = reports.filter(({ member }) => member === previous?.leader);
  return selectByPeer(incoming.length > 0 ? incoming : outgoing);
}

/** Returns the latest reason for each peer that a member has not heard from since. */
export const findLastBrokenLinks = memoizeByObject((logs: LogAnalysis): BrokenLink[] => {
  const open = listReports(logs)
    .filter(
      ({ member, peer, timeMs }) => !logs.summaries.get(member)!.listContacts(peer, timeMs)[0],
    )
    .filter((link) => !isLateProbe(link, logs));
  const lastMs = new Map(open.map(({ peer, timeMs }) => [peer, timeMs]));
  return selectByPeer(
    open.filter(({ peer, timeMs }) => timeMs > lastMs.get(peer)! - probeIntervalMs),
  );
});

/** Each of two peers retries at least once per campaign, so fewer rejections in 5 s are not theirs. */
const minPeerRetries = 5;

/** Finds a member without a leader that still keeps rejecting connections, whoever makes them. */
export function findRepeatedRejection(logs: LogAnalysis) {
  const leaderless = listMembers(logs.leaderless, Infinity);
  const recent = placeWarnings(logs).filter(
    ({ failure, writer, timeMs }) =>
      failure?.peer === null &&
      failure.error.isPeerRunning &&
      leaderless.includes(writer!) &&
      (timeMs ?? -Infinity) > logs.lastMs - probeIntervalMs,
  );
  // No client sends a cluster ID.
  const isFromServer = recent[0]?.failure!.error.reason === "otherCluster";
  if (!isFromServer && sumBy(recent, ({ count }) => count) < minPeerRetries) return undefined;
  return { member: recent[0]!.writer!, error: recent[0]!.failure!.error };
}
