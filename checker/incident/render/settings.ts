/** Words the settings of members, and the advice that follows from them. */

import { uniq } from "es-toolkit";

import type { MemberSettings } from "#checker/incident/diagnosis/settings.ts";
import type { SettingsDifference } from "#traces/logs/findings.ts";
import { formatDuration, formatList } from "#traces/util/format.ts";

type Side = SettingsDifference["members"];

const formatNames = (side: Side): string => formatList(side.map(({ name }) => name));
const formatTimeouts = (side: Side): string =>
  formatList(uniq(side.map(({ electionMs }) => formatDuration(electionMs!))));

/** Returns a sentence such as "PreVote was off at c, but on at a and b." */
export function describeDifference({ setting, members, others }: SettingsDifference): string {
  const [odd, usual] = [formatNames(members), formatNames(others)];
  if (setting === "preVote") return `PreVote was off at ${odd}, but on at ${usual}.`;
  const isShorter = members[0]!.electionMs! < others[0]!.electionMs!;
  const effect = isShorter ? "always timed out first" : "ignored campaigns for longer (lease)";
  return `The election timeout was ${formatTimeouts(members)} at ${odd}, but ${formatTimeouts(others)} at ${usual}, so ${odd} ${effect}.`;
}

/** Advises giving the odd members the settings of the others. */
export function adviseOnDifference(
  { setting, members, others }: SettingsDifference,
  settings: readonly MemberSettings[],
): string {
  const own = settings.filter(({ name }) => members.some((member) => member.name === name));
  if (setting === "preVote") return adviseOnFlag(own, formatNames(members));
  const { name, heartbeatMs, electionMs } = others[0]!;
  const heartbeat = heartbeatMs === null ? "" : `--heartbeat-interval=${heartbeatMs} `;
  return `Give ${formatNames(members)} the timers of ${name}: ${heartbeat}--election-timeout=${electionMs}.`;
}

/** Recommends PreVote for all members, and says what it does and how to get it. */
export function adviseOnPreVote(members: readonly MemberSettings[]): string {
  const purpose = "Enable PreVote, so that a member raises its term only if it could win.";
  return `${purpose} ${adviseOnFlag(members)}`;
}

/**
 * Says how to enable PreVote, in a way that is right for every release that the logs allow.
 *
 * @param names - The members to change. The default is all.
 */
export function adviseOnFlag(members: readonly MemberSettings[], names?: string): string {
  const lacking = members.filter(({ preVote }) => !preVote);
  if (lacking.some(({ hasPreVoteFlag }) => hasPreVoteFlag === false)) {
    const upgrade = names === undefined ? "Upgrade" : `Upgrade ${names}`;
    return `${upgrade} to etcd 3.5 or later, or to 3.4 with --pre-vote. Do not skip a minor release.`;
  }
  const enable = `Enable --pre-vote on ${names ?? "every member"}.`;
  const mayLackFlag = lacking.some(({ hasPreVoteFlag }) => hasPreVoteFlag === null);
  return mayLackFlag ? `${enable} A member older than 3.4 must be upgraded first.` : enable;
}

/** Says which members have PreVote if only some are known to, and otherwise returns null. */
export function describePartialPreVote(members: readonly MemberSettings[]): string | null {
  const on = members.filter(({ preVote }) => preVote === true);
  const off = members.filter(({ preVote }) => preVote === false);
  const unknown = members.filter(({ preVote }) => preVote === null);
  if (on.length === 0 || on.length === members.length) return null;

  const contrast = off.length > 0 ? `, but off at ${formatNames(off)}` : "";
  const known = `PreVote is on at ${formatNames(on)}${contrast}.`;
  return unknown.length > 0
    ? `${known} The logs do not show it for ${formatNames(unknown)}.`
    : known;
}
