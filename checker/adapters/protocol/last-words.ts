/**
 * Finds why a process has died in what it wrote to standard error. Runtimes differ in where they say it.
 * Go, Java and Rust begin with the cause and then list the stack, whereas Python ends with the cause:
 *
 *     panic: log not found                  Traceback (most recent call last):
 *     goroutine 1 [running]:                  File "adapter.py", line 9, in <module>
 *     main.(*member).step(…)                KeyError: 7
 */

import { stripVTControlCharacters } from "node:util";

import { toPlainLine } from "#traces/util/escape.ts";

export interface LastWords {
  /** The line that names the cause, or else the last one. It is null if nothing was written. */
  readonly cause: string | null;
  /** The lines around it. */
  readonly lines: readonly string[];
}

/** How the runtimes of Go, Java, Rust, Python, JavaScript, C and C++ report an error that nothing caught. */
const causePattern = new RegExp(
  [
    "^(panic|fatal error): ",
    "^Exception in thread ",
    "^thread .* panicked at ",
    String.raw`^[\w.$]*(Error|Exception)\b( \[\w+\])?(:|$)`,
    "Assertion .*failed",
    String.raw`ERROR: \w+Sanitizer`,
    String.raw`^ +what\(\): `,
  ].join("|"),
);

const linesAround = 15;

export function readLastWords(output: string): LastWords {
  const lines = stripVTControlCharacters(output)
    .split(/\r?\n/)
    .filter((line) => line.trim() !== "");
  if (lines.length === 0) return { cause: null, lines: [] };

  const found = lines.findLastIndex((line) => causePattern.test(line));
  const position = found === -1 ? lines.length - 1 : found;
  // Rust puts the message on the next line.
  const length = lines[position]!.endsWith(":") ? 2 : 1;
  return {
    cause: toPlainLine(lines.slice(position, position + length).join(" ")),
    lines: lines
      .slice(Math.max(0, position - linesAround), position + linesAround)
      .map(toPlainLine),
  };
}
