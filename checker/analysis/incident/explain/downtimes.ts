/**
 * Finds the *downtimes*: the times in which lines show that a member was gone. Two kinds of line do:
 *
 *     a.log   received terminated signal, shutting down...           its own exit
 *     b.log   failed to dial a1 on stream Message (… refused)        its host refuses a peer
 *
 * A silence or a timeout does not, since the member may be paused or cut off. A downtime lasts until
 * any log has a sign that the member runs.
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
      // Its own line says more than a peer's. After a start that fails, the first exit still counts.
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
 * Tests whether a member follows a leader that had long been gone, and is gone again at once. The message
 * can have waited in a broken connection, so it does not show that anybody led.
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
