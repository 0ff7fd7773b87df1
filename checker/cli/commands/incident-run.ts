/** Runs `quorate incident`. It prints the explanation and saves the trace before it checks the mitigations. */

import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { attemptAsync } from "es-toolkit";

import { defaultMaxSeconds, startLimits } from "#checker/core/default-limits.ts";
import { ThreadPool } from "#checker/model-check/check/executors/threads.ts";
import { serializeTrace } from "#checker/model-check/check/report/files.ts";
import { formatExplanation, formatModelResults } from "#checker/cli/output/incident-output.ts";
import { formatPath } from "#checker/cli/output/layout.ts";
import { createProgressReporter } from "#checker/cli/output/status-line.ts";
import { runInterruptibly } from "#checker/cli/interrupt.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { AnalysisOptions } from "#checker/analysis/incident/explain/analysis.ts";
import {
  compareMitigations,
  explainIncident,
  judgeIncident,
} from "#checker/analysis/incident/incident.ts";
import {
  fileNames,
  isReportFileName,
  listTraces,
  traceNames,
} from "#checker/analysis/incident/report/traces.ts";
import type { Incident } from "#checker/analysis/incident/types.ts";
import { exitCodes } from "#checker/cli/exit-codes.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import type { LogSource } from "#traces/files/sources.ts";
import { parseMemberAlias } from "#checker/analysis/logs/parse/member-names.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import { classifyDestination } from "#traces/save/destination.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";
import { saveFile } from "#traces/save/save-files.ts";
import { formatList } from "#traces/util/format.ts";
import { resolvePackageFile } from "#traces/util/package-files.ts";
import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import type { CommandContext } from "./options.ts";

export interface IncidentCommandOptions extends AnalysisOptions {
  /** The names that the user gave to members, each as NAME=ID. */
  readonly member: readonly string[];
  /** Where to save, or false to write no file. */
  readonly out?: string | false;
  readonly format: "text" | "json";
  readonly maxSeconds?: number;
  readonly quiet?: boolean;
}

type Streams = Pick<CommandContext, "out" | "err" | "note">;

/**
 * @param paths - The logs. Without any, those of etcd#9464 are analyzed.
 * @returns The exit code, which is 3 if anything is left unexplained or undecided.
 * @throws UsageError if the logs are unreadable. If a file cannot be written, the results are printed first.
 */
export async function runIncident(
  paths: readonly string[],
  options: IncidentCommandOptions,
  streams: Streams,
): Promise<number> {
  const { out: path = join("traces-out", "incident"), format } = options;
  const isFolder = path !== false && classifyDestination(path) === "folder";
  const folder = isFolder ? new OutputFolder(path, { isDefault: options.out === undefined }) : null;
  const out = path === "-" ? (text: string) => streams.err(`${text}\n`) : streams.out;
  const { history, limits } = await readInput(paths, options);

  const { incident, writeError } = await explainAndCompare(history, options, limits, folder, out);
  const { report } = incident;
  const results = formatModelResults(report, folder !== null && writeError === null);
  if (format === "json") out(serializeQuorateDocument(report).trimEnd());
  else if (results !== "") out(`\n${results}`);

  if (writeError !== null) throw writeError;
  if (folder !== null) {
    const stale = await savePages(incident, folder);
    if (format === "text") out(`\n${formatPaths(incident, folder.path)}`);
    if (stale.length > 0)
      streams.note(`${folder.path} also has files of an earlier report: ${formatList(stale)}.`);
  } else if (path !== false) {
    const saved = await saveOneFile(incident, path, streams);
    if (saved !== null && format === "text") out(`\n${saved}`);
  }
  return exitCodes[judgeIncident(report)];
}

/** The user's time limit includes the reading. The default one does not, since logs can be large. */
async function readInput(paths: readonly string[], { member, maxSeconds }: IncidentCommandOptions) {
  const userLimits = maxSeconds === undefined ? null : startLimits({ maxSeconds });
  const members = member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const history = await readLogs(paths.length > 0 ? paths : [readExample()], {
    members,
    maxSeconds,
  });

  // The searches for the example are known to end, so its table need not depend on the machine's speed.
  const limits =
    userLimits ?? startLimits({ maxSeconds: paths.length > 0 ? defaultMaxSeconds : Infinity });
  return { history, limits };
}

/** Prints the explanation, saves its trace, and checks the mitigations. The first threads start meanwhile. */
async function explainAndCompare(
  history: LogHistory,
  options: IncidentCommandOptions,
  limits: Limits,
  folder: OutputFolder | null,
  out: (text: string) => void,
) {
  const progress = createProgressReporter(options.quiet);
  const interruption = new AbortController();
  const pool = new ThreadPool({
    deadlineMs: limits.options.deadlineMs,
    signal: interruption.signal,
    onProgress: () => progress.note("Checking what would have helped…"),
  });
  try {
    pool.warmUp(2);
    const explained = await explainIncident(history, options, limits);
    if (options.format === "text") out(formatExplanation(explained.report, folder !== null));
    const [writeError] = await attemptAsync<void, Error>(() => saveTrace(explained, folder));

    // After Ctrl-C, the rows that are still open are unknown, and the report is written all the same.
    const incident = await runInterruptibly((signal) => {
      if (signal.aborted) interruption.abort();
      signal.addEventListener("abort", () => interruption.abort());
      return compareMitigations(explained, pool.execute);
    });
    return { incident, writeError };
  } finally {
    await pool.close();
    progress.done();
  }
}

function readExample(): LogSource {
  const name = "incident.txt";
  return { name, text: readFileSync(resolvePackageFile(`traces/examples/${name}`), "utf8") };
}

/** If the rest of the report may be refused, the trace waits for it, so that all files are saved or none. */
async function saveTrace(incident: Incident, folder: OutputFolder | null): Promise<void> {
  if (incident.match === null || folder === null || folder.hasUserFile(isReportFileName)) return;
  await folder.save((directory) => renderTrace(incident, directory));
}

/** Saves only the page or only the trace. Returns the line that names the file, or null if there is none. */
async function saveOneFile(
  incident: Incident,
  path: string,
  { out, note }: Streams,
): Promise<string | null> {
  if (classifyDestination(path) === "html") {
    const { renderReportPage } = await import("#checker/analysis/incident/report/files.tsx");
    saveFile(path, await renderReportPage(incident, listTraces(incident), null));
    return formatPath("Report", path);
  }

  const trace = listTraces(incident).get(traceNames.match);
  if (trace === undefined) {
    note(`--out ${path}: nothing was written, because no trace was found for these logs.`);
    return null;
  }
  if (path === "-") {
    out(serializeTrace(trace).trimEnd());
    return null;
  }
  saveFile(path, serializeTrace(trace, dirname(path)));
  return formatPath("Trace", path);
}

function renderTrace(incident: Incident, directory: string): Map<string, string> {
  const trace = listTraces(incident).get(traceNames.match);
  return new Map(trace && [[fileNames.trace, serializeTrace(trace, directory)]]);
}

/** Nothing is deleted, so this returns the files that could be mistaken for a part of the new report. */
async function savePages(incident: Incident, folder: OutputFolder): Promise<string[]> {
  // The explanation should not have to wait until the pages' code is loaded.
  const { renderReportFiles } = await import("#checker/analysis/incident/report/files.tsx");
  const { renderTracePage } = await import("#checker/model-check/playground/page.ts");

  let files = new Map<string, string>();
  await folder.save(async (directory) => {
    const pages = await renderReportFiles(incident, directory, renderTracePage);
    files = new Map([...renderTrace(incident, directory), ...pages]);
    return files;
  });
  return readdirSync(folder.path).filter((name) => isReportFileName(name) && !files.has(name));
}

function formatPaths({ match }: Incident, directory: string): string {
  const page = formatPath("Report", join(directory, fileNames.page));
  return match === null
    ? page
    : `${page}\n${formatPath("Trace", join(directory, fileNames.trace))}`;
}
