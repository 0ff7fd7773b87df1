/** Builds the "Data safety" part of a diagnosis, which covers lost or conflicting entries. */

import type { CauseKind } from "../../schema/explanation.ts";
import { isHexMemberId } from "../etcd/server-lines.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import { isRaftHistoryEvent } from "../history/causal-order.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import type { LogHistory } from "../history/history.ts";
import type { InvariantViolationInLogs } from "../history/invariants.ts";
import { formatTimeOfDay } from "../history/timestamps.ts";
import { quorumSize } from "../../../model/raft/node.ts";

const dataCauses: ReadonlySet<CauseKind> = new Set([
  "forcedRecovery",
  "dataCorrupt",
  "logLost",
  "clusterIdMismatch",
]);

/**
 * Describes whether Raft entries may have been lost. Returns null if the server logs contain too
 * little information.
 *
 * @param kinds - The kinds of all findings, in ranking order.
 */
export function describeDataSafety(
  violations: readonly InvariantViolationInLogs[],
  kinds: readonly CauseKind[],
  analysis: LogAnalysis,
): string | null {
  const { history, profile, formatNames } = analysis;
  if (violations[0] !== undefined)
    return `These logs violate a Raft invariant: ${violations[0].message}.`;
  // Only etcd logs its last Raft index, so the data of other products cannot be assessed.
  if (profile.library !== "etcd" || kinds[0] === "none" || kinds[0] === "bootstrap") return null;
  const positions = findLoggedPositions(analysis);
  if (!kinds.some((kind) => dataCauses.has(kind))) {
    const couldShowLoss =
      !kinds.includes("memberRemoved") &&
      positions.size > 1 &&
      positions.size >= quorumSize(history.clusterSize ?? Infinity);
    return couldShowLoss ? "These logs show no sign of lost or conflicting entries." : null;
  }
  const clusterIds = findClusterIdsInMismatchErrors(history);
  const statements = [...positions].map(([id, { index, event }]) => {
    const time = formatTimeOfDay(event.line.timestamp);
    return `${formatNames([id])}${clusterIds.has(id) ? ` (cluster ${clusterIds.get(id)})` : ""} had reached index ${index}${time === null ? "" : ` by ${time}`}`;
  });
  return statements.length === 0
    ? null
    : `${statements.join("; ")}. These indexes are lower bounds, because the logs do not show later writes.`;
}

/** Returns the most recent value that each member logged for its last Raft log index. */
function findLoggedPositions({
  order,
}: LogAnalysis): Map<string, { index: number; event: HistoryEvent }> {
  const positions = new Map<string, { index: number; event: HistoryEvent }>();
  for (const event of order.all.filter(isRaftHistoryEvent)) {
    const { kind, fields } = event.line.parsed;
    if (kind === "newRaft") positions.set(event.member.id, { index: fields.lastIndex, event });
    if (
      kind === "sentVoteRequest" ||
      kind === "castVote" ||
      kind === "rejectedVote" ||
      kind === "leaseNotExpired"
    )
      positions.set(event.member.id, { index: fields.index, event });
  }
  return positions;
}

/** Returns the cluster ID of each member that appears in a cluster ID mismatch error. */
export function findClusterIdsInMismatchErrors({
  members,
}: LogHistory): ReadonlyMap<string, string> {
  const clusterIds = new Map<string, string>();
  for (const { id, server } of members) {
    for (const { event } of server) {
      if (event.kind !== "clusterIdMismatch") continue;
      if (event.ours !== null) clusterIds.set(id, event.ours);
      if (event.peer !== null && event.theirs !== null) clusterIds.set(event.peer, event.theirs);
    }
  }
  // A member that never logs its own ID can appear twice: once under the name used for its log, and
  // once under the ID that a peer's error reports. Drop the second entry, so that the member is
  // counted only once.
  for (const { id } of members.filter((member) => !isHexMemberId(member.id))) {
    const alias = [...clusterIds.keys()].find(
      (other) =>
        clusterIds.get(other) === clusterIds.get(id) &&
        members.every((member) => member.id !== other),
    );
    if (alias !== undefined) clusterIds.delete(alias);
  }
  return clusterIds;
}
