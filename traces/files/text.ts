/** Reads a log or a history as text, in pieces, so that it can be of any length. It may be compressed. */

import { once } from "node:events";
import { Readable, pipeline } from "node:stream";
import { constants, createGunzip, createZstdDecompress } from "node:zlib";

import { createDecoder } from "#traces/util/decode.ts";
import { inputLimits } from "#traces/util/input-limits.ts";

/** The content of a file, in chunks of any size. */
export type FileChunks = Iterable<Uint8Array | string> | AsyncIterable<Uint8Array | string>;

/** Reports a file that is known to be of another kind, such as a trace. It cannot hide a log. */
export class NotALogError extends Error {}

/** Reports content that decodes to no text. That may be a picture, but also a log in another encoding. */
export class NotTextError extends Error {}

/**
 * @throws NotTextError where the text ends and something else begins, after yielding all that precedes it.
 * @throws Error if the file cannot be read, or its compressed stream is damaged or expands too much.
 */
export async function* readText(chunks: FileChunks): AsyncGenerator<string> {
  let decoder: ReturnType<typeof createDecoder> | null = null;
  for await (const chunk of decompress(chunks)) {
    if (decoder === null) rejectOtherFormats(chunk);
    decoder ??= createDecoder(chunk);
    let text = decoder.decode(chunk, { stream: true });
    // A power loss or a rotation can leave a hole of NUL bytes in a log that is otherwise text.
    if (text.includes("\0")) text = text.replaceAll(/\0{2,}/g, "\0");

    const end = findGarbledPart(text, decoder.encoding);
    yield end === -1 ? text : text.slice(0, end);
    if (end !== -1)
      throw new NotTextError(
        `not text in ${decoder.encoding.toUpperCase()}, but binary data or another encoding (PowerShell may write UTF-16 where other programs write UTF-8)`,
      );
  }
  if (decoder !== null) yield decoder.decode();
}

/** Returns the offset at which the text ends and something else begins, or -1. */
function findGarbledPart(text: string, encoding: string): number {
  if (encoding !== "utf-8") return text.search(garbledUtf16);
  // Binary data and other encodings have one of these, and `includes` is much faster than the pattern.
  return text.includes("\0") || text.includes("\ufffd") ? text.search(garbledUtf8) : -1;
}

/** An invalid byte, or a control character other than white space and the escape of colors. */
const unprintable = String.raw`\0-\x08\x0e-\x1a\ufffd`;

/** Anything shorter cannot hide a line. So a stray byte, such as a name in Latin-1, does no harm. */
const minGarbledLength = 32;

const garbledUtf8 = new RegExp(`(?:[${unprintable}][^${unprintable}]{0,3}){${minGarbledLength}}`);

/** Almost any pair of bytes is valid UTF-16, so other content shows only in a lack of ASCII. */
const garbledUtf16 = new RegExp(String.raw`[^\t-~]{${minGarbledLength}}`);

const decompressors = [
  { name: "gzip", magic: /^1f8b/, create: createGunzip },
  {
    name: "zstd",
    // pzstd begins a file with a skippable frame, which has a magic number of its own (RFC 8878).
    magic: /^(?:28b52ffd|5.2a4d18)/,
    // `zstd --long` uses a window of up to 2 GiB. By default, the decoder refuses more than 128 MiB.
    create: () => createZstdDecompress({ params: { [constants.ZSTD_d_windowLogMax]: 31 } }),
  },
];

async function* decompress(chunks: FileChunks): AsyncGenerator<Buffer> {
  const input = Readable.from(chunks, { objectMode: false });
  await once(input, "readable");
  const head = input.read() as Buffer | null;
  if (head === null) return;
  input.unshift(head);
  const format = decompressors.find(({ magic }) => magic.test(head.toString("hex", 0, 4)));
  if (format === undefined) {
    yield* input as AsyncIterable<Buffer>;
    return;
  }

  // The loop below reports errors, because `pipeline` destroys `output` with them.
  const output = pipeline(input, format.create(), () => undefined);
  let [inputBytes, outputBytes] = [0, 0];
  input.on("data", (chunk: Buffer) => (inputBytes += chunk.length));
  const { compressionRatio, uncheckedGzipBytes } = inputLimits;
  try {
    for await (const chunk of output as AsyncIterable<Buffer>) {
      outputBytes += chunk.length;
      if (outputBytes > Math.max(uncheckedGzipBytes, compressionRatio * output.bytesWritten))
        throw new Error(`the compression ratio exceeds the limit of ${compressionRatio}:1`);
      yield chunk;
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!code?.startsWith("Z")) throw error;
    if (code === "ZSTD_error_memory_allocation" || code.endsWith("windowTooLarge"))
      throw new Error(
        "the zstd data needs too much memory; decompress the file with zstd -d --long=31",
        { cause: error },
      );
    throw new Error(`the ${format.name} data is damaged: ${message}`, { cause: error });
  }
  if (output.bytesWritten < inputBytes)
    throw new Error(`other content follows the ${format.name} data`);
}

const magicNumbers = { zip: "504b0304", appleDouble: "00051607" };
const magicNumbersByCompressor = {
  xz: "fd377a58",
  bzip2: "425a68",
  lz4: "04224d18",
};

/** Throws if the first chunk of a file shows an archive, or a compression that Node.js cannot undo. */
function rejectOtherFormats(chunk: Buffer): void {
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
}
