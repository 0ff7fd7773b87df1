/** The limits on the size and the nesting of every input. The guide states them in compatibility.md and logs.md. */

export const bytesPerMib = 2 ** 20;

export const inputLimits = {
  /** A trace, a scenario or a JSON variant. */
  documentBytes: 256 * bytesPerMib,
  /** One file of a module or of properties, or one that it imports. */
  sourceBytes: bytesPerMib,
  /** A Jepsen history, after decompression. */
  historyCharacters: 256 * bytesPerMib,
  /** One line of a log, or one entry of an export. */
  lineCharacters: 4 * bytesPerMib,
  /** The levels of JSON and EDN. This protects recursive code from a stack overflow. */
  depth: 200,
  /** How much gzip may expand a file, once it has yielded `uncheckedGzipBytes`. */
  compressionRatio: 250,
  uncheckedGzipBytes: 64 * bytesPerMib,
} as const;

export const formatMib = (bytes: number): string => `${bytes / bytesPerMib} MiB`;
