/** Loads the log of the etcd 3.1.4 incident (examples/incident.txt) and renders its HTML report. */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import type { LogHistory } from "#traces/logs/history/history.ts";
import type { LogPageData } from "#traces/render/html/page-data.ts";
import { renderInteractivePage } from "#traces/render/html/page.tsx";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { buildLogPageData } from "#checker/incident/render/report.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";

const sampleIncidentLogPath = join(
  dirname(fileURLToPath(import.meta.url)),
  "../../../traces/examples/incident.txt",
);

export const loadIncidentHistory = (): Promise<LogHistory> =>
  readLogHistoryOrThrow(sampleIncidentLogPath);

export async function buildIncidentPageData(): Promise<LogPageData> {
  return buildLogPageData(describeIncident(await loadIncidentHistory()));
}

export async function renderIncidentLogPage(): Promise<string> {
  return await renderInteractivePage(await buildIncidentPageData());
}
