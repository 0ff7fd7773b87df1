/** Renders the HTML pages of an incident. */

import { join } from "node:path";

import type { IncidentReport } from "../../../../traces/format/incident.ts";
import { serializeQuorateDocument } from "../../../../traces/format/write.ts";
import type { LogPageData } from "../../../../traces/render/html/page-data.ts";
import {
  renderDocument,
  renderInteractivePage,
  renderTracePage,
} from "../../../../traces/render/html/page.tsx";
import { IncidentReportView, type IncidentReportTrace } from "./incident-report.tsx";

/**
 * Renders the report on an incident for `directory`: index.html, logs.html, and each trace as JSON and
 * HTML.
 *
 * @returns The text of each file by its name.
 */
export async function renderIncidentFiles(
  directory: string,
  report: IncidentReport,
  logs: LogPageData,
  traces: readonly IncidentReportTrace[],
): Promise<Map<string, string>> {
  const links = [{ text: "← Incident report", href: "index.html" }];
  const files = new Map<string, string>();
  for (const { name, trace } of traces) {
    const jsonName = `${name}.trace.json`;
    files.set(jsonName, serializeQuorateDocument(trace, directory));
    files.set(
      `${name}.html`,
      await renderTracePage(trace, { links, jsonPath: join(directory, jsonName) }),
    );
  }
  files.set("logs.html", await renderInteractivePage({ ...logs, options: { links } }));
  const body = <IncidentReportView {...{ report, logs, traces }} />;
  return files.set("index.html", await renderDocument(report.title, body));
}
