/** Prepares a log analysis for the HTML report. */

import type { LogFindings } from "#traces/logs/findings.ts";
import { buildLogTimeline } from "#checker/incident/render/from-logs.ts";
import type { LogPageData } from "#traces/render/html/page-data.ts";
import type { LogAnalysis } from "./analysis.ts";
import { listReportedOutages } from "./findings.ts";

/**
 * Builds the data for a page that shows logs.
 *
 * @param analyzed - The index of the outage at which the page opens, or null if there is none.
 */
export function buildLogPageData(
  analysis: LogAnalysis,
  findings: LogFindings,
  analyzed: number | null,
): LogPageData {
  return {
    kind: "logs",
    findings: { members: findings.members, end: findings.end },
    outage: analyzed === null ? null : findings.outages[analyzed]!,
    timeline: buildLogTimeline(
      analysis,
      analyzed === null ? 0 : listReportedOutages(analysis)[analyzed]!.startMs,
    ),
  };
}
