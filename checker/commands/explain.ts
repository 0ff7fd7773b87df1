/** `quorate explain`: diagnoses an incident from logs and recommends an action. */

import { diagnoseLogHistory } from "../../traces/logs/diagnosis/explain.ts";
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
import { readHistoryFromFiles } from "../../traces/logs/ingest/read-files.ts";
import { computeRecoveryTimeOdds } from "../check/odds.ts";
import { createProgressReporter } from "../check/search-context.ts";
import type { ProgressReporter } from "../explore/search-context.ts";
import { buildModelSetup } from "../check/setup.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";
import { terminalColors, getTerminalWidth } from "../report/terminal.ts";

export interface ExplainCommandOptions {
  readonly format: "text" | "md" | "json" | "html";
  /** Whether to include the timeline, the evidence and the model's recovery time estimates. */
  readonly full?: boolean;
  readonly member: readonly string[];
  /** The version to assume for members whose logs do not state it. */
  readonly etcdVersion?: string;
  /**
   * Whether to compute the model's predictions. By default, the effect of the recommended settings
   * is predicted, and the recovery times of each episode (a period of elections in the logs) are
   * estimated only if `full` is set.
   */
  readonly model?: boolean;
  readonly quiet: boolean;
}

/**
 * Runs `quorate explain` and returns the exit code: 0 on success, 1 if the logs show a safety
 * violation, and 3 if the diagnosis is incomplete.
 *
 * @throws UsageError if the logs are unreadable.
 */
export async function runExplainCommand(
  paths: readonly string[],
  options: ExplainCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const progress = createProgressReporter(options.quiet);
  const history = await readHistory(paths, options, progress);
  const { model, full = false } = options;
  const predictsEffect = model !== false;
  const explanation = diagnoseWithRecoveryPredictions(
    history,
    { predictsEffect, episodes: model ?? full },
    progress,
  );
  progress.done();
  switch (options.format) {
    case "json":
      out(JSON.stringify(explanation, null, 1));
      break;
    case "html":
      out(await renderHtml(history, explanation));
      break;
    case "md":
      out(renderExplanationMarkdown(explanation));
      break;
    case "text":
      out(
        (options.full === true
          ? renderFullDiagnosis(explanation)
          : renderSummary(explanation)
        ).join("\n"),
      );
      break;
  }
  return computeExitCode(explanation);
}

async function readHistory(
  paths: readonly string[],
  options: ExplainCommandOptions,
  progress: ProgressReporter,
): Promise<LogHistory> {
  const members = options.member.map((text) => unwrapOrThrowUsageError(parseMemberAlias(text)));
  const version = options.etcdVersion;
  const readOptions = {
    members,
    ...(version === undefined ? {} : { version }),
    onRead: createReadProgress(progress),
  };
  return unwrapOrThrowUsageError(await readHistoryFromFiles(paths, readOptions));
}

const progressDelayMs = 1000;
const progressIntervalMs = 100;

/** Creates a callback that shows the progress of a long read. */
function createReadProgress(progress: ProgressReporter): (bytes: number, total: number) => void {
  let nextMs = performance.now() + progressDelayMs;
  return (bytes, total) => {
    if (!process.stderr.isTTY || performance.now() < nextMs) return;
    nextMs = performance.now() + progressIntervalMs;
    progress.note(
      `Reading logs: ${Math.floor((100 * bytes) / Math.max(1, total))} % of ${Math.ceil(total / 1e6)} MB`,
    );
  };
}

/** The maximum width of the summary, even on a wider terminal. */
const maxSummaryWidth = 100;

const renderSummary = (explanation: Explanation): readonly string[] =>
  renderDiagnosisSummary(
    explanation,
    Math.min(getTerminalWidth(), maxSummaryWidth),
    terminalColors.bold,
  );

/**
 * Selects the predictions that the model computes for an explanation.
 */
interface PredictionOptions {
  /** Whether to predict the effect of the recommended settings. */
  readonly predictsEffect: boolean;
  /**
   * Whether to estimate the recovery times of each period of elections in the logs, which is
   * slower.
   */
  readonly episodes: boolean;
}

/** Diagnoses the parsed logs and adds the model's recovery time predictions. */
export const diagnoseWithRecoveryPredictions = (
  history: LogHistory,
  { predictsEffect, episodes }: PredictionOptions,
  progress: ProgressReporter,
): Explanation =>
  diagnoseLogHistory(history, {
    // Predict the effect only for three-member clusters, because a prediction for five members
    // takes ten times as long.
    effectModel: predictsEffect
      ? (query) => (query.members === 3 ? estimateRecoveryTime(query, maxStatesForEffect) : null)
      : null,
    remedyModel: episodes ? createRejoinModel(progress) : null,
  });

/** Renders the HTML report. The renderer is loaded on demand. */
async function renderHtml(history: LogHistory, explanation: Explanation): Promise<string> {
  const { renderExplanationPage } = await import("../../traces/viewer/page.tsx");
  return (await renderExplanationPage(history, explanation)).trimEnd();
}

function computeExitCode({ checks, complete }: Explanation): number {
  if (checks.some(({ holds }) => !holds)) return 1;
  return complete ? 0 : 3;
}

/**
 * Creates a recovery time estimator. It is memoized, because the same query often recurs within one
 * log.
 */
function createRejoinModel(progress: ProgressReporter): RejoinRecoveryTimeEstimator {
  const cache = new Map<string, RecoveryTimeEstimate | null>();
  return (query) => {
    const key = JSON.stringify(query);
    const cached = cache.get(key);
    if (cached !== undefined) return cached;
    progress.note(`computing recovery times for ${query.variant}`);
    const odds = estimateRecoveryTime(query);
    cache.set(key, odds);
    return odds;
  };
}

/**
 * The longest election timeout, in ticks, for which recovery times are estimated. Longer timeouts
 * take too long to analyze.
 */
const maxElectionTick = 20;
/** The state limit of each Markov chain for a five-member cluster. */
const maxStatesForFiveMembers = 2_000;
/**
 * The state limit of each Markov chain when predicting the effect of the recommended settings. It
 * keeps a prediction for three members under two seconds of CPU time.
 */
const maxStatesForEffect = 900;

function estimateRecoveryTime(
  query: RejoinRecoveryTimeQuery,
  maxStates = query.members === 5 ? maxStatesForFiveMembers : undefined,
): RecoveryTimeEstimate | null {
  const { variant, scenario, members, electionTick, tickMs, outageMs } = query;
  if (electionTick < 2 || electionTick > maxElectionTick) return null;
  const setup = buildModelSetup(variant, { scenario, members, electionTick, tickMs });
  const atLeast = outageMs === null ? [] : [outageMs / 1000];
  const odds = computeRecoveryTimeOdds(setup, { atLeast, maxStates });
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
