/** Logs on this machine: files, whole folders at any depth, archives, and standard input. */

import { createReadStream, readdirSync, realpathSync, statSync } from "node:fs";
import { join, resolve } from "node:path";

import { err } from "../../util/result.ts";
import type { Result } from "../../util/result.ts";
import { describeSystemError } from "../../schema/write.ts";
import type { History } from "../history/history.ts";
import { readLogs } from "./read-logs.ts";
import type { ReadOptions, SourceFile } from "./read-logs.ts";

export type { ReadOptions };

/** A path, or a text or stream with the name under which its lines are cited. */
export type LogSource = string | { readonly name: string; readonly text: string } | SourceFile;

export interface ReadFilesOptions extends ReadOptions {
  /** Called after each chunk with the bytes read so far and the total size. */
  readonly onRead?: (bytes: number, all: number) => void;
}

/** Reads a history from files, folders, named texts or streams. The path "-" is standard input. */
export async function readHistory(
  sources: readonly LogSource[],
  options: ReadFilesOptions = {},
): Promise<Result<History>> {
  const files: SourceFile[] = [];
  const size = { read: 0, all: 0 };
  const onPiece = (bytes: number): void => {
    size.read += bytes;
    options.onRead?.(size.read, size.all);
  };
  for (const source of sources) {
    if (typeof source !== "string") {
      files.push("text" in source ? { name: source.name, pieces: [source.text] } : source);
      continue;
    }
    if (source === "-") {
      files.push({ name: source, pieces: process.stdin });
      continue;
    }
    try {
      for (const path of listFilesRecursively(source)) {
        size.all += statSync(path).size;
        files.push({ name: path, pieces: piecesOf(path, onPiece) });
      }
    } catch (error) {
      return err(
        `${source}: cannot be read (${describeSystemError(error)}). Give the path of a log that you may read.`,
      );
    }
  }
  return readLogs(files, options);
}

/**
 * Lists the files under a path, sorted by name. Symlinks to files, as Kubernetes uses, are followed
 * and deduplicated. Symlinks to folders are skipped, because they can form cycles.
 */
export function listFilesRecursively(path: string): readonly string[] {
  if (!statSync(path).isDirectory()) return [path];
  const found = new Map<string, string>();
  for (const entry of readdirSync(path, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() && !entry.isSymbolicLink()) continue;
    // `parentPath` was added in Node 20.12.
    const file = join(entry.parentPath ?? entry.path, entry.name);
    const real = entry.isFile() ? resolve(file) : linkedFile(file);
    if (real !== null && !found.has(real)) found.set(real, file);
  }
  return [...found.values()].toSorted();
}

/** Resolves a symlink, or returns null unless it points to a file. */
function linkedFile(link: string): string | null {
  try {
    return statSync(link).isFile() ? realpathSync(link) : null;
  } catch {
    return null;
  }
}

/** Files are opened one after another, as a bundle has thousands. */
async function* piecesOf(
  path: string,
  onPiece: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  for await (const piece of createReadStream(path, {
    highWaterMark: 1 << 16,
  }) as AsyncIterable<Uint8Array>) {
    onPiece(piece.length);
    yield piece;
  }
}
