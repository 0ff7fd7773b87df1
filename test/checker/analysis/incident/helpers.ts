/** Loads logs, and explains them without going through the command line. */

import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

import { once } from "es-toolkit";

import { analyzeLogs, type AnalysisOptions } from "#checker/analysis/incident/explain/analysis.ts";
import { prepareLogs } from "#checker/analysis/incident/explain/logs.ts";
import { splitIntoSegments } from "#checker/analysis/incident/reproduction/split-segments.ts";
import type { IncidentReport } from "#checker/analysis/incident/schema.ts";
import { describeAnalysis } from "#checker/analysis/incident/wording/explanation.ts";
import { variantsAndMutants } from "#checker/model-check/options/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { readIncidentCorpus } from "#test/tools/incidents/corpus.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import type { LogSource } from "#traces/files/sources.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { defaultElectionMs } from "#checker/analysis/logs/history/timers.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

export function getVariantByName(name: string): RaftVariant {
  const found = variantsAndMutants.find((variant) => variant.name === name);
  if (found === undefined) throw new Error(`unknown variant ${name}`);
  return found;
}

export const readLogHistoryOrThrow = (...sources: readonly LogSource[]) => readLogs(sources);

/** Returns what the logs show by themselves, without a search of the model. */
export const explainLogs = async (
  sources: readonly LogSource[],
  options?: AnalysisOptions,
): Promise<IncidentReport> => describeAnalysis(analyzeLogs(await readLogs(sources), options), null);

export function listSegments(history: LogHistory) {
  const electionMs = history.members[0]!.settings.electionMs ?? defaultElectionMs;
  return splitIntoSegments({ ...prepareLogs(history), electionMs });
}

/** Returns the logs of named situations. Most were recorded on real servers, and some are scripted. */
export const readSituations = once(() => {
  const archive = readFileSync(new URL("recordings/situations.json.br", import.meta.url));
  return JSON.parse(String(brotliDecompressSync(archive))) as Record<string, RecordedLogFile[]>;
});

export const findSituation = (name: string): RecordedLogFile[] => readSituations()[name]!;

export const findRecording = (seed: number) =>
  readIncidentCorpus().find(({ truth }) => truth.schedule.seed === seed)!;
