/**
 * Decides which members are down in the scenario of an outage. A member that is paused or cut off
 * counts as down, because the others cannot tell the difference.
 *
 * The trace that matches the outage does not settle that. It only has to print the right lines: if the
 * leader was killed, a trace may pause it instead, or stop it only after a follower has timed out. So
 * the exits in the logs, and the cause of the outage, take precedence over the faults of the trace.
 */

import { difference } from "es-toolkit";

import type { TraceMemberState } from "#traces/format/model-schema.ts";
import type { LogAnalysis } from "./analysis.ts";
import { findDisconnectedMembers } from "./connections.ts";
import { findMinority, leavesNoQuorum } from "./contact.ts";
import type { Outage } from "./outages.ts";

export type StatesByName = ReadonlyMap<string, TraceMemberState>;

/**
 * Returns the names of the members that take no part at the start of an outage.
 *
 * @param states - The members' states in the trace at that time.
 */
export function listNamesDown(
  states: StatesByName,
  outage: Outage,
  logs: LogAnalysis,
): ReadonlySet<string> {
  const { cause, startMs } = outage;
  const exited = listExitedMembers(outage, logs);
  const crashed = [...states].filter(([, { up }]) => !up).map(([name]) => name);
  // If exits explain why there was no quorum, the trace's partitions and pauses are not needed.
  const doExitsExplain = cause.kind === "quorumDown" || leavesNoQuorum(exited, logs, startMs);
  const unheard = doExitsExplain ? [] : listNamesOutOfContact(states, outage, logs);
  const down = [...exited.map(logs.nameOf), ...crashed, ...unheard];

  const ofCause = cause.members.map(logs.nameOf);
  // A leader that hands over, or a member that rejoins, is what the scenario is about, so it must run.
  if (cause.kind === "transfer" || cause.kind === "higherTerm")
    return new Set(difference(down, ofCause));
  // A leader whose followers have exited was not cut off itself.
  if (cause.kind === "leaderLostQuorum" && doExitsExplain) return new Set(down);
  return new Set([...down, ...ofCause]);
}

/** Returns the IDs of the members that the logs show as down at the start of an outage. */
function listExitedMembers({ startMs, endMs }: Outage, logs: LogAnalysis): string[] {
  // Members that fail together are not noticed at the same instant. One that fails before the first
  // election can be held takes no part in it.
  const onsetMs = endMs > startMs + logs.maxTimeoutMs ? startMs + logs.electionMs : startMs;
  const withLog = logs.downtimes
    .filter((down) => [startMs, onsetMs].some((ms) => down.exitMs <= ms && ms < down.endMs))
    .map(({ member }) => member);
  return [...withLog, ...findDisconnectedMembers(onsetMs, logs).keys()];
}

/** Returns the members that the trace cuts off or pauses, unless they took part in the first elections. */
function listNamesOutOfContact(
  states: StatesByName,
  { startMs, endMs }: Outage,
  logs: LogAnalysis,
): string[] {
  const firstElections = { startMs, endMs: Math.min(endMs, startMs + logs.failoverMs) };
  const inContact = logs.memberIds.filter(
    (id) => findMinority(id, firstElections, logs).length === 0,
  );
  const assumed = [...states].filter(([, { isolated, paused }]) => isolated || paused != null);
  return difference(
    assumed.map(([name]) => name),
    inContact.map(logs.nameOf),
  );
}
