/** `quorate explain`: diagnoses an incident from logs and recommends an action. */

import { fstatSync } from "node:fs";

import { explainHistory } from "../../traces/logs/diagnosis/explain.ts";
import type { Explanation, RecoveryTimeEstimate } from "../../traces/schema/explanation.ts";
import type {
  RejoinRecoveryTimeEstimator,
  RejoinRecoveryTimeQuery,
} from "../../traces/logs/diagnosis/what-if.ts";
import {
  renderDiagnosisSummary,
  renderFullDiagnosis,
  renderExplanationMarkdown,
} from "../../traces/logs/diagnosis/render.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import { parseMemberAlias } from "../../traces/logs/ingest/members.ts";
import { discoverLocalLogs } from "../../traces/logs/ingest/discover.ts";
import { readHistoryFromFiles } from "../../traces/logs/ingest/read-files.ts";
import type { LogFileReadOptions } from "../../traces/logs/ingest/read-files.ts";
import { computeOdds } from "../check/odds.ts";
import { createProgressReporter, runInterruptibleSearch } from "../check/search-context.ts";
import type { ProgressReporter } from "../check/search-context.ts";
import { buildModelSetup } from "../check/setup.ts";
import { UsageError, unwrapOrThrowUsageError } from "../usage-error.ts";
import { terminalColors, getTerminalWidth } from "../report/terminal.ts";
import { followStdinLogs } from "./follow.ts";

export interface ExplainCommandOptions {
  readonly format: "text" | "md" | "json" | "html";
  /** Add the timeline, the evidence and the model's odds. */
  readonly full?: boolean;
  readonly member: readonly string[];
  /** The version to assume for members whose logs do not state it. */
  readonly etcdVersion?: string;
  /**
   * Whether to compute the model's predictions. By default, the effect of the advice is predicted,
   * and the odds of each episode are added only with `full`.
   */
  readonly model?: boolean;
  readonly quiet: boolean;
}

/**
 * Runs `explain`. Returns 0 on success, 1 for a safety violation, and 3 if the diagnosis is
 * incomplete.
 *
 * @throws UsageError if the logs are unreadable.
 */
export async function runExplainCommand(
  paths: readonly string[],
  options: ExplainCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const progress = createProgressReporter(options.quiet);
  const history = await historyFrom(
    paths.length === 0 && isPiped() ? ["-"] : paths,
    options,
    progress,
  );
  const { model, full = false } = options;
  const isGainAsked = model !== false;
  const explanation = explainHistoryWithOdds(
    history,
    { gain: isGainAsked, episodes: model ?? full },
    progress,
  );
  progress.done();
  switch (options.format) {
    case "json":
      out(JSON.stringify(explanation, null, 1));
      break;
    case "html":
      out(await htmlOf(history, explanation));
      break;
    case "md":
      out(renderExplanationMarkdown(explanation));
      break;
    case "text":
      out(
        (options.full === true ? renderFullDiagnosis(explanation) : shortLines(explanation)).join(
          "\n",
        ),
      );
      break;
  }
  return exitCodeOf(explanation);
}

/** Tests whether standard input is a pipe or a file. */
function isPiped(): boolean {
  try {
    const input = fstatSync(0);
    return input.isFIFO() || input.isFile() || input.isSocket();
  } catch {
    return false;
  }
}

/** Reads the given logs, or this machine's own if no path is given. */
async function historyFrom(
  paths: readonly string[],
  options: ExplainCommandOptions,
  progress: ProgressReporter,
): Promise<LogHistory> {
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const version = options.etcdVersion;
  const reading = {
    members,
    ...(version === undefined ? {} : { version }),
    onRead: createReadProgress(progress),
  };
  if (paths.length === 0) return await ownHistory(reading, progress);
  if (!paths.includes("-"))
    return unwrapOrThrowUsageError(await readHistoryFromFiles(paths, reading));
  return await runInterruptibleSearch(options, async (context, signal) => {
    const { source, onStart } = followStdinLogs(context.progress.print, signal);
    const sources = paths.map((path) => (path === "-" ? source : path));
    return unwrapOrThrowUsageError(await readHistoryFromFiles(sources, { ...reading, onStart }));
  });
}

const msWithoutProgress = 1000;
const msBetweenShows = 100;

/** Creates a callback that shows the progress of a long read. */
function createReadProgress(progress: ProgressReporter): (bytes: number, all: number) => void {
  let nextMs = performance.now() + msWithoutProgress;
  return (bytes, all) => {
    if (!process.stderr.isTTY || performance.now() < nextMs) return;
    nextMs = performance.now() + msBetweenShows;
    progress.note(
      `Reading logs: ${Math.floor((100 * bytes) / Math.max(1, all))} % of ${Math.ceil(all / 1e6)} MB`,
    );
  };
}

async function ownHistory(
  reading: LogFileReadOptions,
  progress: ProgressReporter,
): Promise<LogHistory> {
  const refusals: string[] = [];
  for (const { place, sources } of discoverLocalLogs()) {
    const read = await readHistoryFromFiles(sources, reading);
    if (read.ok) {
      progress.print(`Read ${place}.`);
      return read.value;
    }
    refusals.push(read.error);
  }
  const [refusal] = refusals;
  const asRoot = process.getuid?.() === 0 ? "" : " Run it as root (sudo), or";
  throw new UsageError(
    (refusal === undefined
      ? "no etcd logs were found on this machine."
      : `no logs of etcd on this machine: ${refusal}`) +
      `${asRoot === "" ? " Give" : `${asRoot} give`} a file or a folder, or pipe them in: ` +
      "kubectl logs -n kube-system etcd-NODE | quorate explain",
  );
}

/** The maximum width of the summary, even on a wider terminal. */
const widest = 100;

const shortLines = (explanation: Explanation): readonly string[] =>
  renderDiagnosisSummary(explanation, Math.min(getTerminalWidth(), widest), terminalColors.bold);

/**
 * Which predictions to compute: `gain` is the effect of the recommended settings, and `episodes`
 * the odds of each episode in the logs, which take longer to compute.
 */
interface ModelUse {
  readonly gain: boolean;
  readonly episodes: boolean;
}

/** Explains a history and adds the model's predictions. */
export const explainHistoryWithOdds = (
  history: LogHistory,
  { gain, episodes }: ModelUse,
  progress: ProgressReporter,
): Explanation =>
  explainHistory(history, {
    // Predict the effect only for three members, because five take ten times as long.
    effectModel: gain
      ? (query) => (query.members === 3 ? oddsFor(query, gainStatesMax) : null)
      : null,
    remedyModel: episodes ? createRejoinModel(progress) : null,
  });

/** Renders the HTML report. The renderer is loaded on demand. */
async function htmlOf(history: LogHistory, explanation: Explanation): Promise<string> {
  const { renderExplanationPage } = await import("../../traces/viewer/page.tsx");
  return (await renderExplanationPage(history, explanation)).trimEnd();
}

function exitCodeOf({ checks, complete }: Explanation): number {
  if (checks.some(({ holds }) => !holds)) return 1;
  return complete ? 0 : 3;
}

/** Creates a memoized model, because episodes repeat the same queries. */
function createRejoinModel(progress: ProgressReporter): RejoinRecoveryTimeEstimator {
  const known = new Map<string, RecoveryTimeEstimate | null>();
  return (query) => {
    const key = JSON.stringify(query);
    const before = known.get(key);
    if (before !== undefined) return before;
    progress.note(`computing recovery times for ${query.variant}`);
    const odds = oddsFor(query);
    known.set(key, odds);
    return odds;
  };
}

/** Above these limits, computing the odds takes too long. */
const electionTickMax = 20;
const statesOfFive = 2_000;
/**
 * The state limit per tick order for predicting the effect of the advice. It keeps a prediction for
 * three members under two CPU seconds.
 */
const gainStatesMax = 900;

function oddsFor(
  query: RejoinRecoveryTimeQuery,
  maxStates = query.members === 5 ? statesOfFive : undefined,
): RecoveryTimeEstimate | null {
  const { variant, scenario, members, electionTick, tickMs, outageMs } = query;
  if (electionTick < 2 || electionTick > electionTickMax) return null;
  const setup = buildModelSetup(variant, { scenario, members, electionTick, tickMs });
  const atLeast = outageMs === null ? [] : [outageMs / 1000];
  const odds = computeOdds(setup, { atLeast, maxStates });
  const isBounded = odds.truncatedProbability === 0 && odds.neverStableProbability === 0;
  const ms = (ticks: number | null): number | null => (ticks === null ? null : ticks * tickMs);
  return {
    variant,
    scenario,
    electionTick,
    tickMs,
    meanMs: ms(odds.meanTicks),
    p99Ms: ms(odds.p99Ticks),
    maxMs: isBounded ? ms(odds.distribution.at(-1)?.[0] ?? null) : null,
    expectedCampaigns: odds.expectedCampaigns,
    expectedStepDowns: odds.expectedStepDowns,
    atLeastAsLong: odds.atLeast?.[0]?.probability ?? null,
  };
}
