/** Interprets the etcd version and settings of a member, and maps them to a model variant. */

import { newestRelease } from "#model/cluster/variants/releases.ts";
import { isMessageType, isResponseType } from "#model/raft/message.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LoggedServerSettings } from "./history.ts";

/**
 * Tests for a bug of etcd before 3.3: a line names as the leader a member that only sent a response
 * with a higher term, which `cause` reports.
 */
export const namesResponder = (line: ParsedRaftLine, cause: ParsedRaftLine | undefined): boolean =>
  (line.kind === "electedLeader" || line.kind === "changedLeader") &&
  cause?.kind === "higherTerm" &&
  isMessageType(cause.fields.type) &&
  isResponseType(cause.fields.type) &&
  // Those releases have no PreVote.
  cause.fields.type !== "MsgPreVoteResp" &&
  cause.fields.from === line.fields.lead;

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
