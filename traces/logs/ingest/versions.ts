/** etcd's version and settings, from a member's lines or from their wording. */

import type { LoggedSettings, MemberHistory } from "../history/history.ts";
import type { LogRecord } from "../record.ts";

export interface DetectedVersion {
  readonly version: string | null;
  readonly from: "line" | "wording" | null;
}

/** Detects the version. The last logged one wins, because the member may have been upgraded. */
export function detectVersion(records: readonly LogRecord[]): DetectedVersion {
  let parsed: string | null = null;
  for (const { event } of records) {
    if (event?.kind === "version" && event.version !== "") parsed = event.version;
  }
  if (parsed !== null) return { version: parsed, from: "line" };
  if (records.some(({ hashicorp }) => hashicorp !== null)) return { version: null, from: null };
  const family = familyOf(records);
  return { version: family, from: family === null ? null : "wording" };
}

/** Infers a version range from the wording of the lines. */
function familyOf(records: readonly LogRecord[]): string | null {
  if (records.some(({ parsed }) => parsed?.wordings.length === 0)) return "2.x-3.0";
  const form = records.find((record) => record.family !== null)?.family;
  if (form != null) return form;
  const has = (test: (record: LogRecord) => boolean): boolean => records.some(test);
  if (has(({ parsed }) => parsed?.kind === "forgotLeader")) return "3.6";
  const isNew = has(
    ({ parsed }) =>
      parsed?.kind === "switchedConfiguration" ||
      (parsed?.kind === "tally" && !parsed.wordings.includes("3.1")),
  );
  if (isNew) return "3.4-3.6";
  if (has(namesFalseLead)) return "3.1-3.2";
  if (has(({ parsed }) => parsed?.kind === "tally" && !parsed.wordings.includes("3.4")))
    return "3.1-3.3";
  return null;
}

/** Before 3.3 raft.node names the sender of any message except a vote request as the leader. */
const namesFalseLead = ({ parsed }: LogRecord): boolean =>
  parsed?.kind === "changedLeader" && parsed.fields.from === parsed.fields.node;

/** Detects settings from logged options. A pre-vote request implies that PreVote is on. */
export function detectSettings(records: readonly LogRecord[]): LoggedSettings {
  let found: LoggedSettings = {
    heartbeatMs: null,
    electionMs: null,
    preVote: null,
    tickAdvance: null,
  };
  for (const { event, parsed } of records) {
    if (event?.kind === "setting") found = merged(found, event.settings);
    if (event?.kind === "tickAdvance") found = { ...found, tickAdvance: !event.skipped };
    if (parsed?.kind === "becamePreCandidate") found = { ...found, preVote: true };
  }
  return found;
}

const merged = (before: LoggedSettings, given: Partial<LoggedSettings>): LoggedSettings => ({
  heartbeatMs: allowed(given.heartbeatMs) ?? before.heartbeatMs,
  electionMs: allowed(given.electionMs) ?? before.electionMs,
  preVote: given.preVote ?? before.preVote,
  tickAdvance: given.tickAdvance ?? before.tickAdvance,
});

/** etcd refuses to start with a longer timeout (embed/config.go, `maxElectionMs`), or with none. */
const electionMsMax = 50_000;

const allowed = (ms: number | null | undefined): number | null =>
  ms != null && ms >= 1 && ms <= electionMsMax ? ms : null;

/**
 * Returns the ticks that leases had left, as voters log them; none has more than the election
 * timeout.
 */
export const listRemainingLeaseTicks = (
  members: readonly Pick<MemberHistory, "raft">[],
): readonly number[] =>
  members
    .flatMap(({ raft }) =>
      raft.flatMap(({ parsed }) =>
        parsed.kind === "leaseNotExpired" ? [parsed.fields.remaining] : [],
      ),
    )
    .filter((ticks) => ticks <= electionMsMax);

/** Converts a version to a number, such as 310 for 3.10. Returns null if it is unknown. */
export function toComparableVersion(version: string | null): number | null {
  const found = /^v?(\d+)\.(\d+)/.exec(version ?? "");
  return found === null ? null : Number(found[1]) * 100 + Number(found[2]);
}

/**
 * Returns the variant for a version and its settings, or null. Unknown settings take their
 * defaults, and a range such as "3.4-3.6" counts as its first version.
 */
export function variantNameForVersion(
  version: string | null,
  { preVote, tickAdvance }: Pick<LoggedSettings, "preVote" | "tickAdvance">,
): string | null {
  const minor = toComparableVersion(version?.split("-")[0] ?? null);
  if (minor === null) return version === "2.x-3.0" ? "etcd-3.1.4" : null;
  if (minor < 303) {
    // From 3.1.13 and 3.2.18 on, the election timer advances once peers are connected.
    const patch = Number(/^v?\d+\.\d+\.(\d+)/.exec(version ?? "")?.[1] ?? 0);
    return patch >= (minor === 301 ? 13 : 18) ? "etcd-3.1.4+late-tick-advance" : "etcd-3.1.4";
  }
  if (minor === 303) return "etcd-3.1.4+lead-fix";
  const advance = tickAdvance === false ? "+no-tick-advance" : "";
  if (minor === 304) return `etcd-3.4${preVote === true ? "+prevote" : ""}${advance}`;
  return `etcd-3.${minor === 305 ? 5 : 6}${preVote === false ? "+no-prevote" : ""}${advance}`;
}
