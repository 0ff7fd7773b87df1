/**
 * Determines the release, the timers and the PreVote setting that the members had at one time. A
 * restart can change any of them: an operator may have enabled PreVote after the outage. So only the
 * lines of the processes that ran at that time count.
 */

import { compact, maxBy, minBy, uniq } from "es-toolkit";

import type { MemberHistory } from "#checker/analysis/logs/history/history.ts";
import { listReleases, processOf } from "#checker/analysis/logs/history/settings.ts";
import { resolveTimers, type ResolvedTimers } from "#checker/analysis/logs/history/timers.ts";
import { toComparableVersion } from "#checker/analysis/logs/history/versions.ts";
import type { Cause } from "./cause.ts";
import { selectFacts, sliceByTime } from "./facts.ts";
import type { Logs } from "./logs.ts";
import type { Outage } from "./outage.ts";

export interface Settings {
  /** The process of each member. */
  readonly processes: readonly MemberHistory[];
  /** The oldest stated version, or else a range such as "3.4-3.7" that fits the wording, or null. */
  readonly version: string | null;
  readonly isVersionStated: boolean;
  readonly timers: ResolvedTimers;
}

export function resolveSettings(timeMs: number, logs: Logs): Settings {
  const processes = [...logs.order.byMember.values()].flatMap((lines) => {
    const line = sliceByTime(lines, 0, timeMs).at(-1) ?? lines[0];
    return line === undefined ? [] : processOf(line);
  });
  const campaigns = logs.listFacts("campaign").filter(({ by }) => by === "timeout");
  const timers = resolveTimers(processes, campaigns, logs.options);

  const oldest = minBy(listStatedVersions(processes), (version) => toComparableVersion(version)!);
  if (oldest !== undefined) return { processes, timers, version: oldest, isVersionStated: true };

  const ranges = compact(
    processes.map(({ version, versionFrom }) => versionFrom === "wording" && version),
  );
  const narrowest = minBy(ranges, (range) => listReleases(range).length) ?? null;
  return { processes, timers, version: narrowest, isVersionStated: false };
}

export function listStatedVersions(processes: readonly MemberHistory[]): string[] {
  const versions = processes.map(({ version, versionFrom }) => versionFrom === "line" && version);
  return uniq(compact(versions)).filter((version) => toComparableVersion(version) !== null);
}

/** A setting in which the members differ, and which has had a part in an outage. */
export type SettingDifference =
  | {
      readonly kind: "unequalTimers";
      readonly fastest: MemberHistory;
      readonly slowest: MemberHistory;
    }
  | {
      readonly kind: "mixedPreVote";
      readonly off: readonly MemberHistory[];
      readonly on: readonly MemberHistory[];
    };

export function findDifferences(
  cause: Cause,
  outage: Outage,
  { processes }: Settings,
): SettingDifference[] {
  return compact([findUnequalTimers(cause, outage, processes), findMixedPreVote(cause, processes)]);
}

/**
 * A randomized timeout is less than twice the configured one, so a factor of two decides every race. That
 * has had a part if a faster member has disrupted the leader, or has been refused again and again.
 */
function findUnequalTimers(
  cause: Cause,
  { facts }: Outage,
  processes: readonly MemberHistory[],
): SettingDifference | null {
  const refusals = selectFacts(facts, "refused");
  const hasCampaignedInVain = ({ name }: MemberHistory) =>
    (cause.kind === "disruption" && cause.member === name) ||
    refusals.filter(({ candidate }) => candidate === name).length > 1;

  const timed = processes.filter(({ settings }) => settings.electionMs !== null);
  const timeoutMsOf = ({ settings }: MemberHistory) => settings.electionMs!;
  const fastest = minBy(timed.filter(hasCampaignedInVain), timeoutMsOf);
  if (fastest === undefined) return null;

  const slowest = maxBy(timed, timeoutMsOf)!;
  return 2 * timeoutMsOf(fastest) <= timeoutMsOf(slowest)
    ? { kind: "unequalTimers", fastest, slowest }
    : null;
}

function findMixedPreVote(
  cause: Cause,
  processes: readonly MemberHistory[],
): SettingDifference | null {
  if (cause.kind !== "disruption") return null;
  const off = processes.filter(({ settings }) => settings.preVote === false);
  const on = processes.filter(({ settings }) => settings.preVote === true);
  const isToBlame = on.length > 0 && off.some(({ name }) => name === cause.member);
  return isToBlame ? { kind: "mixedPreVote", off, on } : null;
}
