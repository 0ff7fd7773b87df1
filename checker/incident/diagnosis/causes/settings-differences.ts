/**
 * Finds the differences between the members' settings that explain an outage. For example:
 *
 *     ash:    election = 2500ms
 *     birch:  election = 100ms
 *     cedar:  election = 2500ms
 *
 * If birch has a stale log, it campaigns again and again before the others ever time out, and each of
 * its campaigns resets their timers. A difference that has no such effect on this outage is left out.
 */

import { compact, difference, pick, uniqBy } from "es-toolkit";

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import { listMemberSettings, type MemberSettings } from "#checker/incident/diagnosis/settings.ts";
import type { OutageCause, SettingsDifference } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime, type TimeInterval } from "#traces/logs/history/intervals.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { groupToMap } from "#traces/util/group.ts";

/** A difference in one setting, with the lines that state it. */
export type CitedDifference = SettingsDifference & { readonly lines: readonly HistoryEvent[] };

/** The members whose setting did harm, and those to compare them with. */
interface Contrast {
  readonly setting: SettingsDifference["setting"];
  readonly odd: readonly MemberSettings[];
  readonly usual: readonly MemberSettings[];
}

/** The IDs of the members that held up an outage, by what they did. */
interface Obstructors {
  /** Their higher term deposed the leader. */
  readonly disruptors: readonly string[];
  /** They lost more than one election because of a stale log. */
  readonly repeatedLosers: readonly string[];
  /** They ignored a vote request, because the lease of their leader had not expired. */
  readonly leaseHolders: readonly string[];
}

export function findSettingsDifferences(
  cause: Pick<OutageCause, "kind" | "members">,
  period: TimeInterval,
  logs: LogAnalysis,
): CitedDifference[] {
  const obstructors = findObstructors(cause, period, logs);
  const { disruptors, repeatedLosers, leaseHolders } = obstructors;
  if (disruptors.length + repeatedLosers.length + leaseHolders.length === 0) return [];

  const members = listMemberSettings(period, logs);
  const candidates = members.filter(
    ({ id }) => disruptors.includes(id) || repeatedLosers.includes(id),
  );
  const contrasts = [findShortTimeouts(candidates, members, obstructors)];
  if (cause.kind === "leaderDown") contrasts.push(findLongLease(members, obstructors));
  if (candidates.some(({ preVote }) => preVote === false)) contrasts.push(comparePreVote(members));

  return contrasts
    .filter(({ odd, usual }) => odd.length > 0 && usual.length > 0)
    .map((contrast) => citeContrast(contrast, period, logs));
}

function findObstructors(
  cause: Pick<OutageCause, "kind" | "members">,
  { startMs, endMs }: TimeInterval,
  logs: LogAnalysis,
): Obstructors {
  const events = sliceByTime(logs.electionEvents, startMs, endMs);
  const staleRejections = filterElectionEventsByKind("rejected", events).filter(
    ({ hasStaleLog, isPreVote }) => hasStaleLog && !isPreVote,
  );
  const repeatedLosers = [...groupToMap(staleRejections, ({ candidate }) => candidate)]
    .filter(([, rejections]) => uniqBy(rejections, ({ term }) => term).length > 1)
    .map(([candidate]) => candidate);
  return {
    disruptors: cause.kind === "higherTerm" ? cause.members : [],
    repeatedLosers,
    leaseHolders: filterElectionEventsByKind("ignoredInLease", events).map(({ member }) => member),
  };
}

/** A randomized timeout is less than twice the configured one, so a factor of two decides every race. */
const alwaysExpiresFirst = (a: MemberSettings, b: MemberSettings): boolean =>
  a.electionMs !== null && b.electionMs !== null && 2 * a.electionMs <= b.electionMs;

const expiresBetweenHeartbeats = (a: MemberSettings, b: MemberSettings): boolean =>
  a.electionMs !== null && b.heartbeatMs !== null && a.electionMs <= b.heartbeatMs;

/**
 * Finds the candidates that always time out before the other members. That does harm if they cannot
 * win, or if they do not even wait for the next heartbeat.
 */
function findShortTimeouts(
  candidates: readonly MemberSettings[],
  members: readonly MemberSettings[],
  { repeatedLosers }: Obstructors,
): Contrast {
  const usual = difference(members, candidates).filter(({ electionMs }) => electionMs !== null);
  const odd = candidates.filter((candidate) =>
    usual.every(
      (other) =>
        alwaysExpiresFirst(candidate, other) &&
        (repeatedLosers.includes(candidate.id) || expiresBetweenHeartbeats(candidate, other)),
    ),
  );
  return { setting: "electionMs", odd, usual };
}

/**
 * Finds a member whose long timeout delays a failover. It ignores vote requests for one of its own
 * election timeouts after the leader has gone, and of three members, no survivor can win without it.
 */
function findLongLease(
  members: readonly MemberSettings[],
  { leaseHolders }: Obstructors,
): Contrast {
  const odd = members.filter(
    (holder) =>
      members.length === 3 &&
      leaseHolders.includes(holder.id) &&
      members.every((other) => other === holder || alwaysExpiresFirst(other, holder)),
  );
  return { setting: "electionMs", odd, usual: difference(members, odd) };
}

/** Any member without PreVote can do what one of them did, so all of them are named. */
const comparePreVote = (members: readonly MemberSettings[]): Contrast => ({
  setting: "preVote",
  odd: members.filter(({ preVote }) => preVote === false),
  usual: members.filter(({ preVote }) => preVote === true),
});

function citeContrast(
  { setting, odd, usual }: Contrast,
  period: TimeInterval,
  logs: LogAnalysis,
): CitedDifference {
  const stated = sliceByTime(logs.serverEvents("setting"), -Infinity, period.endMs);
  const findLine = (own: MemberSettings) =>
    stated.findLast(
      ({ member, line }) => member.id === own.id && line.event.settings[setting] === own[setting],
    );
  const describe = (own: MemberSettings) => pick(own, ["name", "electionMs", "heartbeatMs"]);
  return {
    setting,
    members: odd.map(describe),
    others: usual.map(describe),
    lines: compact([...odd, ...usual].map(findLine)),
  };
}
