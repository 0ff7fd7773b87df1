/**
 * Says how to keep an outage from recurring, or what to look at if the logs do not show why it began.
 * For example, a leader that stalled on "slow fdatasync" gets:
 *
 *     Give cp3 a faster disk, or move other I/O away.
 *
 * None of these sentences may ask anyone to start, remove or restore a member, or to change its data.
 * Advice of that kind must select a procedure, and belongs in fixes.ts.
 */

import { sortBy, uniq, uniqBy } from "es-toolkit";

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import {
  findFailedStart,
  findHostError,
  isLostLogExit,
} from "#checker/incident/diagnosis/failures.ts";
import type { Diagnosis } from "#checker/incident/diagnosis/incident.ts";
import type { MemberDowntime } from "#checker/incident/diagnosis/lifecycle.ts";
import { findLogStartMs } from "#checker/incident/diagnosis/log-extent.ts";
import { listLapses } from "#checker/incident/diagnosis/lapses.ts";
import { isPlannedHandover, type Outage } from "#checker/incident/diagnosis/outages.ts";
import { intervalsOverlap, sliceByTime } from "#traces/logs/history/intervals.ts";
import { formatList } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { formatAtTime } from "./quotes.ts";
import { adviseOnFlag, adviseOnPreVote } from "./settings.ts";

const keepOldData =
  "Keep the old data directories until you have checked the data of the new history.";

/** Returns sentences about the cause of an outage, and about each member that went down in it. */
export function adviseOnOutage(outage: Outage, diagnosis: Diagnosis): string[] {
  const { logs } = diagnosis;
  const request = askForEarlierLogs(outage, logs);
  const repairs = listRepairsSince(outage.startMs - logs.failoverMs, logs);
  // A restore stops all members on purpose, so the usual advice on such a cause does not apply.
  const endsWithRepair = repairs.some(({ first }) => first.timeMs <= outage.endMs);

  const sentences = endsWithRepair ? request : [...request, ...adviseOnCause(outage, diagnosis)];
  return repairs.length === 0 ? sentences : [...sentences, keepOldData];
}

/** Without an outage, a slow disk or a member that missed the leader is still worth a look. */
export function adviseWithoutOutage({ outages, logs }: Diagnosis): string[] {
  const disks = adviseOnDisks(logs);
  if (disks.length > 0) return disks;
  const ids = uniq(listLapses(outages, logs).map(({ member }) => member));
  return ids.length > 0 ? [checkNetwork(logs.formatNames(ids))] : [];
}

function adviseOnCause(outage: Outage, diagnosis: Diagnosis): string[] {
  const { logs } = diagnosis;
  const { cause } = outage;
  const names = logs.formatNames(cause.members);
  switch (cause.kind) {
    case "fatalError":
      // A member that has since left the cluster needs no repair.
      return (cause.failedStarts ?? []).flatMap(({ error, line }) =>
        error && diagnosis.states.has(line.member.id) ? `${error.advice}.` : [],
      );
    case "quorumDown":
      return adviseOnLostQuorum(outage, logs);
    case "peersUnreachable":
      return (cause.links ?? []).map(({ error }) => `${error.advice}.`);
    case "transfer":
      if (isPlannedHandover(outage, logs)) return adviseOnDisks(logs);
      return [
        `Check that the successor of ${names} runs, and is connected: the logs do not show it taking over in time.`,
      ];
    case "higherTerm":
      return adviseOnHigherTerm(outage, diagnosis);
    case "leaderDown":
      return adviseOnLeaderExit(outage, logs);
    case "leaderStalled":
      return adviseOnStall(outage, logs);
    case "leaderLostQuorum":
      return adviseOnStepDown(outage, logs);
    case "leaderSilent":
      if (cause.sign === "unheardLeader") return [checkNetwork(names)];
      if (!logs.summaries.has(cause.members[0]!)) return [askForLogs(names)];
      return [`Find out whether ${names} was down, paused or cut off: ${hostChecks}.`];
    case "unknown":
      return adviseOnUnknownCause(diagnosis);
  }
}

const hostChecks = "look at uptime, at CPU and disk load, and at packet loss on the peer port";

const checkNetwork = (names: string) =>
  `Check the network of ${names}, in both directions: look for packet loss, and for a firewall rule on the peer port.`;

const askForLogs = (names: string) =>
  `Get the whole log of ${names}, to tell an exit from a slow disk or a broken link.`;

function adviseOnLostQuorum(outage: Outage, logs: LogAnalysis): string[] {
  const { cause } = outage;
  if (cause.sign === "exits" && cause.added.length > 0)
    return ["In future, add a member as a learner (since 3.4), and promote it once it runs."];

  const sentences: string[] = [];
  if (listExitsInCause(outage, logs).some(({ exit }) => exit === "stopped"))
    sentences.push(
      'In future, restart one member at a time, and only while "etcdctl endpoint health --cluster" finds all of them healthy.',
    );
  const withoutLog = cause.members.filter((id) => !logs.summaries.has(id));
  if (withoutLog.length > 0) sentences.push(askForLogs(logs.formatNames(withoutLog)));
  return sentences;
}

function adviseOnHigherTerm({ cause }: Outage, { members, logs }: Diagnosis): string[] {
  // The advice on that difference already names the members that lack PreVote.
  if (cause.differences?.some(({ setting }) => setting === "preVote")) return [];
  const disruptors = members.filter(({ id }) => cause.members.includes(id));
  const hadPreVote = disruptors.every(({ preVote }) => preVote);
  return [hadPreVote ? checkNetwork(logs.formatNames(cause.members)) : adviseOnPreVote(members)];
}

/** Advises on a leader that was stopped or removed. {@link adviseOnExits} covers one that failed. */
function adviseOnLeaderExit({ cause }: Outage, logs: LogAnalysis): string[] {
  if (!("exit" in cause) || (cause.exit !== "stopped" && cause.exit !== "removed")) return [];
  const { clusterSize } = logs.history;
  if (cause.exit === "stopped" && clusterSize !== null && clusterSize < 3)
    return ["Run three members, so that one can be stopped without an outage."];
  if (cause.sign === "observerExit")
    return ["Get the logs of the other members, to see whether they had a leader."];
  return ["Before you stop or remove a leader, move the leadership to another member."];
}

function adviseOnStall({ cause, startMs, endMs }: Outage, logs: LogAnalysis): string[] {
  const disks = adviseOnDisks(logs, startMs, endMs + logs.staleLogMs);
  const search = `Find out what stalled ${logs.formatNames(cause.members)}. A slow disk shows in its etcd_disk_wal_fsync_duration_seconds; a lack of CPU or a paused VM shows in its host's metrics.`;
  return [
    disks[0] ?? search,
    "A longer --election-timeout on all members tolerates stalls, but delays every failover.",
  ];
}

/** Advises on a leader that kept running, but no longer heard from a quorum. */
function adviseOnStepDown({ cause, startMs, endMs, next }: Outage, logs: LogAnalysis): string[] {
  const disks = adviseOnDisks(logs, startMs, endMs + logs.warningMarginMs);
  if (disks.length > 0) return disks;

  // If the others soon elected a successor, they were running and in contact.
  const names = logs.formatNames(cause.members);
  const hasSuccessor = next !== null && !cause.members.includes(next.leader);
  if (hasSuccessor && endMs < startMs + 2 * logs.failoverMs) return [checkNetwork(names)];
  return [
    `Find out whether ${names} and the others could not reach each other, or the others were down or stalled: ${hostChecks}.`,
  ];
}

function adviseOnUnknownCause({ deposal, members, logs }: Diagnosis): string[] {
  const withoutLog = logs.history.absent.map(({ id }) => id);
  const request = askForLogs(withoutLog.length > 0 ? logs.formatNames(withoutLog) : "every member");
  if (deposal === null || members.every(({ preVote }) => preVote)) return [request];
  const { by, leader, timeMs } = deposal;
  return [
    request,
    `The higher term of ${logs.nameOf(by)} deposed ${logs.nameOf(leader)}${formatAtTime(timeMs, logs)}.`,
    "PreVote prevents such a step-down, but the outage may have had another cause.",
    adviseOnFlag(members),
  ];
}

/** Returns a sentence about the members that warned of a slow disk in a period, if any did. */
function adviseOnDisks(logs: LogAnalysis, fromMs = -Infinity, toMs = Infinity): string[] {
  const stalls = sliceByTime(logs.serverEvents("stalled"), fromMs, toMs);
  const slow = uniq(stalls.filter(({ line }) => line.event.isDisk).map(({ member }) => member.id));
  if (slow.length === 0) return [];
  const disks = slow.length > 1 ? "faster disks (they may share storage)" : "a faster disk";
  return [`Give ${logs.formatNames(slow)} ${disks}, or move other I/O away.`];
}

/** Asks for the earlier log of each suspect whose log begins with a restart after the outage began. */
function askForEarlierLogs(outage: Outage, logs: LogAnalysis): string[] {
  if (isPlannedHandover(outage, logs)) return [];
  const { kind, members, links = [] } = outage.cause;
  const suspects = [...members, ...links.map(({ peer }) => peer)];
  const names = logs.downtimes
    .filter(({ member, restartLine }) => restartLine === logs.summaries.get(member)?.events[0])
    .filter(({ member }) => kind === "unknown" || suspects.includes(member))
    .filter(({ member }) => findLogStartMs(member, logs) > outage.startMs - logs.electionMs)
    .map(({ member }) => logs.nameOf(member));
  if (names.length === 0) return [];
  return [
    `Get the log of ${formatList(names.sort())} from before the restart: see the journal, or "kubectl logs --previous".`,
  ];
}

/** Lists the starts, from a time on, with which members began or joined a new history. */
function listRepairsSince(fromMs: number, { periods }: LogAnalysis): LogAnalysis["periods"] {
  return periods.filter(
    ({ lineage, data, sign }) => lineage !== 0 && data !== null && sign.timeMs >= fromMs,
  );
}

/** Lists the downtimes that are part of an outage's cause. */
export function listExitsInCause(outage: Outage, { downtimes }: LogAnalysis): MemberDowntime[] {
  const { kind, members, alreadyDown = [], links = [] } = outage.cause;
  // The member with a higher term did harm by its return, and not by its exit.
  const blamed = kind === "higherTerm" ? [] : [...members, ...alreadyDown];
  const isInCause = ({ member, exitLine }: MemberDowntime) =>
    blamed.includes(member) || (exitLine !== null && links.some(({ peer }) => peer === member));
  return downtimes.filter((downtime) => isInCause(downtime) && intervalsOverlap(downtime, outage));
}

/** Words advice for the members with the given names. */
type Wording = (names: string) => string;

/** Says what to do about each member's last exit in `exits`. Members with one fault share a sentence. */
export function adviseOnExits(exits: readonly MemberDowntime[], logs: LogAnalysis): string[] {
  const lastOfEach = uniqBy(exits.toReversed(), ({ member }) => member);
  const byName = sortBy(lastOfEach, [({ member }) => logs.nameOf(member)]);
  const byWording = groupToMap(byName, (downtime) => selectWording(downtime, logs));
  return [...byWording].flatMap(
    ([wording, alike]) => wording?.(logs.formatNames(alike.map(({ member }) => member))) ?? [],
  );
}

/** Returns null for an exit that was intended, or whose failure has its own advice. */
function selectWording(downtime: MemberDowntime, logs: LogAnalysis): Wording | null {
  const { exit, exitLine } = downtime;
  if (exit === "stopped" || exit === "removed") return null;
  if (isLostLogExit(downtime) || findFailedStart(downtime, logs)?.error) return null;
  const hostError = exitLine && findHostError(exitLine);
  if (hostError) return hostError.advise;
  return exit === "crashed" ? removeFatalError : explainSilentExit;
}

const explainSilentExit: Wording = (names) =>
  `Find out why ${names} went down: look in the host's journal for a power loss, a reboot or an out-of-memory kill.`;

const removeFatalError: Wording = (names) =>
  `Remove the cause of the fatal error of ${names}, but save the data directory before you change it.`;
