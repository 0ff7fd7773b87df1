/**
 * Runs the searches for `quorate incident`, which analyzes the etcd 3.1.4 outage reported in
 * etcd#9464. The logs of that outage are in test/traces/logs/samples/incident.txt.
 */

import { basename } from "node:path";

import type { RecoveryTimeOdds, CheckReport, Trace } from "../../traces/format/documents.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import { evaluateWithAbsentMemberProof } from "../check/evaluate-absent-member.ts";
import { evaluateProperties } from "../check/evaluate.ts";
import { computeRecoveryTimeOdds } from "../check/odds.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { buildModelSetup } from "../check/setup.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { resolveProperties } from "../check/user-files.ts";
import { createModelAnalysisJob } from "../sweep/jobs.ts";
import { createJobThread } from "../sweep/threads.ts";
import { splitIntoEpisodes } from "../histories/episodes.ts";
import type { LogEpisode } from "../histories/episodes.ts";
import { defaultMaxStatesPerEpisode, reproduceEpisode } from "../histories/reproduce.ts";
import type { EpisodeReproduction } from "../histories/reproduce.ts";

export interface CheckResultWithTraces extends Pick<CheckReport, "results" | "explorations"> {
  readonly setup: ModelSetup;
  /** Counterexamples and worst cases, by property. */
  readonly traces: ReadonlyMap<string, Trace>;
}

export interface CheckResultWithRecoveryOdds extends CheckResultWithTraces {
  /** The distribution of the recovery time, or null if the command was interrupted. */
  readonly odds: RecoveryTimeOdds | null;
}

export interface IncidentCaseStudyAnalysis {
  readonly episode: LogEpisode;
  readonly reproduction: EpisodeReproduction;
  /** The results for etcd 3.1.4, starting just after the partitioned member has rebooted. */
  readonly withoutPreVote: CheckResultWithRecoveryOdds;
  /** The results for the same version and initial state, with PreVote enabled. */
  readonly withPreVote: CheckResultWithRecoveryOdds;
  /**
   * The results for etcd 3.4 (the first release with --pre-vote), starting before the partition.
   */
  readonly prevention: CheckResultWithTraces;
}

const progressProperties = [
  "EventuallyStableLeader",
  "ElectionRounds",
  "StepDowns",
  "TimeToStableLeader",
];

/**
 * Finds a trace that reproduces the logs of etcd#9464, in which a rebooted member rejoins the
 * cluster. Also checks the model of that scenario, both without and with PreVote.
 */
export async function reproduceAndCheckRejoinIncident(
  history: LogHistory,
  context: SearchContext,
  signal: AbortSignal,
): Promise<IncidentCaseStudyAnalysis> {
  const searchConfig = { delay: "sync" } as const;
  // The default scenario uses the timer settings that the members logged at startup (etcd#9464).
  const original = buildModelSetup("etcd-3.1.4", { searchConfig });
  const [episode] = splitIntoEpisodes(history);
  if (episode === undefined)
    throw new Error("the logs of etcd#9464 do not show a member rejoining the cluster");

  // Run the safety search, which is the largest, on a worker thread while this thread runs the
  // others.
  const thread = createJobThread({ memoryFraction: 0.5 });
  signal.addEventListener("abort", thread.interrupt, { once: true });
  try {
    const safety = thread.run(
      createModelAnalysisJob("safety", original.variant.name, {
        scenario: "rejoin",
        network: "sync",
      }),
    );
    context.progress.note("Reproducing the log");
    const limits = { maxStates: defaultMaxStatesPerEpisode, isTimeUp: context.isInterrupted };
    const { match, trace } = reproduceEpisode(episode, original.variant, original.scenario, limits);
    const progress = await checkRejoin(original, progressProperties, context);
    const withPreVote = await checkRejoin(
      buildModelSetup("etcd-3.1.4+prevote", { searchConfig }),
      ["safety", ...progressProperties],
      context,
    );
    const prevention = await checkPrevention(context);
    const { result: safetyReport, error } = await safety;
    if (safetyReport?.format !== "quorate-report")
      throw new Error(`the safety search failed: ${error}`);
    const withoutPreVote = {
      ...progress,
      results: [...safetyReport.results, ...progress.results],
      explorations: [...safetyReport.explorations, ...progress.explorations],
    };
    return {
      episode,
      reproduction: { match, trace: stripDirectories(trace) },
      withoutPreVote,
      withPreVote,
      prevention,
    };
  } finally {
    await thread.end();
  }
}

/**
 * Checks whether PreVote prevents the outage if it is enabled before the partition. Messages may be
 * delayed, and the partitioned member (mn-1) may miss a write.
 */
async function checkPrevention(context: SearchContext): Promise<CheckResultWithTraces> {
  const setup = buildModelSetup("etcd-3.4+prevote", {
    scenario: "partition",
    budgets: { proposals: 1 },
    searchConfig: { delay: 1 },
  });
  const properties = ["EventuallyStableLeader", "ElectionRounds", "StepDowns"];
  const section = await evaluateWithAbsentMemberProof(
    setup,
    resolveProperties(properties),
    context,
  );
  if (section === null) return await checkSetup(setup, properties, context);
  return { setup, results: section.results, explorations: section.explorations, traces: new Map() };
}

async function checkRejoin(
  setup: ModelSetup,
  properties: readonly string[],
  context: SearchContext,
): Promise<CheckResultWithRecoveryOdds> {
  const checked = await checkSetup(setup, properties, context);
  return { ...checked, odds: context.isInterrupted() ? null : computeRecoveryTimeOdds(setup) };
}

async function checkSetup(
  setup: ModelSetup,
  properties: readonly string[],
  context: SearchContext,
): Promise<CheckResultWithTraces> {
  const traces = new Map<string, Trace>();
  const report = await evaluateProperties(
    setup,
    resolveProperties(properties),
    context,
    (trace) => {
      traces.set(trace.property, trace);
      return null;
    },
  );
  return { ...report, setup, traces };
}

/**
 * Reduces a trace's log paths to file names, because the directories depend on where quorate is
 * installed.
 */
function stripDirectories(trace: Trace): Trace {
  if (trace.history === undefined) return trace;
  const lines = trace.history.lines.map((line) => ({ ...line, file: basename(line.file) }));
  return { ...trace, history: { ...trace.history, lines } };
}
