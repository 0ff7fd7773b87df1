/** Splits a plain or gzip-compressed file into lines. */

import { once } from "node:events";
import { Readable, pipeline } from "node:stream";
import { createGunzip } from "node:zlib";

import { formatCountWithNoun } from "../../util/format.ts";

/** The content of a file, in chunks of any size. */
export type FileChunks = Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>;

/**
 * Passes each line of a file to `sink`, and ends the sink even if reading fails. A binary file has
 * no lines.
 *
 * @throws Error if the file cannot be read, or its gzip stream is damaged or expands too much.
 */
export async function readLines(chunks: FileChunks, sink: LineSink): Promise<void> {
  const splitter = createLineSplitter(sink);
  try {
    for await (const chunk of decompress(chunks)) if (!splitter.write(chunk)) break;
  } finally {
    splitter.end();
  }
}

/** The compression ratio is limited only after this many bytes have been decompressed. */
const uncheckedBytes = 64 << 20;
const maxCompressionRatio = 250;

/** Yields the content of a file, which is decompressed if it starts with gzip's magic number. */
export async function* decompress(chunks: FileChunks): AsyncGenerator<Uint8Array> {
  const input = Readable.from(chunks, { objectMode: false });
  await once(input, "readable");
  const head = input.read() as Buffer | null;
  if (head === null) return;
  input.unshift(head);
  if (head[0] !== 0x1f || head[1] !== 0x8b) {
    yield* input as AsyncIterable<Buffer>;
    return;
  }
  // The loop below reports errors, because `pipeline` destroys `gunzip` with them.
  const gunzip = pipeline(input, createGunzip(), () => undefined);
  let decompressedBytes = 0;
  for await (const chunk of gunzip as AsyncIterable<Buffer>) {
    decompressedBytes += chunk.length;
    if (decompressedBytes > Math.max(uncheckedBytes, maxCompressionRatio * gunzip.bytesWritten))
      throw new Error(`the compression ratio exceeds the limit of ${maxCompressionRatio}:1`);
    yield chunk;
  }
}

/** Consumes a file in chunks. */
interface ByteSink {
  /** Returns false if the rest of the file can be skipped. */
  readonly write: (chunk: Uint8Array) => boolean;
  readonly end: () => void;
}

/** Consumes a file line by line. Line numbers start at 1. */
export interface LineSink {
  readonly writeLine: (line: string, number: number) => void;
  /** Signals the end of the file, and passes any warnings about its encoding. */
  readonly end: (warnings: readonly string[]) => void;
}

/**
 * The maximum length of a line. Longer lines are truncated. The limit is high because a JSON export
 * may be a single line.
 */
const maxLineBytes = 4 << 20;
const newline = 10;

/**
 * Creates a sink that splits text into lines and skips binary files. Lines are decoded separately,
 * so a retained line does not pin its chunk in memory.
 */
function createLineSplitter({ writeLine, end }: LineSink): ByteSink {
  const decoder = new TextDecoder();
  let buffered = new Uint8Array(0);
  let number = 0;
  let longLines = 0;
  let utf16Decoder: TextDecoder | null = null;
  let isText = true;
  let formatWarning: string | null = null;
  const emitLine = (bytes: Uint8Array): void => {
    number += 1;
    if (bytes.length > maxLineBytes) longLines += 1;
    writeLine(stripTerminalCodes(decoder.decode(bytes.subarray(0, maxLineBytes))), number);
  };
  const detectEncoding = (chunk: Uint8Array): void => {
    formatWarning = describeUnsupportedFormat(chunk);
    const byteOrderMark = ((chunk[0] ?? 0) << 8) | (chunk[1] ?? 0);
    if (byteOrderMark === 0xfffe || byteOrderMark === 0xfeff) {
      utf16Decoder = new TextDecoder(byteOrderMark === 0xfffe ? "utf-16le" : "utf-16be");
    } else isText = formatWarning === null && looksLikeText(chunk);
  };
  const write = (chunk: Uint8Array): boolean => {
    if (number === 0 && buffered.length === 0 && utf16Decoder === null) detectEncoding(chunk);
    if (!isText) return false;
    const bytes =
      utf16Decoder === null
        ? chunk
        : new TextEncoder().encode(utf16Decoder.decode(chunk, { stream: true }));
    let from = 0;
    for (
      let offset = bytes.indexOf(newline);
      offset !== -1;
      offset = bytes.indexOf(newline, from)
    ) {
      const line = bytes.subarray(from, offset);
      emitLine(buffered.length === 0 ? line : concatBytes(buffered, line));
      if (buffered.length > 0) buffered = new Uint8Array(0);
      from = offset + 1;
    }
    // Buffering stops just past the limit, so that an overlong line can still be detected.
    if (buffered.length <= maxLineBytes) buffered = concatBytes(buffered, bytes.subarray(from));
    return true;
  };
  return {
    write,
    end: () => {
      if (buffered.length > 0) emitLine(buffered);
      const warnings = isText ? [] : [formatWarning ?? "not a text file"];
      if (longLines > 0)
        warnings.push(
          `truncated ${formatCountWithNoun(longLines, "line")} longer than ${maxLineBytes >> 20} MiB`,
        );
      end(warnings);
    },
  };
}

/** Returns a warning if the data is an archive or has an unsupported compression, or else null. */
function describeUnsupportedFormat(chunk: Uint8Array): string | null {
  const isTar = String.fromCharCode(...chunk.subarray(257, 262)) === "ustar";
  const isZip = String.fromCharCode(...chunk.subarray(0, 4)) === "PK\u0003\u0004";
  if (isTar || isZip) return "archives are not supported; extract the files and pass the directory";
  const magic = [...chunk.subarray(0, 4)]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");
  const program = Object.entries({ zstd: "28b52ffd", xz: "fd377a58", bzip2: "425a68" }).find(
    ([, prefix]) => magic.startsWith(prefix),
  )?.[0];
  return program === undefined
    ? null
    : `${program} compression is not supported; decompress the file with ${program} -d`;
}

/**
 * Tests whether at most a third of the bytes in the first 4 KiB are control characters. Some
 * control characters are tolerated because a power loss can leave NUL bytes in a log.
 */
function looksLikeText(chunk: Uint8Array): boolean {
  const head = chunk.subarray(0, 4096);
  const controlBytes = head.reduce(
    (count, byte) => count + (byte < 9 || (byte > 13 && byte < 27) ? 1 : 0),
    0,
  );
  return controlBytes * 3 <= head.length;
}

/** Strips a trailing carriage return and ANSI escape sequences. */
function stripTerminalCodes(text: string): string {
  const trimmed = text.endsWith("\r") ? text.slice(0, -1) : text;
  // eslint-disable-next-line no-control-regex
  return trimmed.includes("\u001B") ? trimmed.replaceAll(/\u001B\[[0-9;]*[A-Za-z]/g, "") : trimmed;
}

function concatBytes(a: Uint8Array, b: Uint8Array): Uint8Array<ArrayBuffer> {
  const result = new Uint8Array(a.length + b.length);
  result.set(a);
  result.set(b, a.length);
  return result;
}
