/** Renders the events of the trace that matches the logs, each beside the real lines that it reproduces. */

import { citeLines } from "#checker/analysis/incident/wording/statement.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseRaftLine } from "#traces/format/raft-lines.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import { listEvents } from "#traces/render/counterexample.ts";
import { getTraceTimeline } from "#traces/render/trace-page.ts";
import { formatStepUrlHash, Prose, renderLink } from "#traces/render/html/page-helpers.tsx";
import { abridgeLine } from "#traces/render/html/step-list.tsx";
import type { NumberedEvent } from "#traces/render/story/rows.ts";
import type { TraceTimeline, TraceTimelineStep } from "#traces/render/trace-timeline.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { Cited, TableHead } from "./parts.tsx";
import { traceNames } from "./traces.ts";

/** A longer table is folded, so that the checks below it are still found. */
const maxUnfoldedEvents = 20;

interface MatchedEventsProps {
  readonly trace: Trace;
  readonly files: readonly string[];
  /** Whether the trace has a page, to which each event then links. */
  readonly hasLinks: boolean;
}

/** The events are those that `replay` prints. */
export function MatchedEvents({ trace, files, hasLinks }: MatchedEventsProps) {
  const timeline = getTraceTimeline(trace);
  const events = listEvents(trace, timeline);
  const subject = trace.claim.kind === "counterexample" ? "The counterexample's" : "The model's";
  return (
    <details open={events.length <= maxUnfoldedEvents}>
      <summary>
        <h2>{`${subject} ${formatCountWithNoun(events.length, "event")}, and the log lines that they match`}</h2>
      </summary>
      <table class="matched">
        <TableHead titles={["No.", "Time", "Event", "What each member logged"]} />
        <tbody>
          {events.map((event) => (
            <EventRow
              key={event.last.index}
              event={event}
              timeline={timeline}
              files={files}
              hasLinks={hasLinks}
            />
          ))}
        </tbody>
      </table>
    </details>
  );
}

interface EventRowProps extends Omit<MatchedEventsProps, "trace"> {
  readonly event: NumberedEvent;
  readonly timeline: TraceTimeline;
}

function EventRow({ event, timeline, files, hasLinks }: EventRowProps) {
  const { number, first, last, text } = event;
  const evidence = timeline.steps.slice(first.index, last.index + 1).flatMap(listMatchedLines);
  const href = `${traceNames.match}.html${formatStepUrlHash(last.index)}`;
  return (
    <tr>
      <td>{hasLinks ? renderLink({ text: `${number}`, href }) : number}</td>
      <td>{`${(first.timeMs! / 1000).toFixed(1)} s`}</td>
      <td class="event">
        <Cited statement={citeLines(`${text}.`, evidence)} files={files} />
      </td>
      <td class="lines">
        {selectQuotes(evidence).map(({ member, text: line }) => (
          <code key={member} class="quote">
            <Prose text={abridgeLine(line, member, timeline)} />
          </code>
        ))}
      </td>
    </tr>
  );
}

interface MatchedLine {
  readonly location: SourceLocation;
  readonly member: string;
  readonly text: string;
}

/** Lists the lines of a step that were found in the real logs. */
function listMatchedLines({ member, lines }: TraceTimelineStep): MatchedLine[] {
  return lines.flatMap(({ location, text }) => (location ? { location, member, text } : []));
}

/** Selects one line of each member: its rejection of a candidate, or else its first. */
function selectQuotes(lines: readonly MatchedLine[]): MatchedLine[] {
  const isRejection = ({ text }: MatchedLine) => parseRaftLine(text)?.kind === "rejectedVote";
  const byMember = Map.groupBy(lines, ({ member }) => member);
  return [...byMember.values()].map((own) => own.find(isRejection) ?? own[0]!);
}
