/**
 * Lays out the parts that the screens of `check` and `replay` have in common. A screen begins
 * with the answer, and ends with labeled sections:
 *
 *     FAIL  etcd-3.1.4 can livelock.
 *     …
 *     Checked  The results cover every interleaving of the scenario rejoin.
 *
 *     Report   traces-out/etcd-3.1.4/index.html
 */

import type { OverallVerdict } from "#checker/verdict/decide.ts";
import { endSentence, wrapText } from "#traces/util/format.ts";
import { highlightVerdict, terminalColors } from "./terminal.ts";

/** The texts at the end of a screen, under their labels. Each text begins on a new line. */
export type Sections = Readonly<Record<string, readonly string[]>>;

/** Puts a blank line between paragraphs, and drops those that are empty. */
export const joinParagraphs = (paragraphs: readonly (readonly string[])[]): string[] =>
  paragraphs.flatMap((each) => (each.length > 0 ? ["", ...each] : [])).slice(1);

/** Puts PASS, FAIL or UNKNOWN before a text. Each line of the text begins a line of the screen. */
export function formatVerdict(verdict: OverallVerdict, text: string, margin = ""): string[] {
  const word = verdict.toUpperCase();
  const indent = " ".repeat(`${margin}${word}  `.length);
  const lines = text.split("\n").flatMap((line) => wrapText(line, indent, indent));
  return labelFirstLine(lines, margin + word, margin + highlightVerdict[verdict](word));
}

const sectionIndent = " ".repeat("Checked  ".length);

/** Formats the sections that have any text. */
export function formatSections(sections: Sections): string[] {
  return Object.entries(sections).flatMap(([label, texts]) => {
    const lines = texts.flatMap((text) => wrapText(text, sectionIndent, sectionIndent));
    return labelFirstLine(lines, label);
  });
}

/** Formats a section with one path. It is never wrapped, so that it remains clickable. */
export const formatPath = (label: string, path: string): string =>
  labelFirstLine([sectionIndent + path], label)[0]!;

/** Writes a label into the indentation of wrapped lines. Its colors would have counted as text. */
function labelFirstLine(
  [first, ...rest]: readonly string[],
  label: string,
  colored = terminalColors.bold(label),
): string[] {
  return first === undefined ? [] : [colored + first.slice(label.length), ...rest];
}

/** Makes a sentence of a clause. A name such as "etcd", "mn-1" or "--quick" keeps its spelling. */
export function toSentence(clause: string): string {
  const beginsWithWord = /^(?!etcd )[a-z]+ /.test(clause);
  return endSentence(beginsWithWord ? clause[0]!.toUpperCase() + clause.slice(1) : clause);
}
