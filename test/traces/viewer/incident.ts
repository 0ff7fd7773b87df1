/** Loads the reference incident's log and renders its HTML report. */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import type { History } from "../../../traces/logs/history/history.ts";
import { renderExplanationPage } from "../../../traces/viewer/page.tsx";
import { historyIn } from "../../checker/validate/asking.ts";

export const incidentFile = join(
  dirname(fileURLToPath(import.meta.url)),
  "../logs/samples/incident.txt",
);

export const incident = (): Promise<History> => historyIn(incidentFile);

export async function incidentPage(): Promise<string> {
  const history = await incident();
  return await renderExplanationPage(history, explain(history, { ask: null }));
}
