/** Splits a plain or gzip-compressed file into lines. */

import { once } from "node:events";
import { Readable, pipeline } from "node:stream";
import { createGunzip } from "node:zlib";

import { formatCountWithNoun } from "#traces/util/format.ts";

/** The content of a file, in chunks of any size. */
export type FileChunks = Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>;

/**
 * The maximum length of a line. Longer lines are truncated. The limit is high because a JSON export
 * may be a single line.
 */
const maxLineBytes = 4 << 20;
const newline = 10;

/**
 * Passes each line of a file to `onLine`, even an unfinished one if reading fails.
 * Lines are decoded separately, so a retained line does not pin its chunk in memory.
 *
 * @param warnings - Receives the problems with the file's encoding.
 * @throws Error if the file cannot be read or is not text, or its gzip stream is damaged or expands too much.
 */
export async function readLines(
  chunks: FileChunks,
  onLine: (line: string) => void,
  warnings: string[],
): Promise<void> {
  const decoder = new TextDecoder();
  let buffered = Buffer.alloc(0);
  let longLines = 0;
  const endLine = (rest: Buffer): void => {
    const bytes = buffered.length === 0 ? rest : Buffer.concat([buffered, rest]);
    if (buffered.length > 0) buffered = Buffer.alloc(0);
    if (bytes.length > maxLineBytes) longLines += 1;
    onLine(stripTerminalCodes(decoder.decode(bytes.subarray(0, maxLineBytes))));
  };
  try {
    for await (const bytes of convertToUtf8(decompress(chunks))) {
      let from = 0;
      for (let end; (end = bytes.indexOf(newline, from)) !== -1; from = end + 1)
        endLine(bytes.subarray(from, end));
      // Buffering stops just past the limit, so that an overlong line can still be detected.
      if (buffered.length <= maxLineBytes)
        buffered = Buffer.concat([buffered, bytes.subarray(from)]);
    }
  } finally {
    if (buffered.length > 0) endLine(Buffer.alloc(0));
    const lines = formatCountWithNoun(longLines, "line");
    if (longLines > 0) warnings.push(`truncated ${lines} longer than ${maxLineBytes >> 20} MiB`);
  }
}

/** Yields text as UTF-8. For any other content, it throws. */
async function* convertToUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let convert: ((chunk: Buffer) => Buffer) | null = null;
  for await (const { buffer, byteOffset, length } of chunks) {
    const chunk = Buffer.from(buffer, byteOffset, length);
    convert ??= selectConversion(chunk);
    yield convert(chunk);
  }
}

/** Recognizes UTF-16 by its byte order mark, and takes any other text for UTF-8. */
function selectConversion(firstChunk: Buffer): (chunk: Buffer) => Buffer {
  const encoding = { fffe: "utf-16le", feff: "utf-16be" }[firstChunk.toString("hex", 0, 2)];
  if (encoding === undefined) {
    assertPlainText(firstChunk);
    return (chunk) => chunk;
  }
  const decoder = new TextDecoder(encoding);
  return (chunk) => Buffer.from(decoder.decode(chunk, { stream: true }));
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

/** Reports a file that is of another kind, such as a picture, as opposed to a log in a wrong format. */
export class NotALogError extends Error {}

/** Throws if the first chunk of a file is an archive, compressed, or binary. */
function assertPlainText(chunk: Buffer): void {
  const magic = chunk.toString("hex", 0, 4);
  if (magic === "504b0304" || chunk.toString("latin1", 257, 262) === "ustar")
    throw new Error("archives are not supported; extract the files and pass the directory");
  for (const [program, prefix] of Object.entries({
    zstd: "28b52ffd",
    xz: "fd377a58",
    bzip2: "425a68",
    lz4: "04224d18",
  }))
    if (magic.startsWith(prefix))
      throw new Error(
        `${program} compression is not supported; decompress the file with ${program} -d`,
      );
  // A third may be control characters, because a power loss can leave NUL bytes in a log.
  const head = chunk.subarray(0, 4096);
  const controls = head.filter(isUnusualControl);
  // Compressed data is random, so about 40% of its bytes are invalid in UTF-8.
  const invalid = head.toString().split("\uFFFD").length - 1;
  if (3 * (controls.length + invalid) > head.length) throw new NotALogError("not a text file");
}

const [tab, carriageReturn, escape] = [9, 13, 27];

/** Logs contain the white space from a tab to a carriage return, and the escapes of colors. */
const isUnusualControl = (byte: number): boolean =>
  byte < tab || (byte > carriageReturn && byte < escape);

/** Strips a trailing carriage return and ANSI escape sequences. */
function stripTerminalCodes(text: string): string {
  const trimmed = text.endsWith("\r") ? text.slice(0, -1) : text;
  // eslint-disable-next-line no-control-regex
  return trimmed.includes("\u001B") ? trimmed.replaceAll(/\u001B\[[0-9;]*[A-Za-z]/g, "") : trimmed;
}
