/** Renders the output of `quorate explain` as terminal text or Markdown. */

import { createCitationFormatter } from "./citation.ts";
import type { CitationFormatter } from "./citation.ts";
import type {
  LogLineEvidence,
  ExplainedEpisode,
  ServerSettingsFromLogs,
  Explanation,
  RecoveryTimeEstimate,
  EpisodeTimelineEntry,
} from "../../schema/explanation.ts";
import {
  escapeMarkdown,
  defaultLineWidth,
  wrapText,
  formatMarkdownTable,
} from "../../util/format.ts";

export interface LabeledParagraph {
  /** The label that precedes the text, or an empty string if there is none. */
  readonly label: string;
  readonly text: string;
}

/** Lists the summary's paragraphs in display order, omitting those that do not apply. */
export function listDiagnosisParagraphs({
  answer,
  expectedEffect,
  staleReads,
}: Explanation): readonly LabeledParagraph[] {
  const { status, cause, action, otherFindings, dataSafety, scope } = answer.summary;
  const texts = {
    "": status,
    [`Cause (${answer.cause.certainty})`]: cause,
    Action: action,
    "Expected effect": expectedEffect?.message ?? null,
    "Other findings": otherFindings,
    "Data safety": dataSafety,
    "Stale reads": staleReads?.message ?? null,
    Scope: scope,
  };
  return Object.entries(texts).flatMap(([label, text]) => (text === null ? [] : [{ label, text }]));
}

const moreOptionsHint =
  'Use --full to see the timeline and the evidence. To export the report, use "--format html > page.html" or "--format md".';

/** Renders only the summary, as terminal lines. `strong` applies emphasis to a piece of text. */
export const renderDiagnosisSummary = (
  explanation: Explanation,
  columns: number,
  strong: (text: string) => string,
): readonly string[] => [
  ...renderParagraphs(explanation, columns, strong),
  ...wrapText(moreOptionsHint, "", "", columns),
];

const renderParagraphs = (
  explanation: Explanation,
  columns: number,
  strong: (text: string) => string,
): readonly string[] =>
  listDiagnosisParagraphs(explanation).flatMap(({ label, text }) => {
    if (label === "") return wrapText(text, "", "", columns).map(strong);
    const [first = "", ...rest] = wrapText(text, `${label}: `, "  ", columns);
    return [strong(label) + first.slice(label.length), ...rest];
  });

/** Renders the summary, the timeline, the evidence and an overview of the logs. */
export const renderFullDiagnosis = (explanation: Explanation): readonly string[] => [
  ...renderParagraphs(explanation, defaultLineWidth, (text) => text),
  ...buildReportParts(explanation).flatMap((part) => ["", ...renderTextPart(part)]),
];

/** Renders the full report as Markdown. */
export function renderExplanationMarkdown(explanation: Explanation): string {
  const items = explanation.answer.actions.map(({ message }) => [message] as const);
  const answer: readonly ReportPart[] = [
    { heading: "What happened" },
    ...listDiagnosisParagraphs(explanation).map(({ label, text }) => {
      if (label === "Action") return { title: label, items };
      return { message: label === "" ? text : `${label}: ${text}` };
    }),
  ];
  return [...answer, ...buildReportParts(explanation)]
    .flatMap((part) => [...renderMarkdownPart(part), ""])
    .join("\n")
    .trimEnd();
}

/** A block of the report, independent of whether it is rendered as text or Markdown. */
type ReportPart =
  | { readonly heading: string }
  | { readonly message: string }
  /** A titled list. Each item consists of its text followed by its evidence lines. */
  | { readonly title: string; readonly items: readonly (readonly [string, ...string[]])[] }
  | { readonly head: readonly string[]; readonly rows: readonly (readonly string[])[] };

function buildReportParts(explanation: Explanation): readonly ReportPart[] {
  const { members, absent, settings, episodes, checks, clockDifferences, missing } = explanation;
  const { sources, unparsed, staleReads } = explanation;
  const citation = createCitationFormatter(explanation);
  const violations = checks.flatMap(({ name, description, violations }) =>
    violations
      .slice(0, maxViolationsShown)
      .map(
        (violation) =>
          [
            `${name}: ${violation.message}. ${description}`,
            ...violation.evidence.map(formatEvidence(citation)),
          ] as const,
      ),
  );
  const formatMembersIn = (file: string): string => {
    const names = citation.listMembersIn(file);
    return names.length === 0 ? "" : ` (${names.join(", ")})`;
  };
  const list = (title: string, items: readonly string[]): readonly ReportPart[] =>
    items.length === 0 ? [] : [{ title, items: items.map((item) => [item] as const) }];
  return [
    {
      head: ["member", "id", "version"],
      rows: [
        ...members.map(({ name, id, version }) => [name, id, version ?? "unknown"]),
        ...absent.map(({ name, id }) => [name, id, "no log"]),
      ],
    },
    { message: describeSettings(settings) },
    ...list(
      "Member states",
      explanation.timelines.map(
        ({ member, periods }) =>
          `${member}: ${periods.map(({ state, timestamp }) => (timestamp === null ? state : `${timestamp} ${state}`)).join(", ")}`,
      ),
    ),
    {
      title: "Findings",
      items: explanation.answer.findings.map(
        ({ message, certainty, evidence }) =>
          [`(${certainty}) ${message}`, ...evidence.map(formatEvidence(citation))] as const,
      ),
    },
    ...episodes.flatMap((episode) => buildEpisodeParts(episode, citation)),
    ...(staleReads === null
      ? []
      : [
          {
            title: "Reads",
            items: [
              [staleReads.message, ...staleReads.evidence.map(formatEvidence(citation))] as const,
            ],
          },
        ]),
    violations.length === 0
      ? { message: "Safety: these logs do not violate any of the checked invariants." }
      : { title: "Safety violations", items: violations },
    ...list(
      "Clocks",
      clockDifferences.filter(({ skew }) => skew !== "notDetected").map(({ message }) => message),
    ),
    ...list("Input files", [
      ...sources.map(
        ({ file, lines, raft, server, noise, unknown }) =>
          `${file}${formatMembersIn(file)}: ${lines} lines (${raft} Raft, ${server} server, ${noise} other` +
          (unknown > 0 ? `, ${unknown} unparsed)` : ")"),
      ),
      ...sources.flatMap(({ file, warnings }) => warnings.map((warning) => `${file}: ${warning}`)),
      ...unparsed
        .slice(0, 10)
        .map(({ file, line, text }) => `${file}:${line}: cannot parse line: ${text}`),
    ]),
    ...list("Not explained", missing),
  ];
}

/** The maximum number of violations to show per invariant. JSON output includes all of them. */
const maxViolationsShown = 10;

const formatEvidence =
  ({ replaceIds, formatLocation }: CitationFormatter) =>
  (evidence: LogLineEvidence): string =>
    `${replaceIds(evidence.message)} (${formatLocation(evidence)})`;

function describeSettings(settings: ServerSettingsFromLogs): string {
  const { heartbeatMs, electionMs, electionTick, preVote, tickAdvance, estimated } = settings;
  const onOff = (value: boolean | null): string =>
    value === null ? "unknown" : value ? "on" : "off";
  const isLogged = heartbeatMs !== null && electionMs !== null;
  const timing = isLogged
    ? `heartbeat ${heartbeatMs} ms, election timeout ${electionMs} ms (${electionTick} ticks)`
    : estimated?.heartbeatMs == null
      ? "heartbeat and election timeout unknown"
      : `heartbeat about ${estimated.heartbeatMs} ms, election timeout about ${estimated.electionMs} ms ` +
        `(${estimated.electionTick} ticks), estimated from the members' campaigns`;
  return `Settings: ${timing}; pre-vote ${onOff(preVote)}; tick advance at startup ${onOff(tickAdvance)}.`;
}

function buildEpisodeParts(
  episode: ExplainedEpisode,
  citation: CitationFormatter,
): readonly ReportPart[] {
  const { number, message, began, causes, remedies } = episode;
  const atTime = began.timestamp === null ? "" : ` at ${began.timestamp}`;
  const before = remedies.find(({ model }) => model !== null)?.model?.before;
  const actions = remedies.map(
    ({ message: action, model }) =>
      [
        model === null
          ? action
          : `${action} ${describeEstimate("If a member still rejoins with a higher term", model.after)}`,
      ] as const,
  );
  return [
    { heading: `${number}. ${message}` },
    {
      message: `The episode began${atTime} with this line: ${formatEvidence(citation)(began)}. Events are listed in causal order, with times from each member's own clock.`,
    },
    { head: ["time", "line", "event"], rows: buildTimelineRows(episode.timeline, citation) },
    ...(causes.length === 0
      ? []
      : [{ title: "Causes", items: causes.map((cause) => [cause.message] as const) }]),
    ...(actions.length === 0 ? [] : [{ title: "Actions", items: actions }]),
    ...(before === undefined
      ? []
      : [{ message: describeEstimate("With the cluster's settings", before) }]),
  ];
}

/** The maximum number of rows in a timeline. The middle of a longer timeline is omitted. */
const maxTimelineRows = 120;

type Rows = readonly (readonly string[])[];

function buildTimelineRows(
  timeline: readonly EpisodeTimelineEntry[],
  { formatLocation }: CitationFormatter,
): Rows {
  const rows = timeline.map((entry) => [
    entry.timestamp?.replace(/^.*[T ](?=\d\d:)/, "") ?? "",
    formatLocation(entry),
    `${entry.member} ${entry.message}`,
  ]);
  const omitted = rows.length - maxTimelineRows;
  const half = maxTimelineRows / 2;
  return omitted <= 0
    ? rows
    : [
        ...rows.slice(0, half),
        ["…", "", `${omitted} more lines (see --format json)`],
        ...rows.slice(-half),
      ];
}

/** Compares two episodes (periods without a leader) so that the more severe sorts first. */
export const compareEpisodesBySeverity = (a: ExplainedEpisode, b: ExplainedEpisode): number =>
  severityOf(b) - severityOf(a);

const severityOf = ({ stepDowns, campaigns, timeToStableMs }: ExplainedEpisode): number =>
  stepDowns.length * 1e6 + campaigns.length * 1e4 + (timeToStableMs ?? 0) / 1e3;

function describeEstimate(condition: string, estimate: RecoveryTimeEstimate): string {
  const { variant, meanMs, p99Ms, expectedStepDowns, atLeastAsLong, electionTick, tickMs } =
    estimate;
  const mean =
    meanMs === null
      ? "cannot determine the mean recovery time"
      : `predicts a mean recovery time of ${formatSeconds(meanMs)}`;
  const percentile = p99Ms === null ? "" : ` The 99th percentile is ${formatSeconds(p99Ms)}.`;
  const stepDowns =
    expectedStepDowns === null
      ? ""
      : ` The expected number of leader step-downs is ${expectedStepDowns.toFixed(1)}.`;
  const share = atLeastAsLong === null ? null : `${Number((atLeastAsLong * 100).toPrecision(2))} %`;
  const tailProbability =
    share === null
      ? ""
      : ` The probability that recovery takes at least as long as in the logs is ${share}.`;
  return `${condition}, the model (${variant}, election timeout of ${electionTick} ticks, ${round(tickMs)} ms per tick) ${mean}.${percentile}${stepDowns}${tailProbability}`;
}

const round = (value: number): number => Math.round(value * 100) / 100;
const formatSeconds = (ms: number): string =>
  `${(ms / 1000).toFixed(ms < 100 ? 3 : ms < 10_000 ? 2 : 1)} s`;
/** The maximum width of a table column. A longer cell overflows instead of widening its column. */
const maxCellWidth = 30;

function renderTextPart(part: ReportPart): readonly string[] {
  if ("heading" in part) return wrapText(part.heading, "", "   ");
  if ("message" in part) return wrapText(part.message, "", "  ");
  if ("items" in part) {
    const items = part.items.flatMap(([item, ...evidence]) => [
      ...wrapText(item, "  - ", "    "),
      ...evidence.flatMap((line) => wrapText(line, "    > ", "      ")),
    ]);
    return [`${part.title}:`, ...items];
  }
  const widths = part.head.map((_, i) => Math.max(...part.rows.map((row) => row[i]?.length ?? 0)));
  // Only the last column is wrapped.
  return part.rows.flatMap((row) => {
    const cells = row
      .slice(0, -1)
      .map((cell, i) => cell.padEnd(Math.min(maxCellWidth, widths[i] ?? 0)));
    const before = cells.map((cell) => `${cell}  `).join("");
    return wrapText(row.at(-1) ?? "", before, " ".repeat(before.length));
  });
}

function renderMarkdownPart(part: ReportPart): readonly string[] {
  if ("heading" in part) return [`## ${escapeMarkdown(part.heading)}`];
  if ("message" in part) return [escapeMarkdown(part.message)];
  if ("items" in part) {
    const items = part.items.flatMap(([item, ...evidence]) => [
      `- ${escapeMarkdown(item)}`,
      ...evidence.map((line) => `  - ${escapeMarkdown(line)}`),
    ]);
    return [`**${part.title}:**`, "", ...items];
  }
  return [formatMarkdownTable(part, escapeMarkdown)];
}
