/** Saves the traces of a command as JSON and HTML. */

import { join } from "node:path";

import type { Trace } from "../../traces/format/documents.ts";
import {
  serializeQuorateDocument,
  formatTraceFileName,
  writeFileAtomic,
} from "../../traces/format/write.ts";
import { UsageError } from "../usage-error.ts";

/**
 * Saves traces in one directory. A failed write does not throw, so that the command can print its
 * results before it reports the error.
 */
export class TraceFileSaver {
  /** The output directory, or null if nothing is saved. */
  readonly directory: string | null;
  #error: string | null = null;

  /**
   * @param out - The value of `--out`: false for `--no-out`, undefined for the default directory.
   */
  constructor(out: string | false | undefined) {
    this.directory = out === false ? null : (out ?? "traces-out");
  }

  /** Saves a trace as JSON. Returns the file name, or null if it was not saved. */
  saveJson(trace: Trace): string | null {
    return this.#save(formatTraceFileName(trace), serializeQuorateDocument(trace));
  }

  /** Saves a trace as an HTML report. Returns the file name, or null if it was not saved. */
  async saveHtml(trace: Trace): Promise<string | null> {
    if (this.directory === null || this.#error !== null) return null;
    const { renderTracePage } = await import("../../traces/render/html/page.tsx");
    const name = formatTraceFileName(trace);
    const html = await renderTracePage(trace, { jsonPath: join(this.directory, name) });
    return this.#save(name.replace(/\.trace\.json$/, ".html"), html);
  }

  /** Throws a `UsageError` for the first failed write, if there was one. */
  throwIfFailed(): void {
    if (this.#error !== null) throw new UsageError(this.#error);
  }

  #save(name: string, text: string): string | null {
    if (this.directory === null) return null;
    const written = writeFileAtomic(this.directory, name, text);
    if (written.ok) return name;
    this.#error ??= written.error;
    return null;
  }
}
