/**
 * Runs `quorate incident` in three stages:
 *
 * 1. It reads the logs, and at once prints the cause and the fix, which need nothing else.
 * 2. It searches the model for a trace, and for what would have helped. That can take a minute.
 * 3. It writes the report, and prints the rest of the screen.
 */

import { readFileSync, readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import { isatty } from "node:tty";

import { formatIncidentScreen } from "#checker/cli/output/incident-screen.ts";
import { reportReading, setPartialReport } from "#checker/cli/output/supervisor.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { checkIncident } from "#checker/incident/diagnosis/incident.ts";
import { isReportFileName } from "#checker/incident/render/file-names.ts";
import { describeIncident, type IncidentAnalysis } from "#checker/incident/render/findings.ts";
import { buildIncidentReport, listInputPaths } from "#checker/incident/render/report.ts";
import { answerTask } from "#checker/plan/answer.ts";
import { defaultMaxSeconds } from "#checker/check/executors/default-limits.ts";
import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";
import { exitCodes } from "#checker/plan/verdict.ts";
import { saveReportFiles, serializeQuorateDocument } from "#traces/format/write.ts";
import type { LogSource } from "#traces/logs/files/sources.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { parseMemberAlias } from "#traces/logs/parse/member-names.ts";
import { readHistoryFromFiles } from "#traces/logs/parse/read-logs.ts";
import { hideLocalPaths } from "#traces/util/files.ts";
import { resolvePackageFile } from "#traces/util/package-files.ts";
import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { formatRetryCommand, type IncidentCommandOptions } from "./incident-options.ts";

interface IncidentRequest {
  /** The logs. Without any, those of etcd#9464 are analyzed. */
  readonly paths: readonly string[];
  readonly options: IncidentCommandOptions;
  readonly out: (text: string) => void;
  /** Receives the remarks about the files that were written. */
  readonly noteFiles: (text: string) => void;
  /** Returns the limits of the searches, given the time limit that applies if the user set none. */
  readonly startSearches: (defaultSeconds: number) => Limits;
}

/** Returns the exit code. */
export async function analyzeIncident(request: IncidentRequest): Promise<number> {
  const described = describeIncident(await readLogs(request), request.options);
  printOpening(described, request);

  const limits = startLimits(request);
  const analysis = await searchModel(described, limits, request);
  if (limits.options.isInterrupted())
    limits.progress.print("Interrupted. The results so far follow.");

  await saveAndPrint(analysis, request);
  if (showsFailure(analysis)) return exitCodes.fail;
  return lacksInput(analysis) || lacksModelResult(analysis) ? exitCodes.unknown : exitCodes.pass;
}

async function readLogs({ paths, options }: IncidentRequest): Promise<LogHistory> {
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const sources = paths.length > 0 ? paths : [readDefaultLog()];
  const read = await readHistoryFromFiles(sources, { members, onProgress: reportReading });
  return unwrapOrThrowUsageError(read);
}

function readDefaultLog(): LogSource {
  const name = "incident.txt";
  return { name, text: readFileSync(resolvePackageFile(`traces/examples/${name}`), "utf8") };
}

function printOpening(described: IncidentAnalysis, request: IncidentRequest): void {
  // Until there is a partial report, a signal ends the process. Someone who has seen the opening and
  // presses Ctrl-C must still get the rest, so this comes before the output.
  keepPartialReport(described, request);
  if (request.options.format !== "text") return;
  const { opening } = formatIncidentScreen(buildIncidentReport(described, null), "");
  request.out(opening.join("\n"));
  // Any output discards the partial report.
  keepPartialReport(described, request);
}

/** Tells the supervisor what to print if it has to end this command. */
function keepPartialReport(analysis: IncidentAnalysis, request: IncidentRequest): void {
  const exitCode = showsFailure(analysis) ? exitCodes.fail : exitCodes.unknown;
  setPartialReport(() => ({ text: formatRemainder(analysis, null, request), exitCode }));
}

/**
 * Formats what follows the opening, or with `--json` the whole output.
 *
 * @param directory - Where the files were written, or null if they were not.
 */
function formatRemainder(
  analysis: IncidentAnalysis,
  directory: string | null,
  { paths, options }: IncidentRequest,
): string {
  const report = buildIncidentReport(analysis, directory);
  if (options.format === "json")
    return serializeQuorateDocument(hideLocalPaths(report, listInputPaths(analysis))).trimEnd();
  const retryCommand = formatRetryCommand(paths, options, report.improvement?.needsMemory);
  return formatIncidentScreen(report, retryCommand).rest.join("\n");
}

/** Only states bound the searches for the default log, so that its table never depends on speed. */
const maxStatesForDefaultLog = 5_000_000;

function startLimits({ paths, options, startSearches }: IncidentRequest): Limits {
  const limits =
    paths.length > 0
      ? startSearches(defaultMaxSeconds)
      : startSearches(Infinity).with({ maxStates: maxStatesForDefaultLog });
  // Only a terminal can erase a line of progress from the middle of the screen.
  if (isatty(2) || options.format === "json") return limits;
  return limits.with({ progress: { ...limits.progress, note: () => undefined } });
}

/** Runs the checks on this thread and, if there is a second core, on one worker thread. */
async function searchModel(
  described: IncidentAnalysis,
  limits: Limits,
  request: IncidentRequest,
): Promise<IncidentAnalysis> {
  // The table shows the counterexamples, so they are not announced.
  const quietLimits = limits.with({ progress: { ...limits.progress, print: () => undefined } });
  const keepPartial = (partial: IncidentAnalysis) => keepPartialReport(partial, request);
  const pool = new WorkerPool(Math.min(2, availableParallelism()));
  const runners = pool.shareMemory([answerTask, pool.answer].slice(0, pool.size));
  if (runners.length > 1) pool.prepare();
  try {
    const analysis = await checkIncident(
      described,
      request.options,
      runners,
      quietLimits,
      keepPartial,
    );
    keepPartial(analysis);
    return analysis;
  } finally {
    await pool.close();
  }
}

async function saveAndPrint(analysis: IncidentAnalysis, request: IncidentRequest): Promise<void> {
  function printRemainder(directory: string | null): void {
    const text = formatRemainder(analysis, directory, request);
    if (text !== "") request.out(text);
  }
  const directory = request.options.out;
  if (directory === false) return printRemainder(null);

  const notes = await writeReportFiles(analysis, directory).catch((error: unknown) => {
    // The results are printed even if the files cannot be written.
    printRemainder(null);
    throw error;
  });
  printRemainder(directory);
  for (const note of notes) request.noteFiles(note);
}

/** Returns notes on the files that were replaced, and on those that are left from an earlier report. */
async function writeReportFiles(analysis: IncidentAnalysis, directory: string): Promise<string[]> {
  // The opening should not have to wait until the pages' code is loaded.
  const { renderIncidentFiles } = await import("#checker/incident/render/pages.tsx");
  const { renderTracePage } = await import("#checker/playground/page.ts");
  const files = await renderIncidentFiles(analysis, directory, renderTracePage);
  const replaced = saveReportFiles(directory, files);
  const stale = readdirSync(directory).filter((name) => isReportFileName(name) && !files.has(name));

  const notes: string[] = [];
  if (replaced.length > 0) notes.push(`updated ${replaced.join(", ")}`);
  if (stale.length > 0)
    notes.push(
      `${directory} also has files that are not part of this report: ${nameFirstFiles(stale)}.`,
    );
  return notes;
}

const maxNamedFiles = 4;

function nameFirstFiles(names: readonly string[]): string {
  const first = names.slice(0, maxNamedFiles).join(", ");
  return names.length > maxNamedFiles ? `${first} and ${names.length - maxNamedFiles} more` : first;
}

/** Tests whether the logs violate an invariant of Raft, or end with two clusters. */
const showsFailure = ({ findings }: IncidentAnalysis): boolean =>
  findings.violations.length > 0 || findings.end.state === "split";

/** Tests whether lines that the answer may depend on were not read, or are missing. */
function lacksInput({ findings, logs, analyzed }: IncidentAnalysis): boolean {
  const { unread, partial } = findings;
  const { otherClusterMembers = [] } = logs.history;
  if (unread !== null || otherClusterMembers.length > 0) return true;
  if (partial === undefined) return false;
  // An excerpt is whole as far as it goes. It can explain an outage, but cannot show that there was none.
  return partial.kind !== "excerpt" || analyzed === null;
}

/** Tests whether there is an outage for which the model has no trace, or has left a question open. */
function lacksModelResult(analysis: IncidentAnalysis): boolean {
  const { analyzed, outages, reproduced, improvement } = buildIncidentReport(analysis, null);
  if (analyzed === null) return false;
  if (!reproduced || improvement === undefined || improvement.undecided !== undefined) return true;
  // An open question about PreVote counts only if it may bear on the cause.
  const mayBearOnCause =
    outages[analyzed]!.cause.kind === "unknown" || improvement.finding !== undefined;
  return improvement.preVote === "unknown" && mayBearOnCause;
}
