/**
 * Makes text from files and modules safe to print, on a terminal and in the log of a CI job.
 *
 * A log line or a member's name may contain anything. An escape sequence could rewrite the terminal,
 * and GitHub Actions would execute a line such as `::error::…` as a command. We replace such characters
 * with JSON escapes like `\u001b`.
 */

import { truncate } from "./format.ts";

/** The characters that a terminal obeys or hides, such as ESC and the marks that reverse a line. */
const controlCharacter = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Escapes a character as JSON does. One beyond U+FFFF takes two escapes, one for each surrogate. */
const toUnicodeEscape = (character: string): string =>
  character
    .split("")
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
    .join("");

/**
 * Escapes control characters, and what GitHub Actions would take for a command, even after the text
 * has been wrapped.
 */
export const escapeUntrustedText = (text: string): string =>
  text
    .replaceAll(controlCharacter, toUnicodeEscape)
    .replaceAll(/(?<!\S):(?=:[a-z])|#(?=#\[)/giu, toUnicodeEscape);

const maxPlainLineLength = 1000;

/** Turns any text into one line that is safe to print, and short enough for a trace. */
export function toPlainLine(text: string): string {
  const line = escapeUntrustedText(text.replaceAll(/\s+/g, " ").trim());
  // The cut may split an emoji, and jq refuses a JSON file that has half of one.
  return truncate(line, maxPlainLineLength).replaceAll(/\p{Surrogate}/gu, "\uFFFD");
}

/**
 * Matches any control character. The group captures those that quorate prints itself: a color, a tab or
 * a newline.
 */
const layoutOrControl = new RegExp(
  String.raw`(\u001b\[[0-9;]*m|[\t\n])|${controlCharacter.source}`,
  "gu",
);

/** Matches the first character of `##[error]` anywhere, and of `::error::` at the start of a line. */
const startOfCiCommand = /#(?=#\[)|:(?<=^ *:)(?=:[a-z][\w-]*(?: .*)?::)/gim;

/**
 * Replaces control characters, except tabs and newlines, with JSON escapes such as `\u001b`, and does the same to
 * what a CI runner would take for a command. All output passes through this.
 *
 * Newlines and ANSI colors are preserved, because quorate prints them itself. So a text that may have them, such
 * as the name of a file, needs `toPlainLine` before it becomes part of the output.
 */
export const escapeControlCharacters = (text: string): string =>
  text
    .replaceAll(layoutOrControl, (found, layout?: string) => layout ?? toUnicodeEscape(found))
    .replaceAll(startOfCiCommand, toUnicodeEscape);
