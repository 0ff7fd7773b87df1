/** Loads the log of the etcd 3.1.4 incident (examples/incident.txt) and renders its HTML report. */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import type { LogHistory } from "#traces/logs/history/history.ts";
import { collectLogFindings } from "#checker/incident/diagnosis/findings.ts";
import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import { buildLogPageData } from "#checker/incident/diagnosis/log-page.ts";
import type { LogPageData } from "#traces/render/html/page-data.ts";
import { renderInteractivePage } from "#traces/render/html/page.tsx";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";

const sampleIncidentLogPath = join(
  dirname(fileURLToPath(import.meta.url)),
  "../../../traces/examples/incident.txt",
);

export const loadIncidentHistory = (): Promise<LogHistory> =>
  readLogHistoryOrThrow(sampleIncidentLogPath);

export async function buildIncidentPageData(): Promise<LogPageData> {
  const analysis = analyzeLogHistory(await loadIncidentHistory());
  return buildLogPageData(analysis, collectLogFindings(analysis), 0);
}

export async function renderIncidentLogPage(): Promise<string> {
  return await renderInteractivePage(await buildIncidentPageData());
}
