/**
 * Reads the value of `--out`, which means the same for every command:
 *
 *     report         a folder, which gets all files of the command
 *     report.html    only the HTML report
 *     trace.json     only the trace
 *     -              standard output
 *
 * A command that cannot write such a file says so. It never creates a folder of that name instead.
 */

import { sep } from "node:path";

import { tryStat } from "#traces/util/files.ts";
import { formatList } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/**
 * The file extensions that we recognize. The first match counts. Any other is part of a folder's name,
 * as in etcd-3.6.
 */
const kindsByEnding = {
  ".html": "html",
  ".htm": "html",
  // Apalache and Quint call their traces *.itf.json.
  ".itf.json": "itf",
  ".itf": "itf",
  ".json": "json",
  ".xml": "xml",
  ".log": "log",
  // We cannot write these formats, but a user who names one expects a file, and not a folder.
  ".txt": "other",
  ".md": "other",
  ".csv": "other",
  ".pdf": "other",
  ".png": "other",
  ".svg": "other",
} as const;

export type DestinationKind =
  (typeof kindsByEnding)[keyof typeof kindsByEnding] | "folder" | "stdout" | "device";

/**
 * Tests whether a path must be written in place instead of replaced. That includes /dev/stdout, even if
 * it is redirected to a file.
 */
export function isDevice(path: string): boolean {
  const stats = tryStat(path);
  return /^\/dev\/(std|fd\/)/.test(path) || (!!stats && !stats.isFile() && !stats.isDirectory());
}

export function classifyDestination(out: string): DestinationKind {
  if (out === "-") return "stdout";
  if (out.endsWith("/") || out.endsWith(sep) || tryStat(out)?.isDirectory()) return "folder";

  const name = out.toLowerCase();
  const [, kind] = Object.entries(kindsByEnding).find(([ending]) => name.endsWith(ending)) ?? [];
  return kind ?? (isDevice(out) ? "device" : "folder");
}

/**
 * Classifies the value of `--out` for a command that can always write to a folder.
 *
 * @param others - What else the command can write to.
 * @throws UsageError if `out` names anything else.
 * @example
 * parseDestination("a.html", ["html", "json"]); // "html"
 */
export function parseDestination<const Kind extends DestinationKind = never>(
  out: string,
  others: readonly Kind[] = [],
): Kind | "folder" {
  const kind = classifyDestination(out);
  if (out !== "" && (kind === "folder" || others.includes(kind as Kind)))
    return kind as Kind | "folder";

  const expected = others.map((other) => (other === "stdout" ? "-" : `a .${other} file`));
  throw new UsageError(`--out ${out}: expected ${formatList(["a folder", ...expected], "or")}.`);
}
