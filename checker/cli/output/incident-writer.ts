/**
 * Lays out the statements of an incident's screen: it wraps them, shortens the names of members, and
 * adds the locations of the cited lines. For example:
 *
 *     Cause  a and b were down at the same time, which left no quorum.
 *            [c.log.gz:68,71]
 *
 * Names and quotes come from the logs, so every control character in a statement is escaped.
 */

import { escapeRegExp, uniq } from "es-toolkit";

import { areCitedByNumber, formatCitations } from "#checker/incident/render/citations.ts";
import { shortenNames } from "#checker/incident/render/short-names.ts";
import type { IncidentReport } from "#checker/reports/incident.ts";
import type { LogStatement } from "#traces/logs/findings.ts";
import {
  formatCountWithNoun,
  splitAtOptions,
  toUnicodeEscape,
  wrapText,
} from "#traces/util/format.ts";
import { terminalColors } from "./terminal.ts";

export type Lines = readonly string[];

const screenWidth = 80;

/** Returns the outage that the screen is about, or null if the logs have none. */
export const getAnalyzedOutage = ({ outages, analyzed }: IncidentReport) =>
  analyzed === null ? null : outages[analyzed]!;

export const escapeControls = (text: string): string =>
  text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, toUnicodeEscape);

export class IncidentWriter {
  readonly #files: readonly string[];
  readonly #citedFiles = new Set<string>();
  readonly #shortNames: ReadonlyMap<string, string>;
  readonly #namePattern: RegExp;

  constructor({ files, members, states }: IncidentReport) {
    const names = uniq([...members.map(({ name }) => name), ...states.map(({ member }) => member)]);
    this.#files = files;
    this.#shortNames = new Map(shortenNames(names).map((short, i) => [names[i]!, short]));
    this.#namePattern = matchNamesInProse(names);
  }

  /** Replaces the names of members in a text by their short forms. */
  shorten(text: string): string {
    return text.replaceAll(this.#namePattern, (name) => this.#shortNames.get(name) ?? name);
  }

  /** Wraps a text. `prefix` begins its first line, and `indent` the others. */
  wrap(text: string, prefix = "", indent = " ".repeat(prefix.length)): Lines {
    return wrapText(escapeControls(text), prefix, indent, screenWidth);
  }

  /** Returns the text of a statement, followed by its citations, as in "[a.log:12 b.log:7]" or "[line 12]". */
  cite({ message, evidence }: LogStatement, { isBare = false } = {}): string {
    const text = this.shorten(message);
    if (evidence.length === 0) return text;
    if (this.#files.length !== 1) {
      for (const { file } of evidence) this.#citedFiles.add(file);
      return `${text} [${formatCitations(evidence, this.#files)}]`;
    }
    const numbers = formatCitations(evidence, this.#files, { omitsFile: true });
    const noun = evidence.length > 1 ? "lines" : "line";
    return isBare ? `${text} [${numbers}]` : `${text} [${noun} ${numbers}]`;
  }

  citeEach(statements: readonly LogStatement[]): string[] {
    return statements.map((statement) => this.cite(statement));
  }

  /** Wraps the items of a list, with a hanging indent. */
  list(items: readonly string[]): Lines {
    return items.flatMap((item) => this.wrap(item, "  ", "    "));
  }

  /** Wraps paragraphs in a column beside a label, which appears once. */
  label(label: string, width: number, paragraphs: readonly string[]): Lines {
    const indent = " ".repeat(width);
    const [first, ...rest] = paragraphs.flatMap((text) => this.wrap(text, indent));
    if (first === undefined) return [];
    return [terminalColors.bold(label) + first.slice(label.length), ...rest];
  }

  /** Lists the path behind each number, such as "#2", by which a file has been cited so far. */
  listCitedFiles(): Lines {
    if (!areCitedByNumber(this.#files)) return [];
    return this.#files.flatMap((file, i) =>
      this.#citedFiles.has(file) ? `  #${i + 1}  ${escapeControls(file)}` : [],
    );
  }
}

/** Matches a name, unless it is part of a path, a URL, a quote or a longer name. There, every letter may matter. */
function matchNamesInProse(names: readonly string[]): RegExp {
  const longestFirst = names.toSorted((a, b) => b.length - a.length).map(escapeRegExp);
  const notAfterSlash = String.raw`(?<!/\S{0,255})`;
  const notBeforeQuoteSlashOrSuffix = String.raw`(?!"|\S{0,255}/|[.-]\w)`;
  return new RegExp(
    `${notAfterSlash}(?:${longestFirst.join("|")})${notBeforeQuoteSlashOrSuffix}`,
    "g",
  );
}

/** Puts a heading above some lines, unless there are none. */
export const addHeading = (heading: string, lines: Lines): Lines =>
  lines.length === 0 ? [] : [terminalColors.bold(heading), ...lines];

/** Keeps the first `limit` texts, and says how many more the report has. */
export function abridge(texts: readonly string[], limit: number, noun: string): string[] {
  if (texts.length <= limit) return [...texts];
  const omitted = formatCountWithNoun(texts.length - limit, `more ${noun}`);
  return [...texts.slice(0, limit), `(${omitted} in the report)`];
}

/** Wraps a command for a POSIX shell. A line breaks only before an option, and outside quotes. */
export function wrapCommand(command: string): Lines {
  const [program, ...options] = splitAtOptions(command);
  const lines = [`  ${program}`];
  for (const [i, option] of options.entries()) {
    const line = lines.pop()!;
    const continuation = i < options.length - 1 ? " \\" : "";
    if (`${line} ${option}${continuation}`.length <= screenWidth) lines.push(`${line} ${option}`);
    else lines.push(`${line} \\`, `    ${option}`);
  }
  return lines;
}
