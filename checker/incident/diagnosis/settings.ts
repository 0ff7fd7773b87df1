/** Finds the settings that each member had in an outage, and the differences that explain it. */

import { difference, pick, uniq } from "es-toolkit";

import type { OutageCause, SettingsDifference } from "#traces/logs/findings.ts";
import { isRaftHistoryEvent, type HistoryEvent } from "#traces/logs/history/causal-order.ts";
import {
  countUpTo,
  findLastUpToTime,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import {
  filterElectionEventsByKind,
  type LogObservations,
} from "#traces/logs/history/observations.ts";
import {
  listReleases,
  processOf,
  selectProcess,
  detectSettings,
} from "#traces/logs/history/settings.ts";
import type { LoggedServerSettings, MemberHistory } from "#traces/logs/history/history.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import { guessElectionMs } from "#traces/logs/history/timers.ts";

/** Returns a line of each member's process in a period: the first that ran Raft in it, or the last before. */
const findProcessLines = (
  { startMs, endMs }: TimeInterval,
  { order }: LogObservations,
): HistoryEvent[] =>
  [...order.byMember.values()].flatMap(
    (events) =>
      sliceByTime(events, startMs, endMs).find(isRaftHistoryEvent) ??
      findLastUpToTime(events, endMs) ??
      [],
  );

/** These hold dozens of campaigns. Reading all earlier lines for each outage takes quadratic time. */
const maxLinesForGuess = 500;

/**
 * Returns the shortest election timeout that the processes of a period logged, in ms. If none did, it is
 * guessed from the campaigns up to the end of that period.
 */
export function findElectionMs(period: TimeInterval, logs: LogObservations): number {
  const lines = findProcessLines(period, logs);
  const logged = lines.flatMap(({ member, line }) => {
    // A process that failed before it ran Raft had no timers.
    const ran = member.raft.findLast(({ process }) => process <= line.process) ?? line;
    return processOf({ member, line: ran }).settings.electionMs ?? [];
  });
  if (logged.length > 0) return Math.min(...logged);
  const processes = lines.map((event) => {
    const events = logs.order.byMember.get(event.member.id)!;
    const end = countUpTo(events, period.endMs);
    const raft = events
      .slice(Math.max(0, end - maxLinesForGuess), end)
      .flatMap(({ line }) =>
        line.source === "raft" && line.process === event.line.process ? line : [],
      );
    return { ...event.member, raft };
  });
  return guessElectionMs(processes);
}

/** Returns the process of each member in a period, without the lines that it wrote afterwards. */
export const listProcesses = (period: TimeInterval, logs: LogObservations): MemberHistory[] =>
  findProcessLines(period, logs).map(({ member, line }) => {
    const last = findLastUpToTime(logs.order.byMember.get(member.id)!, period.endMs)!;
    return selectProcess(member, line.process, last.line.order);
  });

/** What the logs show of a member in an outage. A setting is null if they allow any value. */
export interface MemberSettings
  extends LoggedServerSettings, Pick<MemberHistory, "id" | "name" | "version" | "versionFrom"> {
  /** Whether its release has --pre-vote, which came with 3.4. */
  readonly hasPreVoteFlag: boolean | null;
}

type NamedLogs = LogObservations & { readonly nameOf: (id: string) => string };

const withoutLog = detectSettings({ raft: [], server: [] });

/** Returns the settings of each voter in an outage, with or without a log. */
export function listMemberSettings(period: TimeInterval, logs: NamedLogs): MemberSettings[] {
  const processes = listProcesses(period, logs);
  const voters = [period.startMs, period.endMs].flatMap((ms) => logs.listVoters(ms) ?? []);
  const preCandidates = sliceByTime(logs.order.all, period.startMs, period.endMs)
    .filter(isRaftHistoryEvent)
    .map(({ line }) => line.parsed.fields)
    .flatMap((own) =>
      "type" in own && "from" in own && own.type === "MsgPreVote" ? own.from : [],
    );
  return logs.memberIds
    .filter((id) => voters.length === 0 || voters.includes(id))
    .map((id) => {
      const { version, versionFrom, settings } =
        processes.find((own) => own.id === id) ?? withoutLog;
      let hasPreVoteFlag = null;
      if ((toComparableVersion(version) ?? 0) >= 304) hasPreVoteFlag = true;
      else if (!listReleases(version).includes("3.4")) hasPreVoteFlag = false;
      let { preVote } = settings;
      if (preCandidates.includes(id)) preVote ??= true;
      if (versionFrom === "line" && !hasPreVoteFlag) preVote ??= false;
      const name = logs.nameOf(id);
      return { id, name, version, versionFrom, hasPreVoteFlag, ...settings, preVote };
    });
}

/** Returns false if some member lacks PreVote, else true if some member has it, and else null. */
export function summarizePreVote(
  members: readonly Pick<MemberSettings, "preVote">[],
): boolean | null {
  const known = members.flatMap(({ preVote }) => preVote ?? []);
  return known.length === 0 ? null : !known.includes(false);
}

/** Lists the differences between members that explain an outage, each with the lines that state it. */
export function findSettingsDifferences(
  cause: Pick<OutageCause, "kind" | "members">,
  period: TimeInterval,
  logs: NamedLogs,
): (SettingsDifference & { readonly lines: readonly HistoryEvent[] })[] {
  const disruptors = cause.kind === "higherTerm" ? cause.members : [];
  const events = sliceByTime(logs.electionEvents, period.startMs, period.endMs);
  const ignored = filterElectionEventsByKind("ignoredInLease", events);
  const lost = filterElectionEventsByKind("rejected", events).filter(
    ({ hasStaleLog, isPreVote }) => hasStaleLog && !isPreVote,
  );
  const keepsLosing = (id: string) =>
    uniq(lost.filter(({ candidate }) => candidate === id).map(({ term }) => term)).length > 1;
  if (disruptors.length + lost.length + ignored.length === 0) return [];
  const members = listMemberSettings(period, logs);
  const suspects = members.filter(({ id }) => disruptors.includes(id) || keepsLosing(id));

  function compare(
    setting: SettingsDifference["setting"],
    odd: MemberSettings[],
    usual: MemberSettings[],
  ) {
    if (odd.length === 0 || usual.length === 0) return [];
    const describe = (own: MemberSettings) => pick(own, ["name", "electionMs", "heartbeatMs"]);
    const lines = [...odd, ...usual].flatMap(
      (own) =>
        sliceByTime(logs.serverEvents("setting"), -Infinity, period.endMs).findLast(
          ({ member, line }) =>
            member.id === own.id && line.event.settings[setting] === own[setting],
        ) ?? [],
    );
    return [{ setting, members: odd.map(describe), others: usual.map(describe), lines }];
  }
  // A randomized timeout is less than twice the configured one. To be first matters if the member
  // cannot win, or if it does not even wait for the next heartbeat.
  const timed = difference(members, suspects).filter(({ electionMs }) => electionMs !== null);
  const hasty = suspects.filter(
    ({ id, electionMs }) =>
      electionMs !== null &&
      timed.every(
        (other) =>
          2 * electionMs <= other.electionMs! &&
          (keepsLosing(id) || electionMs <= (other.heartbeatMs ?? 0)),
      ),
  );
  // The lease lasts an election timeout. Of three members, no survivor can win before it has ended.
  const slow = members.filter(
    ({ id, electionMs }) =>
      cause.kind === "leaderDown" &&
      members.length === 3 &&
      ignored.some(({ member }) => member === id) &&
      members.every(
        (other) => other.id === id || 2 * (other.electionMs ?? Infinity) <= (electionMs ?? 0),
      ),
  );
  // Any member without PreVote can do what the suspect did, so all of them are named.
  const [off, on] = [false, true].map((value) => members.filter((own) => own.preVote === value));
  return [
    ...compare("electionMs", hasty, timed),
    ...compare("electionMs", slow, difference(members, slow)),
    ...(suspects.some(({ preVote }) => preVote === false) ? compare("preVote", off!, on!) : []),
  ];
}

/** Returns the exact versions that members state, oldest first. */
export const listStatedVersions = (members: readonly Pick<MemberSettings, "version">[]): string[] =>
  uniq(members.flatMap(({ version }) => version?.match(/^\d\.\d{1,2}\.\d{1,3}$/) ?? [])).sort(
    (a, b) => a.localeCompare(b, "en", { numeric: true }),
  );

/** Tests whether members tick at different rates, which those of the model cannot. */
export const haveUnequalTicks = (members: readonly MemberSettings[]): boolean =>
  new Set(members.flatMap(({ heartbeatMs }) => heartbeatMs ?? [])).size > 1;
