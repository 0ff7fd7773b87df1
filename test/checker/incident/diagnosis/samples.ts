/** Reads the archives of logs in samples/. */

import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";

export const readSamples = <Content>(name: string): Content =>
  JSON.parse(
    String(brotliDecompressSync(readFileSync(new URL(`samples/${name}.json.br`, import.meta.url)))),
  ) as Content;

export interface Recording {
  readonly name: string;
  readonly logs: readonly RecordedLogFile[];
}

type Archive = Record<string, Record<string, string> | RecordedLogFile[]>;

/** Reads an archive that maps the name of each recording to its files. */
export const readArchive = (archive: string): Recording[] =>
  Object.entries(readSamples<Archive>(archive)).map(([name, files]) => ({
    name,
    logs: Array.isArray(files)
      ? files
      : Object.entries(files).map(([name, text]) => ({ name, text })),
  }));
