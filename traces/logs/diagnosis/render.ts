/** An explanation for people: text for a terminal, Markdown for a post-mortem. */

import { citationFor } from "./citation.ts";
import type { Citation } from "./citation.ts";
import type {
  Evidence,
  ExplainedEpisode,
  ExplainedSettings,
  Explanation,
  ModelOdds,
  TimelineEntry,
} from "../../schema/explanation.ts";

export interface Sentence {
  /** "": none. */
  readonly label: string;
  readonly text: string;
}

/**
 * The short answer: who leads, why, what to do and what that gains, whether data were lost, and whether a
 * read may have returned old data.
 */
export function sentencesOf({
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

/** The answer alone. */
export const answerLines = (
  explanation: Explanation,
  columns: number,
  strong: (text: string) => string,
): readonly string[] => [...labelled(explanation, columns, strong), more];

const labelled = (
  explanation: Explanation,
  columns: number,
  strong: (text: string) => string,
): readonly string[] =>
  sentencesOf(explanation).flatMap(({ label, text }) => {
    if (label === "") return wrapped(text, "", "", columns).map(strong);
    const [first = "", ...rest] = wrapped(text, `${label}: `, "  ", columns);
    return [strong(label) + first.slice(label.length), ...rest];
  });

/** The answer with timeline, evidence and a summary of the logs, for a terminal. */
export const explanationLines = (explanation: Explanation): readonly string[] => [
  ...labelled(explanation, width, (text) => text),
  ...reportOf(explanation).flatMap((part) => ["", ...inText(part)]),
];

/** The same as Markdown. */
export function markdownOf(explanation: Explanation): string {
  const items = explanation.answer.actions.map(({ message }) => [message] as const);
  const answer: readonly Part[] = [
    { heading: "What happened" },
    ...sentencesOf(explanation).map(({ label, text }) => {
      if (label === "Action") return { title: label, items };
      return { message: label === "" ? text : `${label}: ${text}` };
    }),
  ];
  return [...answer, ...reportOf(explanation)]
    .flatMap((part) => [...inMarkdown(part), ""])
    .join("\n")
    .trimEnd();
}

/** A part of the report, in either format. */
type Part =
  | { readonly heading: string }
  | { readonly message: string }
  /** Each item is followed by its evidence. */
  | { readonly title: string; readonly items: readonly (readonly [string, ...string[]])[] }
  | { readonly head: readonly string[]; readonly rows: readonly (readonly string[])[] };

function reportOf(explanation: Explanation): readonly Part[] {
  const { members, absent, settings, episodes, checks, clockDifferences, missing } = explanation;
  const { sources, unparsed, staleReads } = explanation;
  const citation = citationFor(explanation);
  const broken = checks.flatMap(({ name, description, violations }) =>
    violations
      .slice(0, breachesShown)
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
  const list = (title: string, items: readonly string[]): readonly Part[] =>
    items.length === 0 ? [] : [{ title, items: items.map((item) => [item] as const) }];
  return [
    {
      head: ["member", "id", "version"],
      rows: [
        ...members.map(({ name, id, version }) => [name, id, version ?? "not known"]),
        ...absent.map(({ name, id }) => [name, id, "no log of it here"]),
      ],
    },
    { message: settingsText(settings) },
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
    ...episodes.flatMap((episode) => episodeParts(episode, citation)),
    ...(staleReads === null
      ? []
      : [
          {
            title: "Reads",
            items: [[staleReads.message, ...staleReads.evidence.map(cited(citation))] as const],
          },
        ]),
    broken.length === 0
      ? { message: "Safety: every check of the history holds." }
      : { title: "SAFETY VIOLATED", items: broken },
    ...list(
      "Clocks",
      clockDifferences.filter(({ shown }) => shown !== "none shown").map(({ message }) => message),
    ),
    ...list("Read", [
      ...sources.map(
        ({ file, lines, raft, server, noise, unknown }) =>
          `${file}${whose(file)}: ${lines} lines: ${raft} of raft, ${server} of the server, ${noise} about other things` +
          (unknown > 0 ? `, ${unknown} of raft in an unknown wording` : ""),
      ),
      ...sources.flatMap(({ file, warnings }) => warnings.map((warning) => `${file}: ${warning}`)),
      ...unparsed.slice(0, 10).map(({ file, line, text }) => `${file}:${line}: not read: ${text}`),
    ]),
    ...list("Not explained", missing),
  ];
}

/** For each check; the JSON has all. */
const breachesShown = 10;

const cited =
  ({ named, place }: Citation) =>
  (evidence: Evidence): string =>
    `${named(evidence.message)} (${place(evidence)})`;

function settingsText(settings: ExplainedSettings): string {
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

function episodeParts(episode: ExplainedEpisode, citation: Citation): readonly Part[] {
  const { number, message, began, causes, remedies } = episode;
  const at = began.timestamp === null ? "" : ` at ${began.timestamp}`;
  const now = remedies.find(({ model }) => model !== null)?.model?.now;
  const helps = remedies.map(
    ({ message: what, model }) =>
      [
        model === null
          ? what
          : `${what} If a higher term still comes back: ${oddsText(model.then)}.`,
      ] as const,
  );
  return [
    { heading: `${number}. ${message}` },
    {
      message: `Began${at}: ${cited(citation)(began)}. Events are in causal order, with times from each member's own clock.`,
    },
    { head: ["time", "line", "event"], rows: timelineRows(episode.timeline, citation) },
    ...(causes.length === 0
      ? []
      : [{ title: "Causes", items: causes.map((cause) => [cause.message] as const) }]),
    ...(helps.length === 0 ? [] : [{ title: "Actions", items: helps }]),
    ...(now === undefined
      ? []
      : [{ message: `The model's odds for such a start, as it was: ${oddsText(now)}.` }]),
  ];
}

/** Only the beginning and end of a long episode are shown. */
const shownMax = 120;

type Rows = readonly (readonly string[])[];

function timelineRows(timeline: readonly TimelineEntry[], { place }: Citation): Rows {
  const rows = timeline.map((entry) => [
    entry.timestamp?.replace(/^.*[T ](?=\d\d:)/, "") ?? "",
    place(entry),
    `${entry.member} ${entry.message}`,
  ]);
  const left = rows.length - shownMax;
  const half = shownMax / 2;
  return left <= 0
    ? rows
    : [...rows.slice(0, half), ["…", "", `${left} more lines, in the JSON`], ...rows.slice(-half)];
}

/** The episode in which most went wrong comes first. */
export const worstFirst = (one: ExplainedEpisode, other: ExplainedEpisode): number =>
  weightOf(other) - weightOf(one);

const weightOf = ({ stepDowns, campaigns, timeToStableMs }: ExplainedEpisode): number =>
  stepDowns.length * 1e6 + campaigns.length * 1e4 + (timeToStableMs ?? 0) / 1e3;

function oddsText(odds: ModelOdds): string {
  const { variant, meanMs, p99Ms, expectedStepDowns, atLeastAsLong, electionTick, tickMs } = odds;
  const mean = meanMs === null ? "not known" : seconds(meanMs);
  const most = p99Ms === null ? "" : `, 99 % within ${seconds(p99Ms)}`;
  const fallen = expectedStepDowns === null ? "" : `, ${expectedStepDowns.toFixed(1)} step-downs`;
  const share = atLeastAsLong === null ? null : `${Number((atLeastAsLong * 100).toPrecision(2))} %`;
  const unlucky = share === null ? "" : `; so long or longer: ${share}`;
  return `${variant}, ${electionTick} ticks of ${round(tickMs)} ms: mean ${mean}${most}${fallen}${unlucky}`;
}

const round = (value: number): number => Math.round(value * 100) / 100;
const seconds = (ms: number): string =>
  `${(ms / 1000).toFixed(ms < 100 ? 3 : ms < 10_000 ? 2 : 1)} s`;

const width = 80;
/** Longer cells do not move the other columns. */
const cellMax = 30;

function inText(part: Part): readonly string[] {
  if ("heading" in part) return wrapped(part.heading, "", "   ");
  if ("message" in part) return wrapped(part.message, "", "  ");
  if ("items" in part) {
    const items = part.items.flatMap(([item, ...evidence]) => [
      ...wrapped(item, "  - ", "    "),
      ...evidence.flatMap((why) => wrapped(why, "    > ", "      ")),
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
      .map((cell, at) => cell.padEnd(Math.min(cellMax, widths[at] ?? 0)));
    const before = cells.map((cell) => `${cell}  `).join("");
    return wrapped(row.at(-1) ?? "", before, " ".repeat(before.length));
  });
}

/** Breaks a text into lines; `first` and `rest` stand before the first line and the others. */
export function wrapped(
  text: string,
  first: string,
  rest: string,
  columns = width,
): readonly string[] {
  const lines = [first];
  let isEmpty = true;
  for (const word of text.split(" ")) {
    const line = lines.at(-1) ?? "";
    if (!isEmpty && line.length + 1 + word.length > columns) lines.push(rest + word);
    else lines[lines.length - 1] = isEmpty ? line + word : `${line} ${word}`;
    isEmpty = false;
  }
  return lines;
}

function inMarkdown(part: Part): readonly string[] {
  if ("heading" in part) return [`## ${escaped(part.heading)}`];
  if ("message" in part) return [escaped(part.message)];
  if ("items" in part) {
    const items = part.items.flatMap(([item, ...evidence]) => [
      `- ${escaped(item)}`,
      ...evidence.map((why) => `  - ${escaped(why)}`),
    ]);
    return [`**${part.title}:**`, "", ...items];
  }
  const row = (cells: readonly string[]): string => `| ${cells.map(escaped).join(" | ")} |`;
  return [row(part.head), row(part.head.map(() => "---")), ...part.rows.map(row)];
}

/** Text from a file must add no markup, table cell or line. */
const escaped = (text: string): string =>
  text
    .replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]+/gu, " ")
    .replaceAll(/[\\`*_[\]<>|#~&]/g, String.raw`\$&`);
