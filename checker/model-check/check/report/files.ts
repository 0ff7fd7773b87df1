/**
 * Saves the files of a check. Their names are fixed, so a later check replaces them:
 *
 *     index.html    the counterexample of a check that fails, and otherwise its results
 *     report.json   the results, for a script
 *     junit.xml     the results, for a CI system
 *     trace.json    the first counterexample, or else the run behind a suspected violation, or a worst case
 *     stuck.json    a run into a state that only favorable timeouts ended, unless that is trace.json
 *     worse.html    a run in which a variant does worse than its base; worse.json is its trace
 *
 * A comparison adds row-2.json, row-1.html, row-1-loop-1.html and so on. Before a check begins, it
 * removes all of these from its default directory. So even if it is killed, an earlier PASS cannot
 * be mistaken for its result.
 */

import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";

import { attempt, omit, uniq } from "es-toolkit";

import { isViolation } from "#checker/verdict/result.ts";
import type { CheckRequest } from "#checker/model-check/check/check-request.ts";
import {
  hasSuspectedRun,
  sortResults,
  type Result,
  type Row,
} from "#checker/model-check/check/result.ts";
import { findPrimaryFailure } from "#checker/model-check/check/primary-failure.ts";
import { eventuallyRecovers } from "#checker/core/properties/recovery.ts";
import type { Trace } from "#traces/format/documents.ts";
import { sanitizeFileName, serializeQuorateDocument } from "#traces/format/write.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import type { ReportPageOptions } from "#traces/render/trace-page.ts";
import type { OutputFolder } from "#traces/save/output-folder.ts";
import { isOwnFile, removeOwnFile, saveFile } from "#traces/save/save-files.ts";
import { toSharedPath } from "#traces/util/shared-path.ts";
import { findComparison } from "./comparison.ts";
import { buildReport } from "./json.ts";
import { formatJunitReport } from "./junit.ts";
import type { SavedTraceFiles } from "./saved-files.ts";

/**
 * Renders a trace with the playground. This folder may not import the playground, so the command
 * passes the function in.
 */
type RenderTracePage = (trace: Trace, options?: ReportPageOptions) => Promise<string>;

/** Every name that a check can write. */
const checkFileName =
  /^(index\.html|report\.json|junit\.xml|trace\.json|(row-\d+-)?(worse\.(html|json)|stuck\.json)|row-\d+\.json|row-\d+(-loop-\d+)?\.html)$/;

/** Returns a path such as traces-out/etcd-3.4-vs-etcd-3.5. */
export function nameDirectory(rows: readonly { readonly request: CheckRequest }[]): string {
  const variants = uniq(rows.map(({ request }) => request.variant.name));
  return join("traces-out", sanitizeFileName(variants.join("-vs-")));
}

/** Returns the first counterexample or, without one, any other trace. */
export function selectTrace(rows: readonly Row[]): Trace | undefined {
  const [counterexample] = rows.flatMap((row) => findCounterexample(row) ?? []);
  if (counterexample !== undefined) return counterexample;

  const traced = sortResults(rows.flatMap(({ results }) => results)).filter(({ trace }) => trace);
  // The output has a note about a stuck run, so prefer that trace to the worst case of a count.
  const preferred = traced.find(
    (result) => isViolation(result) || result.verdict === "unknown" || hasStuckRun(result),
  );
  return (preferred ?? traced[0])?.trace;
}

/**
 * Tests whether a random search has found no violation, but has met a state that only favorable
 * timeouts ended.
 */
const hasStuckRun = ({ property, cause, trace }: Result): boolean =>
  property === eventuallyRecovers.name && cause !== "suspicion" && trace?.claim.kind === "walk";

/**
 * Returns the run that leads into such a state. It is ignored if there is a counterexample, because
 * the output then does not mention it.
 */
export const findStuckRun = (row: Row): Trace | undefined =>
  findCounterexample(row) ? undefined : sortResults(row.results).find(hasStuckRun)?.trace;

export function findCounterexample(row: Row): Trace | undefined {
  const failure = findPrimaryFailure(row);
  return failure && isViolation(failure) ? failure.trace : undefined;
}

/**
 * Returns the trace that explains a row's verdict: its counterexample, or the run behind a
 * suspected violation.
 */
export function findShownTrace(row: Row): Trace | undefined {
  const failure = findPrimaryFailure(row);
  return failure && hasSuspectedRun(failure) ? failure.trace : findCounterexample(row);
}

export const serializeTrace = (trace: Trace, directory?: string): string =>
  serializeQuorateDocument(withEvents(trace), directory);

/** @throws UsageError if the file cannot be written, or one that is not quorate's is in the way. */
export function saveTrace(trace: Trace, path: string): SavedTraceFiles {
  const [directory, name] = [dirname(path), basename(path)];
  saveFile(path, serializeTrace(trace, directory));
  return { directory, traces: new Map([[trace, name]]) };
}

/**
 * Saves only the page that a directory would get as index.html.
 *
 * @throws UsageError if the file cannot be written, or one that is not quorate's is in the way.
 */
export async function savePage(
  rows: readonly Row[],
  path: string,
  renderTrace: RenderTracePage,
): Promise<SavedTraceFiles> {
  const trace = rows.length === 1 ? findCounterexample(rows[0]!) : undefined;
  saveFile(path, await (trace ? renderTrace(trace) : renderResults(rows, new Map())));
  return { directory: dirname(path), page: basename(path), traces: new Map() };
}

/** @throws UsageError if a file cannot be written, or one that is not quorate's is in the way. */
export async function saveDirectory(
  rows: readonly Row[],
  folder: OutputFolder,
  renderTrace: RenderTracePage,
  elapsedMs?: number,
): Promise<SavedTraceFiles> {
  const { traces, pages } = nameFiles(rows);
  const locateFiles = (directory: string) => ({ directory, page: "index.html", traces });

  let texts = new Map<string, string>();
  await folder.save(async (directory) => {
    texts = await renderPages(rows, { traces, pages }, directory, renderTrace);
    for (const [trace, name] of traces) texts.set(name, serializeTrace(trace, directory));
    // The folder may be moved or shared, so the report inside it must not contain its path.
    const report = omit(buildReport(rows, locateFiles(directory)), ["traceDirectory"]);
    texts.set("report.json", serializeQuorateDocument(report, directory));
    return texts.set("junit.xml", formatJunitReport(rows, elapsedMs));
  });

  const others = listCheckFiles(folder.path).filter((name) => !texts.has(name));
  const earlier = others.filter((name) => isOwnFile(join(folder.path, name)));
  return { ...locateFiles(folder.path), earlier };
}

/** The name of each trace's JSON and page. A trace can have either or both. */
interface FileNames {
  readonly traces: ReadonlyMap<Trace, string>;
  readonly pages: ReadonlyMap<Trace, string>;
}

function nameFiles(rows: readonly Row[]): FileNames {
  const traces = new Map<Trace, string>();
  const main = selectTrace(rows);
  if (main !== undefined) traces.set(main, "trace.json");

  const pages = new Map<Trace, string>();
  for (const [i, row] of rows.entries()) {
    const stem = `row-${i + 1}`;
    const worseRun = findComparison(row)?.trace;
    if (worseRun !== undefined) {
      const name = rows.length === 1 ? "worse" : `${stem}-worse`;
      if (worseRun !== main) traces.set(worseRun, `${name}.json`);
      pages.set(worseRun, `${name}.html`);
    }

    const stuck = findStuckRun(row);
    if (stuck !== undefined && stuck !== main)
      traces.set(stuck, rows.length === 1 ? "stuck.json" : `${stem}-stuck.json`);

    const trace = findShownTrace(row);
    if (trace === undefined) continue;
    if (trace !== main) traces.set(trace, `${stem}.json`);
    // A suspected violation gets no page, so that index.html shows the results.
    if (trace !== findCounterexample(row)) continue;
    const loops = row.results.flatMap(({ picture }) => picture?.loopTraces ?? []);
    for (const [j, loop] of loops.entries()) pages.set(loop, `${stem}-loop-${j + 1}.html`);
    pages.set(trace, rows.length === 1 ? "index.html" : `${stem}.html`);
  }
  return { traces, pages };
}

async function renderPages(
  rows: readonly Row[],
  { traces, pages }: FileNames,
  directory: string,
  renderTrace: RenderTracePage,
): Promise<Map<string, string>> {
  const texts = new Map<string, string>();
  for (const [trace, name] of pages) {
    const json = traces.get(trace);
    const jsonPath = json && toSharedPath(join(directory, json));
    const openingStep = rows.map(findComparison).find((each) => each?.trace === trace)?.comparison!
      .firstStep;
    const links = name === "index.html" ? [] : [{ text: "← Results", href: "index.html" }];
    // Several cells of the table can link to one trace, so its page names every property that it
    // violates.
    const alsoViolated = name === "index.html" ? [] : listViolatedProperties(rows, trace);
    texts.set(name, await renderTrace(trace, { jsonPath, openingStep, links, alsoViolated }));
  }
  if (!texts.has("index.html")) texts.set("index.html", await renderResults(rows, pages));
  return texts;
}

const listViolatedProperties = (rows: readonly Row[], trace: Trace): string[] =>
  rows
    .flatMap(({ results }) => results)
    .filter((result) => result.trace === trace && isViolation(result))
    .map(({ property }) => property);

async function renderResults(rows: readonly Row[], pages: FileNames["pages"]): Promise<string> {
  const { renderResultPage } = await import("./page.tsx");
  return await renderResultPage(rows, pages);
}

/**
 * Removes what earlier checks have written to a directory. Inputs and other people's files stay.
 *
 * @throws UsageError if a file cannot be removed.
 */
export function clearDirectory(directory: string): void {
  for (const name of listCheckFiles(directory)) removeOwnFile(join(directory, name));
}

function listCheckFiles(directory: string): string[] {
  // A directory that cannot be read is reported when the check writes to it.
  const [, names] = attempt(() => readdirSync(directory));
  return (names ?? []).filter((name) => checkFileName.test(name));
}
