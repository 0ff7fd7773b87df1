/**
 * Chooses the advice for an outage. For example, if a rejoining member disrupted the leader, we advise
 * PreVote, or an upgrade if the release has no such flag.
 *
 * We never say which member to start, remove or restore, because logs do not show which member has the
 * data.
 *
 * A new setting needs restarts, which can cause another outage. So each such advice is an {@link
 * AdvisedChange}, which advice.ts describes together with the steps to apply it safely.
 */

import { compact, uniq } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import { listRepeatedDisruptors } from "#checker/analysis/incident/explain/disruption.ts";
import { selectDecisiveStalls } from "#checker/analysis/incident/explain/evidence.ts";
import { selectFacts, type Fact } from "#checker/analysis/incident/explain/facts.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import { findEarliestFaultMs, listStalls } from "#checker/analysis/incident/explain/outage.ts";
import { findSlowRoundTrips } from "#checker/analysis/incident/explain/round-trips.ts";
import { resolveSettings, type Settings } from "#checker/analysis/incident/explain/settings.ts";
import { listReleases } from "#checker/analysis/logs/history/settings.ts";
import { describeChanges, type Advice, type AdvisedChange, type MissingLeader } from "./advice.ts";
import { wasLeaderRemoved } from "./context.ts";
import { formatMembers } from "./statement.ts";

const noAdvice: Advice = { fixes: [], steps: [] };

export function composeAdvice(analysis: Analysis): Advice {
  if (analysis.logs.history.reset !== null) return noAdvice;
  const { fixes, steps } = adviseOnSettings(analysis);
  const onHardware = [
    adviseOnFullDisks(analysis),
    adviseOnDisks(analysis),
    adviseOnNetwork(analysis),
  ];
  return { fixes: compact([...onHardware, adviseOnRemoval(analysis), ...fixes]), steps };
}

function adviseOnRemoval({ outage }: Analysis): string | null {
  if (outage === null || !wasLeaderRemoved(outage)) return null;
  return 'Next time, transfer the leadership before you remove the leader ("etcdctl move-leader", from etcd 3.3 on).';
}

function adviseOnFullDisks({ outages }: Analysis): string | null {
  const exits = outages.flatMap(({ fullDiskExits }) => fullDiskExits);
  if (exits.length === 0) return null;
  return `Free disk space on ${formatMembers(exits)}. Do not delete files in etcd's data directory, since they may hold committed writes.`;
}

function adviseOnNetwork({ outage, logs }: Analysis): string | null {
  if (outage === null || !findSlowRoundTrips(outage, logs)?.isNetworkSlow) return null;
  return "Find out why the network was slow. If such latency is normal for it, the cluster needs an election timeout of at least ten round trips.";
}

function adviseOnDisks(analysis: Analysis): string | null {
  const stalls = listDiskStalls(analysis, "last");
  if (stalls.length === 0) return null;
  return `Find out why ${formatMembers(stalls)} had to wait for the disk. A member that waits sends no heartbeats or replies, with or without PreVote.`;
}

/**
 * Lists the waits for a disk that are the evidence, or overlap the outage up to one of its facts. There are
 * none if only bystanders waited.
 */
function listDiskStalls({ outage, logs }: Analysis, end: "trigger" | "last"): Fact[] {
  if (outage === null || outage.cause.kind === "handover") return [];
  // The reply that forces a leader to step down is sent only after the wait.
  const startMs =
    outage.cause.kind === "disruption" ? findEarliestFaultMs(outage) : outage.first.timeMs;
  const stalls = [...outage.evidence, ...listStalls(startMs, outage[end].timeMs, logs)];
  const ofDisks = selectFacts(stalls, "stalled").filter(({ isDisk }) => isDisk);
  const isDecisive =
    outage.evidence[0]?.kind === "stalled" ||
    selectDecisiveStalls(ofDisks, outage, logs).length > 0;
  return isDecisive ? ofDisks : [];
}

/**
 * Advises on the settings at the end of the logs, because the operator may have fixed them since the
 * outage.
 */
function adviseOnSettings(analysis: Analysis): Advice {
  const { logs, differences } = analysis;
  const latest = resolveSettings(Infinity, logs);
  const disruptors = uniq(listDisruptors(analysis)).filter((name) => !hasPreVote(name, latest));
  const fastMembers = listFastMembers(latest);

  const timersMatter =
    fastMembers.length > 0 && differences.some(({ kind }) => kind === "unequalTimers");
  const timers = timersMatter ? chooseWayToEqualTimers(fastMembers, latest, logs) : null;
  const preVote = disruptors.length > 0 ? chooseWayToPreVote(latest) : null;
  const changes = compact(timers?.kind === "longerTimers" ? [timers, preVote] : [preVote, timers]);
  if (changes.length === 0) return noAdvice;

  // A fast member can block all elections until it has the change, so it must not be left for later.
  const blocker = findBlockingMember(disruptors, changes, analysis);
  const first = uniq(compact([blocker, ...fastMembers]));
  return describeChanges(changes, first, findMissingLeader(blocker, analysis));
}

function findMissingLeader(
  blocker: string | null,
  { outages, pending }: Analysis,
): MissingLeader | null {
  if (blocker !== null) return { kind: "blocked", member: blocker };

  const ongoing = outages.filter(({ isOngoing }) => isOngoing);
  if (ongoing.some(({ isClusterWide }) => isClusterWide)) return { kind: "cluster" };

  const members = uniq([
    ...ongoing.flatMap((outage) => outage.members),
    ...pending.map(({ member }) => member),
  ]).sort();
  return members.length === 0 ? null : { kind: "members", members };
}

const firstReleaseWithFlag = "3.4";

function chooseWayToPreVote(latest: Settings): AdvisedChange {
  const releases = listReleases(latest.version);
  const withFlag = releases.filter((release) => release >= firstReleaseWithFlag);
  if (withFlag.length === 0) return { kind: "upgrade" };
  const enabled = latest.processes
    .map(({ name }) => name)
    .filter((name) => hasPreVote(name, latest));
  return {
    kind: "preVote",
    mayNeedUpgrade: withFlag.length < releases.length,
    enabled: enabled.sort(),
  };
}

/**
 * Chooses how to make the timers equal. If that takes several restarts, one member may for a while have
 * a shorter timeout than the rest, which can block all elections. That way therefore requires PreVote
 * first.
 */
function chooseWayToEqualTimers(
  fastMembers: string[],
  latest: Settings,
  logs: Logs,
): AdvisedChange {
  const known = latest.processes.filter(({ settings }) => settings.electionMs !== null);
  const takesOneRestart = fastMembers.length === 1 && known.length >= logs.clusterSize.voters;
  return takesOneRestart
    ? { kind: "longerTimers", member: fastMembers[0]! }
    : { kind: "equalTimers" };
}

/** Lists the members whose election timeout is shorter than another's. */
function listFastMembers({ processes }: Settings): string[] {
  const longestMs = Math.max(...processes.map(({ settings }) => settings.electionMs ?? 0));
  const fast = processes.filter(({ settings }) => (settings.electionMs ?? Infinity) < longestMs);
  return fast.map(({ name }) => name).sort();
}

/**
 * Returns the one member that keeps the cluster without a leader, if its restart with the changes ends that.
 * No member is healthy until then, and restarting another would only prolong the outage.
 */
function findBlockingMember(
  disruptors: string[],
  changes: AdvisedChange[],
  { outage }: Analysis,
): string | null {
  const [member, ...others] = disruptors;
  if (member === undefined || others.length > 0) return null;
  if (!outage?.isOngoing || !outage.isClusterWide) return null;
  const endsOutage = (change: AdvisedChange) =>
    change.kind === "preVote" || (change.kind === "longerTimers" && change.member === member);
  return changes.some(endsOutage) ? member : null;
}

function listDisruptors(analysis: Analysis): string[] {
  const { outage, pending } = analysis;
  const disruptors = pending.map(({ member }) => member);
  // PreVote does not fix a lost quorum or a slow disk, even if it would have shortened the last election.
  if (outage === null || ["noQuorum", "leaderHeardNoQuorum"].includes(outage.cause.kind))
    return disruptors;
  const disruption = outage.cause.kind === "disruption" ? outage.cause : null;
  if (!disruption?.rejoin && listDiskStalls(analysis, "trigger").length > 0) return disruptors;

  return compact([...disruptors, disruption?.member, ...listRepeatedDisruptors(outage)]);
}

const hasPreVote = (member: string, { processes }: Settings): boolean =>
  processes.some(({ name, settings }) => name === member && settings.preVote === true);

/** Tests whether the logs show that every voter has PreVote when they end. */
export function hasPreVoteEverywhere(logs: Logs): boolean {
  const flags = resolveSettings(Infinity, logs).processes.map(({ settings }) => settings.preVote);
  return flags.length >= logs.clusterSize.voters && flags.every((flag) => flag === true);
}
