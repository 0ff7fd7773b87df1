/**
 * Finds the members whose full disks had a part in an outage. etcd exits if it cannot write its log:
 *
 *     failed to save Raft hard state and entries: no space left on device
 *
 * The alarm NOSPACE is something else. It means that the database has reached its quota, and it
 * costs no leader.
 */

import type { Cause } from "./cause.ts";
import type { Fact } from "./facts.ts";

/** Lists the exits in a cause whose reason was a full disk. */
export function listFullDiskExits(cause: Cause): Fact[] {
  if (cause.kind === "leaderExited") return [cause.exit].filter(isFullDiskExit);
  if (cause.kind !== "noQuorum") return [];
  return cause.downtimes.map(({ evidence }) => evidence).filter(isFullDiskExit);
}

export function isFullDiskExit({ source: { line } }: Fact): boolean {
  return (
    line.source === "server" && line.event.kind === "panic" && reportsFullDisk(line.event.message)
  );
}

/** Matches Go's texts for ENOSPC and EDQUOT. */
export const reportsFullDisk = (message: string): boolean =>
  /no space left on device|disk quota exceeded/i.test(message);
