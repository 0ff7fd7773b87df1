/** Renders the events of the trace that matches the logs, each beside the real lines that it reproduces. */

import { parseRaftLine } from "#traces/format/raft-lines.ts";
import type { CitedLogLine } from "#traces/logs/findings.ts";
import { outlineCounterexample } from "#traces/render/counterexample.ts";
import { getTraceTimeline } from "#traces/render/html/page-data.ts";
import { formatStepUrlHash, Prose, renderLink } from "#traces/render/html/page-helpers.tsx";
import { abridgeLine } from "#traces/render/html/step-list.tsx";
import type { ExecutionTimeline, TimelineStep } from "#traces/render/timeline.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { incidentTrace } from "./file-names.ts";
import { Cited, TableHead, type ReportContent } from "./report-parts.tsx";

/** A longer table is folded, so that the checks below it are still found. */
const maxUnfoldedEvents = 20;

/** The events are those that `replay` prints. */
export function MatchedEvents({ content }: { content: ReportContent }) {
  const trace = content.traces.find(({ name }) => name === incidentTrace)?.trace;
  if (trace === undefined) return null;
  const timeline = getTraceTimeline(trace);
  const { events } = outlineCounterexample(trace, timeline);
  return (
    <details open={events.length <= maxUnfoldedEvents}>
      <summary>
        <h2>{`The model's ${formatCountWithNoun(events.length, "event")}, and the log lines that they match`}</h2>
      </summary>
      <table class="matched">
        <TableHead titles={["Step", "Time", "Event", "What each member logged"]} />
        <tbody>
          {events.map((event) => (
            <EventRow key={event.last.index} event={event} timeline={timeline} content={content} />
          ))}
        </tbody>
      </table>
    </details>
  );
}

interface EventRowProps {
  readonly event: {
    readonly first: TimelineStep;
    readonly last: TimelineStep;
    readonly text: string;
  };
  readonly timeline: ExecutionTimeline;
  readonly content: ReportContent;
}

function EventRow({ event: { first, last, text }, timeline, content }: EventRowProps) {
  const evidence = timeline.steps.slice(first.index, last.index + 1).flatMap(listMatchedLines);
  const href = `${incidentTrace}.html${formatStepUrlHash(last.index)}`;
  return (
    <tr>
      <td>{renderLink({ text: `${last.index + 1}`, href })}</td>
      <td>{`${(first.timeMs! / 1000).toFixed(1)} s`}</td>
      <td class="event">
        <Cited statement={{ message: `${text}.`, evidence }} content={content} />
      </td>
      <td class="lines">
        {selectQuotes(evidence).map(({ member, message }) => (
          <code key={member} class="quote">
            <Prose text={abridgeLine(message, member, timeline)} />
          </code>
        ))}
      </td>
    </tr>
  );
}

/** Lists the lines of a step that were found in the real logs. */
function listMatchedLines({ member, lines }: TimelineStep): CitedLogLine[] {
  return lines.flatMap(({ location, text }) =>
    location ? { ...location, member, message: text } : [],
  );
}

/** Selects one line of each member: its rejection of a candidate, or else its first. */
function selectQuotes(lines: readonly CitedLogLine[]): CitedLogLine[] {
  const isRejection = ({ message }: CitedLogLine) =>
    parseRaftLine(message)?.kind === "rejectedVote";
  const byMember = groupToMap(lines, ({ member }) => member);
  return [...byMember.values()].map((own) => own.find(isRejection) ?? own[0]!);
}
