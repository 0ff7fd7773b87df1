/**
 * Interprets etcd's version numbers. It selects the model variant for a release, such as
 * "etcd-3.4+prevote" for 3.4.23 with `--pre-vote`, and recognizes a bug of old releases that makes some
 * log lines unreliable.
 */

import { newestRelease } from "#model/cluster/variants/releases.ts";
import { isMessageType, isResponseType } from "#model/raft/message.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LoggedServerSettings, MemberHistory } from "./history.ts";

/**
 * Tests whether `line` names as the leader a member from which `cause` reports only a response:
 *
 *     a1 [term: 7] received a MsgAppResp message with higher term from b2 [term: 8]       `cause`
 *     a1 became follower at term 8
 *     raft.node: a1 elected leader b2 at term 8                                           `line`
 *
 * Before 3.3, that is a bug of etcd, which takes the sender of any higher term for the leader. A
 * later release prints the same lines if b2 really leads, and its heartbeat arrives next. So check
 * {@link mayMistakeLeader} too before you distrust `line`.
 */
export function namesResponder(line: ParsedRaftLine, cause: ParsedRaftLine | undefined): boolean {
  if (line.kind !== "electedLeader" && line.kind !== "changedLeader") return false;
  if (cause?.kind !== "higherTerm") return false;

  const { type, from } = cause.fields;
  // The servers with the bug have no PreVote.
  if (type === "MsgPreVoteResp") return false;
  return isMessageType(type) && isResponseType(type) && from === line.fields.lead;
}

/** Tests whether a process may be older than etcd 3.3, and so have the bug of {@link namesResponder}. */
export function mayMistakeLeader(process: MemberHistory): boolean {
  // Without start-up lines, a pre-vote may be the only sign of a newer release.
  if (process.versionFrom !== "line" && process.settings.preVote === true) return false;

  const oldestPossible = toComparableVersion(process.version);
  return oldestPossible === null || oldestPossible < toComparableVersion("3.3")!;
}

/**
 * Converts a version to major * 100 + minor, such as 310 for 3.10.2. Returns null if it is unknown.
 */
export function toComparableVersion(version: string | null): number | null {
  const match = /^v?(\d+)\.(\d+)/.exec(version ?? "");
  return match === null ? null : Number(match[1]) * 100 + Number(match[2]);
}

/**
 * Returns the name of the model variant for an etcd version and its settings, or null if the
 * version is unknown. Unknown settings take their defaults, and a range such as "3.4-3.7" counts as
 * its first version.
 */
export function selectVariantForEtcdVersion(
  version: string | null,
  { preVote, tickAdvance }: Pick<LoggedServerSettings, "preVote" | "tickAdvance">,
): string | null {
  const minor = toComparableVersion(version?.split("-")[0] ?? null);
  if (minor === null) return null;
  if (minor < 303) {
    // Since 3.1.13 and 3.2.18, a restarted server advances its election timer only after its peers
    // have connected.
    const patch = Number(/^v?\d+\.\d+\.(\d+)/.exec(version ?? "")?.[1] ?? 0);
    return patch >= (minor === 301 ? 13 : 18) ? "etcd-3.1.4+late-tick-advance" : "etcd-3.1.4";
  }
  if (minor === 303) return "etcd-3.1.4+lead-fix";
  const advance = tickAdvance === false ? "+no-tick-advance" : "";
  if (minor === 304) return `etcd-3.4${preVote === true ? "+prevote" : ""}${advance}`;
  const modeled = Math.min(minor, toComparableVersion(newestRelease)!);
  return `etcd-3.${modeled - 300}${preVote === false ? "+no-prevote" : ""}${advance}`;
}
