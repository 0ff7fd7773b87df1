/** Detects running members that made no progress because of pauses, slow disks and overload. */

import { formatDuration } from "../../../util/format.ts";
import type { LogAnalysis } from "../../history/analysis.ts";
import { containsTime, intervalsOverlap, sliceByTime } from "../../history/intervals.ts";
import { filterElectionEventsByKind } from "../../history/observations.ts";
import { listSlowOperations } from "../../history/stalls.ts";
import { createSafeAdvice } from "../advice.ts";
import {
  chooseSingularOrPlural,
  defineCauseDetector,
  groupConcurrentFaultPeriods,
  createDetectionFromLines,
} from "../cause.ts";
import type { CauseDetection } from "../cause.ts";

const listPauses = ({ faults }: LogAnalysis) => faults.filter((fault) => fault.state === "paused");

/**
 * Adds the outages that a paused member caused when it resumed. Such a member may campaign
 * immediately and depose the leader.
 */
function addOutagesOnResume<Found extends CauseDetection>(
  found: Found,
  { outages, electionEvents, electionMs }: LogAnalysis,
): Found {
  const disruptions = filterElectionEventsByKind(
    "deposed",
    sliceByTime(electionEvents, found.startMs, found.endMs + 3 * electionMs),
  ).filter(({ by }) => by !== null && found.members.includes(by.from));
  return {
    ...found,
    outages: outages.filter(
      (outage) =>
        found.outages?.includes(outage) ||
        disruptions.some(({ timeMs }) => containsTime(outage, timeMs)),
    ),
  };
}

const processPaused = defineCauseDetector({
  kind: "processPaused",
  priority: "trigger",
  detect: (analysis) =>
    groupConcurrentFaultPeriods(
      listPauses(analysis).filter(({ reason }) => reason === "silent"),
      analysis,
    ).map((found) => addOutagesOnResume(found, analysis)),
  describe({ members, periods: [first] }, { who }) {
    const duration =
      first?.durationMs == null ? "" : ` for about ${formatDuration(first.durationMs)}`;
    return `${who} ${chooseSingularOrPlural(members, "was", "were")} paused${duration}. ${chooseSingularOrPlural(members, "It", "They")} did not respond and, unlike a partitioned member, did not log any election timeouts.`;
  },
  advise: (_, { who }) => [
    createSafeAdvice(
      "lessLoad",
      `Check the host of ${who} for VM pauses, CPU starvation, swapping or a hung disk.`,
    ),
  ],
});

const slowMember = defineCauseDetector({
  detect(analysis) {
    const pauses = listPauses(analysis);
    return [...analysis.summaries].flatMap(([id, summary]) => {
      const memberPauses = pauses.filter(({ member }) => member === id);
      const stalls = memberPauses.filter(({ reason }) => reason !== "silent");
      const operations = listSlowOperations(summary).filter(({ durationMs, event }) => {
        const isInPause = memberPauses.some(
          (pause) =>
            pause.reason === "silent" && Math.abs(pause.endMs - event.timeMs) < analysis.electionMs,
        );
        return !isInPause && (durationMs ?? Infinity) >= analysis.electionMs / 2;
      });
      // Prefer a slow disk sync as the explanation, because it also delays heartbeats.
      const [worst] = operations.toSorted(
        (a, b) =>
          Number(b.kind === "disk") - Number(a.kind === "disk") ||
          (b.durationMs ?? 0) - (a.durationMs ?? 0),
      );
      if (worst === undefined) return [];
      const outages = analysis.outages.filter(({ faults }) =>
        stalls.some((stall) => faults.includes(stall)),
      );
      const wasLeader =
        operations.some(({ kind }) => kind === "heartbeat") ||
        analysis.tenures.some(
          (tenure) =>
            tenure.leader === id && stalls.some((stall) => intervalsOverlap(stall, tenure)),
        );
      return createDetectionFromLines(
        [id],
        operations.map(({ event }) => event),
      ).map((found) => ({
        ...found,
        outages,
        worst,
        wasLeader,
        reason: worst.kind === "disk" ? "disk" : "load",
      }));
    });
  },
  kind: ({ wasLeader }) => (wasLeader ? "slowLeader" : "slowFollower"),
  priority: "trigger",
  describe({ worst: { kind, durationMs } }, { who, electionMs, history }) {
    const duration = durationMs === null ? "too long" : formatDuration(durationMs);
    const operation = {
      disk: "A disk sync on",
      heartbeat: "Sending a heartbeat from",
      apply: "Applying an entry on",
    }[kind];
    const isLogged = history.members.some(({ settings }) => settings.electionMs !== null);
    return `${operation} ${who} took ${duration}. The ${isLogged ? "" : "default "}election timeout is ${formatDuration(electionMs)}.`;
  },
  advise: ({ worst, wasLeader }, { who, profile, history }) => [
    worst.kind !== "disk" &&
      createSafeAdvice("lessLoad", `Reduce the load on ${who}, or allocate more CPU to it.`),
    createSafeAdvice(
      "fasterDisk",
      `Use a dedicated disk for ${who}, with a sync latency of at most 10 ms.`,
    ),
    wasLeader &&
      history.clusterSize !== 1 &&
      createSafeAdvice(
        "longerElectionTimeout",
        `As a temporary workaround, increase ${profile.timeoutSetting} on all members.`,
      ),
  ],
});

const slowRequests = defineCauseDetector({
  kind: "none",
  priority: "symptom",
  detect({ serverEvents, outages, faults }) {
    const lines = outages.length + faults.length > 0 ? [] : serverEvents("applySlow");
    const maxMs = lines.reduce((max, { line }) => Math.max(max, line.event.durationMs ?? 0), 0);
    return createDetectionFromLines([], lines).map((found) => ({
      ...found,
      maxMs,
      severity: "warning" as const,
    }));
  },
  describe: ({ maxMs }) =>
    `Requests took up to ${formatDuration(maxMs)}. These logs show no other problem.`,
  advise: () => [
    createSafeAdvice(
      "lessLoad",
      "If this latency is too high, use faster disks, add CPU, or reduce the number of large reads.",
    ),
  ],
});

export const slownessCauseDetectors = [processPaused, slowMember, slowRequests];
