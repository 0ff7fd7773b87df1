/**
 * Parses stack traces, to find where a panic was thrown. Two bugs often panic with the same message, such as
 * "assertion failed", and only their locations tell them apart.
 *
 * The kits, Java and Node.js write frames in the first two of these forms. The others come from the runtimes
 * of Python, Go and Rust:
 *
 *         at Log.cut (/src/log.mjs:12:5)
 *         at log.rs:12
 *       File "/src/log.py", line 12, in cut
 *     main.(*log).cut(0xc000)
 *         /src/log.go:12 +0x1d
 *     thread 'main' panicked at src/log.rs:12:5:
 */

import { dropWhile } from "es-toolkit";

const filePattern = String.raw`(?:.*[/\\])?(?<file>[\w$.-]+\.(?:[cm]?[jt]s|java|kt|scala|py|go|rs|c|cc|[ch]pp|cxx|h))`;
const linePattern = String.raw`(?<line>\d+)`;

const framePattern = new RegExp(
  [
    String.raw`^[ \t]*at (?:async |new )?(?:(?<name>\S+)(?: \[as \S+\])? ?\()?${filePattern}:${linePattern}[\d:]*\)?$`,
    String.raw`^ +File "${filePattern}", line ${linePattern}, in (?<name>\S+)$`,
    String.raw`^(?<name>\S+)\(.*\)\r?\n[ \t]+${filePattern}:${linePattern}`,
    String.raw`^thread .* panicked at ${filePattern}:${linePattern}`,
  ].join("|"),
  "dgm",
);

/** Matches a runtime's own frames, and functions that only throw on behalf of their callers, such as `assert` and `Panicf`. */
const helperPattern =
  /^(?:runtime[./]|java\.base\/|log\.\(\*Logger\))|\b_?(?:assert|invariant|panic|fatal)(?:f|True|False|Equals?)?$|Preconditions\./i;

/** Matches the parts of a function's name that unrelated edits change: a closure's number, or a Java module's version. */
const unstablePattern = /(?<=\$|\.func)[\d.]*\d|@[^/]*/g;

const maxStackFrames = 3;

export interface PanicLocation {
  /** The function that threw, as in "Log.cut (log.mjs)". It has no line or folder, so that it survives edits. */
  readonly place: string | undefined;
  /** That function and its callers, with their lines, as in "Log.cut (log.mjs:12)". */
  readonly stack: readonly string[];
}

interface StackFrame {
  readonly name: string | undefined;
  readonly file: string;
  readonly line: string;
}

/** @param causeIndex - The index of the line that names the error. Stacks before it are the library's ordinary log. */
export function locatePanic(lines: readonly string[], causeIndex: number): PanicLocation {
  const frames = listFramesInnermostFirst(lines, causeIndex);
  // In Go, the function that recovered from the panic comes first, and then a frame named "panic".
  const thrownFrames = frames.slice(frames.findLastIndex(({ name }) => name === "panic") + 1);
  const culprits = dropWhile(thrownFrames, ({ name = "" }) => helperPattern.test(name));

  const [innermost] = culprits;
  return {
    place: innermost && formatFrame(innermost.name, innermost.file),
    stack: culprits
      .slice(0, maxStackFrames)
      .map(({ name, file, line }) => formatFrame(name, `${file}:${line}`)),
  };
}

/** Returns the start and end offsets of each function name and file name in the frames of a text, without folders. */
export const locateFrameNames = (text: string): [number, number][] =>
  [...text.matchAll(framePattern)]
    .flatMap(({ indices }) => [indices!.groups!["name"], indices!.groups!["file"]])
    .filter((span) => span !== undefined);

function listFramesInnermostFirst(lines: readonly string[], causeIndex: number): StackFrame[] {
  // Python prints its frames before the error, with the innermost last.
  const heading = lines.slice(0, causeIndex).findLast((line) => /^\S/.test(line));
  if (heading?.startsWith("Traceback ")) return parseFrames(lines.slice(0, causeIndex)).reverse();

  // Java prints the original exception last, after those that wrap it.
  const rootCauseIndex = lines.findLastIndex((line) => line.startsWith("Caused by: "));
  return parseFrames(lines.slice(Math.max(causeIndex, rootCauseIndex)));
}

const parseFrames = (lines: readonly string[]): StackFrame[] =>
  Array.from(lines.join("\n").matchAll(framePattern), ({ groups }) => ({
    name: groups!["name"],
    file: groups!["file"]!,
    line: groups!["line"]!,
  }));

const formatFrame = (name: string | undefined, source: string): string =>
  name === undefined ? source : `${name.replaceAll(unstablePattern, "")} (${source})`;
