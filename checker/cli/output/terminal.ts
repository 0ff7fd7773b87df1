/** Provides terminal colors and the escaping of control characters. */

import { toUnicodeEscape } from "#traces/util/format.ts";
import { isatty } from "node:tty";

import pc from "picocolors";

/**
 * The color functions, which are enabled only if standard output is a terminal and `NO_COLOR` is
 * not set. This overrides picocolors' default, which would also color redirected output whenever
 * `CI` is set.
 */
export const terminalColors = pc.createColors(isatty(1) && !process.env["NO_COLOR"]);

const { bold, inverse, green, red, yellow } = terminalColors;

/** Colors the word that answers a check. Those that need attention also stand out without hue. */
export const highlightAnswer = {
  pass: (word: string) => bold(green(word)),
  fail: (word: string) => bold(inverse(red(word))),
  unknown: (word: string) => bold(inverse(yellow(word))),
};

const colorOrControl =
  // eslint-disable-next-line no-control-regex -- the pattern is intended to match control characters
  /\u001b\[[0-9;]*m|[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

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
    .replaceAll(colorOrControl, (found) => (found.length > 1 ? found : toUnicodeEscape(found)))
    .replaceAll(startOfCiCommand, toUnicodeEscape);
