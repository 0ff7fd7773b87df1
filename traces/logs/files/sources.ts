/** Opens the files that a user names: paths, directory trees, standard input, strings and streams. */

import { createReadStream, readdirSync, realpathSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { addAbortSignal } from "node:stream";

import { describeSystemError } from "#traces/util/format.ts";
import type { FileChunks } from "./lines.ts";

/** A named stream that contains a plain or gzip-compressed log. */
export interface StreamedLogFile {
  /** The file name to use when citing lines from this stream. */
  readonly name: string;
  readonly chunks: FileChunks;
}

/** A file or directory path, or named log content given as a string or a stream. */
export type LogSource = string | { readonly name: string; readonly text: string } | StreamedLogFile;

export const nameOfSource = (source: LogSource): string =>
  typeof source === "string" ? source : source.name;

export function describeUnreadablePath(path: string, error: unknown): string {
  // The shells of Windows pass a pattern such as logs\*.gz on as it is.
  const advice = /[*?]/.test(path)
    ? "quorate does not expand wildcards. Name the folder, and it reads all files in it."
    : "Check the path and its permissions.";
  return `${path}: cannot be read (${describeSystemError(error)}). ${advice}`;
}

/** Lists the files of a source. They are opened lazily, because a directory can contain thousands. */
export function openSource(source: LogSource, signal?: AbortSignal): StreamedLogFile[] {
  if (typeof source !== "string")
    return ["text" in source ? { name: source.name, chunks: [source.text] } : source];
  if (source === "-") {
    // A pipe, such as that of `journalctl -f`, may never end.
    if (signal !== undefined) addAbortSignal(signal, process.stdin);
    return [{ name: source, chunks: process.stdin }];
  }
  return listFilesRecursively(source).map((name) => ({
    name,
    chunks: { [Symbol.asyncIterator]: () => createReadStream(name).iterator() },
  }));
}

/**
 * Lists the files under a path, sorted by name. Symlinks to files, which are common in Kubernetes
 * log directories, are followed and deduplicated. Symlinks to directories are not followed, because
 * they can form cycles. Any entry that may hide a log is listed, so that its reader reports why.
 */
function listFilesRecursively(root: string): readonly string[] {
  if (!statSync(root).isDirectory()) return [root];
  const filesByRealPath = new Map<string, string>();
  function addEntries(directory: string): void {
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const path = join(directory, entry.name);
      try {
        if (entry.isDirectory()) addEntries(path);
        else {
          const [real, stats] = [realpathSync(path), statSync(path)];
          const leadsOutside =
            stats.isDirectory() && relative(realpathSync(root), real).startsWith("..");
          if ((stats.isFile() || leadsOutside) && !filesByRealPath.has(real))
            filesByRealPath.set(real, path);
        }
      } catch {
        filesByRealPath.set(path, path);
      }
    }
  }
  addEntries(root);
  return [...filesByRealPath.values()].toSorted();
}
