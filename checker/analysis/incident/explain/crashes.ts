/**
 * Finds the members that crashed or were killed, and so logged no exit.
 *
 *     b.log   10:41:07  failed to read a1 on stream Message (… EOF)
 *     a.log   10:41:31  etcd Version: 3.4.23
 *
 * The first line alone does not prove a crash, because a firewall can close connections too. But a
 * member behind a firewall would report its lost peers. Here, a logs nothing between that line and its
 * next start.
 */

import { selectDowntimes, type Downtime } from "./downtimes.ts";
import { sliceByTime } from "./facts.ts";
import type { Logs } from "./logs.ts";

/** Lists the crashes that last from `startMs` to `endMs`, or longer. */
export const listCrashes = (startMs: number, endMs: number, logs: Logs): Downtime[] =>
  selectDowntimes(logs.downtimes, startMs, endMs).filter((downtime) => isCrash(downtime, logs));

function isCrash({ member, evidence }: Downtime, logs: Logs): boolean {
  if (evidence.kind !== "disconnected") return false;
  const next = sliceByTime(logs.listFactsOf(member), evidence.timeMs).find(
    ({ source }) => source.position > evidence.source.position,
  );
  if (next?.kind !== "started") return false;

  // A log that begins with that start does not show what the member did before it.
  return logs.order.byMember.get(next.source.member.id)![0]!.position < evidence.source.position;
}
