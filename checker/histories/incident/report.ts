/** Derives the report on an incident and its traces from the analysis. */

import { join } from "node:path";

import type { IncidentReport } from "../../../traces/format/incident.ts";
import type { IncidentReportTrace } from "../../../traces/render/html/incident-report.tsx";
import type { IncidentAnalysis } from "./incident.ts";

export const scenarioFileName = "outage.scenario.json";

export const isReportFileName = (name: string): boolean =>
  /^((index|logs)\.html|outage\.scenario\.json|(incident|prevote|livelock|outage-\d+)\.(html|trace\.json))$/.test(
    name,
  );

/** Returns the base name of the files of an outage's trace. */
const nameTrace = (outage: number, { analyzed }: IncidentAnalysis): string =>
  outage === analyzed ? "incident" : `outage-${outage + 1}`;

/** @param directory - Where the files were written, or null if they were not. */
export function buildIncidentReport(
  analysis: IncidentAnalysis,
  directory: string | null,
): IncidentReport {
  const { title, findings, analyzed, reproductions, model, uncheckedAdvice } = analysis;
  const locate = (name: string, exists: boolean): string | null =>
    exists && directory !== null ? join(directory, name) : null;
  return {
    format: "quorate-incident",
    version: 2,
    title,
    ...findings,
    outages: findings.outages.map((outage, i) => ({
      ...outage,
      trace: locate(`${nameTrace(i, analysis)}.trace.json`, reproductions.get(i)?.trace != null),
    })),
    analyzed,
    reproduction: analyzed === null ? null : (reproductions.get(analyzed)?.message ?? null),
    ...(model && { improvement: model.improvement }),
    ...(model === null && uncheckedAdvice && { uncheckedAdvice }),
    scenario: locate(scenarioFileName, model !== null),
    html: locate("index.html", true),
  };
}

/** Lists the traces of the outages, the worst case with PreVote and the livelock, if found. */
export function listIncidentTraces(analysis: IncidentAnalysis): IncidentReportTrace[] {
  const { analyzed, reproductions, model } = analysis;
  const traces: IncidentReportTrace[] = [];
  for (const [i, { trace }] of reproductions) {
    const isDrawn = i === analyzed;
    const title = isDrawn ? "The matching trace" : `The trace of outage ${i + 1}`;
    if (trace !== null) traces.push({ name: nameTrace(i, analysis), title, trace, isDrawn });
  }
  if (model !== null) {
    const { worstWithPreVote, livelock, improvement } = model;
    if (worstWithPreVote !== undefined) {
      const title = "Worst case with PreVote and no delay";
      traces.push({ name: "prevote", title, trace: worstWithPreVote, isDrawn: true });
    }
    if (livelock !== undefined) {
      const title = `Livelock in ${improvement.columns[0]!.title}`;
      traces.push({ name: "livelock", title, trace: livelock, isDrawn: false });
    }
  }
  return traces;
}
