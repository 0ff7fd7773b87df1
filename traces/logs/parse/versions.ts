/** Detects a member's etcd version and settings from its log. */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LoggedServerSettings, MemberHistory } from "#traces/logs/history/history.ts";
import { maxElectionMs } from "#traces/logs/history/timers.ts";
import { namesResponder } from "#traces/logs/history/versions.ts";
import type { LogRecord } from "./record.ts";

/**
 * Detects the etcd version of a member. If the log states several versions, the last one is used,
 * because the member may have been upgraded. If it states none, a range of versions is inferred
 * from the wording of its lines.
 *
 * @param unattributed - The records in the member's files that name no writer. Its own take precedence.
 */
export function detectEtcdVersion(
  records: readonly LogRecord[],
  unattributed: readonly LogRecord[],
): Pick<MemberHistory, "version" | "versionFrom"> {
  let logged: string | null = null;
  for (const { event } of [...unattributed, ...records]) {
    if (event?.kind === "version" && event.version !== "") logged = event.version;
  }
  if (logged !== null) return { version: logged, versionFrom: "line" };
  const family = inferVersionRange(records);
  return { version: family, versionFrom: family === null ? null : "wording" };
}

/** Infers a version range from the wording of the lines. */
function inferVersionRange(records: readonly LogRecord[]): string | null {
  const fromCaller = records.find((record) => record.family !== null)?.family;
  if (fromCaller != null) return fromCaller;
  const lines = records.flatMap(({ parsed }) => parsed ?? []);
  const hasKind = (wanted: ParsedRaftLine["kind"]) => lines.some(({ kind }) => kind === wanted);
  const hasTallyUnlike = (wording: "3.1" | "3.4"): boolean =>
    lines.some(({ kind, wordings }) => kind === "tally" && !wordings.includes(wording));
  if (hasKind("forgotLeader")) return "3.6";
  if (hasKind("switchedConfiguration") || hasTallyUnlike("3.1")) return "3.4-3.7";
  if (lines.some((line, i) => namesResponder(line, lines[i - 2]))) return "3.1-3.2";
  if (hasTallyUnlike("3.4")) return "3.1-3.3";
  return null;
}

/** Detects settings from logged options. A pre-vote request implies that PreVote is enabled. */
export function detectEtcdSettings(records: readonly LogRecord[]): LoggedServerSettings {
  const logged = records.flatMap(({ event, parsed }): Partial<LoggedServerSettings> | [] => {
    if (event?.kind === "setting") return event.settings;
    if (event?.kind === "tickAdvance") return { tickAdvance: !event.skipped };
    return parsed?.kind === "becamePreCandidate" ? { preVote: true } : [];
  });
  const isValid = (value: number | boolean | null | undefined): boolean =>
    typeof value === "number" ? value >= 1 && value <= maxElectionMs : value != null;
  const findLatest = <Name extends keyof LoggedServerSettings>(name: Name) =>
    logged.map((settings) => settings[name]).findLast(isValid) ?? null;
  return {
    heartbeatMs: findLatest("heartbeatMs"),
    electionMs: findLatest("electionMs"),
    preVote: findLatest("preVote"),
    tickAdvance: findLatest("tickAdvance"),
  };
}
