/** Tells client histories from other files by their content, and reads them. */

import { isAscii } from "node:buffer";
import { statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { Readable } from "node:stream";

import { attemptAsync } from "es-toolkit";

import { selectEventParser } from "./client-events.ts";
import { parseClientHistory, type HistoryReadingOptions } from "./client-history.ts";
import { HistoryTooLargeError, MemoryGuard } from "./memory-guard.ts";
import { decompress, type FileChunks } from "#traces/logs/files/lines.ts";
import {
  describeUnreadablePath,
  nameOfSource,
  openSource,
  type LogSource,
  type StreamedLogFile,
} from "#traces/logs/files/sources.ts";
import { describeSystemError } from "#traces/util/format.ts";
import { unwrapOrThrowUsageError, UsageError } from "#traces/util/usage-error.ts";

export interface ClassifiedFile extends StreamedLogFile {
  readonly isHistory: boolean;
  /** False if the file was found in a directory. */
  readonly isNamed: boolean;
  /** True if Jepsen saved this history under a more exact notation in the same directory. */
  readonly isCopy?: boolean;
  /** True for a file that `replay` can read. */
  readonly isTrace?: boolean;
  /** What the file seems to be, if etcd's tests wrote it in a format that is not supported. */
  readonly otherFormat: string | undefined;
}

const otherFormats = [
  [/"ClientId":\s*\d+,\s*"Input"/, "a report of etcd's robustness tests"],
  [/"tag":\s*"trace",\s*"event"/, "a trace for TLA+ validation"],
] as const;

/** How much of a file is searched for an event. jepsen.log begins with the setup of the test. */
const headBytes = 1 << 20;
const maxHistoryBytes = 256 << 20;

/** Lists the files of each source, without consuming them. The path "-" is standard input. */
export async function classifyFiles(
  sources: readonly LogSource[],
  timeout?: AbortSignal,
): Promise<ClassifiedFile[]> {
  const files: ClassifiedFile[] = [];
  for (const source of sources) {
    try {
      for (const file of openSource(source, timeout)) files.push(await classifyFile(file, source));
    } catch (error) {
      const { path = nameOfSource(source), code } = error as NodeJS.ErrnoException;
      if (code === "ABORT_ERR")
        throw new UsageError(`${path}: the input did not end within the time limit.`);
      throw new UsageError(describeUnreadablePath(path, error));
    }
  }
  return files.map((file) => ({ ...file, isCopy: isCopy(file, files) }));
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

function isCopy(file: ClassifiedFile, all: readonly ClassifiedFile[]): boolean {
  const rank = ({ name, isHistory }: ClassifiedFile) =>
    isHistory ? historyNames.indexOf(basename(name, ".gz")) : -1;
  if (file.isNamed || rank(file) <= 0) return false;
  const siblings = all.filter(({ name }) => dirname(name) === dirname(file.name));
  return siblings.some((other) => rank(other) >= 0 && rank(other) < rank(file));
}

/** Returns the beginning and the whole of a stream that can be read only once, such as a pipe. */
async function bufferHead(stream: FileChunks): Promise<[head: FileChunks, whole: FileChunks]> {
  const rest = Readable.from(stream).iterator() as AsyncIterableIterator<Uint8Array | string>;
  const head: (Uint8Array | string)[] = [];
  for (let bytes = 0; bytes < headBytes; bytes += head.at(-1)!.length) {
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
  const { parts, error } = await readBytes(chunks, headBytes);
  if (error?.syscall === "open") throw error;
  return new TextDecoder().decode(Buffer.concat(parts).subarray(0, headBytes));
}

/** Reads a file's decompressed content until it ends, fails or exceeds `maxBytes`. */
async function readBytes(chunks: FileChunks, maxBytes: number, memory?: MemoryGuard) {
  const parts: Uint8Array[] = [];
  let length = 0;
  const [error] = await attemptAsync<void, NodeJS.ErrnoException>(async () => {
    for await (const part of decompress(chunks)) {
      memory?.reserve(part.length);
      parts.push(part);
      length += part.length;
      if (length > maxBytes) break;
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
  const text = await readText(file, memory);
  const history = unwrapOrThrowUsageError(parseClientHistory(name, text, options));

  // The check indexes all keys before it first looks at its limits.
  const keys = new Set(history.operations.map(({ key }) => key));
  memory.reserve(keys.size * bytesPerKey);
  return history;
}

async function readText({ name, chunks }: ClassifiedFile, memory: MemoryGuard): Promise<string> {
  const { parts, length, error } = await readBytes(chunks, maxHistoryBytes, memory);
  if (error) throw new UsageError(`${name}: cannot be read (${describeSystemError(error)}).`);
  if (length > maxHistoryBytes)
    throw new HistoryTooLargeError(
      name,
      `this history exceeds the fixed limit of ${maxHistoryBytes >> 20} MiB, which no option raises`,
    );

  memory.reserve(length);
  const bytes = Buffer.concat(parts.splice(0));
  // One character outside Latin-1 makes every character of a string take two bytes.
  memory.reserve(isAscii(bytes) ? length : 2 * length);
  return new TextDecoder().decode(bytes);
}
