/** Detects log lines that indicate a possible stale read. */

import type { LogLineEvidence, StaleReadEvidence } from "../../schema/explanation.ts";
import type {
  LogHistory,
  CommonLogLineFields,
  MemberHistory,
  RaftLogLine,
} from "../history/history.ts";
import { formatTimeOfDay } from "../history/timestamps.ts";

/**
 * Maps each etcd minor version to the patch releases that introduced and fixed etcd#20418. Affected
 * releases retry ReadIndex with the same request ID, so a delayed response can allow a deposed
 * leader to serve a read.
 */
const affected: Readonly<Record<string, readonly [first: number, fixed: number]>> = {
  "3.4": [20, 42],
  "3.5": [0, 28],
  "3.6": [0, 9],
};

/**
 * Returns the first release of the member's minor version that fixes etcd#20418, or null if the
 * member's version is unaffected or not known exactly.
 */
function findFixedRelease({ version, versionFrom }: MemberHistory): string | null {
  const [, minor = "", patch] = /^v?(3\.\d+)\.(\d+)$/.exec(version ?? "") ?? [];
  const [first, fixed] = affected[minor] ?? [0, 0];
  const isAffected = versionFrom !== "wording" && Number(patch) >= first && Number(patch) < fixed;
  return isAffected ? `${minor}.${fixed}` : null;
}

/**
 * The time after which a read times out in etcd (`ReqTimeout`, with the default election timeout).
 */
const requestTimeoutMs = 7000;

/**
 * Returns evidence that an affected member retried a ReadIndex request shortly before a leader
 * change, or null if none did. This does not prove that a read was stale: most such reads either
 * return current data or fail.
 */
export function findStaleReadRisk({ members }: LogHistory): StaleReadEvidence | null {
  const found = members.flatMap((member) => {
    const fixed = findFixedRelease(member);
    const lines = fixed === null ? null : findRetryBeforeLeaderChange(member);
    return lines === null ? [] : [{ member, fixed, ...lines }];
  });
  const msOf = ({ leaderChange }: RetriedRead): number => leaderChange.timestamp?.ms ?? 0;
  const [first] = found.toSorted((a, b) => msOf(a) - msOf(b));
  if (first === undefined) return null;
  const { member, fixed, retry, leaderChange } = first;
  const evidence = (message: string, { location }: CommonLogLineFields): LogLineEvidence => ({
    message,
    member: member.name,
    ...location,
  });
  const time = formatTimeOfDay(leaderChange.timestamp);
  const when = time === null ? "" : ` at ${time}`;
  const versions = `etcd ${member.version ?? ""} has a bug that is fixed in ${fixed ?? ""}`;
  return {
    message: `A linearizable read may have been stale${when} (${versions}).`,
    evidence: [
      evidence(`${member.name} retried a ReadIndex request`, retry),
      evidence("The leader changed shortly afterward", leaderChange),
    ],
  };
}

interface RetriedRead {
  readonly retry: CommonLogLineFields;
  /** The line that shows the new leader. */
  readonly leaderChange: CommonLogLineFields;
}

function findRetryBeforeLeaderChange({ id, raft, server }: MemberHistory): RetriedRead | null {
  const retries = server.filter(({ text }) =>
    text.startsWith("waiting for ReadIndex response took too long"),
  );
  let lead: string | null = null;
  for (const line of raft) {
    const next = extractLeader(line);
    if (next === null) continue;
    const isLeaderChange = lead !== null && lead !== id && next !== lead;
    const retry = isLeaderChange ? retries.findLast((a) => isSoonAfter(a, line)) : undefined;
    if (retry !== undefined) return { retry, leaderChange: line };
    lead = next;
  }
  return null;
}

const extractLeader = ({ parsed }: RaftLogLine): string | null =>
  parsed.kind === "electedLeader" || parsed.kind === "changedLeader" ? parsed.fields.lead : null;

function isSoonAfter(a: CommonLogLineFields, b: CommonLogLineFields): boolean {
  const isLaterInSameProcess = a.process === b.process && a.order < b.order;
  return (
    isLaterInSameProcess &&
    a.timestamp !== null &&
    b.timestamp !== null &&
    b.timestamp.ms - a.timestamp.ms <= requestTimeoutMs
  );
}
