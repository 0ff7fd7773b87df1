/**
 * Selects the errors on connections (*broken links*) that explain an outage. In this log of a, they
 * show why a could not win an election among three members:
 *
 *     10:00:01  a is starting a new election at term 2
 *     10:00:05  health check for peer b could not connect: no route to host
 *     10:00:05  health check for peer c could not connect: no route to host
 *
 * etcd reports a broken link seconds late, so the time of a line does not say when the link broke. We
 * assume that it was broken as the outage began, unless a contact between its two members refutes that.
 */

import { minBy } from "es-toolkit";

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import {
  listBrokenLinks,
  mayBeOutdated,
  selectOnePerPeer,
  vaguenessOf,
  type BrokenLink,
} from "#checker/incident/diagnosis/broken-links.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import { listMembers } from "#checker/incident/diagnosis/lifecycle.ts";
import { isRaftHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime, type TimeInterval } from "#traces/logs/history/intervals.ts";
import { groupToMap } from "#traces/util/group.ts";

/** A member, with one link for each peer that it could not reach. */
interface MemberLinks {
  readonly member: string;
  readonly links: BrokenLink[];
}

/**
 * Returns the links that cut one member off from a quorum, if that explains an outage, and otherwise
 * none. If several members qualify, it chooses the member with the most specific errors.
 */
export function findDecisiveLinks(outage: LeaderOutage, logs: LogAnalysis): BrokenLink[] {
  const { startMs, endMs } = outage;
  // The onset of an outage is the time in which the first election should have ended it.
  const onset = { startMs, endMs: Math.min(startMs + logs.failoverMs, endMs) };
  const down = listMembers(logs.downtimes, onset.endMs);

  const nearby = sliceByTime(listBrokenLinks(logs), startMs - logs.warningMarginMs, endMs);
  const brokenAtOnset = nearby.filter((link) => wasBrokenAtOnset(link, onset, logs));
  let isolated = [...groupToMap(brokenAtOnset, ({ member }) => member)]
    .filter(([member]) => outage.observers.includes(member))
    .map(([member, links]) => ({ member, links: selectOnePerPeer(links) }))
    .filter((memberLinks) => isCutOffFromQuorum(memberLinks, down, startMs, logs));

  // If the other members were still a quorum, an isolated follower does not explain their outage.
  const unavailable = [...isolated.map(({ member }) => member), ...down];
  if (outage.isClusterWide && !leavesNoQuorum(unavailable, logs, startMs))
    isolated = isolated.filter(({ member }) => member === outage.previous?.leader);

  return minBy(isolated, ({ links }) => Math.max(...links.map(vaguenessOf)))?.links ?? [];
}

function wasBrokenAtOnset(link: BrokenLink, onset: TimeInterval, logs: LogAnalysis): boolean {
  const { member, peer, timeMs: reportMs } = link;
  const memberLog = logs.summaries.get(member)!;
  const healedBeforeOutage = memberLog.listContacts(peer, reportMs, onset.startMs).length > 0;
  if (healedBeforeOutage) return false;

  // If a message of Raft arrived between the report and the end of the onset, whichever came first,
  // the link worked in between. The report is then about another fault.
  const fromMs = Math.min(reportMs, onset.endMs);
  const toMs = Math.max(reportMs, onset.endMs);
  return !memberLog.listContacts(peer, fromMs, toMs).some(isRaftHistoryEvent);
}

/** Tests whether so many peers were down or behind broken links that a member could not be elected. */
function isCutOffFromQuorum(
  { member, links }: MemberLinks,
  down: readonly string[],
  timeMs: number,
  logs: LogAnalysis,
): boolean {
  const lost = [...links.map(({ peer }) => peer), ...down.filter((id) => id !== member)];
  if (leavesNoQuorum(lost, logs, timeMs)) return true;

  // The size of the cluster may be unknown, but a candidate sends a request to each of its peers.
  const peers = logs
    .raftEvents("sentVoteRequest")
    .filter((request) => request.member.id === member)
    .map(({ line }) => line.parsed.fields.to);
  return peers.length > 0 && peers.every((peer) => lost.includes(peer));
}

/** etcd gives up a silent connection after 5 s, and the attempt to reconnect takes a few more. */
const maxReportDelayMs = 10_000;

/**
 * Returns the followers' broken links to a leader that lost contact, or else the leader's own. Reports
 * from after the outage count too, because the next election is often over before the first report.
 */
export function findLeaderLinks(
  { previous, startMs }: LeaderOutage,
  logs: LogAnalysis,
): BrokenLink[] {
  const reported = sliceByTime(listBrokenLinks(logs), startMs, startMs + maxReportDelayMs);
  // A refused connection shows that a process is gone, and not that the network failed.
  const links = reported.filter(
    (link) => link.error.reason !== "refused" && !mayBeOutdated(link, logs),
  );
  const toLeader = links.filter(({ peer }) => peer === previous?.leader);
  const fromLeader = links.filter(({ member }) => member === previous?.leader);
  return selectOnePerPeer(toLeader.length > 0 ? toLeader : fromLeader);
}
