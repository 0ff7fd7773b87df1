/**
 * Renders index.html. It has the same sections as the terminal output, and adds the charts and the text
 * of every cited log line.
 */

import { compact } from "es-toolkit";

import type { Incident } from "#checker/analysis/incident/types.ts";
import { upgradeGuideUrl } from "#checker/analysis/incident/wording/advice.ts";
import {
  listAllSteps,
  listCauses,
  listNumberedOutages,
} from "#checker/analysis/incident/wording/explanation.ts";
import { listPhases } from "#checker/analysis/incident/wording/phases.ts";
import { recoveryGuideLink } from "#checker/analysis/incident/wording/unexplained.ts";
import type { Trace } from "#traces/format/documents.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { Chart } from "./chart.tsx";
import { MatchedEvents } from "./matched-events.tsx";
import { Cited, Statements } from "./parts.tsx";
import { Mitigations, MitigationStateSpaces } from "./mitigations.tsx";
import type { IncidentReport, Statement } from "#checker/analysis/incident/schema.ts";
import { traceNames } from "./traces.ts";
import { buildTracks } from "./tracks.ts";

interface PageProps {
  readonly incident: Incident;
  /** Where the other files of the report are, or null if the page is saved alone. */
  readonly directory: string | null;
  readonly traces: ReadonlyMap<string, Trace>;
}

export function IncidentPage({ incident, directory, traces }: PageProps) {
  const { report, analysis, match, mitigations } = incident;
  const { title, files, lastFacts } = report;
  const phases = analysis.outage === null ? [] : listPhases(analysis.outage, match?.trace ?? null);
  const trace = traces.get(traceNames.match);
  const hasLinks = directory !== null;
  const tracks = buildTracks(incident, phases, traces);
  return (
    <main class="report">
      <h1>
        <Prose text={title} />
      </h1>
      <Unexplained report={report} />
      <Summary report={report} />
      <Chart tracks={hasLinks ? tracks : tracks.map((track) => ({ ...track, links: [] }))} />
      <Phases report={report} />
      {trace && <MatchedEvents trace={trace} files={files} hasLinks={hasLinks} />}
      <Mitigations incident={incident} directory={directory} />
      <Steps steps={listAllSteps(report)} />
      <Statements heading="What each member logged last" statements={lastFacts} files={files} />
      <Statements heading="All outages" statements={listNumberedOutages(report)} files={files} />
      {hasLinks && <MitigationStateSpaces mitigations={mitigations} phases={phases} />}
    </main>
  );
}

function Unexplained({ report: { unexplained, files } }: { report: IncidentReport }) {
  if (unexplained.length === 0) return null;
  return (
    <>
      <Statements heading="Not explained" statements={unexplained} files={files} />
      <p>
        {recoveryGuideLink.text} <a href={recoveryGuideLink.url}>{recoveryGuideLink.url}</a>
      </p>
    </>
  );
}

function Summary({ report }: { report: IncidentReport }) {
  const { gaps, warnings, fixes, remedies: mitigations, files } = report;
  const entries: [label: string, statements: readonly Statement[]][] = [
    ["Missing", gaps],
    ["Cause", listCauses(report)],
    ["Warning", warnings],
    ["Fix", compact([...fixes, mitigations?.fix]).map((text) => ({ text, lines: [] }))],
  ];
  const hasSteps = listAllSteps(report).length > 0;
  return (
    <dl class="answer">
      {entries
        .filter(([, statements]) => statements.length > 0)
        .map(([label, statements]) => (
          <>
            <dt>{label}</dt>
            <dd>
              <Statements statements={statements} files={files} />
              {label === "Fix" && hasSteps && <a href={`#${stepsId}`}>The steps are below.</a>}
            </dd>
          </>
        ))}
    </dl>
  );
}

function Phases({ report: { story, match, assumed, files } }: { report: IncidentReport }) {
  if (match === null) return null;
  return (
    <>
      <h2>What happened</h2>
      <ol class="phases">
        {story.map((phase, i) => (
          <li key={i}>
            <code>{phase.time}</code>
            <Cited statement={phase} files={files} />
          </li>
        ))}
      </ol>
      <Cited statement={match} files={files} />
      {assumed.length > 0 && <p class="bounds">{`Assumed: ${assumed.join(" ")}`}</p>}
    </>
  );
}

const stepsId = "steps";

function Steps({ steps }: { steps: readonly string[] }) {
  if (steps.length === 0) return null;
  return (
    <>
      <h2 id={stepsId}>How to apply the fix</h2>
      <ol class="fix-steps">
        {steps.map((step) => (
          <Step key={step} text={step} />
        ))}
      </ol>
    </>
  );
}

/** A step may end with the address of etcd's guide. No other text becomes a link, since names come from logs. */
function Step({ text }: { text: string }) {
  const hasLink = text.endsWith(upgradeGuideUrl);
  return (
    <li>
      <Prose text={hasLink ? text.slice(0, -upgradeGuideUrl.length) : text} />
      {hasLink && <a href={upgradeGuideUrl}>{upgradeGuideUrl}</a>}
    </li>
  );
}
