/** Renders an explanation as terminal text or Markdown. */

import { createCitationFormatter } from "./citation.ts";
import type { Citation } from "./citation.ts";
import type {
  Evidence,
  ExplainedEpisode,
  ExplainedSettings,
  Explanation,
  ModelOdds,
  TimelineEntry,
} from "../../schema/explanation.ts";
import { defaultLineWidth, wrapText, formatMarkdownTable } from "../../util/format.ts";

export interface Sentence {
  /** An empty string means no label. */
  readonly label: string;
  readonly text: string;
}

/**
 * Lists the summary's paragraphs: status, cause, action, expected effect, data safety and stale
 * reads.
 */
export function listAnswerParagraphs({
  answer,
  expectedEffect,
  staleReads,
}: Explanation): readonly Sentence[] {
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

const more = "More: --full (timeline, evidence)  --format html > page.html  --format md";

/** Renders the summary only. */
export const renderAnswer = (
  explanation: Explanation,
  columns: number,
  strong: (text: string) => string,
): readonly string[] => [...renderParagraphs(explanation, columns, strong), more];

const renderParagraphs = (
  explanation: Explanation,
  columns: number,
  strong: (text: string) => string,
): readonly string[] =>
  listAnswerParagraphs(explanation).flatMap(({ label, text }) => {
    if (label === "") return wrapText(text, "", "", columns).map(strong);
    const [first = "", ...rest] = wrapText(text, `${label}: `, "  ", columns);
    return [strong(label) + first.slice(label.length), ...rest];
  });

/** Renders the summary, the timeline, the evidence and an overview of the logs. */
export const renderFullReport = (explanation: Explanation): readonly string[] => [
  ...renderParagraphs(explanation, defaultLineWidth, (text) => text),
  ...buildReportParts(explanation).flatMap((part) => ["", ...renderTextPart(part)]),
];

/** Renders the full report as Markdown. */
export function renderExplanationMarkdown(explanation: Explanation): string {
  const items = explanation.answer.actions.map(({ message }) => [message] as const);
  const answer: readonly ReportPart[] = [
    { heading: "What happened" },
    ...listAnswerParagraphs(explanation).map(({ label, text }) => {
      if (label === "Action") return { title: label, items };
      return { message: label === "" ? text : `${label}: ${text}` };
    }),
  ];
  return [...answer, ...buildReportParts(explanation)]
    .flatMap((part) => [...renderMarkdownPart(part), ""])
    .join("\n")
    .trimEnd();
}

/** A part of the report, in either format. */
type ReportPart =
  | { readonly heading: string }
  | { readonly message: string }
  /** Each item is followed by its evidence. */
  | { readonly title: string; readonly items: readonly (readonly [string, ...string[]])[] }
  | { readonly head: readonly string[]; readonly rows: readonly (readonly string[])[] };

function buildReportParts(explanation: Explanation): readonly ReportPart[] {
  const { members, absent, settings, episodes, checks, clockDifferences, missing } = explanation;
  const { sources, unparsed, staleReads } = explanation;
  const citation = createCitationFormatter(explanation);
  const broken = checks.flatMap(({ name, description, violations }) =>
    violations
      .slice(0, maxViolationsShown)
      .map(
        (breach) =>
          [
            `${name}: ${breach.message}. ${description}`,
            ...breach.evidence.map(cited(citation)),
          ] as const,
      ),
  );
  const whose = (file: string): string => {
    const own = citation.membersIn(file);
    return own.length === 0 ? "" : ` (${own.join(", ")})`;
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
          [`(${certainty}) ${message}`, ...evidence.map(cited(citation))] as const,
      ),
    },
    ...episodes.flatMap((episode) => buildEpisodeParts(episode, citation)),
    ...(staleReads === null
      ? []
      : [
          {
            title: "Reads",
            items: [[staleReads.message, ...staleReads.evidence.map(cited(citation))] as const],
          },
        ]),
    broken.length === 0
      ? { message: "Safety: these logs violate none of the checked invariants." }
      : { title: "SAFETY VIOLATED", items: broken },
    ...list(
      "Clocks",
      clockDifferences.filter(({ shown }) => shown !== "none shown").map(({ message }) => message),
    ),
    ...list("Read", [
      ...sources.map(
        ({ file, lines, raft, server, noise, unknown }) =>
          `${file}${whose(file)}: ${lines} lines: ${raft} Raft, ${server} server, ${noise} other` +
          (unknown > 0 ? `, ${unknown} unparsed` : ""),
      ),
      ...sources.flatMap(({ file, warnings }) => warnings.map((warning) => `${file}: ${warning}`)),
      ...unparsed.slice(0, 10).map(({ file, line, text }) => `${file}:${line}: unparsed: ${text}`),
    ]),
    ...list("Not explained", missing),
  ];
}

/** The limit per invariant. JSON output is not limited. */
const maxViolationsShown = 10;

const cited =
  ({ named, place }: Citation) =>
  (evidence: Evidence): string =>
    `${named(evidence.message)} (${place(evidence)})`;

function describeSettings(settings: ExplainedSettings): string {
  const { heartbeatMs, electionMs, electionTick, preVote, tickAdvance, estimated } = settings;
  const onOff = (value: boolean | null): string =>
    value === null ? "unknown" : value ? "on" : "off";
  const isSaid = heartbeatMs !== null && electionMs !== null;
  const timing = isSaid
    ? `heartbeat ${heartbeatMs} ms, election timeout ${electionMs} ms (${electionTick} ticks)`
    : estimated?.heartbeatMs == null
      ? "heartbeat and election timeout unknown"
      : `heartbeat about ${estimated.heartbeatMs} ms, election timeout about ${estimated.electionMs} ms ` +
        `(${estimated.electionTick} ticks), estimated from the members' campaigns`;
  return `Settings: ${timing}; pre-vote ${onOff(preVote)}; tick advance at start ${onOff(tickAdvance)}.`;
}

function buildEpisodeParts(episode: ExplainedEpisode, citation: Citation): readonly ReportPart[] {
  const { number, message, began, causes, remedies } = episode;
  const at = began.timestamp === null ? "" : ` at ${began.timestamp}`;
  const now = remedies.find(({ model }) => model !== null)?.model?.now;
  const helps = remedies.map(
    ({ message: what, model }) =>
      [
        model === null
          ? what
          : `${what} If a member still rejoins with a higher term: ${describeOdds(model.then)}.`,
      ] as const,
  );
  return [
    { heading: `${number}. ${message}` },
    {
      message: `Began${at}: ${cited(citation)(began)}. Events are in causal order, with times from each member's own clock.`,
    },
    { head: ["time", "line", "event"], rows: buildTimelineRows(episode.timeline, citation) },
    ...(causes.length === 0
      ? []
      : [{ title: "Causes", items: causes.map((cause) => [cause.message] as const) }]),
    ...(helps.length === 0 ? [] : [{ title: "Actions", items: helps }]),
    ...(now === undefined
      ? []
      : [{ message: `The model, with the settings of that time: ${describeOdds(now)}.` }]),
  ];
}

/** Only the beginning and end of a long episode are shown. */
const maxTimelineRows = 120;

type Rows = readonly (readonly string[])[];

function buildTimelineRows(timeline: readonly TimelineEntry[], { place }: Citation): Rows {
  const rows = timeline.map((entry) => [
    entry.timestamp?.replace(/^.*[T ](?=\d\d:)/, "") ?? "",
    place(entry),
    `${entry.member} ${entry.message}`,
  ]);
  const left = rows.length - maxTimelineRows;
  const half = maxTimelineRows / 2;
  return left <= 0
    ? rows
    : [...rows.slice(0, half), ["…", "", `${left} more lines, in the JSON`], ...rows.slice(-half)];
}

/** Orders episodes from most to least severe. */
export const compareEpisodesBySeverity = (one: ExplainedEpisode, other: ExplainedEpisode): number =>
  weightOf(other) - weightOf(one);

const weightOf = ({ stepDowns, campaigns, timeToStableMs }: ExplainedEpisode): number =>
  stepDowns.length * 1e6 + campaigns.length * 1e4 + (timeToStableMs ?? 0) / 1e3;

function describeOdds(odds: ModelOdds): string {
  const { variant, meanMs, p99Ms, expectedStepDowns, atLeastAsLong, electionTick, tickMs } = odds;
  const mean = meanMs === null ? "unknown" : seconds(meanMs);
  const most = p99Ms === null ? "" : `, 99 % within ${seconds(p99Ms)}`;
  const fallen = expectedStepDowns === null ? "" : `, ${expectedStepDowns.toFixed(1)} step-downs`;
  const share = atLeastAsLong === null ? null : `${Number((atLeastAsLong * 100).toPrecision(2))} %`;
  const unlucky = share === null ? "" : `; at least as long as observed: ${share}`;
  return `${variant}, ${electionTick} ticks of ${round(tickMs)} ms: mean ${mean}${most}${fallen}${unlucky}`;
}

const round = (value: number): number => Math.round(value * 100) / 100;
const seconds = (ms: number): string =>
  `${(ms / 1000).toFixed(ms < 100 ? 3 : ms < 10_000 ? 2 : 1)} s`;
/** Longer cells do not move the other columns. */
const maxCellWidth = 30;

function renderTextPart(part: ReportPart): readonly string[] {
  if ("heading" in part) return wrapText(part.heading, "", "   ");
  if ("message" in part) return wrapText(part.message, "", "  ");
  if ("items" in part) {
    const items = part.items.flatMap(([item, ...evidence]) => [
      ...wrapText(item, "  - ", "    "),
      ...evidence.flatMap((why) => wrapText(why, "    > ", "      ")),
    ]);
    return [`${part.title}:`, ...items];
  }
  const widths = part.head.map((_, at) =>
    Math.max(...part.rows.map((row) => row[at]?.length ?? 0)),
  );
  // Only the last column has sentences.
  return part.rows.flatMap((row) => {
    const cells = row
      .slice(0, -1)
      .map((cell, at) => cell.padEnd(Math.min(maxCellWidth, widths[at] ?? 0)));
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
      ...evidence.map((why) => `  - ${escapeMarkdown(why)}`),
    ]);
    return [`**${part.title}:**`, "", ...items];
  }
  return [formatMarkdownTable(part, escapeMarkdown)];
}

/** Escapes untrusted text so that it cannot add markup, cells or lines. */
const escapeMarkdown = (text: string): string =>
  text
    .replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ")
    .replaceAll(/[\\`*_[\]<>|#~&]/g, String.raw`\$&`);
