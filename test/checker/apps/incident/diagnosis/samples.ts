/** Reads the archives of logs in samples/. */

import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

export const readSamples = <Content>(name: string): Content =>
  JSON.parse(
    String(brotliDecompressSync(readFileSync(new URL(`samples/${name}.json.br`, import.meta.url)))),
  ) as Content;
