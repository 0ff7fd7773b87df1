/** Reads that may have been stale, by what they leave in logs. */

import type { Evidence, StaleReadRisk } from "../../schema/explanation.ts";
import type { History, HistoryLine, MemberHistory, RaftLine } from "../history/history.ts";
import { formatTimeOfDay } from "../history/timestamps.ts";

/**
 * The first affected and first fixed patch of each version that retries ReadIndex with the same id
 * (etcd#20418). A delayed response can then let a deposed leader serve a read.
 */
const affected: Readonly<Record<string, readonly [first: number, fixed: number]>> = {
  "3.4": [20, 42],
  "3.5": [0, 28],
  "3.6": [0, 9],
};

/** Returns the release with the fix, or null if the version is unaffected or not known exactly. */
function findFixedRelease({ version, versionFrom }: MemberHistory): string | null {
  const [, minor = "", patch] = /^v?(3\.\d+)\.(\d+)$/.exec(version ?? "") ?? [];
  const [first, fixed] = affected[minor] ?? [0, 0];
  const isAffected = versionFrom !== "wording" && Number(patch) >= first && Number(patch) < fixed;
  return isAffected ? `${minor}.${fixed}` : null;
}

/** A server abandons a read after this time (`ReqTimeout`). */
const requestTimeoutMs = 7000;

/**
 * Finds a ReadIndex retry shortly before a leader change, or returns null. This indicates a risk
 * only: most such reads are correct or fail.
 */
export function findStaleReadRisk({ members }: History): StaleReadRisk | null {
  const found = members.flatMap((member) => {
    const fixed = findFixedRelease(member);
    const lines = fixed === null ? null : findRetryBeforeLeaderChange(member);
    return lines === null ? [] : [{ member, fixed, ...lines }];
  });
  const msOf = ({ changed }: RepeatedRead): number => changed.timestamp?.ms ?? 0;
  const [first] = found.toSorted((one, other) => msOf(one) - msOf(other));
  if (first === undefined) return null;
  const { member, fixed, repeated, changed } = first;
  const evidence = (message: string, { place }: HistoryLine): Evidence => ({
    message,
    member: member.name,
    ...place,
  });
  const time = formatTimeOfDay(changed.timestamp);
  const at = time === null ? "" : ` at ${time}`;
  const versions = `etcd ${member.version ?? ""}; fixed in ${fixed ?? ""}`;
  return {
    message: `A linearizable read may have been stale${at} (${versions}).`,
    evidence: [
      evidence(`${member.name} asked its leader again for a read`, repeated),
      evidence("then another member led", changed),
    ],
  };
}

interface RepeatedRead {
  readonly repeated: HistoryLine;
  /** The line that shows the new leader. */
  readonly changed: HistoryLine;
}

function findRetryBeforeLeaderChange({ id, raft, server }: MemberHistory): RepeatedRead | null {
  const repeats = server.filter(({ text }) =>
    text.startsWith("waiting for ReadIndex response took too long"),
  );
  let lead: string | null = null;
  for (const line of raft) {
    const next = leaderIn(line);
    if (next === null) continue;
    const isOther = lead !== null && lead !== id && next !== lead;
    const repeated = isOther ? repeats.findLast((one) => isSoonAfter(one, line)) : undefined;
    if (repeated !== undefined) return { repeated, changed: line };
    lead = next;
  }
  return null;
}

const leaderIn = ({ parsed }: RaftLine): string | null =>
  parsed.kind === "electedLeader" || parsed.kind === "changedLeader" ? parsed.fields.lead : null;

function isSoonAfter(one: HistoryLine, other: HistoryLine): boolean {
  const isSame = one.process === other.process && one.order < other.order;
  return (
    isSame &&
    one.timestamp !== null &&
    other.timestamp !== null &&
    other.timestamp.ms - one.timestamp.ms <= requestTimeoutMs
  );
}
