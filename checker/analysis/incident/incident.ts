/**
 * Explains why an etcd cluster had no leader, from its logs. The work is divided among these folders:
 *
 *     explain/        finds the outages and their causes in the log lines
 *     reproduction/   searches the model for a trace that prints the same lines
 *     mitigations/    checks, from the start of that trace, which changes would have helped
 *     wording/        turns those results into a report, in which each statement cites its lines
 *     report/         renders the report as HTML
 *
 * `explainIncident` takes a second or two. `compareMitigations` can take a minute, so a caller should
 * show the explanation first.
 */

import type { OverallVerdict } from "#checker/verdict/decide.ts";
import type { Executor } from "#checker/model-check/check/task.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { analyzeLogs, type AnalysisOptions } from "./explain/analysis.ts";
import { matchOutage } from "./explain/match.ts";
import { checkMitigations } from "./mitigations/check-mitigations.ts";
import { listMitigations } from "./mitigations/list-mitigations.ts";
import type { IncidentReport } from "./schema.ts";
import type { Incident } from "./types.ts";
import { isCauseUnknown } from "./wording/context.ts";
import { describeAnalysis } from "./wording/explanation.ts";
import { hasPreVoteEverywhere } from "./wording/fix.ts";
import { describeMitigations } from "./wording/mitigations.ts";

/** @throws UsageError if the selected outage does not exist. */
export async function explainIncident(
  history: LogHistory,
  options: AnalysisOptions,
  limits: Limits,
): Promise<Incident> {
  const analysis = analyzeLogs(history, options);
  const { outage, settings, logs } = analysis;
  const isWhole = outage !== null && outage.lastBeyondGap === undefined;
  const search = isWhole ? await matchOutage(outage, settings, logs, limits) : null;

  const match = search?.kind === "found" ? search : null;
  return { report: describeAnalysis(analysis, search), analysis, match, mitigations: [] };
}

/** Adds the mitigations to an incident. Without a match there are none, since the model may not fit. */
export async function compareMitigations(incident: Incident, execute: Executor): Promise<Incident> {
  const { report, analysis, match } = incident;
  const applicable = match === null ? [] : listMitigations(analysis, match);
  if (applicable.length === 0) return incident;

  const { length } = report.outages[report.explained!]!;
  const mitigations = await checkMitigations(
    applicable,
    length?.isExact ? length.ms : null,
    execute,
  );
  const table = describeMitigations(mitigations, {
    fixes: report.fixes,
    hasPreVote: hasPreVoteEverywhere(analysis.logs),
    isCauseUnknown: isCauseUnknown(analysis.outage!, analysis.logs),
    outageLength: length?.text,
  });
  return { ...incident, mitigations, report: { ...report, remedies: table } };
}

/**
 * Returns "fail" if the model violates safety, and "unknown" if anything is unexplained or undecided. That
 * includes how any outage ends, even that of one member, which may be all that is left of the cluster. A
 * script must not take a cluster that is still down for a success.
 */
export function judgeIncident(report: IncidentReport): OverallVerdict {
  const { unexplained, gaps, outages, match, remedies: mitigations } = report;
  if (mitigations?.safety === "violated") return "fail";
  if (unexplained.length > 0 || gaps.length > 0) return "unknown";
  if (outages.some(({ isOngoing }) => isOngoing)) return "unknown";
  if (match !== null && match.result !== "found") return "unknown";
  if (mitigations === null) return "pass";

  const verdicts = [mitigations.safety, ...mitigations.rows.map(({ verdict }) => verdict)];
  return verdicts.includes("unknown") ? "unknown" : "pass";
}
