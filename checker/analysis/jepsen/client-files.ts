/**
 * Finds the client histories among a user's files, and reads them. Users often pass the whole folder of
 * a Jepsen run, which holds logs, plots, and one history in several copies: history.edn, history.txt
 * and jepsen.log. So we classify files by their content, and check only the most exact copy.
 */

import { statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { Readable } from "node:stream";

import { attemptAsync } from "es-toolkit";

import { headLength, selectEventParser } from "./client-events.ts";
import { parseClientHistory, type HistoryReadingOptions } from "./client-history.ts";
import { HistoryTooLargeError, MemoryGuard } from "./memory-guard.ts";
import {
  describeUnreadablePath,
  nameOfSource,
  openSource,
  type LogSource,
  type StreamedLogFile,
} from "#traces/files/sources.ts";
import { readText, type FileChunks } from "#traces/files/text.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { formatMib, inputLimits } from "#traces/util/input-limits.ts";
import { unwrapOrThrowUsageError, UsageError } from "#traces/util/usage-error.ts";

export interface ClassifiedFile extends StreamedLogFile {
  readonly isHistory: boolean;
  /** False if the file was found in a directory. */
  readonly isNamed: boolean;
  /** True if this is a history that repeats the main one of a Jepsen run, or a part of it. */
  readonly isCopy?: boolean;
  /** True for a file that Jepsen or Maelstrom wrote beside a history, and that is no log of etcd. */
  readonly isByproduct?: boolean;
  /** True for a file that `replay` can read. */
  readonly isTrace?: boolean;
  /** What the file seems to be, if etcd's tests wrote it in a format that is not supported. */
  readonly otherFormat: string | undefined;
}

const otherFormats = [
  [/"ClientId":\s*\d+,\s*"Input"/, "a report of etcd's robustness tests"],
  [/"tag":\s*"trace",\s*"event"/, "a trace for TLA+ validation"],
] as const;

/** Lists the files of each source, without consuming them. The path "-" is standard input. */
export async function classifyFiles(
  sources: readonly LogSource[],
  timeout?: AbortSignal,
): Promise<ClassifiedFile[]> {
  const files: ClassifiedFile[] = [];
  for (const source of sources) {
    try {
      for (const file of await openSource(source, timeout))
        files.push(await classifyFile(file, source));
    } catch (error) {
      const { path = nameOfSource(source), code } = error as NodeJS.ErrnoException;
      if (code === "ABORT_ERR")
        throw new UsageError(`${path}: the input did not end within the time limit.`);
      throw new UsageError(describeUnreadablePath(path, error));
    }
  }
  return markRunFiles(files);
}

async function classifyFile(
  { name, chunks: stream }: StreamedLogFile,
  source: LogSource,
): Promise<ClassifiedFile> {
  // A regular file can simply be read twice. The beginning of a pipe must be kept for the next reader.
  const isRereadable = typeof source === "string" && source !== "-" && statSync(name).isFile();
  const [head, chunks] = isRereadable ? [stream, stream] : await bufferHead(stream);
  const text = await decodeHead(head);
  return {
    name,
    chunks,
    isHistory: selectEventParser(text) !== null,
    isTrace: isRereadable && /^\s*\{[^{]*"format":\s*"quorate-trace"/.test(text),
    otherFormat: otherFormats.find(([pattern]) => pattern.test(text))?.[1],
    isNamed: name === nameOfSource(source),
  };
}

/** The files in which Jepsen saves the one history of a run, the most exact first. */
const historyNames = ["history.edn", "history.json", "history.txt", "jepsen.log"];

/** Jepsen repeats the events of each key in the first of these folders. Maelstrom's nodes log to the others. */
const byproductFolders = ["independent", "node-logs", "net-journal"];

/** Marks the files that add nothing to the history of a run, unless the user has named them. */
function markRunFiles(files: readonly ClassifiedFile[]): ClassifiedFile[] {
  const rank = ({ name, isHistory }: ClassifiedFile) =>
    isHistory ? historyNames.indexOf(basename(name, ".gz")) : -1;
  const bestRankByRun = new Map<string, number>();
  for (const file of files.filter((each) => rank(each) >= 0)) {
    const run = dirname(resolve(file.name));
    bestRankByRun.set(run, Math.min(rank(file), bestRankByRun.get(run) ?? Infinity));
  }

  function isInByproductFolder(path: string): boolean {
    const parent = dirname(path);
    if (byproductFolders.includes(basename(path)) && bestRankByRun.has(parent)) return true;
    return parent !== path && isInByproductFolder(parent);
  }

  return files.map((file) => {
    if (file.isNamed) return file;
    const path = resolve(file.name);
    const bestRank = bestRankByRun.get(dirname(path));
    const isResults = bestRank !== undefined && basename(path) === "results.edn";
    const isByproduct = isResults || isInByproductFolder(path);
    const isLessExact = bestRank !== undefined && rank(file) > bestRank;
    return { ...file, isByproduct, isCopy: file.isHistory && (isByproduct || isLessExact) };
  });
}

/** Returns the beginning and the whole of a stream that can be read only once, such as a pipe. */
async function bufferHead(stream: FileChunks): Promise<[head: FileChunks, whole: FileChunks]> {
  const rest = Readable.from(stream).iterator() as AsyncIterableIterator<Uint8Array | string>;
  const head: (Uint8Array | string)[] = [];
  for (let bytes = 0; bytes < headLength; bytes += head.at(-1)!.length) {
    const next = await rest.next();
    if (next.done === true) break;
    head.push(next.value);
  }
  async function* replay(): AsyncGenerator<Uint8Array | string> {
    yield* head;
    yield* rest;
  }
  return [head, replay()];
}

/** Decodes the first bytes of a file. Errors in its content are left for whoever reads all of it. */
async function decodeHead(chunks: FileChunks): Promise<string> {
  const { parts, error } = await readParts(chunks, headLength);
  if (error?.syscall === "open") throw error;
  return parts.join("").slice(0, headLength);
}

/** Reads a file's text until it ends, fails or exceeds `maxLength`. */
async function readParts(chunks: FileChunks, maxLength: number, memory?: MemoryGuard) {
  const parts: string[] = [];
  let length = 0;
  const [error] = await attemptAsync<void, NodeJS.ErrnoException>(async () => {
    for await (const part of readText(chunks)) {
      parts.push(part);
      length += part.length;
      memory?.reserve(part.length);
      if (length > maxLength) break;
    }
  });
  if (error instanceof HistoryTooLargeError) throw error;
  return { parts, length, error };
}

/** Tests whether a file merely lies in the same directory as the histories, or repeats one. */
export const isSkippedFile = ({ isHistory, isNamed, isCopy }: ClassifiedFile): boolean =>
  isCopy === true || (!isHistory && !isNamed);

/** About what the index of a key and its searches take in memory before they have any states. */
const bytesPerKey = 1000;

/**
 * Reads and parses a plain or gzip-compressed history.
 *
 * @throws HistoryTooLargeError if the history would leave no room to check it.
 * @throws UsageError if it cannot be read, or is malformed.
 */
export async function readClientHistory(file: ClassifiedFile, options: HistoryReadingOptions) {
  const { name, isHistory } = file;
  if (!isHistory) throw new UsageError(`${name}: expected a Jepsen history in EDN, JSON or text.`);
  const memory = new MemoryGuard(name);
  const text = await readWholeText(file, memory);
  const history = unwrapOrThrowUsageError(parseClientHistory(name, text, options));

  // The check indexes all keys before it first looks at its limits.
  const keys = new Set(history.operations.map(({ key }) => key));
  memory.reserve(keys.size * bytesPerKey);
  return history;
}

async function readWholeText(
  { name, chunks }: ClassifiedFile,
  memory: MemoryGuard,
): Promise<string> {
  const maxLength = inputLimits.historyCharacters;
  const { parts, length, error } = await readParts(chunks, maxLength, memory);
  if (error) throw new UsageError(`${name}: cannot be read (${describeSystemError(error)}).`);
  if (length > maxLength)
    throw new HistoryTooLargeError(
      name,
      `this history exceeds the fixed limit of ${formatMib(maxLength)}, which no option raises`,
    );

  // One character outside Latin-1 makes every character of a string take two bytes.
  const isWide = parts.some((part) => /[\u0100-\uffff]/.test(part));
  memory.reserve(isWide ? 2 * length : length);
  return parts.splice(0).join("");
}
