/**
 * Maps a position in a module's bundled code back to the user's source, so that errors and coverage
 * reports can say "mine.mjs:7" instead of naming a line of the bundle.
 */

import { SourceMap, type SourceMapPayload } from "node:module";

import type { Node } from "acorn";

import { userScriptName } from "./stack-frames.ts";

/** A line of the user's own source. */
export interface SourceLine {
  /** The path of the module or of a file that it imports, relative to the module's directory. */
  readonly source: string;
  /** The line number, counted from 1. */
  readonly line: number;
}

/** A script that `compileModule` has returned, split into its code and its inline source map. */
export class MappedScript {
  readonly code: string;
  readonly #payload: SourceMapPayload;
  #map: SourceMap | undefined;

  constructor(script: string) {
    const [code = "", base64 = ""] = script.split(/^\/\/# sourceMappingURL=.*base64,(?=.*\n$)/m);
    this.code = code;
    this.#payload = JSON.parse(Buffer.from(base64, "base64").toString()) as SourceMapPayload;
  }

  /** Lists the bundled files, each with its text. */
  listSources(): { source: string; text: string }[] {
    const { sources, sourcesContent } = this.#payload;
    return sources.map((source, i) => ({ source: source ?? "", text: sourcesContent[i] ?? "" }));
  }

  /** Returns the line on which a node begins, or null if it comes from esbuild or an npm package. */
  locateNode({ loc }: Node): SourceLine | null {
    return loc ? this.#locate(loc.start.line - 1, loc.start.column) : null;
  }

  /** Returns " at FILE:LINE" for the innermost frame of an error in the user's source, or else "". */
  describeErrorPlace(error: unknown): string {
    const stack = error instanceof Error ? String(error.stack) : "";
    for (const [, line, column] of stack.matchAll(
      new RegExp(`${userScriptName}:(\\d+):(\\d+)`, "g"),
    )) {
      const place = this.#locate(Number(line) - 1, Number(column) - 1);
      if (place !== null) return ` at ${place.source}:${place.line}`;
    }
    return "";
  }

  /**
   * Maps a position in the bundle, whose line and column count from 0. Returns null outside the
   * user's source.
   */
  #locate(line: number, column: number): SourceLine | null {
    this.#map ??= new SourceMap(this.#payload);
    const entry = this.#map.findEntry(line, column);
    if (!("originalSource" in entry) || entry.originalSource.includes("node_modules/")) return null;
    return { source: entry.originalSource, line: entry.originalLine + 1 };
  }
}
