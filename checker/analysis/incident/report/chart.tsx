/**
 * Draws tracks on one time axis. Each has a strip for every member, colored by term, below a bar that
 * shows how long there was no stable leader.
 *
 * A *position* is a fraction of the chart's width, from 0 at its left edge to 1 at its right.
 */

import {
  IntervalBarView,
  MemberTermStrips,
  TimeAxisView,
  toCssPercent,
} from "#traces/render/html/chart.tsx";
import { renderIconLegendItem } from "#traces/render/html/icons.tsx";
import { Prose, renderLink } from "#traces/render/html/page-helpers.tsx";
import { roundUpToNiceNumber, type TimeAxisLabel } from "#traces/render/html/time-scale.ts";
import type { ChartStep, TimelineEventKind } from "#traces/render/timeline.ts";
import { formatCountWithNoun, formatDuration } from "#traces/util/format.ts";
import type { Track } from "./tracks.ts";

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

export function Chart({ tracks }: { tracks: readonly Track[] }) {
  if (tracks.length === 0) return null;
  const axis = createAxis(tracks);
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
          {tracks.some(findRecovery) && (
            <li>
              <i class="swatch" /> no stable leader
            </li>
          )}
          <li>Numbers and colors indicate terms.</li>
        </ul>
      </figcaption>
    </figure>
  );
}

const measureFromOrigin = ({ originMs }: Track, step: ChartStep | undefined): number =>
  (step?.timeMs ?? originMs) - originMs;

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

const listStepsWith = (kind: TimelineEventKind, track: Track): ChartStep[] =>
  track.timeline.steps.filter(
    (step) => measureFromOrigin(track, step) >= 0 && step.events.some((each) => each.kind === kind),
  );

/** Returns the election that ends a track's bar: the last one, if its winner still leads at the end. */
function findRecovery(track: Track): ChartStep | undefined {
  if (track.hasNoBar) return undefined;
  const election = listStepsWith("elected", track).at(-1);
  const winner = election && track.timeline.steps.at(-1)!.after.get(election.member);
  return winner?.role === "leader" ? election : undefined;
}

function TrackView({ track, axis }: { track: Track; axis: Axis }) {
  const { title, timeline, links, loops, originMs } = track;
  const recovery = findRecovery(track);
  // The steps before the outage lie outside the chart.
  const positions = timeline.steps
    .map((step) => measureFromOrigin(track, step))
    .map((ms) => (ms < 0 ? -1 : axis.positionOf(ms)));
  // The state of the members is unknown after the last step, so their strips end just beyond it.
  const end = Math.min(1, (positions.at(-1) ?? 0) + rightMargin);
  return (
    <section class="track">
      <div class="track-head">
        <h3>{title}</h3>
        <span class="muted">
          <Prose text={summarizeTrack(track, recovery)} />
        </span>
        <span class="links">{links.map(renderLink)}</span>
      </div>
      <div class="chart" aria-hidden="true">
        <div class="chart-names">
          {recovery && <span>leader</span>}
          {timeline.members.map((member) => (
            <span key={member.name}>{member.name}</span>
          ))}
        </div>
        <div class="chart-lanes">
          {axis.labels.map(({ position }) => (
            <i key={position} class="gridline" style={{ left: toCssPercent(position) }} />
          ))}
          {recovery && <LeaderStrip track={track} recovery={recovery} axis={axis} />}
          <MemberTermStrips
            timeline={timeline}
            scale={{ positions, labels: axis.labels }}
            iconSpacing={0.04}
            markedKinds={["lostQuorum", ...markedKinds]}
            end={end}
          />
          <div class="loops">
            {loops.map(({ label, timesMs }) => (
              <LoopLabel
                key={label}
                label={label}
                positions={timesMs.map((ms) => axis.positionOf(ms - originMs))}
              />
            ))}
          </div>
        </div>
      </div>
    </section>
  );
}

/** Returns a text such as "9 election rounds, 3 step-downs, mn-0 becomes leader after 13.0 s". */
function summarizeTrack(track: Track, recovery: ChartStep | undefined): string {
  const rounds = formatCountWithNoun(listStepsWith("campaign", track).length, "election round");
  const stepDownSteps = [...listStepsWith("deposed", track), ...listStepsWith("lostQuorum", track)];
  const stepDowns = formatCountWithNoun(stepDownSteps.length, "step-down");
  if (recovery === undefined) return `${rounds}, ${stepDowns}`;
  const after = formatLength(track, recovery);
  return `${rounds}, ${stepDowns}, ${recovery.member} becomes leader after ${after}`;
}

const formatLength = (track: Track, recovery: ChartStep): string =>
  track.length ?? track.minLength?.text ?? formatDuration(measureFromOrigin(track, recovery));

function LeaderStrip({ track, recovery, axis }: { track: Track; recovery: ChartStep; axis: Axis }) {
  const afterMs = measureFromOrigin(track, recovery);
  const startMs = track.minLength ? afterMs - track.minLength.ms : 0;
  const [start, election] = [Math.max(0, axis.positionOf(startMs)), axis.positionOf(afterMs)];
  return (
    <div class="strip leaders">
      <IntervalBarView
        className="outage"
        from={start}
        to={election}
        label={formatLength(track, recovery)}
      />
      <IntervalBarView className="recovered" from={election} to={1} label={recovery.member} />
    </div>
  );
}

/** The grid has a column for each percent of the axis, and moves a loop down if it overlaps another. */
function LoopLabel({ label, positions }: { label: string; positions: readonly number[] }) {
  const columns = positions.map((position) => 1 + Math.round(100 * Math.max(0, position)));
  return (
    <div
      class="loop-label"
      style={{ gridColumn: `${Math.min(...columns)} / ${Math.max(...columns)}` }}
    >
      <Prose text={label} />
    </div>
  );
}
