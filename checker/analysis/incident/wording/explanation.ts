/**
 * Builds the report of `incident` from an analysis: its headline, such as "etcd 3.1.4: no stable leader
 * for 13 s after mn-1 rejoined", and its lists of statements. The other files in this folder each write
 * one section. The result is plain data, which the terminal, the HTML report and `--json` all show.
 */

import { compact, sumBy } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import { endsInLaterTerm } from "#checker/analysis/incident/explain/around-gaps.ts";
import { doOthersKeepLeader } from "#checker/analysis/incident/explain/disruption.ts";
import type { MatchResult } from "#checker/analysis/incident/explain/match.ts";
import { findInvariantViolationsInLogs } from "#checker/analysis/incident/invariants/log-invariants.ts";
import type {
  IncidentReport,
  OutageSummary,
  Statement,
} from "#checker/analysis/incident/schema.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { findUnloggedMessage } from "#checker/analysis/logs/history/missing-lines.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { hideLocalPaths } from "#traces/util/files.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { describeSettingDifference, describeEvidence, describeLaterPreVote } from "./cause.ts";
import { describeContext } from "./context.ts";
import { describeClockDifferences } from "./clocks.ts";
import { composeAdvice } from "./fix.ts";
import {
  describeEffectsOfGaps,
  findMissingRecovery,
  listSignsOfUnseenOutage,
  listMissingLines,
  listUnreadInput,
} from "./gaps.ts";
import { listLastFacts } from "./last-facts.ts";
import { describeMatch, listAssumptions } from "./match.ts";
import { summarizeOutage } from "./outage.ts";
import { citeFacts, formatTimeRange } from "./statement.ts";
import { listPhases } from "./phases.ts";
import { listUnexplained } from "./unexplained.ts";
import { describeLongerStalls, listWarnings } from "./warnings.ts";

/**
 * Returns the report without its mitigations. It is meant to be shared, so it has no local paths.
 *
 * @param search - The result of the search for a trace, or null if there was none.
 */
export function describeAnalysis(analysis: Analysis, search: MatchResult | null): IncidentReport {
  const { logs, outages, withheld, outage, differences, isFiltered } = analysis;
  const { history } = logs;
  const match = search?.kind === "found" ? search : null;

  const { violations, unknownReason } = findInvariantViolationsInLogs(history);
  const unexplained = listUnexplained(analysis, violations);

  const missingLines = listMissingLines(history);
  const isUndecided = violations.length === 0 && unknownReason !== null;
  if (isUndecided) missingLines.push(citeFacts(`${unknownReason}.`, []));
  missingLines.push(...describeEffectsOfGaps(analysis));
  const seemsHealthy = outages.length === 0 && withheld.length === 0 && unexplained.length === 0;
  if (seemsHealthy && !isFiltered) missingLines.push(...listSignsOfUnseenOutage(logs));

  // These signs show that lines are missing, but not where. So no outage's length can be trusted.
  const lacksLines = isUndecided || findUnloggedMessage(history.members) !== undefined;

  const circumstances =
    outage === null ? [] : [...describeContext(outage, logs), ...describeLaterPreVote(analysis)];
  const evidence = outage && describeEvidence(outage);
  const lastFacts = history.reset === null && !isFiltered ? listLastFacts(logs) : [];
  const findings = {
    unexplained,
    gaps: [...listUnreadInput(history), ...missingLines, ...findMissingRecovery(outages, logs)],
    outages: outages.map((each) => summarizeOutage(each, logs, lacksLines)),
    explained: outage && outages.indexOf(outage),
    warnings: listWarnings(analysis, compact([evidence, ...circumstances, ...lastFacts])),
  };
  const phases = outage === null ? [] : listPhases(outage, match?.trace ?? null);
  // Beside another problem, a member that finds no leader is a symptom, which PreVote would not cure.
  const pending = analysis.pending.filter(
    (each) => unexplained.length === 0 && doOthersKeepLeader(each, logs),
  );
  const { fixes, steps } = composeAdvice({ ...analysis, pending });

  const report: IncidentReport = {
    format: "quorate-incident",
    version: 11,
    quorateVersion,
    title: toPlainLine(
      `${nameRelease(analysis)}: ${composeHeadline({ ...findings, lastFacts }, analysis)}`,
    ),
    files: history.sources.map(({ file }) => file),
    ...findings,
    warnings: [...describeClockDifferences(logs), ...findings.warnings],
    droppedLines: sumBy(history.sources, ({ droppedLines }) => droppedLines),
    differences: differences.map((each) => ({
      kind: each.kind,
      ...describeSettingDifference(each),
    })),
    circumstances,
    fixes,
    steps,
    story: phases.map(({ text, facts, lines }) => ({
      time: formatTimeRange(facts),
      ...citeFacts(text, facts, lines),
    })),
    lastFacts,
    match: search && { result: search.kind, ...describeMatch(search, logs) },
    assumed: listAssumptions(analysis, match),
    remedies: null,
  };
  return hideLocalPaths(report, listInputPaths(history));
}

export const listInputPaths = ({ sources, skipped }: LogHistory): string[] =>
  [...sources, ...skipped].map(({ file }) => file);

function nameRelease({ settings, logs }: Analysis): string {
  // A JSON line can put any text after the number, and that must not pass for our own words.
  const [version] = /^[\w.+-]+/.exec(settings.version ?? logs.history.reset?.version ?? "") ?? [];
  return version ? `etcd ${version}` : "etcd";
}

function composeHeadline(
  findings: Pick<
    IncidentReport,
    "unexplained" | "gaps" | "outages" | "explained" | "warnings" | "lastFacts"
  >,
  { longerStalls, withheld, logs }: Analysis,
): string {
  const { unexplained, gaps, outages, explained, warnings, lastFacts } = findings;
  if (unexplained.length > 0) return "these logs show more than an election problem.";
  if (explained !== null) {
    const { text } = outages[explained]!;
    if (longerStalls.length > 0) return `${text}. ${describeLongerStalls(longerStalls)}`;
    return withheld.length > 0 ? `${text}. Missing lines may hide a worse outage.` : text;
  }
  if (withheld.some((outage) => endsInLaterTerm(outage, logs)))
    return "the leader changed, but these logs are too incomplete to tell more.";
  if (gaps.length > 0) return "these logs are too incomplete to tell whether a leader was lost.";
  if (warnings.length > 0 || lastFacts.length > 0)
    return "no line shows the loss of a leader, but some show other trouble.";
  return "no line shows the loss of a leader. quorate looks only at elections, so it cannot tell whether requests were served.";
}

/** Lists all that is said about the cause. If the title is about something else, the outage comes first. */
export function listCauses(report: IncidentReport): Statement[] {
  const { outages, explained, unexplained, differences, circumstances } = report;
  if (explained === null) return [];

  const outage = outages[explained]!;
  const opening =
    unexplained.length > 0 ? [introduceOutage(outage)] : [outage.evidence, outage.cause];
  return compact([...opening, ...differences, ...circumstances]);
}

/** Lists the outages with the numbers that `--outage` takes, if there are several. */
export function listNumberedOutages({ outages }: IncidentReport): Statement[] {
  if (outages.length < 2) return [];
  return outages
    .map(introduceOutage)
    .map(({ text, lines }, i) => ({ text: `${i + 1}. ${text}`, lines }));
}

/** Returns a text such as "10:41:08: no stable leader for 3 ms. The leader, a, transferred its leadership to b." */
const introduceOutage = ({ time, text, evidence, cause }: OutageSummary): Statement => ({
  text: compact([`${time ?? "Undated"}: ${text}.`, evidence?.text, cause.text]).join(" "),
  lines: [...(evidence?.lines ?? []), ...cause.lines],
});

/** Lists the steps to the fix. At most one of the two fixes exists: that from the logs, or that from the table. */
export const listAllSteps = ({ steps, remedies }: IncidentReport): string[] => [
  ...steps,
  ...(remedies?.steps ?? []),
];
