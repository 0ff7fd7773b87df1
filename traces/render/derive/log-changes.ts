/**
 * Derives what a step does to a member's log, by comparing the log before and after it. With each entry
 * written as its term:
 *
 *     1 1 2  →  1 1 2 2    appends entry 4
 *     1 1 2  →  1 1 3 3    overwrites entry 3, and appends entry 4
 *     1 1 2  →  1 1        discards entry 3
 */

import { isEqual } from "es-toolkit";

import { findTerm } from "#traces/render/member-state.ts";
import type { TimelineEvent } from "#traces/render/timeline.ts";
import type { TracedTransition } from "./transition.ts";

export function deriveLogChanges(transition: TracedTransition): TimelineEvent[] {
  const { member, action, before, after } = transition;
  if (isEqual(before.log, after.log)) return [];
  // The input of a compaction step already describes it.
  const isCompaction = action.kind === "compact";
  const snapshotEnd = after.log.base.last;

  const events: TimelineEvent[] = [];
  if (snapshotEnd > before.log.base.last && !isCompaction) {
    const kind = isOwnSnapshot(transition) ? "compact" : "snapshot";
    events.push({ kind, member, index: snapshotEnd });
  }
  events.push(...deriveLostEntries(transition));
  const oldEnd = Math.max(before.index, snapshotEnd);
  if (after.index > oldEnd)
    events.push({ kind: "appended", member, first: oldEnd + 1, last: after.index });

  // The log has changed in some other way, such as by losing a membership change but not its entry.
  if (events.length === 0 && !isCompaction) return [{ kind: "rewritten", member }];
  return events;
}

/** A module may take a snapshot during any step, for example when its commit index advances. */
function isOwnSnapshot({ before, after, message }: TracedTransition): boolean {
  if (message === undefined || message.type === "MsgApp") return true;
  const { last, term } = after.log.base;
  return message.type !== "MsgSnap" && findTerm(before, last) === term;
}

function deriveLostEntries(transition: TracedTransition): TimelineEvent[] {
  const { member, before, after } = transition;
  const first = findFirstLostEntry(transition);
  if (first === undefined) return [];

  const kind = first <= after.index ? "overwritten" : "discarded";
  const term = findTerm(before, first) === before.logTerm ? before.logTerm : null;
  const wasCommitted = before.index <= before.commit;
  return [{ kind, member, first, last: before.index, term, wasCommitted }];
}

/** Returns the lowest index at which the new log lacks an entry of the old one, or has another. */
function findFirstLostEntry({ before, after }: TracedTransition): number | undefined {
  function isLost(index: number): boolean {
    if (index > before.index || index <= after.log.base.last) return false;
    if (index > after.index) return true;
    // The terms within the old snapshot are unknown, so they cannot be compared.
    return index > before.log.base.last && findTerm(before, index) !== findTerm(after, index);
  }

  // A log may have millions of entries in a few runs. Two logs first differ just after a run ends.
  return [before, after]
    .flatMap(({ log }) => [log.base, ...log.runs].map(({ last }) => last + 1))
    .sort((a, b) => a - b)
    .find(isLost);
}
