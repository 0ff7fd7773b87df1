/** Provides the data and the small components that the parts of an incident's report share. */

import type { IncidentReport } from "#checker/reports/incident.ts";
import type { LoggedOutage, LogStatement, OutageEvent } from "#traces/logs/findings.ts";
import { escapeInvisibleCharacters, type PageLink } from "#traces/render/html/page-data.ts";
import { formatStepUrlHash, Prose, renderLink } from "#traces/render/html/page-helpers.tsx";
import { formatCitations } from "./citations.ts";
import { logPage } from "./file-names.ts";
import { findStepForLogLine, type LogTimeline } from "./from-logs.ts";
import type { IncidentReportTrace } from "./report.ts";

/** All that the pages of an incident show. */
export interface ReportContent {
  readonly report: IncidentReport;
  /** The analyzed outage, or null if there is none. */
  readonly outage: LoggedOutage | null;
  readonly timeline: LogTimeline;
  readonly traces: readonly IncidentReportTrace[];
}

/** A statement with its lines, or a sentence that cites none. */
export type Statement = LogStatement | string;

/** Renders a statement and the locations of its lines, which link to the page of the logs. */
export function Cited({ statement, content }: { statement: Statement; content: ReportContent }) {
  if (typeof statement === "string") return <Prose text={statement} />;
  const { message, evidence } = statement;
  const [first] = evidence;
  if (first === undefined) return <Prose text={message} />;
  const href = logPage + formatStepUrlHash(findStepForLogLine(content.timeline, first));
  const quotes = evidence.map((line) => escapeInvisibleCharacters(`${line.file}: ${line.message}`));
  return (
    <>
      <Prose text={message} />{" "}
      <a class="location" href={href} title={quotes.join("\n")}>
        {escapeInvisibleCharacters(formatCitations(evidence, content.report.files))}
      </a>
    </>
  );
}

interface StatementsProps {
  readonly heading?: string;
  readonly statements: readonly Statement[];
  readonly content: ReportContent;
}

/** Renders a paragraph for each statement. Without any, the heading is omitted too. */
export function Statements({ heading, statements, content }: StatementsProps) {
  if (statements.length === 0) return null;
  return (
    <>
      {heading !== undefined && <h2>{heading}</h2>}
      {statements.map((statement, i) => (
        <p key={i}>
          <Cited statement={statement} content={content} />
        </p>
      ))}
    </>
  );
}

export const TableHead = ({ titles }: { titles: readonly string[] }) => (
  <thead>
    <tr>
      {titles.map((text) => (
        <th key={text} scope="col">
          {text}
        </th>
      ))}
    </tr>
  </thead>
);

export const linkToTrace = (name: string): readonly PageLink[] => [
  { text: "Step through", href: `${encodeURIComponent(name)}.html` },
  { text: "JSON", href: `${encodeURIComponent(name)}.trace.json` },
];

export const Links = ({ links }: { readonly links: readonly PageLink[] }) => (
  <span class="links">{links.map(renderLink)}</span>
);

/** Lists the events of an outage that are loops: they cost time at least twice, in the same way. */
export const listLoops = (outage: LoggedOutage | null): OutageEvent[] =>
  outage?.events.filter(({ loop }) => loop !== undefined) ?? [];

/** There are two kinds of loop. The one that needs the lease deposes leaders, and the other resets timers. */
export const deposesLeaders = ({ rules }: OutageEvent): boolean => rules.includes("lease");

export const labelLoop = (event: OutageEvent): string =>
  `${event.loop}: ${event.member} ${deposesLeaders(event) ? "deposes each new leader" : "loses, and resets timers"}`;
