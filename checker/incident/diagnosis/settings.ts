/**
 * Finds the settings that each member had during an outage.
 *
 * Settings belong to a process, and not to a log. An operator who enables PreVote after an outage
 * leaves a log like this:
 *
 *     09:00  starting an etcd server  {"pre-vote":false}
 *     10:00  (the outage)
 *     11:00  starting an etcd server  {"pre-vote":true}
 *
 * So an outage uses only the processes that ran in it, and only the lines that they had written by
 * its end.
 */

import { intersection, uniq } from "es-toolkit";

import { isRaftHistoryEvent, type HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LoggedServerSettings, MemberHistory } from "#traces/logs/history/history.ts";
import {
  countUpTo,
  findLastUpToTime,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import type { LogObservations } from "#traces/logs/history/observations.ts";
import {
  detectSettings,
  listReleases,
  processOf,
  selectProcess,
} from "#traces/logs/history/settings.ts";
import { guessElectionMs } from "#traces/logs/history/timers.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";

/** What the logs show of a member in an outage. A setting is null if they allow any value. */
export interface MemberSettings
  extends LoggedServerSettings, Pick<MemberHistory, "id" | "name" | "version" | "versionFrom"> {
  /** Whether its release has --pre-vote, which came with 3.4. */
  readonly hasPreVoteFlag: boolean | null;
}

type NamedLogs = LogObservations & { readonly nameOf: (id: string) => string };

/** Returns the settings of each voter in a period, with or without a log. */
export function listMemberSettings(period: TimeInterval, logs: NamedLogs): MemberSettings[] {
  const voters = [period.startMs, period.endMs].flatMap((ms) => logs.listVoters(ms) ?? []);
  const ids = voters.length === 0 ? logs.memberIds : intersection(logs.memberIds, voters);
  const processes = listProcesses(period, logs);
  const preVoteSenders = listPreVoteSenders(period, logs);

  return ids.map((id) => {
    const { version, versionFrom, settings } = processes.find((own) => own.id === id) ?? withoutLog;
    const hasPreVoteFlag = inferPreVoteFlag(version);
    let { preVote } = settings;
    // A peer's log shows PreVote even for a member whose own log is missing.
    if (preVoteSenders.includes(id)) preVote ??= true;
    // A version that is only inferred from the wording may be that of the library in another program.
    if (versionFrom === "line" && !hasPreVoteFlag) preVote ??= false;
    return {
      id,
      name: logs.nameOf(id),
      version,
      versionFrom,
      hasPreVoteFlag,
      ...settings,
      preVote,
    };
  });
}

const withoutLog = detectSettings({ raft: [], server: [] });

/** Returns null if the logs allow releases both with and without --pre-vote. */
function inferPreVoteFlag(version: MemberHistory["version"]): boolean | null {
  if ((toComparableVersion(version) ?? 0) >= toComparableVersion("3.4")!) return true;
  return listReleases(version).includes("3.4") ? null : false;
}

function listPreVoteSenders(
  { startMs, endMs }: TimeInterval,
  { order }: LogObservations,
): string[] {
  return sliceByTime(order.all, startMs, endMs)
    .filter(isRaftHistoryEvent)
    .flatMap(({ line: { parsed } }) => {
      const { fields } = parsed;
      return "type" in fields && "from" in fields && fields.type === "MsgPreVote"
        ? fields.from
        : [];
    });
}

/** Returns the process of each member in a period, without the lines that it wrote afterwards. */
export function listProcesses(period: TimeInterval, logs: LogObservations): MemberHistory[] {
  return findLineOfEachProcess(period, logs).map(({ member, line }) => {
    const last = findLastUpToTime(logs.order.byMember.get(member.id)!, period.endMs)!;
    return selectProcess(member, line.process, last.line.order);
  });
}

/** Identifies each member's process by a line: its first of Raft in the period, or else its last. */
function findLineOfEachProcess(
  { startMs, endMs }: TimeInterval,
  { order }: LogObservations,
): HistoryEvent[] {
  return [...order.byMember.values()].flatMap(
    (events) =>
      sliceByTime(events, startMs, endMs).find(isRaftHistoryEvent) ??
      findLastUpToTime(events, endMs) ??
      [],
  );
}

/**
 * Returns the shortest election timeout that the processes of a period logged, in ms. If none did, it is
 * guessed from the campaigns up to the end of that period.
 */
export function findElectionMs(period: TimeInterval, logs: LogObservations): number {
  const lines = findLineOfEachProcess(period, logs);
  const logged = lines.flatMap(({ member, line }) => {
    // A process that failed before it ran Raft had no timers, so take those of the one before it.
    const ran = member.raft.findLast(({ process }) => process <= line.process) ?? line;
    return processOf({ member, line: ran }).settings.electionMs ?? [];
  });
  if (logged.length > 0) return Math.min(...logged);
  return guessElectionMs(lines.map((line) => keepRecentRaftLines(line, period.endMs, logs)));
}

/** These hold dozens of campaigns. Reading all earlier lines for each outage takes quadratic time. */
const maxLinesForGuess = 500;

/** Returns the writer of a line, with only the last lines of Raft that this process wrote by `endMs`. */
function keepRecentRaftLines(
  { member, line: { process } }: HistoryEvent,
  endMs: number,
  { order }: LogObservations,
): MemberHistory {
  const events = order.byMember.get(member.id)!;
  const end = countUpTo(events, endMs);
  const raft = events
    .slice(Math.max(0, end - maxLinesForGuess), end)
    .flatMap(({ line }) => (line.source === "raft" && line.process === process ? line : []));
  return { ...member, raft };
}

/** Returns false if some member lacks PreVote, else true if some member has it, and else null. */
export function summarizePreVote(
  members: readonly Pick<MemberSettings, "preVote">[],
): boolean | null {
  const known = members.flatMap(({ preVote }) => preVote ?? []);
  return known.length === 0 ? null : !known.includes(false);
}

/** Returns the exact versions that members state, such as "3.5.21", oldest first. */
export function listStatedVersions(members: readonly Pick<MemberSettings, "version">[]): string[] {
  const versions = members.flatMap(({ version }) => version?.match(/^\d\.\d{1,2}\.\d{1,3}$/) ?? []);
  return uniq(versions).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

/** Tests whether members tick at different rates, which those of the model cannot. */
export const haveUnequalTicks = (members: readonly MemberSettings[]): boolean =>
  new Set(members.flatMap(({ heartbeatMs }) => heartbeatMs ?? [])).size > 1;
