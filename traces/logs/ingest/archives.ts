/** Streams the lines of files and of nested archives, without writing to disk. */

import { Gunzip, Unzip, UnzipInflate } from "fflate";

import { formatCountWithNoun } from "../../util/format.ts";

/** Receives each extracted file and each extraction error. */
interface ArchiveVisitor {
  readonly open: (name: string) => ByteSink;
  readonly onError: (name: string, reason: string) => void;
}

/** The number of bytes read and decompressed so far. Their ratio is used to detect a zip bomb. */
interface ByteCounts {
  compressed: number;
  decompressed: number;
}

/** The compression ratio is limited only after this many bytes have been decompressed. */
const uncheckedBytes = 64 << 20;
const maxCompressionRatio = 250;
const maxNestingDepth = 6;

/**
 * Creates a sink that extracts a gzip, zip or tar archive and passes each file in it to `visitor`.
 * Archives may be nested. Any other input is passed to `visitor` unchanged.
 */
export function createArchiveExtractor(name: string, visitor: ArchiveVisitor): ByteSink {
  const counts: ByteCounts = { compressed: 0, decompressed: 0 };
  const inner = createFormatDetector(name, visitor, counts, 0);
  return {
    write: (chunk) => {
      counts.compressed += chunk.length;
      return inner.write(chunk);
    },
    end: inner.end,
  };
}

/** The number of bytes needed to detect a format, including tar's magic number at offset 257. */
const headLength = 512;

function createFormatDetector(
  name: string,
  visitor: ArchiveVisitor,
  counts: ByteCounts,
  depth: number,
): ByteSink {
  let head = new Uint8Array(0);
  let inner: ByteSink | null = null;
  const detectFormat = (): boolean => {
    inner = withErrorReport(name, visitor, createSinkForFormat(head, name, visitor, counts, depth));
    return inner.write(head);
  };
  return {
    write: (chunk) => {
      if (inner !== null) return inner.write(chunk);
      head = concatBytes(head, chunk);
      // A newline indicates text, so the first line of a live log is passed on without waiting.
      return (head.length < headLength && !head.includes(newline)) || detectFormat();
    },
    end: () => {
      if (inner === null && head.length > 0) detectFormat();
      (inner ?? visitor.open(name)).end();
    },
  };
}

/** Wraps a sink so that its first error is reported and later input is ignored. */
function withErrorReport(name: string, { onError }: ArchiveVisitor, inner: ByteSink): ByteSink {
  let hasFailed = false;
  const attempt = (action: () => boolean | void): boolean => {
    if (hasFailed) return false;
    try {
      return action() !== false;
    } catch (error) {
      hasFailed = true;
      onError(name, error instanceof Error ? error.message : String(error));
      return false;
    }
  };
  return {
    write: (chunk) => attempt(() => inner.write(chunk)),
    end: () => void attempt(inner.end),
  };
}

function createSinkForFormat(
  head: Uint8Array,
  name: string,
  visitor: ArchiveVisitor,
  counts: ByteCounts,
  depth: number,
): ByteSink {
  const startsWith = (...magic: readonly number[]): boolean =>
    magic.every((byte, offset) => head[offset] === byte);
  const isTar = String.fromCharCode(...head.subarray(257, 262)) === "ustar";
  if (depth >= maxNestingDepth && (startsWith(0x1f, 0x8b) || startsWith(0x50, 0x4b, 3, 4) || isTar))
    throw new Error(`archives are nested more than ${maxNestingDepth} levels deep`);
  const open = (file: string): ByteSink => createFormatDetector(file, visitor, counts, depth + 1);
  if (startsWith(0x1f, 0x8b)) return createGunzipSink(open(name), counts);
  if (startsWith(0x50, 0x4b, 3, 4))
    return createUnzipSink((file) => open(`${name}/${file}`), counts);
  if (isTar) return createUntarSink((file) => open(`${name}/${file}`));
  return visitor.open(name);
}

/** Input is decompressed in small chunks, because a chunk can expand by a factor of 1,000. */
const maxChunkBytes = 1 << 16;

function forEachSubchunk(chunk: Uint8Array, push: (part: Uint8Array) => void): void {
  for (let offset = 0; offset < chunk.length; offset += maxChunkBytes)
    push(chunk.subarray(offset, offset + maxChunkBytes));
}

function countDecompressedBytes(counts: ByteCounts, length: number): void {
  counts.decompressed += length;
  if (
    counts.decompressed > uncheckedBytes &&
    counts.decompressed > maxCompressionRatio * counts.compressed
  )
    throw new Error(`the compression ratio exceeds the limit of ${maxCompressionRatio}:1`);
}

/** Decompresses gzip and verifies the length in its trailer, because fflate can miss truncation. */
function createGunzipSink(inner: ByteSink, counts: ByteCounts): ByteSink {
  let isWanted = true;
  let length = 0;
  let tail = new Uint8Array(0);
  const gunzip = new Gunzip((chunk) => {
    countDecompressedBytes(counts, chunk.length);
    length += chunk.length;
    isWanted = inner.write(chunk) && isWanted;
  });
  gunzip.onmember = () => (length = 0);
  return {
    write: (chunk) => {
      tail = concatBytes(tail, chunk.subarray(-4)).slice(-4);
      forEachSubchunk(chunk, (part) => gunzip.push(part));
      return isWanted;
    },
    end: () => {
      try {
        gunzip.push(new Uint8Array(0), true);
      } finally {
        inner.end();
      }
      const expectedLength = tail.reduceRight((sum, byte) => sum * 256 + byte, 0);
      if (isWanted && expectedLength !== length % 2 ** 32)
        throw new Error("the gzip stream is truncated");
    },
  };
}

function createUnzipSink(open: (name: string) => ByteSink, counts: ByteCounts): ByteSink {
  const unzip = new Unzip((file) => {
    if (file.name.endsWith("/")) return;
    const inner = open(file.name);
    file.ondata = (error, chunk, isLast) => {
      if (error !== null) throw error;
      countDecompressedBytes(counts, chunk.length);
      inner.write(chunk);
      if (isLast) inner.end();
    };
    file.start();
  });
  unzip.register(UnzipInflate);
  return {
    write: (chunk) => {
      forEachSubchunk(chunk, (part) => unzip.push(part));
      return true;
    },
    end: () => unzip.push(new Uint8Array(0), true),
  };
}

const tarBlockBytes = 512;
const headerDecoder = new TextDecoder();

/** Extracts a tar stream (POSIX ustar or GNU) of 512-byte blocks. */
function createUntarSink(open: (name: string) => ByteSink): ByteSink {
  let buffered = new Uint8Array(0);
  let file: ByteSink | null = null;
  let remainingBytes = 0;
  let padding = 0;
  let longName: string | null = null;
  const readHeader = (head: Uint8Array): void => {
    const field = (from: number, length: number): string =>
      headerDecoder.decode(head.subarray(from, from + length)).replace(/\0.*$/s, "");
    remainingBytes = Number.parseInt(field(124, 12).trim() || "0", 8) || 0;
    padding = (tarBlockBytes - (remainingBytes % tarBlockBytes)) % tarBlockBytes;
    const type = field(156, 1);
    const directory = field(257, 5) === "ustar" && field(263, 2) === "00" ? field(345, 155) : "";
    const name = longName ?? (directory === "" ? field(0, 100) : `${directory}/${field(0, 100)}`);
    longName = null;
    if (type === "L" || type === "x") file = createLongNameSink(type, (long) => (longName = long));
    else file = remainingBytes > 0 && (type === "" || type === "0") ? open(name) : null;
  };
  return {
    write: (chunk) => {
      buffered = concatBytes(buffered, chunk);
      let offset = 0;
      while (offset < buffered.length) {
        if (remainingBytes > 0) {
          const part = buffered.subarray(offset, offset + remainingBytes);
          file?.write(part);
          remainingBytes -= part.length;
          offset += part.length;
          if (remainingBytes > 0) break;
        }
        file?.end();
        file = null;
        if (buffered.length - offset < padding + tarBlockBytes) break;
        offset += padding;
        padding = 0;
        readHeader(buffered.subarray(offset, offset + tarBlockBytes));
        offset += tarBlockBytes;
      }
      buffered = buffered.slice(offset);
      return true;
    },
    end: () => {
      if (remainingBytes === 0) return;
      file?.end();
      throw new Error("the tar archive is truncated");
    },
  };
}

/** Reads a long file name, which GNU tar and pax store in a preceding entry. */
function createLongNameSink(type: string, onName: (name: string) => void): ByteSink {
  let text = "";
  return {
    write: (chunk) => {
      if (text.length < 1 << 16) text += headerDecoder.decode(chunk);
      return true;
    },
    end: () => {
      const name = type === "L" ? text.replace(/\0.*$/s, "") : / path=([^\n]*)\n/.exec(text)?.[1];
      if (name !== undefined) onName(name);
    },
  };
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
export function createLineSplitter({ writeLine, end }: LineSink): ByteSink {
  const decoder = new TextDecoder();
  let buffered = new Uint8Array(0);
  let number = 0;
  let longLines = 0;
  let utf16Decoder: TextDecoder | null = null;
  let isText = true;
  let compressionWarning: string | null = null;
  const emitLine = (bytes: Uint8Array): void => {
    number += 1;
    if (bytes.length > maxLineBytes) longLines += 1;
    writeLine(stripTerminalCodes(decoder.decode(bytes.subarray(0, maxLineBytes))), number);
  };
  const detectEncoding = (chunk: Uint8Array): void => {
    compressionWarning = describeUnsupportedCompression(chunk);
    const byteOrderMark = ((chunk[0] ?? 0) << 8) | (chunk[1] ?? 0);
    if (byteOrderMark === 0xfffe || byteOrderMark === 0xfeff) {
      utf16Decoder = new TextDecoder(byteOrderMark === 0xfffe ? "utf-16le" : "utf-16be");
    } else isText = compressionWarning === null && looksLikeText(chunk);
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
      const warnings = isText ? [] : [compressionWarning ?? "not a text file"];
      if (longLines > 0)
        warnings.push(
          `truncated ${formatCountWithNoun(longLines, "line")} longer than ${maxLineBytes >> 20} MiB`,
        );
      end(warnings);
    },
  };
}

/** Returns a warning if the data is compressed in an unsupported format, and null otherwise. */
function describeUnsupportedCompression(chunk: Uint8Array): string | null {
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
