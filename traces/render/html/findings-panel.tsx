/** Renders the Summary tab for logs: outages, stops and starts, with links to the cited lines. */

import type { CitedLogLine, LogFindings, LogStatement } from "../../format/incident.ts";
import type { ExecutionTimeline } from "../timeline.ts";
import { DiagramLegend } from "./icons.tsx";
import { escapeInvisibleCharacters } from "./page-data.ts";
import { formatStepUrlHash } from "./page-helpers.tsx";

interface FindingsProps {
  readonly findings: LogFindings;
  readonly timeline: ExecutionTimeline;
}

/** Maps "FILE:LINE" to the index of the step that contains the line. */
type StepsByLocation = ReadonlyMap<string, number>;

export function FindingsPanel({ findings, timeline }: FindingsProps) {
  const steps: StepsByLocation = new Map(
    timeline.steps.flatMap(({ index, lines }) =>
      lines.map(({ location }) => [`${location?.file}:${location?.line}`, index]),
    ),
  );
  const { violations, outages, downtimes, notes } = findings;
  return (
    <>
      <Section title="Safety violations" statements={violations} steps={steps} />
      {outages.map(({ message, cause, events }, i) => (
        <Section key={i} title={message} statements={[cause, ...events]} steps={steps} />
      ))}
      <Section title="Stops and starts" statements={downtimes} steps={steps} />
      <Section
        title="Notes"
        statements={notes.map((message) => ({ message, evidence: [] }))}
        steps={steps}
      />
      <DiagramLegend />
    </>
  );
}

interface SectionProps {
  readonly title: string;
  readonly statements: readonly LogStatement[];
  readonly steps: StepsByLocation;
}

function Section({ title, statements, steps }: SectionProps) {
  if (statements.length === 0) return null;
  return (
    <section>
      <h2>{escapeInvisibleCharacters(title)}</h2>
      {statements.map(({ message, evidence }, i) => (
        <div key={i} class="statement">
          <p>{escapeInvisibleCharacters(message)}</p>
          {evidence.map((cited, j) => (
            <Citation key={j} cited={cited} steps={steps} />
          ))}
        </div>
      ))}
    </section>
  );
}

interface CitationProps {
  readonly cited: CitedLogLine;
  readonly steps: StepsByLocation;
}

/** Renders a log line and its location, which is a link if the timeline has a step for the line. */
function Citation({ cited: { message, file, line }, steps }: CitationProps) {
  const index = steps.get(`${file}:${line}`);
  const link = index === undefined ? {} : { href: formatStepUrlHash(index) };
  return (
    <p class="citation">
      {escapeInvisibleCharacters(message)}{" "}
      <a class="location" title={escapeInvisibleCharacters(file)} {...link}>
        {escapeInvisibleCharacters(`${file.split("/").at(-1)}:${line}`)}
      </a>
    </p>
  );
}
