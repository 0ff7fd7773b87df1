/**
 * Builds the summary of a diagnosis: whether there is a leader, what went wrong, and what to do.
 */

import type { Diagnosis, ExplainedCause } from "../../schema/explanation.ts";
import { formatDuration, formatList } from "../../util/format.ts";
import {
  findLogEventAtOrAfter,
  formatLogTimeOfDay,
  sanitizeToSingleLine,
} from "../history/analysis.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import { isIntervalOngoing, intervalsOverlap } from "../history/intervals.ts";
import { findInvariantViolationsInLogs } from "../history/invariants.ts";
import { unnamedLeaderId } from "../history/leadership.ts";
import type { LeaderOutage } from "../history/leadership.ts";
import { listEventsLoggedBy } from "../history/observations.ts";
import { createSafeAdvice } from "./advice.ts";
import type { OperatorAdvice } from "./advice.ts";
import { causeCategoriesByPriority, chooseSingularOrPlural } from "./cause.ts";
import type { CauseFinding } from "./cause.ts";
import { describeDataSafety } from "./data-safety.ts";
import { findWorstOutageOfFinding } from "./ranking.ts";

/** Builds the diagnosis from `findings`, which must be in the order returned by `rankFindings`. */
export function buildDiagnosis(
  analysis: LogAnalysis,
  findings: readonly CauseFinding[],
): Diagnosis {
  const { history, leader, profile, formatNames } = analysis;
  const cause = findings[0]!;
  const others = findings.slice(1).filter(({ severity }) => severity !== "routine");
  const violations = findInvariantViolationsInLogs(history);
  const actions = listActions(
    [
      cause,
      ...others.filter(
        ({ severity, certainty, priority }) =>
          severity === "fault" &&
          certainty !== "unknown" &&
          priority <= causeCategoriesByPriority.indexOf("network"),
      ),
    ],
    violations.length > 0,
    analysis,
  );
  const settledBy = listDecisiveLogs(cause, analysis);
  const nameOf = (id: string): string => formatNames([id]);
  const toCause = ({ kind, members, reason, certainty }: CauseFinding) => ({
    kind,
    members: members.map(nameOf),
    reason,
    certainty,
  });
  const measure = (finding: CauseFinding) =>
    finding.severity === "routine"
      ? null
      : estimateOutageDurationFromLogs(findWorstOutageOfFinding(finding, analysis), analysis);
  const settlement =
    settledBy.length === 0
      ? ""
      : ` The ${chooseSingularOrPlural(settledBy, "log", "logs")} of ${formatNames(settledBy)} for that period would help to determine the cause.`;
  return {
    leader: { ...leader, member: leader.member === null ? null : nameOf(leader.member) },
    cause: toCause(cause),
    outage: measure(cause),
    settledBy: settledBy.map(nameOf),
    otherCauses: [...new Set(others.map(({ kind }) => kind))].filter(
      (kind) => kind !== cause.kind && kind !== "none",
    ),
    findings: [cause, ...others].map((finding) => ({
      ...toCause(finding),
      outage: measure(finding),
      ...explainFinding(finding),
    })),
    actions,
    experimental: profile.experimental,
    summary: {
      status: toSentence(describeLeaderStatus(selectHeadlineOutage(cause, analysis), analysis)),
      cause: toSentence(cause.describe() + settlement),
      action: toSentence(
        actions
          .slice(0, 2)
          .map(({ message }) => message)
          .join(" "),
      ),
      otherFindings: describeOtherFindings(cause, others, analysis),
      dataSafety: describeDataSafety(
        violations,
        findings.map(({ kind }) => kind),
        analysis,
      ),
      scope: describeScope(analysis),
    },
  };
}

/**
 * Returns the outage to report in the first line of the summary, which is the worst outage of the
 * main cause. Returns null if that outage is shorter than an election timeout and the logs also
 * show a longer outage, because reporting only the short outage would be misleading.
 */
function selectHeadlineOutage(cause: CauseFinding, analysis: LogAnalysis): LeaderOutage | null {
  const outage = cause.severity === "routine" ? null : findWorstOutageOfFinding(cause, analysis);
  const isLong = ({ startMs, endMs, earliestStartMs }: LeaderOutage): boolean =>
    endMs - Math.min(startMs, earliestStartMs) >= analysis.electionMs;
  return outage !== null &&
    !isLong(outage) &&
    analysis.outages.some((other) => other.previous !== null && isLong(other))
    ? null
    : outage;
}

const maxEvidenceLines = 12;

/** Returns a finding's description and the lines that support it. */
export function explainFinding({ kind, describe, evidence }: CauseFinding): ExplainedCause {
  const lines = evidence.slice(0, maxEvidenceLines).map(({ member, line }) => ({
    message: line.text.slice(0, 300),
    member: member.name,
    ...line.location,
  }));
  return { kind, message: toSentence(describe()), evidence: lines };
}

/**
 * Puts text on one line and capitalizes a leading "this member", "there" or "a peer". Member names
 * keep their case.
 */
const toSentence = (text: string): string =>
  sanitizeToSingleLine(text).replace(/^(?:t(?=his member|here)|a(?= peer))/, (letter) =>
    letter.toUpperCase(),
  );

/**
 * Returns the advice from the first finding that provides advice, plus general advice on invariant
 * violations, unsafe etcd versions and missing logs.
 */
function listActions(
  findings: readonly CauseFinding[],
  hasViolation: boolean,
  { history, profile, leader }: LogAnalysis,
): OperatorAdvice[] {
  const actions = findings.find(({ advise }) => advise().length > 0)?.advise() ?? [];
  if (profile.library === "etcd") {
    if (hasViolation && !actions.some(({ kind }) => kind === "removeAndAddMember"))
      actions.unshift(
        createSafeAdvice(
          "seeOtherLogs",
          "Unless the data was intentionally restored from a backup, back up each data directory and compare the members' hashes (etcdctl endpoint hashkv --cluster).",
        ),
      );
    // etcd 3.5.0 to 3.5.2 can leave data inconsistent after a crash (etcd#13766).
    if (history.members.some(({ version }) => /^v?3\.5\.[012](?:\D|$)/.test(version ?? "")))
      actions.push(
        createSafeAdvice(
          "upgrade",
          "Upgrade to the latest 3.5 release, because etcd 3.5.0 to 3.5.2 can corrupt data.",
        ),
      );
  }
  if (leader.state === "unknown" && (actions.length === 0 || history.absent.length > 0))
    actions.push(
      createSafeAdvice("seeOtherLogs", "Check the other members' logs before you change anything."),
    );
  if (actions.length > 0)
    return actions.filter(
      (action, i) => actions.findIndex(({ kind }) => kind === action.kind) === i,
    );
  // hashicorp/raft sends heartbeats without touching the disk, so a hung disk causes no election.
  const caveat =
    profile.library === "hashicorp"
      ? " If writes hang, check the leader's disk, because a stalled disk would not appear in these logs."
      : "";
  return [createSafeAdvice("none", `No action is needed.${caveat}`)];
}

/** Returns the members whose missing logs would confirm or refute a finding. */
function listDecisiveLogs(
  { certainty, members, outages, severity, startMs }: CauseFinding,
  analysis: LogAnalysis,
): string[] {
  if (
    certainty === "confirmed" ||
    severity !== "fault" ||
    (certainty === "likely" && members.length === 0)
  )
    return [];
  const isMissing = (id: string): boolean =>
    id !== unnamedLeaderId && (listEventsLoggedBy(analysis, id)[0]?.timeMs ?? Infinity) > startMs;
  const suspects =
    members.length > 0 ? members : outages.flatMap(({ previous }) => previous?.leader ?? []);
  if (suspects.some(isMissing)) return suspects.filter(isMissing);
  return analysis.history.absent.map(({ id }) => id);
}

/**
 * Returns the duration of an outage with its lower and upper bounds, or null if there is no outage
 * or the logs do not show that it affected the whole cluster.
 */
export function estimateOutageDurationFromLogs(
  outage: LeaderOutage | null,
  { lastMs, electionMs, leader, leaderless }: LogAnalysis,
): Diagnosis["outage"] {
  if (!outage?.isClusterWide) return null;
  // If the outage is ongoing but the current leader is unknown, an election may be missing from the
  // logs. In that case, measure the outage only up to the last time that any member reports having
  // no leader.
  const provedMs =
    isIntervalOngoing(outage) && leader.state === "unknown"
      ? leaderless.reduce((latest, { endMs }) => Math.max(latest, endMs), outage.startMs)
      : Infinity;
  const endMs = Math.min(outage.endMs, lastMs, provedMs);
  const minMs = Math.round(endMs - outage.startMs);
  const maxMs = Math.round(endMs - outage.earliestStartMs);
  const ongoing = isIntervalOngoing(outage);
  return {
    durationMs: maxMs - minMs <= 2 * electionMs ? minMs : null,
    minMs,
    maxMs: ongoing || maxMs === Infinity ? null : maxMs,
    ongoing,
  };
}

/**
 * Returns a phrase such as "No leader for 3.1 s (10:00:00 to 10:00:03)", or null if the outage is
 * too short to measure or no member's log covers it.
 */
function describeOutage(outage: LeaderOutage, analysis: LogAnalysis): string | null {
  const { durationMs, minMs, maxMs, ongoing } = estimateOutageDurationFromLogs(
    { ...outage, isClusterWide: true },
    analysis,
  )!;
  const resolutionMs =
    findLogEventAtOrAfter(analysis, outage.startMs).line.timestamp?.resolutionMs ?? Infinity;
  if ((maxMs ?? minMs) < Math.max(1, resolutionMs) || outage.witnesses.length === 0) return null;
  // Name only the members whose logs cover roughly the whole outage.
  const witnesses = outage.witnesses.filter((id) => {
    const events = listEventsLoggedBy(analysis, id);
    const slackMs = 10 * analysis.electionMs;
    return (
      events[0]!.timeMs <= outage.startMs + slackMs &&
      events.at(-1)!.timeMs >= outage.startMs + minMs - slackMs
    );
  });
  if (!outage.isClusterWide && witnesses.length === 0) return null;
  const subject = outage.isClusterWide ? "No" : `${analysis.formatNames(witnesses)} had no`;
  const lack = `${subject} ${outage.unstableLeaders > 0 ? "stable " : ""}leader for`;
  if (durationMs === null && maxMs !== null)
    return `${lack} between ${formatDuration(minMs)} and ${formatDuration(maxMs)} (the start of the outage was not logged)`;
  const [from, to] = [outage.startMs, outage.startMs + minMs].map((ms) =>
    formatLogTimeOfDay(analysis, ms, outage.startMs),
  );
  return `${lack} ${ongoing || durationMs === null ? "at least " : ""}${formatDuration(minMs)}${from === to ? "" : ` (${from} to ${to})`}`;
}

/** Describes the outage, if there is one, and whether there is a leader at the end of the logs. */
export function describeLeaderStatus(outage: LeaderOutage | null, analysis: LogAnalysis): string {
  const { leader, formatNames } = analysis;
  const gap = outage === null ? null : describeOutage(outage, analysis);
  if (leader.state === "none")
    return gap === null
      ? "There is no leader at the end of the logs."
      : `${gap}; the outage is ongoing at the end of the logs.`;
  if (leader.state === "unknown")
    return gap === null
      ? "These logs do not identify the leader."
      : `${gap}; these logs do not identify the current leader.`;
  const term = leader.term === null ? "" : ` (term ${leader.term})`;
  const current =
    leader.member === null
      ? `there is a leader${term}, but the logs do not identify it`
      : `${formatNames([leader.member])} is the leader${term}`;
  return gap === null ? `${current}.` : `${gap}; ${current}.`;
}

const maxOtherFindings = 2;

/**
 * Describes the faults that are independent of the main cause, so that an ongoing fault does not
 * hide an earlier outage. Returns null if there are none.
 */
function describeOtherFindings(
  cause: CauseFinding,
  others: readonly CauseFinding[],
  analysis: LogAnalysis,
): string | null {
  const mentioned = [cause];
  const hasOwnOutage = ({ outages }: CauseFinding): boolean =>
    outages.some(
      (outage) => [cause, ...others].filter((other) => other.outages.includes(outage)).length === 1,
    );
  for (const finding of others) {
    if (
      finding.severity !== "fault" ||
      (finding.priority > causeCategoriesByPriority.indexOf("network") && !hasOwnOutage(finding))
    )
      continue;
    const isRepeat = mentioned.some(
      (other) =>
        intervalsOverlap(other, finding, analysis.electionMs) &&
        (finding.members.length > 0 || other.members.length === 0) &&
        finding.members.every((id) => other.members.includes(id)),
    );
    if (!isRepeat || hasOwnOutage(finding)) mentioned.push(finding);
  }
  const sentences = mentioned.slice(1, 1 + maxOtherFindings).map((finding) => {
    const outage = findWorstOutageOfFinding(finding, analysis);
    const gap =
      outage === null || outage === findWorstOutageOfFinding(cause, analysis)
        ? null
        : describeOutage(outage, analysis);
    return toSentence(finding.describe() + (gap === null ? "" : ` ${gap}.`));
  });
  if (mentioned.length > 1 + maxOtherFindings)
    sentences.push(`Use --full to see ${mentioned.length - 1 - maxOtherFindings} more.`);
  return sentences.join(" ") || null;
}

function describeScope({
  history: { otherClusterMembers = [] },
  profile,
}: LogAnalysis): string | null {
  const notes = [];
  if (otherClusterMembers.length > 0)
    notes.push(
      `The logs of ${formatList(otherClusterMembers)} belong to another cluster. Run "quorate explain" on them separately.`,
    );
  if (profile.experimental)
    notes.push(
      `Support for ${profile.name} is experimental. Use --full to check the evidence before you act.`,
    );
  return sanitizeToSingleLine(notes.join(" ")) || null;
}
