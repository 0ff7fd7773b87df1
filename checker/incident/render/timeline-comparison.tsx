/**
 * Draws the tracks of an outage (see tracks.ts) on one linear time axis. Each has a strip for every
 * member, colored by term, below a bar that shows how long there was no stable leader.
 *
 * A *position* is a fraction of the chart's width, from 0 at its left edge to 1 at its right.
 */

import type { LoggedOutage } from "#traces/logs/findings.ts";
import {
  IntervalBarView,
  MemberTermStrips,
  TimeAxisView,
  toCssPercent,
} from "#traces/render/html/chart.tsx";
import { renderIconLegendItem } from "#traces/render/html/icons.tsx";
import { escapeInvisibleCharacters } from "#traces/render/html/page-data.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { roundUpToNiceNumber, type TimeAxisLabel } from "#traces/render/html/time-scale.ts";
import type { TimelineEventKind } from "#traces/render/timeline.ts";
import { formatCountWithNoun, formatDuration } from "#traces/util/format.ts";
import { preVoteTrace } from "./file-names.ts";
import { Links, type ReportContent } from "./report-parts.tsx";
import {
  buildTracks,
  findRecovery,
  listStepsWith,
  measureFromOrigin,
  type Recovery,
  type Track,
  type TrackLoop,
} from "./tracks.ts";

const markedKinds: readonly TimelineEventKind[] = ["deposed", "elected", "campaign", "preCampaign"];

/** The margins keep the states before the outage, and after the last election, visible. */
const leftMargin = 0.03;
const rightMargin = 0.07;
const axisWidth = 0.9;

/** A label further right than this would not fit. */
const maxLabelPosition = 0.98;
const maxLabelIntervals = 7.5;
const minAxisMs = 1000;

interface Axis {
  readonly labels: readonly TimeAxisLabel[];
  readonly positionOf: (msSinceOrigin: number) => number;
}

export function TimelineComparison({
  outage,
  content,
}: {
  outage: LoggedOutage;
  content: ReportContent;
}) {
  const tracks = buildTracks(outage, content);
  const axis = createAxis(tracks);
  const showsLatePreVote =
    outage.cause.kind === "higherTerm" && content.traces.some(({ name }) => name === preVoteTrace);
  return (
    <figure class="comparison">
      {tracks.map((track) => (
        <TrackView key={track.title} track={track} axis={axis} />
      ))}
      <div class="chart" aria-hidden="true">
        <div class="chart-names" />
        <div class="chart-lanes">
          <TimeAxisView labels={axis.labels} />
        </div>
      </div>
      <figcaption>
        <ul class="legend">
          {markedKinds.toReversed().map(renderIconLegendItem)}
          <li>
            <i class="swatch" /> no stable leader
          </li>
          <li>Numbers and colors indicate terms.</li>
        </ul>
        <p>
          {"Time is measured from the start of the outage. "}
          {showsLatePreVote &&
            "The PreVote trace starts from the same state, in which the returning member already has a higher term than the leader. It therefore shows how the cluster recovers, not how PreVote prevents the disruption."}
        </p>
      </figcaption>
    </figure>
  );
}

function createAxis(tracks: readonly Track[]): Axis {
  const lengthsMs = tracks.map((track) => measureFromOrigin(track, track.timeline.steps.at(-1)));
  const longestMs = Math.max(minAxisMs, ...lengthsMs);
  const positionOf = (ms: number): number => leftMargin + (axisWidth * ms) / longestMs;

  const intervalMs = roundUpToNiceNumber(longestMs / maxLabelIntervals);
  const labels: TimeAxisLabel[] = [];
  for (let ms = 0; positionOf(ms) < maxLabelPosition; ms += intervalMs)
    labels.push({ position: positionOf(ms), label: `${ms / 1000} s` });
  return { labels, positionOf };
}

function TrackView({ track, axis }: { track: Track; axis: Axis }) {
  const { title, timeline, firstStep, links, loops } = track;
  const recovery = findRecovery(track);
  // The steps before the outage lie outside the chart.
  const positions = timeline.steps.map((step) =>
    step.index < firstStep ? -1 : axis.positionOf(measureFromOrigin(track, step)),
  );
  // The state of the members is unknown after the last step, so their strips end just beyond it.
  const end = Math.min(1, (positions.at(-1) ?? 0) + rightMargin);
  return (
    <section class="track">
      <div class="track-head">
        <h3>{escapeInvisibleCharacters(title)}</h3>
        <span class="muted">
          <Prose text={summarizeTrack(track, recovery)} />
        </span>
        <Links links={links} />
      </div>
      <div class="chart" aria-hidden="true">
        <div class="chart-names">
          {recovery && <span>leader</span>}
          {timeline.members.map(({ name }) => (
            <span key={name}>{escapeInvisibleCharacters(name)}</span>
          ))}
        </div>
        <div class="chart-lanes">
          {axis.labels.map(({ position }) => (
            <i key={position} class="gridline" style={{ left: toCssPercent(position) }} />
          ))}
          {recovery && <LeaderStrip recovery={recovery} axis={axis} />}
          <MemberTermStrips
            timeline={timeline}
            scale={{ positions, labels: axis.labels }}
            iconSpacing={0.04}
            markedKinds={markedKinds}
            end={end}
          />
          <div class="loops">
            {loops.map((loop) => (
              <LoopLabel key={loop.label} loop={loop} positions={positions} />
            ))}
          </div>
        </div>
      </div>
    </section>
  );
}

/** Returns a text such as "9 election rounds, 3 step-downs, mn-0 becomes leader at term 159 after 13.0 s". */
function summarizeTrack({ timeline, firstStep }: Track, recovery: Recovery | null): string {
  const steps = timeline.steps.slice(firstStep);
  const rounds = formatCountWithNoun(listStepsWith("campaign", steps).length, "election round");
  const stepDowns = formatCountWithNoun(listStepsWith("deposed", steps).length, "step-down");
  if (recovery === null) return `${rounds}, ${stepDowns}`;
  const { leader, term, afterMs } = recovery;
  return `${rounds}, ${stepDowns}, ${leader} becomes leader at term ${term} after ${formatDuration(afterMs)}`;
}

function LeaderStrip({ recovery: { leader, afterMs }, axis }: { recovery: Recovery; axis: Axis }) {
  const [start, election] = [axis.positionOf(0), axis.positionOf(afterMs)];
  return (
    <div class="strip leaders">
      <IntervalBarView
        className="outage"
        from={start}
        to={election}
        label={formatDuration(afterMs)}
      />
      <IntervalBarView className="recovered" from={election} to={1} label={leader} />
    </div>
  );
}

/** The grid has a column for each percent of the axis, and moves a loop down if it overlaps another. */
function LoopLabel({ loop, positions }: { loop: TrackLoop; positions: readonly number[] }) {
  const columns = loop.steps.map((step) => 1 + Math.round(100 * Math.max(0, positions[step]!)));
  return (
    <div
      class="loop-label"
      style={{ gridColumn: `${Math.min(...columns)} / ${Math.max(...columns)}` }}
    >
      <Prose text={loop.label} />
    </div>
  );
}
