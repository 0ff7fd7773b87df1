/**
 * Finds the periods in which the logs show that a member was down. We need them to tell whether the
 * remaining members had a quorum. Two kinds of line begin a downtime:
 *
 *     a.log   received terminated signal, shutting down...           the member's own exit
 *     b.log   failed to dial a1 on stream Message (… refused)        its host refuses a peer
 *
 * Silence or a timeout does not count, because the member may be paused or partitioned. A downtime
 * lasts until any log shows that the member is running.
 */

import { isKind, type Fact, type FactOf } from "./facts.ts";

export interface Downtime {
  readonly member: string;
  readonly evidence: FactOf<"exited" | "failed" | "disconnected">;
  /** Infinity if the member is never seen again. */
  readonly endMs: number;
}

export function findDowntimes(facts: readonly Fact[]): Downtime[] {
  const downtimes: Downtime[] = [];
  const open = new Map<string, Downtime["evidence"]>();

  for (const fact of facts) {
    if (isKind(fact, "exited", "failed")) {
      // The member's own exit replaces a peer's report as the evidence. If a restart then fails, the
      // downtime still began with the first exit.
      if (!open.has(fact.member) || open.get(fact.member)!.kind === "disconnected") {
        close(fact.member, fact.timeMs);
        open.set(fact.member, fact);
      }
      continue;
    }

    for (const member of listRunning(fact)) close(member, fact.timeMs);
    if (fact.kind === "disconnected" && fact.isClosedByPeer && !open.has(fact.peer))
      open.set(fact.peer, fact);
  }
  for (const member of [...open.keys()]) close(member, Infinity);
  return downtimes;

  function close(member: string, endMs: number): void {
    const evidence = open.get(member);
    if (evidence !== undefined) downtimes.push({ member, evidence, endMs });
    open.delete(member);
  }
}

/** Lists the members that a fact shows to run: its writer, and the one that it has heard from. */
export function listRunning(fact: Fact): string[] {
  if (fact.kind === "connected") return [fact.member, fact.peer];
  if (fact.kind === "refused") return [fact.member, fact.candidate];
  if (fact.kind === "follows") return [fact.member, fact.leader];
  return "from" in fact ? [fact.member, fact.from] : [fact.member];
}

/**
 * Tests whether a member "follows" a leader that was down both before and after that line. The leader's
 * message may have waited in a broken connection, so the line must not end an outage.
 */
export function isLateMessage(fact: Fact, all: readonly Downtime[], timeoutMs: number): boolean {
  if (fact.kind !== "follows") return false;
  const isGone = (startMs: number, endMs: number) =>
    selectDowntimes(all, startMs, endMs).some(({ member }) => member === fact.leader);
  return (
    isGone(fact.timeMs - timeoutMs, fact.timeMs) &&
    isGone(fact.timeMs + timeoutMs, fact.timeMs + 2 * timeoutMs)
  );
}

/** Lists the downtimes that last from `startMs` to `endMs`, or longer. */
export const selectDowntimes = (
  all: readonly Downtime[],
  startMs: number,
  endMs: number,
): Downtime[] =>
  all.filter((downtime) => downtime.evidence.timeMs <= startMs && downtime.endMs >= endMs);

/** Lists the exits after which a member stayed away from `startMs` to `endMs`. A peer's report is none. */
export const listExits = (all: readonly Downtime[], startMs: number, endMs: number): Fact[] =>
  selectDowntimes(all, startMs, endMs)
    .map(({ evidence }) => evidence)
    .filter((evidence) => isKind(evidence, "exited", "failed"));
