/**
 * Finds the cause of a panic or a crash in its text, so that the report can name it in one line.
 *
 * Runtimes differ in where they put the cause. Go, Java and Rust begin with it, whereas Python ends with it:
 *
 *     panic: log not found                  Traceback (most recent call last):
 *     goroutine 1 [running]:                  File "adapter.py", line 9, in <module>
 *     main.(*member).step(…)                KeyError: 7
 */

import { stripVTControlCharacters } from "node:util";

import { escapeUntrustedText, toPlainLine } from "#traces/util/escape.ts";
import { locatePanic, locateFrameNames } from "./stacks.ts";

export interface CrashReport {
  /** The line that names the cause, or null if the text is empty. */
  readonly cause: string | null;
  /** The function that threw and its file, if the text has a stack. */
  readonly place?: string | undefined;
  /** The innermost frames with their line numbers, or none if there is no useful stack. */
  readonly stack: readonly string[];
  /** The lines of the text, with their indentation. Control characters are escaped, so they are safe to print. */
  readonly lines: readonly string[];
}

/** Matches the line with which Go, Java, Rust, Python, JavaScript, C or C++ reports an uncaught error. */
const causePattern = new RegExp(
  [
    "^(panic|fatal error|FATAL ERROR): ",
    "^Exception in thread ",
    "^thread .* panicked at ",
    String.raw`^[\w.$]*(Error|Exception)\b( \[\w+\])?(:|$)`,
    "Assertion .*failed",
    String.raw`ERROR: \w+Sanitizer`,
    String.raw`^ +what\(\): `,
  ].join("|"),
);

/** When V8 runs out of memory, it names the phase of its garbage collector. That varies, so we remove it. */
const collectorPhase = /(?<=^FATAL ERROR: ).*Allocation failed - /;

/**
 * Matches the causes whose stack does not identify the bug. A stack or a heap can run out in any function, and
 * Go's fatal errors may list any goroutine first.
 */
const causeWithoutLocation =
  /stack ?overflow|call stack size|RecursionError|MemoryError|^fatal error: /i;

/** Splits a line into parts that are short enough for the schema of a saved run. */
const linePart = /.{1,5000}/gu;

/** Python's frames precede the cause, so we keep some earlier lines. Anything older is the library's ordinary log. */
const maxLinesBeforeCause = 100;

/** Parses the standard error of a process that crashed. If no line looks like a cause, we use the last line. */
export function parseErrorOutput(output: string): CrashReport {
  const lines = splitLines(output);
  if (lines.length === 0) return { cause: null, stack: [], lines };

  const found = lines.findLastIndex((line) => causePattern.test(line));
  const position = found === -1 ? lines.length - 1 : found;
  return {
    ...readCause(lines, position),
    lines: lines.slice(Math.max(0, position - maxLinesBeforeCause)),
  };
}

/** Parses an error that a response reports, such as its `panic`. The cause is the first line, except in Python. */
export function readPanic(text: string): CrashReport {
  const lines = splitLines(text);
  if (lines.length === 0) return { cause: null, stack: [], lines };
  if (!lines[0]!.startsWith("Traceback ")) return { ...readCause(lines, 0), lines };

  const lastFrame = lines.findLastIndex((line) => line.startsWith("  File "));
  const position = lines.findIndex((line, i) => i > lastFrame && /^\S/.test(line));
  return { ...readCause(lines, Math.max(0, position)), lines };
}

/** Returns up to `count` lines, starting at the cause. If too few lines follow it, the excerpt starts earlier. */
export function excerptLines(lines: readonly string[], cause: string, count: number): string[] {
  const position = lines.findLastIndex((line) => cause.endsWith(toPlainLine(line)));
  const start = Math.max(0, Math.min(position, lines.length - count));
  return lines.slice(start, start + count);
}

const splitLines = (text: string): string[] =>
  stripVTControlCharacters(text.toWellFormed())
    .split(/\r?\n/)
    .filter((line) => line.trim() !== "")
    .flatMap((line) => escapeUntrustedText(line.replaceAll("\t", "    ")).match(linePart)!);

function readCause(lines: readonly string[], position: number): Omit<CrashReport, "lines"> {
  const line = lines[position]!.replace(collectorPhase, "");
  const next = lines[position + 1] ?? "";
  // Rust puts the message on the next line.
  const isContinued = line.endsWith(":") && locateFrameNames(next).length === 0;
  const cause = toPlainLine(isContinued ? `${line} ${next}` : line);
  if (causeWithoutLocation.test(cause)) return { cause, place: undefined, stack: [] };
  return { cause, ...locatePanic(lines, position) };
}
