/**
 * Aligns the timelines that the report draws above each other: the log, the trace that matches it, and
 * the worst case with PreVote. Each becomes a *track*, whose time 0 is the start of the outage.
 */

import type { LoggedOutage } from "#traces/logs/findings.ts";
import { getTraceTimeline, type PageLink } from "#traces/render/html/page-data.ts";
import type { ChartStep, ChartTimeline, TimelineEventKind } from "#traces/render/timeline.ts";
import { logPage } from "./file-names.ts";
import { findStepForLogLine, type LogTimeline } from "./from-logs.ts";
import { labelLoop, linkToTrace, listLoops, type ReportContent } from "./report-parts.tsx";
import type { IncidentReportTrace } from "./report.ts";

export interface Track {
  readonly title: string;
  readonly timeline: ChartTimeline;
  /** The step at which the outage starts. Earlier steps are neither drawn nor counted. */
  readonly firstStep: number;
  /** The time in this timeline that corresponds to 0 on the shared axis. */
  readonly originMs: number;
  readonly links: readonly PageLink[];
  readonly loops: readonly TrackLoop[];
}

/** A loop of the outage, with the indexes of the steps that it cites. */
export interface TrackLoop {
  readonly label: string;
  readonly steps: readonly number[];
}

export function buildTracks(outage: LoggedOutage, { timeline, traces }: ReportContent): Track[] {
  const drawn = traces.filter(({ isDrawn }) => isDrawn);
  return [buildLogTrack(timeline, outage), ...drawn.map((trace) => buildTraceTrack(trace, outage))];
}

/** The track of the log continues for this long after the outage. */
const trailingMs = 1000;

function buildLogTrack(whole: LogTimeline, outage: LoggedOutage): Track {
  const firstStep = whole.focus;
  const firstMs = whole.steps[firstStep]?.timeMs ?? 0;
  const endMs = firstMs + outage.durationMs + trailingMs;
  const steps = whole.steps.filter(
    ({ index, timeMs }) => index <= firstStep || (timeMs ?? 0) <= endMs,
  );
  const timeline = { ...whole, steps };
  return {
    title: outage.time === null ? "Incident log" : `Incident log, from ${outage.time}`,
    timeline,
    firstStep,
    originMs: Math.min(firstMs, findOutageStartMs(timeline, outage) ?? firstMs),
    links: [{ text: "Lines", href: logPage }],
    loops: listLoops(outage).map((loop) => ({
      label: labelLoop(loop),
      steps: loop.evidence.map((line) => findStepForLogLine(timeline, line)),
    })),
  };
}

function buildTraceTrack({ name, title, trace }: IncidentReportTrace, outage: LoggedOutage): Track {
  const timeline = getTraceTimeline(trace);
  // A trace that matches the logs may begin before the outage. Any other begins with it.
  const matchesLogs = trace.history !== undefined;
  const originMs = matchesLogs ? Math.max(0, findOutageStartMs(timeline, outage) ?? 0) : 0;
  const firstStep = timeline.steps.findIndex(({ timeMs }) => (timeMs ?? 0) >= originMs);
  return { title, timeline, firstStep, originMs, links: linkToTrace(name), loops: [] };
}

/** No line may mark the start of an outage, so this measures back from the election that ended it. */
function findOutageStartMs({ steps }: ChartTimeline, outage: LoggedOutage): number | null {
  const electedMs = listStepsWith("elected", steps).at(-1)?.timeMs ?? null;
  return outage.ongoing || electedMs === null ? null : electedMs - outage.durationMs;
}

export const listStepsWith = (kind: TimelineEventKind, steps: readonly ChartStep[]): ChartStep[] =>
  steps.filter(({ events }) => events.some((event) => event.kind === kind));

/** Returns the time of a step on the shared axis. */
export const measureFromOrigin = ({ originMs }: Track, step: ChartStep | undefined): number =>
  (step?.timeMs ?? originMs) - originMs;

export interface Recovery {
  readonly leader: string;
  readonly term: number | undefined;
  readonly afterMs: number;
}

/** Returns the last election of a track, if its winner still leads at the end. */
export function findRecovery(track: Track): Recovery | null {
  const steps = track.timeline.steps.slice(track.firstStep);
  const election = listStepsWith("elected", steps).at(-1);
  if (election === undefined) return null;
  const winner = steps.at(-1)!.after.get(election.member);
  if (winner?.role !== "leader") return null;
  return {
    leader: election.member,
    term: winner.term,
    afterMs: measureFromOrigin(track, election),
  };
}
