/**
 * Detects causes related to the process lifecycle: exits, restarts, sealed Vault servers and the
 * cluster's initial startup.
 */

import { formatLogTimeOfDay } from "../../history/analysis.ts";
import type { LogAnalysis } from "../../history/analysis.ts";
import type { MemberDownReason, MemberFaultPeriod } from "../../history/fault-period.ts";
import { containsTime, isIntervalOngoing, intervalsOverlap } from "../../history/intervals.ts";
import type { LeaderOutage } from "../../history/leadership.ts";
import type { MemberLogSummary } from "../../history/member-summary.ts";
import { beginsWithFirstStart } from "../../history/observations.ts";
import { groupToMap } from "../../../util/group.ts";
import { createSafeAdvice } from "../advice.ts";
import {
  combineFaultPeriods,
  chooseSingularOrPlural,
  defineCauseDetector,
  groupConcurrentFaultPeriods,
  createCauseDetectionForOutage,
  sortMemberIdsByName,
} from "../cause.ts";

type DownPeriod = Extract<MemberFaultPeriod, { state: "down" }>;

const listDownPeriods = ({ faults }: LogAnalysis): DownPeriod[] =>
  faults.filter((fault) => fault.state === "down");

/** The description of each kind of exit, in singular and plural form. */
const exitDescriptions: Record<MemberDownReason, readonly [string, string]> = {
  stopped: ["was shut down", "were shut down"],
  killed: ["exited without logging a shutdown", "exited without logging a shutdown"],
  rebooted: ["went down with its host", "went down with their hosts"],
  outOfMemory: ["was OOM-killed", "were OOM-killed"],
  crashed: ["exited with an error", "exited with an error"],
  removed: ["was removed", "were removed"],
  sealed: ["was sealed", "were sealed"],
  restarted: ["was restarted", "were restarted"],
  refused: [
    "was down (connections were closed or refused)",
    "were down (connections were closed or refused)",
  ],
};

/** The longest pause between two restarts that belong to the same rolling restart. */
const maxRollingPauseMs = 600_000;

/**
 * Finds sequences of graceful restarts in which every available member was restarted, one at a
 * time.
 */
function findRollingRestarts(
  periods: readonly DownPeriod[],
  analysis: LogAnalysis,
): DownPeriod[][] {
  const runs: DownPeriod[][] = [];
  let run: DownPeriod[] = [];
  const restarts = periods.filter(
    (period) => period.reason === "stopped" && !isIntervalOngoing(period),
  );
  for (const period of restarts) {
    const isAlone = restarts.every(
      (other) => other.member === period.member || !intervalsOverlap(other, period),
    );
    if (!isAlone || period.startMs - (run.at(-1)?.endMs ?? Infinity) > maxRollingPauseMs) run = [];
    if (!isAlone) continue;
    run = [...run.slice(run.findIndex(({ member }) => member === period.member) + 1), period];
    const isCovered = ([id, { events }]: [string, MemberLogSummary]): boolean =>
      events[0]!.timeMs > period.endMs ||
      [...run, ...analysis.faults.filter((fault) => containsTime(fault, period.startMs))].some(
        ({ member }) => member === id,
      );
    if (run.length >= 3 && [...analysis.summaries].every(isCovered)) runs.push(run.splice(0));
  }
  return runs;
}

/**
 * Tests whether a leader transferred its leadership before it exited. After a transfer, a new
 * leader is elected almost immediately. If the leader is killed, an election timeout passes first.
 */
function hasHandedOver(
  { member, startMs, exitMs = startMs, error }: DownPeriod,
  { previous, next, ...outage }: LeaderOutage,
  { electionMs }: LogAnalysis,
): boolean {
  // If the member has since refused connections, report it as down rather than as a transfer.
  return (
    error?.reason !== "refused" &&
    previous?.leader === member &&
    next !== null &&
    next.first.timeMs <= exitMs + electionMs / 2 &&
    outage.endMs - outage.startMs < electionMs / 2
  );
}

const memberDown = defineCauseDetector({
  detect(analysis) {
    const periods = listDownPeriods(analysis).filter(
      ({ reason }) => reason !== "removed" && reason !== "sealed",
    );
    const rolling = findRollingRestarts(periods, analysis);
    const others = groupConcurrentFaultPeriods(
      periods.filter((period) => !rolling.some((run) => run.includes(period))),
      analysis,
    );
    return [
      ...rolling.map((run) => ({
        ...combineFaultPeriods(run, analysis),
        reason: "rollingRestart" as const,
      })),
      ...others.map((found) => {
        const reasons = new Set(
          found.periods.map(({ reason, error }) =>
            reason === "killed" && error?.reason === "refused" && isIntervalOngoing(found)
              ? "refused"
              : reason,
          ),
        );
        return { ...found, reason: reasons.size === 1 ? [...reasons][0]! : null };
      }),
    ].map((found) => {
      // Two cases get the severity "planned" so that they rank below other faults. A log that
      // simply begins with a process start is not evidence of a fault, and a crash is already
      // reported by the detectors that examine error messages.
      const isLogStart = found.reason === "restarted";
      const outages =
        found.outages?.filter(
          (outage) =>
            !isLogStart ||
            !isIntervalOngoing(outage) ||
            analysis.leaderless.every(({ campaigns }) => campaigns.length === 0),
        ) ?? [];
      const isHandover =
        found.periods.length === 1 &&
        isIntervalOngoing(found) &&
        outages.length === 1 &&
        hasHandedOver(found.periods[0]!, outages[0]!, analysis);
      return {
        ...found,
        outages,
        isHandover,
        reason: isHandover ? "stopped" : found.reason,
        severity:
          (isLogStart && outages.every(({ previous }) => previous === null)) ||
          found.reason === "crashed"
            ? ("planned" as const)
            : ("fault" as const),
      };
    });
  },
  kind: ({ isHandover }) => (isHandover ? "plannedTransfer" : "memberDown"),
  priority: "process",
  describe({ periods, reason, isHandover }, context) {
    if (isHandover)
      return `${context.who} transferred its leadership and shut down. The logs do not show a restart.`;
    if (reason === "rollingRestart")
      return `Rolling restart: ${context.who} were shut down and restarted one at a time.`;
    const sentences = [
      ...groupToMap(
        periods,
        (period) => `${period.reason} ${isIntervalOngoing(period)} ${period.endsWithRemoval}`,
      ).values(),
    ].map((group) => {
      const members = sortMemberIdsByName(
        group.map(({ member }) => member),
        context,
      );
      const [first] = group as [DownPeriod];
      const exit = `${context.formatNames(members)} ${chooseSingularOrPlural(members, ...exitDescriptions[first.reason])}`;
      if (isIntervalOngoing(first)) return `${exit}. The logs do not show a restart.`;
      if (first.endsWithRemoval)
        return `${exit}, and ${chooseSingularOrPlural(members, "was", "were")} later removed from the cluster.`;
      if (first.reason === "restarted") return `${exit}.`;
      const returns = group.map(({ endMs }) => endMs).sort((a, b) => a - b);
      const [from, to] = [returns[0]!, returns.at(-1)!].map((ms) =>
        formatLogTimeOfDay(context, ms),
      );
      if (from === null) return `${exit} and became available again.`;
      return `${exit} and became available again ${from === to ? `at ${from}` : `between ${from} and ${to}`}.`;
    });
    return sentences.join(" ");
  },
  advise(
    { periods, outages, isHandover },
    { who, formatNames, profile, history, electionMs, raftEvents, tenures, summaries },
  ) {
    const stillDown = periods.filter(isIntervalOngoing).map(({ member }) => member);
    const unseal =
      profile.name === "Vault"
        ? " A sealed server also refuses connections, and must be unsealed."
        : "";
    const wasAdded = (id: string): boolean =>
      ![...summaries.values()].some(({ contacts }) => contacts.has(id)) &&
      (raftEvents("switchedConfiguration").find(({ line }) =>
        line.parsed.fields.voters.includes(id),
      )?.timeMs ?? -Infinity) > (tenures[0]?.startMs ?? Infinity);
    const how =
      profile.library === "etcd" && stillDown.every(wasAdded)
        ? 'with the --initial-cluster value printed by "etcdctl member add"'
        : "again";
    const isOrderly = isHandover || periods.every(({ reason }) => reason === "stopped");
    const causedOutage = outages.some(({ startMs, endMs }) => endMs - startMs > electionMs);
    return [
      periods.some(({ reason }) => reason === "outOfMemory") &&
        createSafeAdvice(
          "lessLoad",
          `Increase the memory available to ${who}, or reduce the load.`,
        ),
      stillDown.length > 0 &&
        createSafeAdvice("startPeers", `Start ${formatNames(stillDown)} ${how}.${unseal}`),
      !isOrderly &&
        createSafeAdvice(
          "seeOtherLogs",
          `If this was not intended, check the host logs of ${who} (OOM killer, probes, systemd).`,
        ),
      isOrderly &&
        causedOutage &&
        history.clusterSize !== 1 &&
        createSafeAdvice(
          "moveLeaderBeforeStop",
          `Before a planned stop, check that the other members form a quorum, and transfer leadership (${profile.transferLeadership}).`,
        ),
    ];
  },
});

const sealed = defineCauseDetector({
  kind: "sealed",
  priority: "trigger",
  detect(analysis) {
    // Vault always starts sealed. If a server was sealed after a restart and has since been
    // unsealed, count that period as part of the restart.
    const periods = listDownPeriods(analysis);
    const isRestart = (seal: DownPeriod): boolean =>
      periods.some(
        (other) =>
          other !== seal &&
          other.member === seal.member &&
          intervalsOverlap(other, seal, analysis.electionMs),
      );
    return groupConcurrentFaultPeriods(
      periods.filter(
        (period) => period.reason === "sealed" && (isIntervalOngoing(period) || !isRestart(period)),
      ),
      analysis,
    );
  },
  describe: ({ members }, { who }) =>
    `${who} ${chooseSingularOrPlural(members, ...exitDescriptions.sealed)}. A sealed server does not take part in Raft.`,
  advise: (found, { who }) => [
    isIntervalOngoing(found) &&
      createSafeAdvice(
        "unseal",
        `Run "vault operator unseal" on ${who}, once for each required key.`,
      ),
  ],
});

const bootstrap = defineCauseDetector({
  kind: "bootstrap",
  priority: "trigger",
  detect({ outages: [outage], leaderless, lastMs, electionMs }) {
    if (outage === undefined || outage.previous !== null) return [];
    if (
      leaderless.some(
        (loss) =>
          !loss.isStart &&
          loss.lostLeader !== null &&
          loss.campaigns.length > 0 &&
          containsTime(outage, loss.startMs),
      )
    )
      return [];
    const starts = leaderless.filter(
      (interval) =>
        interval.isStart &&
        intervalsOverlap(interval, outage) &&
        interval.first.line.process <= (interval.first.member.raft[0]?.process ?? 0) &&
        beginsWithFirstStart(interval.first.member),
    );
    // If the members keep campaigning without success, do not report a normal initial startup.
    if (
      outage.next === null &&
      lastMs - outage.startMs > 2 * electionMs &&
      starts.some(({ campaigns }) => campaigns.length > 0)
    )
      return [];
    return createCauseDetectionForOutage(
      outage,
      [],
      starts.map(({ first }) => first),
    ).map((found) => ({ ...found, severity: "routine" as const }));
  },
  describe: (found) =>
    isIntervalOngoing(found)
      ? "These logs show the initial startup, and end before they identify a leader."
      : "These logs show the initial startup and no fault.",
  advise: (found) => [
    isIntervalOngoing(found) &&
      createSafeAdvice("seeOtherLogs", "Check the later log lines and the other members' logs."),
  ],
});

export const lifecycleCauseDetectors = [memberDown, sealed, bootstrap];
