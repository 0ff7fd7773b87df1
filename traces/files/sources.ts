/** Opens the files that a user names: paths, patterns, directory trees, standard input, strings and streams. */

import { createReadStream, existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { glob } from "node:fs/promises";
import { join, normalize, relative } from "node:path";
import { addAbortSignal } from "node:stream";

import { uniq } from "es-toolkit";

import { describeSystemError } from "#traces/util/format.ts";
import type { FileChunks } from "./text.ts";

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

export const describeUnreadablePath = (path: string, error: unknown): string =>
  `${path}: cannot be read (${describeSystemError(error)}). Check the path and its permissions.`;

/** Lists the files of a source. They are opened lazily, because a directory can contain thousands. */
export async function openSource(
  source: LogSource,
  signal?: AbortSignal,
): Promise<StreamedLogFile[]> {
  if (typeof source !== "string")
    return ["text" in source ? { name: source.name, chunks: [source.text] } : source];
  if (source === "-") {
    // A pipe, such as that of `journalctl -f`, may never end.
    if (signal !== undefined) addAbortSignal(signal, process.stdin);
    return [{ name: source, chunks: process.stdin }];
  }
  const paths = await expandPattern(source);
  return uniq(paths.flatMap(listFilesRecursively)).map((name) => ({
    name,
    chunks: { [Symbol.asyncIterator]: () => createReadStream(name).iterator() },
  }));
}

/** The shells of Windows pass a pattern such as logs\*.gz on as it is. */
async function expandPattern(path: string): Promise<string[]> {
  if (!/[*?]/.test(path) || existsSync(path)) return [path];
  const matches = await Array.fromAsync(glob(path));
  if (matches.length === 0) throw new Error("no file matches this pattern");
  return matches.map(normalize).toSorted();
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
