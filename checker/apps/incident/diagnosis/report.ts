/** Derives the report on an incident and its traces from the analysis. */

import { join } from "node:path";

import type { ScenarioFile } from "../../../../traces/format/documents.ts";
import type {
  ComparisonCell,
  IncidentImprovement,
  IncidentReport,
} from "../../../../traces/format/incident.ts";
import { toCliArguments } from "../../../../traces/format/options.ts";
import type { IncidentReportTrace } from "../render/incident-report.tsx";
import { quoteForShell } from "../../../../traces/util/format.ts";
import { formatCommandHint } from "../../../../traces/util/command-hint.ts";
import type { IncidentAnalysis } from "./incident.ts";

type ModelResults = NonNullable<IncidentAnalysis["model"]>;

/** The only other scenario that is checked is the outage's with five members. */
const nameScenarioFile = (scenario: unknown, model: ModelResults): string =>
  `${scenario === model.scenario ? "outage" : "five-members"}.scenario.json`;

/** Returns the outage's scenario and those that the table's commands need, by file name. */
export function listScenarioFiles(model: ModelResults): Map<string, ScenarioFile> {
  const failed = [...(model.failures?.values() ?? [])].map(
    ({ options }) => options.scenario as ScenarioFile,
  );
  return new Map([model.scenario, ...failed].map((file) => [nameScenarioFile(file, model), file]));
}

export const isReportFileName = (name: string): boolean =>
  /^((index|logs)\.html|(outage|five-members)\.scenario\.json|(incident|prevote|livelock|outage-\d+)\.(html|trace\.json))$/.test(
    name,
  );

/** Returns the base name of the files of an outage's trace. */
const nameTrace = (outage: number, { analyzed }: IncidentAnalysis): string =>
  outage === analyzed ? "incident" : `outage-${outage + 1}`;

/** Gives each cell that fails the path of its counterexample, or the command that finds one. */
function locateCounterexamples(model: ModelResults, directory: string): IncidentImprovement {
  function locate(cell: ComparisonCell): ComparisonCell {
    const failure = model.failures?.get(cell);
    if (failure === undefined) return cell;
    const { variant, options, property, isShownByLivelock } = failure;
    if (isShownByLivelock && model.livelock)
      return { ...cell, trace: join(directory, "livelock.trace.json") };
    const scenario = join(directory, nameScenarioFile(options.scenario, model));
    const args = [variant, ...toCliArguments({ ...options, scenario, property })];
    return { ...cell, command: formatCommandHint(`check ${args.map(quoteForShell).join(" ")}`) };
  }
  const rows = model.improvement.rows.map((row) => ({ ...row, cells: row.cells.map(locate) }));
  return { ...model.improvement, rows };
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
    version: 2,
    title,
    ...findings,
    outages: findings.outages.map((outage, i) => ({
      ...outage,
      trace: locate(`${nameTrace(i, analysis)}.trace.json`, reproductions.get(i)?.trace != null),
    })),
    analyzed,
    reproduction: analyzed === null ? null : (reproductions.get(analyzed)?.message ?? null),
    ...(model && {
      improvement: directory === null ? model.improvement : locateCounterexamples(model, directory),
    }),
    ...(model === null && uncheckedAdvice && { uncheckedAdvice }),
    scenario: model && locate(nameScenarioFile(model.scenario, model), true),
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
      const title = "Worst case with PreVote, if no vote splits";
      traces.push({ name: "prevote", title, trace: worstWithPreVote, isDrawn: true });
    }
    if (livelock !== undefined) {
      const title = `Livelock in ${improvement.columns[0]!.title}`;
      traces.push({ name: "livelock", title, trace: livelock, isDrawn: false });
    }
  }
  return traces;
}
