/** Saves the traces of a command as JSON and HTML. */

import { join } from "node:path";

import type { PropertyResult, Trace } from "../../../traces/format/documents.ts";
import {
  serializeQuorateDocument,
  claimFile,
  formatTraceFileName,
  hashForFileName,
  writeFileAtomic,
} from "../../../traces/format/write.ts";
import type { CheckResult } from "../../check/results.ts";
import { UsageError } from "../../usage-error.ts";

/**
 * Saves traces in one directory. A failure does not throw, so that the command can print its
 * results before it reports the error.
 */
export class TraceFileSaver {
  /** The output directory, or null if nothing is saved. */
  readonly directory: string | null;
  readonly #savesWorstCases: boolean;
  #error: Error | null = null;

  /**
   * @param out - The value of `--out`: false for `--no-out`, undefined for the default directory.
   */
  constructor(out: string | false | undefined) {
    this.directory = out === false ? null : (out ?? "traces-out");
    this.#savesWorstCases = out !== undefined;
  }

  /**
   * Saves each counterexample as JSON and HTML. If the user chose the directory, worst-case
   * executions are saved too, as JSON.
   *
   * @returns The result, with the names of the files.
   */
  async saveTraces(checked: CheckResult): Promise<CheckResult> {
    const { results, traces } = checked;
    const saved: PropertyResult[] = [];
    for (const result of results) {
      const trace = result.depth === undefined ? undefined : traces[result.property];
      const isViolated = result.verdict === "violated";
      if (trace === undefined || !(isViolated || this.#savesWorstCases)) {
        saved.push(result);
        continue;
      }
      const json = this.#saveJson(trace);
      const html = isViolated && json !== null ? await this.#saveHtml(trace, json) : null;
      saved.push({
        ...result,
        ...(json !== null && { trace: json }),
        ...(html !== null && { html }),
      });
    }
    return { ...checked, results: saved };
  }

  /**
   * Saves a trace without replacing another. If its usual name is taken by a different trace, a hash
   * of its content is added.
   *
   * @returns The file name, or null if it was not saved.
   */
  #saveJson(trace: Trace): string | null {
    if (this.directory === null) return null;
    const text = serializeQuorateDocument(trace, this.directory);
    const name = formatTraceFileName(trace);
    if (claimFile(this.directory, name, text)) return name;
    return this.#save(name.replace(/(?=\.trace\.json$)/, `.${hashForFileName(text)}`), text);
  }

  /** Saves the HTML report beside the JSON file `name`. Returns its name, or null on failure. */
  async #saveHtml(trace: Trace, name: string): Promise<string | null> {
    if (this.directory === null || this.#error !== null) return null;
    try {
      const { renderTracePage } = await import("../../../traces/render/html/page.tsx");
      const html = await renderTracePage(trace, { jsonPath: join(this.directory, name) });
      return this.#save(name.replace(/\.trace\.json$/, ".html"), html);
    } catch (error) {
      this.#error = error as Error;
      return null;
    }
  }

  /** Throws the first failure, if there was one. A failed write is a `UsageError`. */
  throwIfFailed(): void {
    if (this.#error !== null) throw this.#error;
  }

  #save(name: string, text: string): string | null {
    if (this.directory === null) return null;
    const written = writeFileAtomic(this.directory, name, text);
    if (written.ok) return name;
    this.#error ??= new UsageError(written.error);
    return null;
  }
}
