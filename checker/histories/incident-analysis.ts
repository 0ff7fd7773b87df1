/**
 * Runs the searches for `quorate incident`, which analyzes the etcd 3.1.4 outage reported in
 * etcd#9464. The logs of that outage are in test/traces/logs/samples/incident.txt.
 */

import { basename } from "node:path";

import type { Trace } from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import type { LogHistory } from "../../traces/logs/history/history.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { check } from "../check/check.ts";
import { resolveQuestions } from "../check/questions.ts";
import type { CheckResult } from "../check/results.ts";
import { resolveProperties } from "../check/user-files.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { splitIntoEpisodes } from "./episodes.ts";
import type { LogEpisode } from "./episodes.ts";
import { defaultMaxStatesPerEpisode, reproduceEpisode } from "./reproduce.ts";
import type { EpisodeReproduction } from "./reproduce.ts";

/** The result of checking one scenario, with the model that was checked. */
export interface CheckedScenario extends CheckResult {
  readonly setup: ModelSetup;
}

export interface IncidentCaseStudyAnalysis {
  readonly episode: LogEpisode;
  readonly reproduction: EpisodeReproduction;
  /** The results for etcd 3.1.4, starting just after the partitioned member has rebooted. */
  readonly withoutPreVote: CheckedScenario;
  /** The results for the same version and initial state, with PreVote enabled. */
  readonly withPreVote: CheckedScenario;
  /**
   * The results for etcd 3.4 (the first release with --pre-vote), starting before the partition.
   */
  readonly prevention: CheckedScenario;
}

/** How long the cluster had no stable leader in etcd#9464. */
export const outageSeconds = 13;

const preventionProperties = ["EventuallyStableLeader", "ElectionRounds", "StepDowns"];
const rejoinProperties = [
  "safety",
  ...preventionProperties,
  "TimeToStableLeader",
  `RecoveryTime:${outageSeconds}s`,
];

/**
 * Finds a trace that reproduces the logs of etcd#9464, in which a rebooted member rejoins the
 * cluster. Also checks the model of that scenario, both without and with PreVote.
 */
export async function reproduceAndCheckRejoinIncident(
  history: LogHistory,
  context: SearchContext,
): Promise<IncidentCaseStudyAnalysis> {
  const [episode] = splitIntoEpisodes(history);
  if (episode === undefined)
    throw new Error("the logs of etcd#9464 do not show a member rejoining the cluster");
  const checkScenario = async (
    variant: string,
    options: ModelOptions,
    properties: readonly string[],
  ): Promise<CheckedScenario> => {
    const questions = resolveQuestions(variant, options, resolveProperties(properties));
    return { setup: questions[0]!.setup, ...(await check(questions, context)) };
  };

  // This scenario uses the timer settings that the members logged at startup (etcd#9464).
  const rejoin = { scenario: "rejoin" };
  const withoutPreVote = await checkScenario("etcd-3.1.4", rejoin, rejoinProperties);
  const withPreVote = await checkScenario("etcd-3.1.4+prevote", rejoin, rejoinProperties);
  // Messages may be delayed, and the partitioned member (mn-1) may miss a write.
  const partition = { scenario: "partition", proposals: 1, delay: 1 };
  const prevention = await checkScenario("etcd-3.4+prevote", partition, preventionProperties);

  context.progress.note("Reproducing the log");
  const { variant, scenario } = withoutPreVote.setup;
  const limits = { maxStates: defaultMaxStatesPerEpisode, isTimeUp: context.isInterrupted };
  const { match, trace } = reproduceEpisode(episode, variant, scenario, limits);
  const reproduction = { match, trace: stripDirectories(trace) };
  return { episode, reproduction, withoutPreVote, withPreVote, prevention };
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
