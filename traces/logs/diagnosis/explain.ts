/**
 * The entry point of log diagnosis. It runs all analyses of the logs and combines their results
 * into an {@link Explanation}.
 */

import type {
  ExplainedClockOffset,
  ServerSettingsFromLogs,
  Explanation,
  LeadershipPeriod,
} from "../../schema/explanation.ts";
import { formatCountWithNoun } from "../../util/format.ts";
import {
  analyzeLogHistory,
  findLogEventAtOrAfter,
  formatLogTimeOfDay,
} from "../history/analysis.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import type { ClockOffset } from "../history/clock-skew.ts";
import type { LogHistory, LoggedServerSettings } from "../history/history.ts";
import type { TimeInterval } from "../history/intervals.ts";
import {
  findInvariantViolationsInLogs,
  serverLogInvariantDescriptions,
} from "../history/invariants.ts";
import type { ServerLogInvariantName } from "../history/invariants.ts";
import type { LeaderTenure } from "../history/leadership.ts";
import { buildMemberAvailabilityTimeline } from "../history/member-timelines.ts";
import type { CauseFinding } from "./cause.ts";
import { explainEpisode, findLeaderLossEpisodes } from "./episode.ts";
import type { LeaderLossEpisode } from "./episode.ts";
import { findWorstOutageOfFinding, rankFindings } from "./ranking.ts";
import { findStaleReadRisk } from "./stale-reads.ts";
import { buildDiagnosis, estimateOutageDurationFromLogs } from "./summary.ts";
import { estimateTimerSettings, listRemedies, predictPreVoteEffect } from "./what-if.ts";
import type { RejoinRecoveryTimeEstimator } from "./what-if.ts";

export interface DiagnosisOptions {
  /** The estimator that predicts the effect of the recommended action in the summary. */
  readonly effectModel?: RejoinRecoveryTimeEstimator | null;
  /**
   * The estimator that predicts the recovery time of each outage with and without each suggested
   * remedy. These predictions are slow, so pass null to skip them.
   */
  readonly remedyModel: RejoinRecoveryTimeEstimator | null;
}

/**
 * Diagnoses the parsed logs of a cluster, and returns the document from which every output format
 * is rendered.
 */
export function diagnoseLogHistory(
  history: LogHistory,
  { remedyModel, effectModel = null }: DiagnosisOptions,
): Explanation {
  const analysis = analyzeLogHistory(history);
  const findings = rankFindings(analysis);
  const answer = buildDiagnosis(analysis, findings);
  const settings = collectSettings(analysis);
  const episodes = findLeaderLossEpisodes(analysis, findings);
  const missing = listMissingInformation(analysis, findings);
  const violations = findInvariantViolationsInLogs(history);
  return {
    format: "quorate-explanation",
    version: 2,
    answer,
    expectedEffect: predictPreVoteEffect(answer, history, settings, effectModel),
    staleReads: findStaleReadRisk(history),
    finding: locateFinding(findings[0]!, episodes, analysis),
    leadershipPeriods: listLeadershipPeriods(analysis),
    timelines: listTimelines(analysis),
    members: history.members.map((member) => ({
      name: member.name,
      id: member.id,
      version: member.version,
      versionFrom: member.versionFrom,
      settings: member.settings,
      processes: member.processes.map(({ pid, begins, end, first }) => ({
        pid,
        begins,
        end,
        ...first,
      })),
    })),
    absent: history.absent.map(({ id, name }) => ({ id, name: name ?? id })),
    clusterSize: history.clusterSize,
    settings,
    episodes: episodes.map((episode, i) => {
      const details = explainEpisode(episode, analysis);
      const [cause] = episode.outage === null ? [] : episode.findings;
      return {
        number: i + 1,
        ...details,
        remedies:
          cause === undefined
            ? []
            : listRemedies(cause, details.outageMs, history, settings, remedyModel),
      };
    }),
    clockDifferences: analysis.order.clocks.offsets.map((offset) =>
      explainClockOffset(offset, analysis),
    ),
    checks: Object.entries(serverLogInvariantDescriptions).map(([name, description]) => {
      const checkViolations = violations
        .filter(({ check }) => check === name)
        .map(({ message, evidence }) => ({ message, evidence }));
      return {
        name: name as ServerLogInvariantName,
        description,
        holds: checkViolations.length === 0,
        violations: checkViolations,
      };
    }),
    sources: history.sources.map(
      ({ file, lines, raft, server, noise, unknownCount, formats, warnings }) => ({
        file,
        lines,
        raft,
        server,
        noise,
        unknown: unknownCount,
        formats,
        warnings,
      }),
    ),
    unparsed: history.sources.flatMap(({ unknown }) => unknown),
    complete: missing.length === 0,
    missing,
  };
}

/**
 * Returns the location of the log line at which the finding's worst outage began. If the finding
 * has no outage, the finding's own start time is used instead. Returns null if the finding has no
 * evidence.
 */
function locateFinding(
  finding: CauseFinding,
  episodes: readonly LeaderLossEpisode[],
  analysis: LogAnalysis,
): Explanation["finding"] {
  if (finding.evidence.length === 0) return null;
  const outage = findWorstOutageOfFinding(finding, analysis);
  const index = episodes.findIndex(
    (episode) => episode.outage === outage && episode.findings.includes(finding),
  );
  return {
    ...findLogEventAtOrAfter(analysis, (outage ?? finding).startMs).line.location,
    episode: index === -1 ? null : index + 1,
  };
}

/** Lists stable leaders and the outages between them. */
function listLeadershipPeriods(analysis: LogAnalysis): LeadershipPeriod[] {
  const locate = ({ startMs }: TimeInterval) =>
    findLogEventAtOrAfter(analysis, startMs).line.location;
  const toPeriods = (tenure: LeaderTenure | null | undefined): LeadershipPeriod[] =>
    tenure == null
      ? []
      : [
          {
            leader: analysis.formatNames([tenure.leader]),
            term: tenure.term,
            durationMs: null,
            ...locate(tenure),
          },
        ];
  const { outages, tenures } = analysis;
  return [
    ...toPeriods(outages[0] === undefined ? tenures[0] : outages[0].previous),
    ...outages.flatMap((outage) => [
      {
        leader: null,
        term: null,
        durationMs: estimateOutageDurationFromLogs(outage, analysis)?.durationMs ?? null,
        ...locate(outage),
      },
      ...toPeriods(outage.next),
    ]),
  ];
}

function listTimelines(analysis: LogAnalysis): Explanation["timelines"] {
  const ids = new Set([
    ...analysis.summaries.keys(),
    ...analysis.faults.map(({ member }) => member),
  ]);
  return [...ids].map((id) => ({
    member: analysis.formatNames([id]),
    periods: buildMemberAvailabilityTimeline(id, analysis.faults, analysis).map(
      ({ state, startMs }, i, all) => {
        const timestamp = formatLogTimeOfDay(analysis, startMs);
        const next = all[i + 1];
        return {
          state,
          timestamp,
          durationMs:
            next === undefined || timestamp === null ? null : Math.round(next.startMs - startMs),
        };
      },
    ),
  }));
}

/** Returns the cluster's settings, taking each one from the first member that logs it. */
function collectSettings(analysis: LogAnalysis): ServerSettingsFromLogs {
  const find = <Key extends keyof LoggedServerSettings>(key: Key) =>
    analysis.history.members.find(({ settings }) => settings[key] !== null)?.settings[key] ?? null;
  const [heartbeatMs, electionMs] = [find("heartbeatMs"), find("electionMs")];
  const isLogged = heartbeatMs !== null && electionMs !== null;
  return {
    heartbeatMs,
    electionMs,
    electionTick: isLogged ? Math.floor(electionMs / heartbeatMs) : null,
    preVote: find("preVote"),
    tickAdvance: find("tickAdvance"),
    estimated: isLogged ? null : estimateTimerSettings(analysis),
  };
}

function explainClockOffset(
  { isContradictory, ...offset }: ClockOffset,
  { formatNames }: LogAnalysis,
): ExplainedClockOffset {
  const [member, reference] = [formatNames([offset.member]), formatNames([offset.reference])];
  const ms = Math.round(offset.offsetMs ?? 0);
  const amount =
    offset.uncertaintyMs === null
      ? `at least ${Math.abs(ms)} ms`
      : `${Math.abs(ms)} ± ${Math.round(offset.uncertaintyMs)} ms`;
  const caveat = isContradictory
    ? " No single offset fits all messages, so a clock may have been adjusted."
    : "";
  const messages = {
    notDetected: `The logs show no offset between the clocks of ${member} and ${reference}.`,
    unknown: `The clock offset between ${member} and ${reference} cannot be estimated from these logs, and is assumed to be zero.`,
    detected: `The clock of ${member} is ${amount} ${ms > 0 ? "behind" : "ahead of"} that of ${reference}.${caveat}`,
  };
  return { ...offset, member, reference, message: messages[offset.skew] };
}

/** Returns the reasons why the explanation is incomplete, if any. */
function listMissingInformation(
  { history, outages, leader, formatNames }: LogAnalysis,
  findings: readonly CauseFinding[],
): string[] {
  const unexplained = findings.filter(
    (finding, i) =>
      finding.certainty === "unknown" &&
      (i === 0 || (finding.kind === "unknown" && finding.outages.length > 0)),
  );
  const missing = [...new Set(unexplained.map(({ describe }) => describe()))];
  if (outages.length === 0 && leader.state === "unknown")
    missing.push("These logs do not contain a startup, campaign or election.");
  if (missing.length > 0 && history.absent.length > 0)
    missing.push(`No log was provided for ${formatNames(history.absent.map(({ id }) => id))}.`);
  for (const { file, isPartial, unknownCount } of history.sources) {
    if (isPartial) missing.push(`${file}: only part of the file was analyzed.`);
    if (unknownCount > 0)
      missing.push(
        `${file} contains ${formatCountWithNoun(unknownCount, "Raft line")} in an unknown format.`,
      );
  }
  return missing;
}
