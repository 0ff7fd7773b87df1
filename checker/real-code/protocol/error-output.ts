/**
 * Finds the cause in the text of a panic, or in what a process wrote to standard error before it died. Runtimes
 * differ in where they say it. Go, Java and Rust begin with the cause, whereas Python ends with it:
 *
 *     panic: log not found                  Traceback (most recent call last):
 *     goroutine 1 [running]:                  File "adapter.py", line 9, in <module>
 *     main.(*member).step(…)                KeyError: 7
 */

import { stripVTControlCharacters } from "node:util";

import { escapeUntrustedText, toPlainLine } from "#traces/util/escape.ts";
import { locatePanic, locateFrameNames } from "./stacks.ts";

export interface CrashReport {
  /** The line that names the cause. It is null if nothing was written. */
  readonly cause: string | null;
  /** The function and file that have thrown it, if a stack shows them. */
  readonly place?: string | undefined;
  /** The innermost frames with their line numbers, or none if there is no useful stack. */
  readonly stack: readonly string[];
  /** The text, with its indentation, and safe to print. */
  readonly lines: readonly string[];
}

/** How the runtimes of Go, Java, Rust, Python, JavaScript, C and C++ report an error that nothing caught. */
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

/** Before this, V8 names whichever phase of its collector has given up. */
const collectorPhase = /(?<=^FATAL ERROR: ).*Allocation failed - /;

/** A stack or a heap runs out in whichever function comes last, and Go's fatal errors list any goroutine first. */
const placelessCause = /stack ?overflow|call stack size|RecursionError|MemoryError|^fatal error: /i;

/** A saved run has room for this much in one line. A longer one is continued in the next. */
const linePart = /.{1,5000}/gu;

/** Python's frames come before the cause. What is further back is the library's ordinary log. */
const maxLinesBeforeCause = 100;

/** Reads the end of a process's standard error. If no line looks like a cause, the last one is taken for it. */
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

/** Reads the field `panic` of an answer. */
export function readPanic(text: string): CrashReport {
  const lines = splitLines(text);
  if (lines.length === 0) return { cause: null, stack: [], lines };
  if (!lines[0]!.startsWith("Traceback ")) return { ...readCause(lines, 0), lines };

  const lastFrame = lines.findLastIndex((line) => line.startsWith("  File "));
  const position = lines.findIndex((line, i) => i > lastFrame && /^\S/.test(line));
  return { ...readCause(lines, Math.max(0, position)), lines };
}

/** Returns up to `count` lines, from the last one on that is part of `cause`. */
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
  if (placelessCause.test(cause)) return { cause, place: undefined, stack: [] };
  return { cause, ...locatePanic(lines, position) };
}
