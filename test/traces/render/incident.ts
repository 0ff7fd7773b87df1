/** Loads the log of the etcd 3.1.4 incident (samples/incident.txt) and renders its HTML report. */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import type { LogHistory } from "../../../traces/logs/history/history.ts";
import { renderLogPage } from "../../../traces/render/html/page.tsx";
import { readLogHistoryOrThrow } from "../../checker/histories/helpers.ts";

const sampleIncidentLogPath = join(
  dirname(fileURLToPath(import.meta.url)),
  "../logs/samples/incident.txt",
);

export const loadIncidentHistory = (): Promise<LogHistory> =>
  readLogHistoryOrThrow(sampleIncidentLogPath);

export async function renderIncidentLogPage(): Promise<string> {
  return await renderLogPage(await loadIncidentHistory());
}
