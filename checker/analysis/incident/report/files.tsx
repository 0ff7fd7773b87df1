/**
 * Renders the files of the HTML report: index.html, a page for each trace, and scenario.json. The
 * command saves trace.json separately, before the slow checks of the mitigations begin.
 */

import type { Incident } from "#checker/analysis/incident/types.ts";
import type { Trace } from "#traces/format/documents.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import type { ReportPageOptions } from "#traces/render/trace-page.ts";
import { renderDocument } from "#traces/render/html/page.tsx";
import { createLineFormatter, LineFormatterContext } from "./cited-lines.ts";
import { IncidentPage } from "./page.tsx";
import { fileNames, listTraces } from "./traces.ts";

/**
 * Returns the text of each file by its name.
 *
 * @param directory - Where the files will be saved. A command on the page names one of them.
 * @param renderTracePage - The playground's page, which this directory may not import.
 */
export async function renderReportFiles(
  incident: Incident,
  directory: string,
  renderTracePage: (trace: Trace, options: ReportPageOptions) => Promise<string>,
): Promise<Map<string, string>> {
  const files = new Map<string, string>();
  const traces = listTraces(incident);
  const links = [{ text: "← Incident report", href: fileNames.page }];
  for (const [name, trace] of traces)
    files.set(`${name}.html`, await renderTracePage(trace, { links }));

  const [unchanged] = incident.mitigations;
  if (unchanged !== undefined)
    files.set(fileNames.scenario, serializeQuorateDocument(toScenarioFile(unchanged.scenario)));

  return files.set(fileNames.page, await renderReportPage(incident, traces, directory));
}

/** @param directory - Null if the page is saved alone. It then links to no other file. */
export function renderReportPage(
  incident: Incident,
  traces: ReadonlyMap<string, Trace>,
  directory: string | null,
): Promise<string> {
  const page = (
    <LineFormatterContext.Provider value={createLineFormatter(incident.analysis.logs.history)}>
      <IncidentPage incident={incident} directory={directory} traces={traces} />
    </LineFormatterContext.Provider>
  );
  return renderDocument(incident.report.title, page);
}
