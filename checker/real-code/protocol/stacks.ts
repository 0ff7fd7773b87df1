/**
 * Reads the frames of stack traces. The kits, Java and Node.js write the first two of these forms, and the
 * runtimes of Python, Go and Rust the others:
 *
 *         at Log.cut (/src/log.mjs:12:5)
 *         at log.rs:12
 *       File "/src/log.py", line 12, in cut
 *     main.(*log).cut(0xc000)
 *         /src/log.go:12 +0x1d
 *     thread 'main' panicked at src/log.rs:12:5:
 */

const file = String.raw`(?:.*[/\\])?(?<file>[\w$.-]+\.(?:[cm]?[jt]s|java|kt|scala|py|go|rs))`;

const framePattern = new RegExp(
  [
    String.raw`^[ \t]*at (?:async |new )?(?:(?<name>\S+)(?: \[as \S+\])? ?\()?${file}:[\d:]+\)?$`,
    String.raw`^ +File "${file}", line \d+, in (?<name>\S+)$`,
    String.raw`^(?<name>\S+)\(.*\)\r?\n[ \t]+${file}:\d+`,
    String.raw`^thread .* panicked at ${file}:\d+`,
  ].join("|"),
  "dgm",
);

/** Frames of a runtime, and of functions that only throw for their callers, as `assert` and `Panicf` do. */
const helperPattern =
  /^(?:runtime[./]|java\.base\/|log\.\(\*Logger\))|\b_?(?:assert|invariant|panic|fatal)(?:f|True|False|Equals?)?$|Preconditions\./i;

/** The numbers that compilers give to closures, and the versions of Java's modules. An edit changes those. */
const unstablePattern = /(?<=\$|\.func)[\d.]*\d|@[^/]*/g;

/** Returns the start and end of each name of a function or a source file in the frames. Folders are left out. */
export const locateFrameNames = (text: string): [number, number][] =>
  [...text.matchAll(framePattern)]
    .flatMap(({ indices }) => Object.values(indices!.groups!))
    .filter((span) => span !== undefined);

/**
 * Returns where an error was thrown, as in "Log.cut (log.mjs)". It has no line or folder, so that it stays the same
 * when the library is edited or moved.
 *
 * @param position - The index of the line that names the cause. Earlier stacks are the library's log.
 */
export function findPanicLocation(lines: readonly string[], position: number): string | undefined {
  const heading = lines.slice(0, position).findLast((line) => /^\S/.test(line));
  // Java tells the error that was thrown first after those that wrap it.
  const root = lines.findLastIndex((line) => line.startsWith("Caused by: "));
  const frames = heading?.startsWith("Traceback ")
    ? listFrames(lines.slice(0, position)).reverse()
    : listFrames(lines.slice(Math.max(position, root)));

  // In Go, the function that has recovered from a panic is above it on the stack.
  const frame = frames
    .slice(frames.findLastIndex(({ name }) => name === "panic") + 1)
    .find(({ name = "" }) => !helperPattern.test(name));
  if (frame?.name === undefined) return frame?.file;
  return `${frame.name.replaceAll(unstablePattern, "")} (${frame.file})`;
}

interface StackFrame {
  readonly name: string | undefined;
  readonly file: string;
}

const listFrames = (lines: readonly string[]): StackFrame[] =>
  Array.from(lines.join("\n").matchAll(framePattern), ({ groups }) => ({
    name: groups!["name"],
    file: groups!["file"]!,
  }));
