/**
 * Composes the title of the screen and of the report. What is still wrong at the end of the logs comes
 * before the outage. For example:
 *
 *     etcd 3.1.4: no stable leader for 13 s after mn-1 rejoined
 *     etcd 3.5.36: cp1 cannot start; the logs show no outage
 *     etcd 3.4.23: no leader since 10:41:08, for at least 24 s. The outage goes on.
 */

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import type { Diagnosis } from "#checker/incident/diagnosis/incident.ts";
import {
  isClusterStillDown,
  listObservers,
  type Outage,
} from "#checker/incident/diagnosis/outages.ts";
import { listMissingLogs } from "#checker/incident/diagnosis/partial-logs.ts";
import { listProcesses, listStatedVersions } from "#checker/incident/diagnosis/settings.ts";
import { isStillLeaderless, type LogFindings, type LoggedOutage } from "#traces/logs/findings.ts";
import { formatList } from "#traces/util/format.ts";
import { describeSubject } from "./outages.ts";

export function composeTitle(findings: LogFindings, diagnosis: Diagnosis): string {
  const { logs, outages, analyzed } = diagnosis;
  // After an upgrade, the versions that matter are those that ran during the outage.
  const processes =
    analyzed === null ? logs.history.members : listProcesses(outages[analyzed]!, logs);
  const versions = listStatedVersions(processes);
  const product = versions.length > 0 ? `etcd ${formatList(versions)}` : "etcd";
  return `${product}: ${composeHeadline(findings, diagnosis)}`;
}

/** A clause about the outage, and any sentence that must follow the headline. */
interface Summary {
  readonly clause: string;
  readonly sequel?: string;
}

function composeHeadline(findings: LogFindings, { outages, analyzed, logs }: Diagnosis): string {
  const failures = findings.failures?.map(({ clause }) => clause) ?? [];
  if (findings.end.state === "split") return [describeSplit(logs), ...failures].join("; ");

  const { clause, sequel }: Summary =
    analyzed === null
      ? { clause: summarizeWithoutOutage(findings, logs) }
      : summarizeOutage(outages[analyzed]!, findings.outages[analyzed]!, findings, logs);
  const headline = [...failures, clause].join("; ");

  const sequels = sequel === undefined ? [] : [sequel];
  const hasNewHistory = logs.periods.some(({ lineage, data }) => lineage !== 0 && data !== null);
  if (hasNewHistory) sequels.push("A new history began.");
  return sequels.length === 0 ? headline : `${headline}. ${sequels.join(" ")}`;
}

function describeSplit(logs: LogAnalysis): string {
  const split = "the members form separate clusters, each with a leader";
  // Only the lines about connections would show that the members of an older history were killed.
  const doubtful = logs.groups
    .slice(0, -1)
    .find(({ hasLeader, isFiltered }) => hasLeader && isFiltered);
  if (doubtful === undefined) return split;
  return `${split}, unless a filter hid that ${logs.formatNames(doubtful.members)} stopped`;
}

function summarizeWithoutOutage(findings: LogFindings, logs: LogAnalysis): string {
  const { unread, partial, alarms, warnings, outages, violations, failures } = findings;
  const lostLog = violations.find(({ invariant }) => invariant === "LogLost");
  if (lostLog !== undefined && failures === undefined)
    return `${lostLog.evidence[0]!.member} lost its log`;
  if (unread !== null || partial !== undefined) return "it is unknown whether there was an outage";
  // A brief handover is not analyzed while a failure lasts.
  if (outages.length > 0) return "the logs show no outage longer than a handover";

  const hasElectionLines = logs.sightings.length + logs.electionEvents.length > 0;
  let clause = hasElectionLines ? "the logs show no outage" : "the logs show no election";
  // A raised alarm is in the headline already, and is itself a serious warning.
  if (alarms.length === 0 && warnings.some(({ serious }) => serious))
    clause += ", but serious warnings";
  // Without a list of the voters, such a member may be a learner.
  const missing = listMissingLogs([], logs).length;
  if (missing > 0) clause += `; ${missing} ${missing === 1 ? "member has" : "members have"} no log`;
  return clause;
}

function summarizeOutage(
  outage: Outage,
  described: LoggedOutage,
  findings: LogFindings,
  logs: LogAnalysis,
): Summary {
  const { length, cause, planned, previousLeader, nextLeader } = described;
  if (planned) {
    const handover = `a planned handover from ${previousLeader} to ${nextLeader}`;
    return { clause: length === null ? handover : `${handover} took ${length}` };
  }
  if (isStillLeaderless(described, findings))
    return summarizeOngoingOutage(outage, described, logs);

  // Without a length or a cause, "no stable leader" would read as the present state.
  if (outage.isClusterWide && length === null && cause.clause === null && nextLeader !== null)
    return { clause: `no stable leader for an unknown time, until ${nextLeader} was elected` };

  const duration = length === null ? "" : ` for ${length}`;
  const after = cause.clause === null ? "" : ` after ${cause.clause}`;
  return { clause: describeSubject(outage, logs) + duration + after };
}

function summarizeOngoingOutage(
  outage: Outage,
  { time, length }: LoggedOutage,
  logs: LogAnalysis,
): Summary {
  const mayBeOlder =
    outage.previous === null ||
    outage.cause.kind === "unknown" ||
    outage.earliestStartMs < outage.startMs - logs.maxTimeoutMs;
  const times: string[] = [];
  if (time !== null) times.push(mayBeOlder ? `since ${time} or earlier` : `since ${time}`);
  if (length !== null) times.push(`for ${length}`);

  return {
    clause: `${describePresentSubject(outage, logs)} ${times.join(", ")}`.trimEnd(),
    sequel: isClusterStillDown(outage, logs) ? "The outage goes on." : "The others may have one.",
  };
}

/** Says who still has no leader at the end of the logs. */
function describePresentSubject(outage: Outage, logs: LogAnalysis): string {
  const hadBriefLeader = logs.tenures.some(({ startMs }) => startMs > outage.startMs);
  const lack = hadBriefLeader ? "no stable leader" : "no leader";
  if (outage.isClusterWide) return lack;
  const observers = listObservers(outage, logs);
  return `${logs.formatNames(observers)} ${observers.length === 1 ? "has" : "have"} had ${lack}`;
}
