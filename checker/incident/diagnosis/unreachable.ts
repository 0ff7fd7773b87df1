/**
 * Finds the connections that still fail when the logs end, so that the report can ask for a repair.
 * For example, this is the end of a's log:
 *
 *     10:00:00  health check for peer b could not connect: connection refused
 *     10:00:00  health check for peer c could not connect: connection refused
 *     10:00:20  peer b became active
 *     10:00:30  health check for peer c could not connect: x509: certificate has expired
 *
 * Each error is a *broken link* (see broken-links.ts). Only the last one matters: the link to b has
 * healed, and the link to c now fails for another reason than at first.
 */

import { sumBy } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { ConnectionError } from "#traces/logs/history/known-errors.ts";
import type { LogAnalysis } from "./analysis.ts";
import {
  isRejection,
  listBrokenLinks,
  mayBeOutdated,
  probeIntervalMs,
  selectOnePerPeer,
  type BrokenLink,
} from "./broken-links.ts";
import { listMembersAtEnd } from "./lifecycle.ts";
import { placeWarnings } from "./placed-warnings.ts";

/** Returns one link, with the current error, to each peer that some member still cannot reach. */
export const findLastBrokenLinks = memoizeByObject((logs: LogAnalysis): BrokenLink[] => {
  const unhealed = listBrokenLinks(logs).filter(
    (link) => !hasHealed(link, logs) && !mayBeOutdated(link, logs),
  );

  // Each probe repeats a lasting error, so an error from before the last probe no longer applies.
  const lastReportMs = new Map(unhealed.map(({ peer, timeMs }) => [peer, timeMs]));
  const current = unhealed.filter(
    ({ peer, timeMs }) => timeMs > lastReportMs.get(peer)! - probeIntervalMs,
  );
  return selectOnePerPeer(current);
});

/** Tests whether the member that reported a link has heard from the peer since. */
function hasHealed({ member, peer, timeMs }: BrokenLink, logs: LogAnalysis): boolean {
  return logs.summaries.get(member)!.listContacts(peer, timeMs).length > 0;
}

/** A member's reason for turning down an incoming connection. */
interface Rejection {
  readonly member: string;
  readonly error: ConnectionError;
}

/** The parser merges the repetitions of a warning within a second, and keeps their number. */
interface CountedRejection extends Rejection {
  readonly count: number;
}

/** Two peers that retry once per campaign are rejected at least this often between two probes. */
const minPeerRetries = 5;

/**
 * Finds a member that has no leader, and is probably rejecting its peers. A line such as `rejected
 * connection from "10.0.0.7:1"` is no broken link if we do not know which member has that address. But
 * its error, or the number of such lines, can still suggest that the sender is a peer and not a client.
 */
export function findRepeatedRejection(logs: LogAnalysis): Rejection | undefined {
  const leaderless = listMembersAtEnd(logs.leaderless);
  const rejections = listLastRejections(logs).filter(({ member }) => leaderless.includes(member));

  // No client sends a cluster ID, so a single rejection for a wrong ID is enough.
  const found =
    rejections.find(({ error }) => error.reason === "otherCluster") ??
    rejections.find((rejection) => countRepetitions(rejection, rejections) >= minPeerRetries);
  return found && { member: found.member, error: found.error };
}

/** Lists the rejections in the last probe interval of the logs. */
function listLastRejections(logs: LogAnalysis): CountedRejection[] {
  return placeWarnings(logs).flatMap(({ failure, writer, timeMs, count }) => {
    if (failure === null || writer === null || timeMs === null) return [];
    const isRecent = timeMs > logs.lastMs - probeIntervalMs;
    return isRecent && isRejection(failure) ? { member: writer, error: failure.error, count } : [];
  });
}

function countRepetitions({ member, error }: Rejection, all: readonly CountedRejection[]): number {
  const alike = all.filter((other) => other.member === member && other.error === error);
  return sumBy(alike, ({ count }) => count);
}
