/** Prepares the leaders and outages of a log analysis for the HTML report. */

import type { LogFindings } from "../../../traces/format/incident.ts";
import { buildLogTimeline } from "../../../traces/render/from-logs.ts";
import type { LeadershipPeriod, LogPageData } from "../../../traces/render/html/page-data.ts";
import { findLogEventAtOrAfter } from "./analysis.ts";
import type { LogAnalysis } from "./analysis.ts";
import { listReportedOutages, measureOutage } from "./findings.ts";
import type { LeaderTenure } from "./leadership.ts";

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
    findings,
    outage: analyzed === null ? null : findings.outages[analyzed]!,
    leadershipPeriods: listLeadershipPeriods(analysis),
    timeline: buildLogTimeline(
      analysis,
      analyzed === null ? 0 : listReportedOutages(analysis)[analyzed]!.startMs,
    ),
  };
}

/** Lists stable leaders and the outages between them. */
function listLeadershipPeriods(analysis: LogAnalysis): LeadershipPeriod[] {
  const { outages, tenures, formatNames } = analysis;
  const periods: LeadershipPeriod[] = [];
  const locate = (timeMs: number) => findLogEventAtOrAfter(analysis, timeMs).line.location;
  const addTenure = (tenure: LeaderTenure | null | undefined): void => {
    if (tenure == null) return;
    const leader = formatNames([tenure.leader]);
    periods.push({ leader, term: tenure.term, durationMs: null, ...locate(tenure.startMs) });
  };
  addTenure(outages[0] === undefined ? tenures[0] : outages[0].previous);
  for (const outage of outages) {
    const isShown = outage.isClusterWide && !outage.isBootstrap;
    const durationMs = isShown ? measureOutage(outage, analysis).durationMs : null;
    periods.push({ leader: null, term: null, durationMs, ...locate(outage.startMs) });
    addTenure(outage.next);
  }
  return periods;
}
