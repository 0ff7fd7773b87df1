/** Saves the traces of a command as JSON and HTML. */

import { join } from "node:path";

import type { PropertyResult, Trace } from "../../../traces/format/documents.ts";
import {
  formatTraceFileName,
  replaceReportFiles,
  serializeQuorateDocument,
} from "../../../traces/format/write.ts";
import type { CheckResult } from "../../check/results.ts";
import { UsageError } from "../../usage-error.ts";

const toPageName = (traceName: string): string => traceName.replace(/\.trace\.json$/, ".html");

/**
 * Saves traces in one directory. A failure does not throw, so that the command can print its
 * results before it reports the error.
 */
export class TraceFileSaver {
  /** The output directory, or null if nothing is saved. */
  readonly directory: string | null;
  readonly #savesWorstCases: boolean;
  /** The names of the files that this command has saved for each variant. */
  readonly #saved = new Map<string, string[]>();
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
   * executions are saved too, as JSON. A verdict supersedes the files of an earlier run on the same
   * variant, scenario and property, so that no counterexample outlives its bug.
   *
   * @returns The result, with the names of the files.
   */
  async saveTraces(checked: CheckResult): Promise<CheckResult> {
    if (this.directory === null) return checked;
    const pages = new Map<Trace, string | null>();
    for (const { property, verdict } of checked.results) {
      const trace = checked.traces[property];
      if (trace === undefined || verdict !== "violated" || pages.has(trace)) continue;
      const jsonPath = join(this.directory, formatTraceFileName(trace));
      pages.set(trace, await this.#renderPage(trace, jsonPath));
    }
    return this.saveWithPages(checked, pages);
  }

  /** Like {@link saveTraces}, but renders no page, so that a search need not wait for it. */
  saveWithPages(checked: CheckResult, pages = new Map<Trace, string | null>()): CheckResult {
    const { directory } = this;
    if (directory === null) return checked;
    const files = new Map<string, string>();
    const results: PropertyResult[] = [];
    for (const result of checked.results) {
      const trace = result.depth === undefined ? undefined : checked.traces[result.property];
      const isViolated = result.verdict === "violated";
      if (trace === undefined || !(isViolated || this.#savesWorstCases)) {
        results.push(result);
        continue;
      }
      const name = formatTraceFileName(trace);
      files.set(name, serializeQuorateDocument(trace, directory));
      const page = pages.get(trace) ?? null;
      if (page !== null) files.set(toPageName(name), page);
      results.push({ ...result, trace: name, ...(page !== null && { html: toPageName(name) }) });
    }
    const { variant } = checked.results[0]!;
    const earlier = this.#saved.get(variant) ?? [];
    this.#saved.set(variant, [...files.keys()]);
    const superseded = [...files.keys(), ...earlier, ...listDecidedNames(checked)];
    const names = new Set([...superseded, ...superseded.map(toPageName)]);
    const written = replaceReportFiles(directory, (name) => names.has(name), files);
    if (written.ok) return { ...checked, results };
    this.#error ??= new UsageError(written.error);
    return checked;
  }

  /** Returns the HTML report of a trace, or null on failure. */
  async #renderPage(trace: Trace, jsonPath: string): Promise<string | null> {
    try {
      const { renderTracePage } = await import("../../../traces/render/html/page.tsx");
      return await renderTracePage(trace, { jsonPath });
    } catch (error) {
      this.#error ??= error as Error;
      return null;
    }
  }

  /** Throws the first failure, if there was one. A failed write is a `UsageError`. */
  throwIfFailed(): void {
    if (this.#error !== null) throw this.#error;
  }
}

/** Returns the name that a trace would have for each result that is not unknown. */
const listDecidedNames = ({ results, checks }: CheckResult): string[] =>
  checks.flatMap(({ variant, scope, scenarioSettings: { name: scenario } }) =>
    results
      .filter((result) => result.scope === scope && result.verdict !== "unknown")
      .map(({ property }) => formatTraceFileName({ variant, scenario, claim: { property } })),
  );
