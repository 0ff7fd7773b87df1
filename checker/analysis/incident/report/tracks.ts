/**
 * Aligns the timelines that the report draws above each other: the logs, the trace that matches them,
 * and the worst case with PreVote. Each becomes a *track*, whose time 0 is the start of the outage.
 */

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import { isKind, sliceByTime, type Fact } from "#checker/analysis/incident/explain/facts.ts";
import { indexSteps } from "#checker/analysis/incident/explain/match.ts";
import type { Outage } from "#checker/analysis/incident/explain/outage.ts";
import type { Incident } from "#checker/analysis/incident/types.ts";
import type { OutageSummary } from "#checker/analysis/incident/schema.ts";
import { unknownLength } from "#checker/analysis/incident/wording/outage.ts";
import { formatTime } from "#checker/analysis/incident/wording/statement.ts";
import type { Phase } from "#checker/analysis/incident/wording/phases.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { PageLink } from "#traces/render/html/page-data.ts";
import { getTraceTimeline } from "#traces/render/trace-page.ts";
import type { ChartStep, ChartTimeline } from "#traces/render/timeline.ts";
import { fileNames, traceNames } from "./traces.ts";

export interface Track {
  readonly title: string;
  readonly timeline: ChartTimeline;
  /** The time in this timeline that corresponds to 0 on the shared axis. */
  readonly originMs: number;
  /** Replaces the measured time until the election, which would seem more precise than the timestamps. */
  readonly length?: string | undefined;
  /** If no line marks the start of the cluster's outage, its bar has the length that the title gives. */
  readonly minLength?: OutageSummary["length"];
  /** There is no bar for the outage, because it is only a member's, has not ended, or has no known length. */
  readonly hasNoBar?: boolean;
  readonly links: readonly PageLink[];
  readonly loops: readonly { readonly label: string; readonly timesMs: readonly number[] }[];
}

/** Returns no track if there is no outage, or its lines have no times. */
export function buildTracks(
  { analysis, match, report }: Incident,
  phases: readonly Phase[],
  traces: ReadonlyMap<string, Trace>,
): Track[] {
  const { outage } = analysis;
  if (outage === null || outage.first.source.ms === null) return [];
  const { length } = report.outages[report.explained!]!;
  const hasLength = length !== null && length.text !== unknownLength;
  const hasNoBar = !outage.isClusterWide || outage.isOngoing || !hasLength;
  const bar = { hasNoBar, minLength: length?.isExact ? null : length };
  const ofLogs = buildLogTrack(outage, analysis, phases, length?.isExact ? length : null);
  const tracks: Track[] = [{ ...ofLogs, ...bar }];

  if (match !== null) {
    const track = buildTraceTrack("The matching trace", traceNames.match, traces);
    // That trace may begin before the outage.
    const step = indexSteps(match.trace)(outage.first.source.line.location);
    const originMs = step === undefined ? 0 : track.timeline.steps[step]!.timeMs!;
    tracks.push({
      ...track,
      ...bar,
      originMs,
      links: [...track.links, { text: "JSON", href: fileNames.trace }],
    });
  }
  if (traces.has(traceNames.preVote))
    tracks.push(
      buildTraceTrack("Worst case with PreVote and zero message delay", traceNames.preVote, traces),
    );
  return tracks;
}

function buildTraceTrack(title: string, name: string, traces: ReadonlyMap<string, Trace>): Track {
  const links = [{ text: "Step through", href: `${name}.html` }];
  return { title, timeline: getTraceTimeline(traces.get(name)!), originMs: 0, links, loops: [] };
}

/** The track of the logs continues for this long after the outage, unless the next one begins sooner. */
const trailingMs = 1000;

/**
 * Builds the track of the real logs.
 *
 * @param length - The outage's exact length, rounded to the precision of the timestamps. The last fact
 * is drawn at that distance, so that the chart agrees with the headline.
 */
function buildLogTrack(
  { first, trigger, last }: Outage,
  { logs, outages }: Analysis,
  phases: readonly Phase[],
  length: OutageSummary["length"],
): Track {
  const endMs = length === null ? last.timeMs : trigger.timeMs + length.ms;
  const place = (ms: number) => (ms < last.timeMs ? Math.min(ms, endMs) : ms - last.timeMs + endMs);

  let states = new Map<string, PartialMemberState>();
  if (first.kind === "deposed") states.set(first.member, { role: "leader", term: first.oldTerm });
  const initial = states;

  const next = outages.find((each) => each.isClusterWide && each.trigger.timeMs > last.timeMs);
  const steps: ChartStep[] = [];
  for (const fact of sliceByTime(logs.facts, 0, last.timeMs + trailingMs)) {
    if (fact.timeMs > last.timeMs && fact.timeMs >= (next?.first.timeMs ?? Infinity)) break;
    const state = readState(fact);
    if (state === null) continue;
    const [member, timeMs] = [fact.member, place(fact.timeMs)];
    states = new Map(states).set(member, state);
    steps.push({ index: steps.length, member, timeMs, events: toEvents(fact), after: states });
  }

  const loops = phases.flatMap(({ loop, facts }) =>
    loop === undefined ? [] : { label: loop.label, timesMs: facts.map(({ timeMs }) => timeMs) },
  );
  const title = formatTime(first) === null ? "The logs" : `The logs, from ${formatTime(first)}`;
  const members = logs.history.members.filter(({ name }) => states.has(name));
  const timeline = { members, initial, steps };
  return { title, timeline, originMs: first.timeMs, length: length?.text, links: [], loops };
}

/** Returns the state in which a fact leaves its member, or null if it changes nothing that is drawn. */
function readState(fact: Fact): PartialMemberState | null {
  if (isKind(fact, "exited", "failed")) return { up: false };
  if (!("term" in fact)) return null;
  return { term: fact.term, role: fact.kind === "elected" ? "leader" : "follower" };
}

function toEvents(fact: Fact): ChartStep["events"] {
  if (isKind(fact, "campaign", "preCampaign", "elected")) return [fact];
  return isKind(fact, "deposed", "lostQuorum") ? [{ kind: "deposed" }] : [];
}
