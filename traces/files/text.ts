/** Reads a log or a history as text, in pieces, so that it can be of any length. It may be compressed with gzip. */

import { once } from "node:events";
import { Readable, pipeline } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";

import { createDecoder } from "#traces/util/decode.ts";
import { inputLimits } from "#traces/util/input-limits.ts";

/** The content of a file, in chunks of any size. */
export type FileChunks = Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>;

/** Reports a file that is known to be of another kind, such as a trace. It cannot hide a log. */
export class NotALogError extends Error {}

/** Reports binary content. That may be a picture, but also a log in the journal's own format. */
export class NotTextError extends Error {}

/** @throws Error if the file cannot be read or is not text, or its gzip stream is damaged or expands too much. */
export async function* readText(chunks: FileChunks): AsyncGenerator<string> {
  let decoder: ReturnType<typeof createDecoder> | null = null;
  for await (const chunk of decompress(chunks)) {
    const isFirst = decoder === null;
    decoder ??= createDecoder(chunk);
    const text = decoder.decode(chunk, { stream: true });
    if (isFirst) rejectOtherContent(chunk, text);
    yield text;
  }
  if (decoder !== null) yield decoder.decode();
}

/** Yields the content of a file, which is decompressed if it starts with gzip's magic number. */
async function* decompress(chunks: FileChunks): AsyncGenerator<Buffer> {
  const input = Readable.from(chunks, { objectMode: false });
  await once(input, "readable");
  const head = input.read() as Buffer | null;
  if (head === null) return;
  input.unshift(head);
  const isZstd = head.toString("hex", 0, 4) === "28b52ffd";
  if (!isZstd && (head[0] !== 0x1f || head[1] !== 0x8b)) {
    yield* input as AsyncIterable<Buffer>;
    return;
  }

  // The loop below reports errors, because `pipeline` destroys `gunzip` with them.
  const gunzip = pipeline(input, isZstd ? createZstdDecompress() : createGunzip(), () => undefined);
  const { compressionRatio, uncheckedGzipBytes } = inputLimits;
  let decompressedBytes = 0;
  for await (const chunk of gunzip as AsyncIterable<Buffer>) {
    decompressedBytes += chunk.length;
    if (decompressedBytes > Math.max(uncheckedGzipBytes, compressionRatio * gunzip.bytesWritten))
      throw new Error(`the compression ratio exceeds the limit of ${compressionRatio}:1`);
    yield chunk;
  }
}

const magicNumbers = { zip: "504b0304", appleDouble: "00051607" };
const magicNumbersByCompressor = {
  xz: "fd377a58",
  bzip2: "425a68",
  lz4: "04224d18",
};

/** Throws if the first chunk of a file, whose decoding is `text`, shows an archive or other binary content. */
function rejectOtherContent(chunk: Buffer, text: string): void {
  const magic = chunk.toString("hex", 0, 4);
  // macOS adds `._etcd.log` beside `etcd.log` in archives, and on other systems' disks.
  if (magic === magicNumbers.appleDouble) throw new NotALogError("it holds macOS's attributes");
  if (magic === magicNumbers.zip || chunk.toString("latin1", 257, 262) === "ustar")
    throw new Error("archives are not supported; extract the files and pass the directory");
  for (const [program, prefix] of Object.entries(magicNumbersByCompressor))
    if (magic.startsWith(prefix))
      throw new Error(
        `${program} compression is not supported; decompress the file with ${program} -d`,
      );

  // Up to a third may be unprintable, because a power loss can leave NUL bytes in a log.
  const head = text.slice(0, 4096);
  if (3 * (head.match(unprintable)?.length ?? 0) > head.length)
    throw new NotTextError("not a text file in UTF-8, or in UTF-16 with a byte order mark");
}

/** Matches an invalid byte, or a control character other than white space and the escape of colors. */
// eslint-disable-next-line no-control-regex
const unprintable = /[\u0000-\u0008\u000e-\u001a\ufffd]/g;
