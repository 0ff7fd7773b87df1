/** Reads logs from local files, directory trees and standard input. */

import { createReadStream, readdirSync, realpathSync, statSync } from "node:fs";
import { join, relative } from "node:path";

import { err, type Result } from "../../util/result.ts";
import type { LogHistory } from "../history/history.ts";
import { readHistoryFromStreams, type LogReadOptions, type StreamedLogFile } from "./read-logs.ts";
import { describeSystemError } from "../../util/format.ts";

export type { LogReadOptions };

/** A file or directory path, or named log content given as a string or a stream. */
export type LogSource = string | { readonly name: string; readonly text: string } | StreamedLogFile;

/** Reads a history from files, directories, strings or streams. The path "-" is standard input. */
export async function readHistoryFromFiles(
  sources: readonly LogSource[],
  options: LogReadOptions = {},
): Promise<Result<LogHistory>> {
  const files: StreamedLogFile[] = [];
  for (const source of sources) {
    try {
      for (const file of openSource(source)) files.push(file);
    } catch (error) {
      return err(describeUnreadablePath(nameOfSource(source), error));
    }
  }
  return readHistoryFromStreams(files, options);
}

export const nameOfSource = (source: LogSource): string =>
  typeof source === "string" ? source : source.name;

export const describeUnreadablePath = (path: string, error: unknown): string =>
  `${path}: cannot be read (${describeSystemError(error)}). Check the path and its permissions.`;

/** Lists the files of a source. They are opened lazily, because a directory can contain thousands. */
export function openSource(source: LogSource): StreamedLogFile[] {
  if (typeof source !== "string")
    return ["text" in source ? { name: source.name, chunks: [source.text] } : source];
  if (source === "-") return [{ name: source, chunks: process.stdin }];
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
