/**
 * Renders the front page of the report that `quorate incident` writes. It shows the root cause, the
 * model checking results with their bounds, and timelines of the outage. The page works without
 * JavaScript.
 */

import type { Trace } from "../../format/documents.ts";
import type { LogHistory } from "../../logs/history/history.ts";
import { formatDuration, formatCountWithNoun } from "../../util/format.ts";
import type { TimelineEventKind, ExecutionTimeline } from "../timeline.ts";
import { buildTraceTimeline } from "../from-trace.ts";
import { TimeAxisView, IntervalBarView, MemberTermStrips, toCssPercent } from "./chart.tsx";
import { buildLogPageData, findStepForLogLine, escapeInvisibleCharacters } from "./page-data.ts";
import type { PageLink } from "./page-data.ts";
import { EventIcon, getEventIconLabel } from "./icons.tsx";
import { roundUpToNiceNumber, formatStepTime } from "./time-scale.ts";
import type { TimeAxisLabel } from "./time-scale.ts";

/**
 * The content of the report. The caller computes all verdicts, and this file only renders them.
 */
export interface IncidentReport {
  readonly title: string;
  readonly history: LogHistory;
  /** The root cause in one sentence. */
  readonly causeSummary: string;
  /**
   * The phases of the outage, in order. `time` is a timestamp or time range from the log, or "" if
   * the phase has none.
   */
  readonly cause: readonly { readonly time: string; readonly text: string }[];
  /** A sentence that states how much of the log the model reproduces. */
  readonly reproduction: string;
  readonly fix: string;
  readonly verdicts: VerdictTableData;
  /**
   * Notes on the bounds within which the verdicts hold, and on what was not checked. `command` is
   * an example of how to run the omitted check.
   */
  readonly bounds: readonly {
    readonly label: string;
    readonly text: string;
    readonly command?: string;
  }[];
  /** The model execution that reproduces the log, or null if none was found. */
  readonly matching: IncidentReportTrace | null;
  /** The worst-case execution with PreVote enabled, or null if the search was incomplete. */
  readonly preVote: IncidentReportTrace | null;
  /** Traces that are linked but not drawn on the front page. */
  readonly otherTraces: readonly IncidentReportTrace[];
}

export interface VerdictTableData {
  /** The heading of the column of row labels. */
  readonly caption: string;
  readonly columns: readonly string[];
  readonly rows: readonly { readonly label: string; readonly cells: readonly VerdictCellData[] }[];
}

export interface VerdictCellData {
  readonly text: string;
  /**
   * Whether the check passed. The status is absent if the cell contains a measurement rather than a
   * verdict.
   */
  readonly status?: "pass" | "fail" | "unknown";
}

export interface IncidentReportTrace {
  /** The base name of the trace's files, NAME.html and NAME.trace.json. */
  readonly name: string;
  readonly title: string;
  readonly trace: Trace;
}

export function IncidentReportView({ report }: { readonly report: IncidentReport }) {
  return (
    <main class="report">
      <h1>{escapeInvisibleCharacters(report.title)}</h1>
      <div class="columns">
        <section>
          <h2>Root cause</h2>
          <p class="cause-summary">{escapeInvisibleCharacters(report.causeSummary)}</p>
          <ol class="phases">
            {report.cause.map(({ time, text }) => (
              <li key={text}>
                <code>{escapeInvisibleCharacters(time)}</code> {escapeInvisibleCharacters(text)}
              </li>
            ))}
          </ol>
          <h2>Fix</h2>
          <p class="fix">{escapeInvisibleCharacters(report.fix)}</p>
        </section>
        <section>
          <h2>Model checking results</h2>
          <VerdictTableView {...report.verdicts} />
          {report.bounds.map(({ label, text, command }) => (
            <p key={text} class="bounds">
              <b>{`${escapeInvisibleCharacters(label)}:`}</b> {escapeInvisibleCharacters(text)}{" "}
              {command !== undefined && (
                <>
                  For example: <code>{escapeInvisibleCharacters(command)}</code>
                </>
              )}
            </p>
          ))}
        </section>
      </div>
      <h2>Timelines</h2>
      <p>{escapeInvisibleCharacters(report.reproduction)}</p>
      <TimelineComparison report={report} />
      {report.otherTraces.length > 0 && <h2>More traces</h2>}
      {report.otherTraces.map(({ name, title }) => (
        <p key={name} class="track-head">
          <span>{escapeInvisibleCharacters(title)}</span>
          <Links links={linkToTrace(name)} />
        </p>
      ))}
    </main>
  );
}

function VerdictTableView({ caption, columns, rows }: VerdictTableData) {
  return (
    <table class="verdicts">
      <thead>
        <tr>
          {[caption, ...columns].map((heading) => (
            <th key={heading} scope="col">
              {escapeInvisibleCharacters(heading)}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ label, cells }) => (
          <tr key={label}>
            <th scope="row">{escapeInvisibleCharacters(label)}</th>
            {cells.map(({ text, status }, i) => (
              <td key={i} class={status}>
                {escapeInvisibleCharacters(text)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const linkToTrace = (name: string): readonly PageLink[] => [
  { text: "Step through", href: `${encodeURIComponent(name)}.html` },
  { text: "JSON", href: `${encodeURIComponent(name)}.trace.json` },
];

const Links = ({ links }: { readonly links: readonly PageLink[] }) => (
  <span class="links">
    {links.map(({ text, href }) => (
      <a key={href} href={href}>
        {text}
      </a>
    ))}
  </span>
);

/** One of the timelines that the front page draws on a shared time axis. */
interface Track {
  readonly title: string;
  readonly timeline: ExecutionTimeline;
  /** The step at which the outage starts. Earlier events are not counted. */
  readonly firstStep: number;
  /** The time in this timeline that corresponds to 0 on the shared axis. */
  readonly originMs: number;
  readonly links: readonly PageLink[];
}

/**
 * Builds a track for the log and for each trace that is drawn. For the log, time 0 is the start of
 * the outage. For a trace, it is the initial state.
 */
function buildTracks({ history, matching, preVote }: IncidentReport): readonly Track[] {
  const { timeline: log, outageStart } = buildLogPageData(history);
  const firstStep =
    outageStart === null ? 0 : findStepForLogLine(log, outageStart.file, outageStart.line);
  const startTime = formatStepTime(log, firstStep);
  const tracks: Track[] = [
    {
      title: startTime === "" ? "Incident log" : `Incident log, from ${startTime}`,
      timeline: log,
      firstStep,
      originMs: log.steps[firstStep]?.timeMs ?? 0,
      links: [{ text: "Step through", href: "logs.html" }],
    },
  ];
  for (const { name, title, trace } of [matching, preVote].filter((entry) => entry !== null)) {
    tracks.push({
      title,
      timeline: buildTraceTimeline(trace),
      firstStep: 0,
      originMs: 0,
      links: linkToTrace(name),
    });
  }
  return tracks;
}

const markedKinds: readonly TimelineEventKind[] = ["deposed", "elected", "campaign", "preCampaign"];

/** Draws all tracks on one linear time axis. */
function TimelineComparison({ report }: { readonly report: IncidentReport }) {
  const tracks = buildTracks(report);
  const resolutionMs = Math.max(
    ...report.history.members.map(({ raft }) => raft[0]?.timestamp?.resolutionMs ?? 0),
  );
  const lengthsMs = tracks.map(
    ({ timeline, originMs }) => (timeline.steps.at(-1)?.timeMs ?? originMs) - originMs,
  );
  const longestMs = Math.max(1000, ...lengthsMs);
  // Leave margins, so that the states before the outage and after the last election are visible.
  const positionOf = (ms: number): number => 0.03 + (0.9 * ms) / longestMs;
  const labels: TimeAxisLabel[] = [];
  for (let ms = 0; positionOf(ms) < 0.98; ms += roundUpToNiceNumber(longestMs / 7.5)) {
    labels.push({ position: positionOf(ms), label: `${ms / 1000} s` });
  }
  return (
    <figure class="comparison">
      {tracks.map((track) => (
        <TrackView key={track.title} {...{ track, labels, positionOf }} />
      ))}
      <div class="chart" aria-hidden="true">
        <div class="chart-names" />
        <div class="chart-lanes">
          <TimeAxisView labels={labels} />
        </div>
      </div>
      <figcaption>
        <ul class="legend">
          {markedKinds.toReversed().map((kind) => (
            <li key={kind}>
              <EventIcon kind={kind} /> {getEventIconLabel(kind)}
            </li>
          ))}
          <li>
            <i class="swatch" /> no stable leader
          </li>
          <li>Numbers and colors indicate terms.</li>
        </ul>
        <p>
          {
            "Time is measured from the start of the outage in the log, and from the restart in the traces. "
          }
          {resolutionMs > 0 &&
            `The log's timestamps have a resolution of ${resolutionMs / 1000} s. `}
          {report.preVote !== null &&
            "The PreVote trace starts from the same state, in which the restarted member already has a higher term than the leader. It therefore shows how the cluster recovers, not how PreVote prevents the disruption."}
        </p>
      </figcaption>
    </figure>
  );
}

interface TrackProps {
  readonly track: Track;
  readonly labels: readonly TimeAxisLabel[];
  readonly positionOf: (msSinceOrigin: number) => number;
}

function TrackView({
  track: { title, timeline, firstStep, originMs, links },
  labels,
  positionOf,
}: TrackProps) {
  const steps = timeline.steps.slice(firstStep);
  const stepsWith = (kind: TimelineEventKind) =>
    steps.filter(({ events }) => events.some((event) => event.kind === kind));
  const positions = timeline.steps.map(({ index, timeMs }) =>
    index < firstStep ? -1 : positionOf((timeMs ?? originMs) - originMs),
  );
  // The state of the members is unknown after the last step, so their strips end just beyond it.
  const end = Math.min(1, (positions.at(-1) ?? 0) + 0.07);
  const election = stepsWith("elected").at(-1);
  const winner = election && steps.at(-1)?.after.get(election.member);
  const hasRecovered =
    election !== undefined && winner?.role === "leader" && timeline.loop === null;
  const outageMs = (election?.timeMs ?? originMs) - originMs;
  const summary = [
    formatCountWithNoun(stepsWith("campaign").length, "election round"),
    formatCountWithNoun(stepsWith("deposed").length, "step-down"),
  ];
  if (hasRecovered)
    summary.push(
      `${election.member} becomes leader at term ${winner.term} after ${formatDuration(outageMs)}`,
    );
  return (
    <section class="track">
      <div class="track-head">
        <h3>{escapeInvisibleCharacters(title)}</h3>
        <span class="muted">{escapeInvisibleCharacters(summary.join(", "))}</span>
        <Links links={links} />
      </div>
      <div class="chart" aria-hidden="true">
        <div class="chart-names">
          {hasRecovered && <span>leader</span>}
          {timeline.members.map(({ name }) => (
            <span key={name}>{escapeInvisibleCharacters(name)}</span>
          ))}
        </div>
        <div class="chart-lanes">
          {labels.map(({ position }) => (
            <i key={position} class="gridline" style={{ left: toCssPercent(position) }} />
          ))}
          {hasRecovered && (
            <div class="strip leaders">
              <IntervalBarView
                className="outage"
                from={positionOf(0)}
                to={positionOf(outageMs)}
                label={formatDuration(outageMs)}
              />
              <IntervalBarView
                className="recovered"
                from={positionOf(outageMs)}
                to={1}
                label={election.member}
              />
            </div>
          )}
          <MemberTermStrips
            timeline={timeline}
            scale={{ positions, labels, breaks: [] }}
            iconSpacing={0.04}
            {...{ markedKinds, end }}
          />
        </div>
      </div>
    </section>
  );
}
