/** Provides terminal colors. */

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
