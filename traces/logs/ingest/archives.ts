/** Streams the lines of files and of nested archives, without writing to disk. */

import { Gunzip, Unzip, UnzipInflate } from "fflate";

/** Receives each extracted file and each extraction error. */
export interface ArchiveVisitor {
  readonly open: (name: string) => ByteSink;
  readonly broken: (name: string, why: string) => void;
}

/** Compressed and decompressed byte counts, used to detect a zip bomb. */
interface Budget {
  packed: number;
  unpacked: number;
}

const unpackedFree = 64 << 20;
const ratioMax = 250;
const nestingMax = 6;

/** Creates a sink that detects a file's format and extracts it. A tar's magic is at byte 257. */
export function createArchiveExtractor(name: string, found: ArchiveVisitor): ByteSink {
  const budget: Budget = { packed: 0, unpacked: 0 };
  const inner = createFormatDetector(name, found, budget, 0);
  return {
    write: (piece) => {
      budget.packed += piece.length;
      return inner.write(piece);
    },
    end: inner.end,
  };
}

const headLength = 512;

function createFormatDetector(
  name: string,
  found: ArchiveVisitor,
  budget: Budget,
  depth: number,
): ByteSink {
  let head = new Uint8Array(0);
  let inner: ByteSink | null = null;
  const begin = (): boolean => {
    inner = withErrorReport(name, found, readerOf(head, name, found, budget, depth));
    return inner.write(head);
  };
  return {
    write: (piece) => {
      if (inner !== null) return inner.write(piece);
      head = concatBytes(head, piece);
      // Do not delay the first line of a live log. An archive header contains no newline.
      return (head.length < headLength && !head.includes(newline)) || begin();
    },
    end: () => {
      if (inner === null && head.length > 0) begin();
      (inner ?? found.open(name)).end();
    },
  };
}

/** Reports a sink's first error and keeps the data before it. */
function withErrorReport(name: string, { broken }: ArchiveVisitor, inner: ByteSink): ByteSink {
  let isBroken = false;
  const attempt = (act: () => boolean | void): boolean => {
    if (isBroken) return false;
    try {
      return act() !== false;
    } catch (error) {
      isBroken = true;
      broken(name, error instanceof Error ? error.message : String(error));
      return false;
    }
  };
  return {
    write: (piece) => attempt(() => inner.write(piece)),
    end: () => void attempt(inner.end),
  };
}

function readerOf(
  head: Uint8Array,
  name: string,
  found: ArchiveVisitor,
  budget: Budget,
  depth: number,
): ByteSink {
  const starts = (...magic: readonly number[]): boolean =>
    magic.every((byte, at) => head[at] === byte);
  const isTar = String.fromCharCode(...head.subarray(257, 262)) === "ustar";
  if (depth >= nestingMax && (starts(0x1f, 0x8b) || starts(0x50, 0x4b, 3, 4) || isTar))
    throw new Error(`more than ${nestingMax} archives one inside another`);
  const open = (file: string): ByteSink => createFormatDetector(file, found, budget, depth + 1);
  if (starts(0x1f, 0x8b)) return createGunzipSink(open(name), budget);
  if (starts(0x50, 0x4b, 3, 4)) return createUnzipSink((file) => open(`${name}/${file}`), budget);
  if (isTar) return createUntarSink((file) => open(`${name}/${file}`));
  return found.open(name);
}

/** Chunks are small because decompression can expand them a thousandfold. */
const pieceMax = 1 << 16;

function inPieces(piece: Uint8Array, push: (part: Uint8Array) => void): void {
  for (let at = 0; at < piece.length; at += pieceMax) push(piece.subarray(at, at + pieceMax));
}

function spend(budget: Budget, length: number): void {
  budget.unpacked += length;
  if (budget.unpacked > unpackedFree && budget.unpacked > ratioMax * budget.packed)
    throw new Error(`it unpacks to over ${ratioMax} times its size, as no log does`);
}

/** Decompresses gzip. It checks the length in the trailer, because fflate may miss a truncation. */
function createGunzipSink(inner: ByteSink, budget: Budget): ByteSink {
  let isWanted = true;
  let length = 0;
  let tail = new Uint8Array(0);
  const gunzip = new Gunzip((piece) => {
    spend(budget, piece.length);
    length += piece.length;
    isWanted = inner.write(piece) && isWanted;
  });
  gunzip.onmember = () => (length = 0);
  return {
    write: (piece) => {
      tail = concatBytes(tail, piece.subarray(-4)).slice(-4);
      inPieces(piece, (part) => gunzip.push(part));
      return isWanted;
    },
    end: () => {
      try {
        gunzip.push(new Uint8Array(0), true);
      } finally {
        inner.end();
      }
      const told = tail.reduceRight((sum, byte) => sum * 256 + byte, 0);
      if (isWanted && told !== length % 2 ** 32) throw new Error("the compressed data are cut off");
    },
  };
}

function createUnzipSink(open: (name: string) => ByteSink, budget: Budget): ByteSink {
  const unzip = new Unzip((file) => {
    if (file.name.endsWith("/")) return;
    const inner = open(file.name);
    file.ondata = (error, piece, isLast) => {
      if (error !== null) throw error;
      spend(budget, piece.length);
      inner.write(piece);
      if (isLast) inner.end();
    };
    file.start();
  });
  unzip.register(UnzipInflate);
  return {
    write: (piece) => {
      inPieces(piece, (part) => unzip.push(part));
      return true;
    },
    end: () => unzip.push(new Uint8Array(0), true),
  };
}

const block = 512;
const ascii = new TextDecoder();

/** Extracts a tar stream (POSIX ustar or GNU) of 512-byte blocks. */
function createUntarSink(open: (name: string) => ByteSink): ByteSink {
  let rest = new Uint8Array(0);
  let file: ByteSink | null = null;
  let left = 0;
  let padding = 0;
  let longName: string | null = null;
  const begin = (head: Uint8Array): void => {
    const field = (from: number, length: number): string =>
      ascii.decode(head.subarray(from, from + length)).replace(/\0.*$/s, "");
    left = Number.parseInt(field(124, 12).trim() || "0", 8) || 0;
    padding = (block - (left % block)) % block;
    const type = field(156, 1);
    const folder = field(257, 5) === "ustar" && field(263, 2) === "00" ? field(345, 155) : "";
    const name = longName ?? (folder === "" ? field(0, 100) : `${folder}/${field(0, 100)}`);
    longName = null;
    if (type === "L" || type === "x") file = createLongNameSink(type, (long) => (longName = long));
    else file = left > 0 && (type === "" || type === "0") ? open(name) : null;
  };
  return {
    write: (piece) => {
      rest = concatBytes(rest, piece);
      let at = 0;
      while (at < rest.length) {
        if (left > 0) {
          const part = rest.subarray(at, at + left);
          file?.write(part);
          left -= part.length;
          at += part.length;
          if (left > 0) break;
        }
        file?.end();
        file = null;
        if (rest.length - at < padding + block) break;
        at += padding;
        padding = 0;
        begin(rest.subarray(at, at + block));
        at += block;
      }
      rest = rest.slice(at);
      return true;
    },
    end: () => {
      if (left === 0) return;
      file?.end();
      throw new Error("the archive ends within a file");
    },
  };
}

/** Reads a long file name, which GNU tar and pax store in a preceding entry. */
function createLongNameSink(type: string, tell: (name: string) => void): ByteSink {
  let text = "";
  return {
    write: (piece) => {
      if (text.length < 1 << 16) text += ascii.decode(piece);
      return true;
    },
    end: () => {
      const name = type === "L" ? text.replace(/\0.*$/s, "") : / path=([^\n]*)\n/.exec(text)?.[1];
      if (name !== undefined) tell(name);
    },
  };
}

/* Splitting UTF-8 or UTF-16 bytes into lines. */

/** Consumes a file in chunks. */
export interface ByteSink {
  /** Returns false if the rest of the file can be skipped. */
  readonly write: (piece: Uint8Array) => boolean;
  readonly end: () => void;
}

export interface LineSink {
  readonly take: (line: string, number: number) => void;
  /** Ends the file, with any warnings about its encoding. */
  readonly end: (odd: readonly string[]) => void;
}

/** An exported log may be a single line; longer lines are cut here. */
const longestLine = 4 << 20;
const newline = 10;

/**
 * Creates a sink that splits text into lines and skips binary files. Lines are decoded separately,
 * so a retained line does not pin its chunk in memory.
 */
export function createLineSplitter({ take, end }: LineSink): ByteSink {
  const decoder = new TextDecoder();
  let rest = new Uint8Array(0);
  let number = 0;
  let longLines = 0;
  let wide: TextDecoder | null = null;
  let isText = true;
  let foreign: string | null = null;
  const give = (bytes: Uint8Array): void => {
    number += 1;
    if (bytes.length > longestLine) longLines += 1;
    take(plain(decoder.decode(bytes.subarray(0, longestLine))), number);
  };
  const begin = (piece: Uint8Array): void => {
    foreign = packedWith(piece);
    const mark = ((piece[0] ?? 0) << 8) | (piece[1] ?? 0);
    if (mark === 0xfffe || mark === 0xfeff) {
      wide = new TextDecoder(mark === 0xfffe ? "utf-16le" : "utf-16be");
    } else isText = foreign === null && looksLikeText(piece);
  };
  const write = (piece: Uint8Array): boolean => {
    if (number === 0 && rest.length === 0 && wide === null) begin(piece);
    if (!isText) return false;
    const bytes =
      wide === null ? piece : new TextEncoder().encode(wide.decode(piece, { stream: true }));
    let from = 0;
    for (let at = bytes.indexOf(newline); at !== -1; at = bytes.indexOf(newline, from)) {
      const line = bytes.subarray(from, at);
      give(rest.length === 0 ? line : concatBytes(rest, line));
      if (rest.length > 0) rest = new Uint8Array(0);
      from = at + 1;
    }
    // One byte more is kept of a line that is too long, to recognize it.
    if (rest.length <= longestLine) rest = concatBytes(rest, bytes.subarray(from));
    return true;
  };
  return {
    write,
    end: () => {
      if (rest.length > 0) give(rest);
      end([
        ...(isText ? [] : [foreign ?? "it is no text"]),
        ...(longLines === 0
          ? []
          : [`${longLines} lines are longer than any of etcd, and were cut`]),
      ]);
    },
  };
}

/** Names an unsupported compression format, or returns null. */
function packedWith(piece: Uint8Array): string | null {
  const magic = [...piece.subarray(0, 4)]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join("");
  if (magic === "28b52ffd") return "it is compressed with zstd: unpack it first (zstd -d)";
  if (magic === "fd377a58") return "it is compressed with xz: unpack it first (xz -d)";
  return magic.startsWith("425a68")
    ? "it is compressed with bzip2: unpack it first (bzip2 -d)"
    : null;
}

/** A log may have zeros where its machine lost power; a database is full of them. */
function looksLikeText(piece: Uint8Array): boolean {
  const head = piece.subarray(0, 4096);
  const odd = head.reduce(
    (count, byte) => count + (byte < 9 || (byte > 13 && byte < 27) ? 1 : 0),
    0,
  );
  return odd * 3 <= head.length;
}

/** Strips carriage returns and terminal colours. */
function plain(text: string): string {
  const ended = text.endsWith("\r") ? text.slice(0, -1) : text;
  // eslint-disable-next-line no-control-regex
  return ended.includes("\u001B") ? ended.replaceAll(/\u001B\[[0-9;]*[A-Za-z]/g, "") : ended;
}

function concatBytes(one: Uint8Array, other: Uint8Array): Uint8Array<ArrayBuffer> {
  const both = new Uint8Array(one.length + other.length);
  both.set(one);
  both.set(other, one.length);
  return both;
}
