/** Reads logs from local files, directory trees and standard input. */

import { createReadStream, readdirSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";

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
    if (typeof source !== "string") {
      files.push("text" in source ? { name: source.name, chunks: [source.text] } : source);
      continue;
    }
    if (source === "-") {
      files.push({ name: source, chunks: process.stdin });
      continue;
    }
    try {
      for (const path of listFilesRecursively(source)) {
        files.push({ name: path, chunks: streamFile(path) });
      }
    } catch (error) {
      return err(
        `${source}: cannot be read (${describeSystemError(error)}). Check the path and its permissions.`,
      );
    }
  }
  return readHistoryFromStreams(files, options);
}

/**
 * Lists the files under a path, sorted by name. Symlinks to files, which are common in Kubernetes
 * log directories, are followed and deduplicated. Symlinks to directories are skipped, because they
 * can form cycles. An entry that cannot be inspected is listed, so that its reader reports why.
 */
export function listFilesRecursively(root: string): readonly string[] {
  if (!statSync(root).isDirectory()) return [root];
  const filesByRealPath = new Map<string, string>();
  function addEntries(directory: string): void {
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const path = join(directory, entry.name);
      try {
        if (entry.isDirectory()) addEntries(path);
        else if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) {
          const real = realpathSync(path);
          if (!filesByRealPath.has(real)) filesByRealPath.set(real, path);
        }
      } catch {
        filesByRealPath.set(path, path);
      }
    }
  }
  addEntries(root);
  return [...filesByRealPath.values()].toSorted();
}

/** Streams a file. It is opened lazily, because a directory can contain thousands of files. */
async function* streamFile(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path) as AsyncIterable<Uint8Array>;
}
