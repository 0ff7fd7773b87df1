/** Derives the report on an incident and its traces from the analysis. */

import { join } from "node:path";

import { compact, uniq } from "es-toolkit";

import type { Trace } from "#traces/format/documents.ts";
import type { CheckedRow, IncidentReport } from "#checker/reports/incident.ts";
import { toCliArguments } from "#checker/plan/options/flags.ts";
import type { IncidentReportTrace } from "#checker/incident/render/incident-report.tsx";
import { quoteForShell } from "#traces/util/format.ts";
import { formatCommandHint } from "#checker/plan/options/command-hint.ts";
import type { IncidentAnalysis } from "./incident.ts";

type ModelResults = NonNullable<IncidentAnalysis["model"]>;

export const scenarioFileName = "outage.scenario.json";

export const isReportFileName = (name: string): boolean =>
  /^((index|logs)\.html|(outage|five-members)\.scenario\.json|(incident|prevote|livelock(-[a-z-]+)?|outage-\d+)\.(html|trace\.json))$/.test(
    name,
  );

/** Returns the base name of the files of an outage's trace. */
const nameTrace = (outage: number, { analyzed }: IncidentAnalysis): string =>
  outage === analyzed ? "incident" : `outage-${outage + 1}`;

/** Returns the base name of the files of a counterexample, after the first row that has it. */
function nameLivelock(trace: Trace, { sources = new Map() }: ModelResults): string {
  const [id] = [...sources].find(([, { livelock }]) => livelock === trace)!;
  return id === "none" ? "livelock" : `livelock-${id}`;
}

/** Gives each row the command that repeats it, and the path of its counterexample. */
function locateEvidence(model: ModelResults, directory: string) {
  const { improvement, sources } = model;
  function locate<Row extends CheckedRow>(row: Row): Row {
    const { variant, options, properties, livelock } = sources!.get(row.id)!;
    const scenario =
      typeof options.scenario === "string" ? options.scenario : join(directory, scenarioFileName);
    const args = toCliArguments({ ...options, scenario, property: properties.join(",") });
    return {
      ...row,
      command: formatCommandHint(`check ${[variant, ...args].map(quoteForShell).join(" ")}`),
      ...(livelock && { trace: join(directory, `${nameLivelock(livelock, model)}.trace.json`) }),
    };
  }
  const { rows, why } = improvement;
  return {
    ...improvement,
    rows: rows.map(locate),
    ...(why && { why: { ...why, experiments: why.experiments.map(locate) } }),
  };
}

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
    version: 3,
    title,
    ...findings,
    outages: findings.outages.map((outage, i) => ({
      ...outage,
      trace: locate(`${nameTrace(i, analysis)}.trace.json`, reproductions.get(i)?.trace != null),
    })),
    analyzed,
    reproduction: analyzed === null ? null : (reproductions.get(analyzed)?.message ?? null),
    ...(model && {
      improvement: directory === null ? model.improvement : locateEvidence(model, directory),
    }),
    ...(model === null && uncheckedAdvice && { uncheckedAdvice }),
    scenario: model && locate(scenarioFileName, true),
    html: locate("index.html", true),
  };
}

/** Lists the traces of the outages, the worst case with PreVote and the livelocks, if found. */
export function listIncidentTraces(analysis: IncidentAnalysis): IncidentReportTrace[] {
  const { analyzed, reproductions, model } = analysis;
  const traces: IncidentReportTrace[] = [];
  for (const [i, { trace }] of reproductions) {
    const isDrawn = i === analyzed;
    const title = isDrawn ? "The matching trace" : `The trace of outage ${i + 1}`;
    if (trace !== null) traces.push({ name: nameTrace(i, analysis), title, trace, isDrawn });
  }
  if (model !== null) {
    const { worstWithPreVote, sources = [] } = model;
    if (worstWithPreVote !== undefined) {
      const title = "Worst case with PreVote, if no vote splits";
      traces.push({ name: "prevote", title, trace: worstWithPreVote, isDrawn: true });
    }
    for (const trace of uniq(compact([...sources].map(([, { livelock }]) => livelock)))) {
      const title = `Livelock in ${trace.variant.replace("etcd-", "etcd ")}`;
      traces.push({ name: nameLivelock(trace, model), title, trace, isDrawn: false });
    }
  }
  return traces;
}
