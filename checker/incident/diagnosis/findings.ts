/** States what the logs show about leaders, outages and restarts, and cites the lines. */

import { compact, maxBy, uniq, uniqBy } from "es-toolkit";

import type { LogFindings, LoggedDowntime, LoggedOutage } from "#traces/logs/findings.ts";
import { formatCountWithNoun, formatDuration, formatList } from "#traces/util/format.ts";
import { describeUnreadInput } from "#traces/logs/parse/unread.ts";
import { adviseOnConnections, adviseOnDivergence } from "./advice.ts";
import { describeOutageCourse } from "#checker/incident/render/story.ts";
import { citeLine, describeDowntime, listDowntimeLines, replaceIdsWithNames } from "./citations.ts";
import { findLogEventAtOrAfter, formatLogTimeOfDay, type LogAnalysis } from "./analysis.ts";
import { containsTime, isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { findInvariantViolationsInLogs } from "#checker/incident/invariants/log-invariants.ts";
import type { LeaderOutage } from "./leadership.ts";
import type { MemberDowntime } from "./lifecycle.ts";
import { listPossibleLogs } from "#traces/logs/history/membership.ts";
import { describeLapses, findLastStates } from "./member-states.ts";
import { describeRepairs } from "./repairs.ts";
import { describeFailedStarts, describeRaisedAlarms } from "./failures.ts";
import { findUnloggedRestart, quoteWarnings } from "./warnings.ts";
import { showsWholeOutage } from "./certainty.ts";
import { describePartialLogs } from "./partial-logs.ts";

/** States the results of an analysis. Its `outages` correspond to {@link listReportedOutages}. */
export function collectLogFindings(analysis: LogAnalysis): LogFindings {
  const { history, leader, nameOf } = analysis;
  const outages = listReportedOutages(analysis);
  const described = outages.map((outage) => describeOutage(outage, analysis.during(outage)));
  const states = findLastStates(analysis);
  const end = describeEnd(analysis);
  const { violations, doubt } = findInvariantViolationsInLogs(history);
  const alarms = describeRaisedAlarms(analysis);
  const down = analysis.downtimes.filter((own) => reportDowntime(own, analysis).ongoing);
  const failures = [...describeFailedStarts(down, analysis), ...alarms];
  const partial = describePartialLogs(analysis, findDefaultOutage({ outages: described }));
  const divergence = adviseOnDivergence(analysis);
  const advice = uniq(failures.map(({ advice }) => advice));
  const remedy = [divergence, ...advice, !divergence && adviseOnConnections(states, analysis)];
  return {
    unread: compact([describeUnreadInput(history), doubt && `${doubt}.`]).join(" ") || null,
    ...(partial && { partial }),
    leader: end.state === "leads" ? nameOf(leader.member!) : null,
    end,
    files: history.sources.map(({ file }) => file),
    members: history.members.map(({ name, id, version }) => ({ name, id, version })),
    states: [...states.values()],
    repairs: describeRepairs(analysis),
    alarms: alarms.map(({ clause }) => clause),
    ...(failures.length > 0 && { failures }),
    remedy: compact(remedy).join(" ") || null,
    lapses: describeLapses(
      outages.map((outage, i) => ({ ...outage, cause: described[i]!.cause })),
      analysis,
    ),
    outages: described,
    downtimes: analysis.downtimes.map((downtime) => reportDowntime(downtime, analysis)),
    violations: violations.map(({ check, message, evidence }) => ({
      invariant: check,
      message: `${check} is violated: ${message}`,
      evidence: evidence.map((line) => ({
        ...line,
        message: replaceIdsWithNames(line.message, analysis),
      })),
    })),
    warnings: quoteWarnings({ startMs: -Infinity, endMs: Infinity, previous: null }, analysis),
    notes: listNotes(outages, analysis),
  };
}

/** @param quoted - The fatal errors that are not to be quoted again. */
export function reportDowntime(
  downtime: MemberDowntime,
  analysis: LogAnalysis,
  quoted?: Set<string>,
): LoggedDowntime {
  const restart = isIntervalOngoing(downtime)
    ? findUnloggedRestart(downtime.member, analysis)
    : null;
  const lines = listDowntimeLines(downtime).map((line) => citeLine(line, analysis));
  const described = describeDowntime(downtime, true, analysis, quoted);
  return {
    ...described,
    message: described.message + (restart ? ` It ${restart.message}.` : ""),
    evidence: [...lines, ...(restart?.evidence ?? [])],
    member: analysis.nameOf(downtime.member),
    exit: downtime.exit,
    ongoing: isIntervalOngoing(downtime) && restart === null,
  };
}

/**
 * Returns the outages for which a log shows that a member had no leader. The time before a new
 * cluster elects its first leader is not an outage.
 */
export const listReportedOutages = (analysis: LogAnalysis): LeaderOutage[] =>
  analysis.outages.filter(
    (outage) =>
      !(outage.isBootstrap && outage.next !== null) &&
      !isNormalStart(outage, analysis.during(outage)) &&
      (outage.isClusterWide || listWitnesses(outage, analysis).length > 0),
  );

/** Tests whether members had no leader only because they, or their logs, had just begun. */
function isNormalStart(outage: LeaderOutage, analysis: LogAnalysis): boolean {
  const { previous, next, startMs } = outage;
  const { leaderless, downtimes, lastMs, failoverMs, staleLogMs } = analysis;
  const losses = leaderless.filter((loss) => containsTime(outage, loss.startMs));
  const exits = downtimes.filter(
    (down) => down.earliestStartMs > -Infinity && containsTime(outage, down.startMs),
  );
  const endMs = Math.min(outage.endMs, lastMs);
  if (losses.length === 0) return false;
  if (losses.every(({ isStart }) => isStart)) {
    // The members of a cluster do not start at the same instant, so the first campaigns may fail.
    const waitedMs =
      endMs - Math.min(...losses.map(({ campaigns }) => campaigns[0]?.timeMs ?? endMs));
    if (previous === null)
      return (
        exits.length === 0 &&
        (next === null ? waitedMs < analysis.electionMs : waitedMs < staleLogMs)
      );
    const hasKeptLeader = !outage.isClusterWide && next?.term === previous.term;
    return hasKeptLeader && waitedMs < failoverMs && exits.every(({ exit }) => exit === "stopped");
  }
  if (
    previous !== null ||
    next === null ||
    exits.length > 0 ||
    losses.some(({ lostLeader }) => lostLeader !== null)
  )
    return false;
  // An excerpt that was cut from the middle of one election can only be about that election.
  const { line } = losses[0]!.first;
  const { sources, members, absent } = analysis.history;
  const isExcerpt =
    line.source === "raft" &&
    line.parsed.kind !== "startingElection" &&
    members.length + absent.length > 1 &&
    sources.every(({ raft, noise }) => noise < raft) &&
    lastMs < endMs + failoverMs;
  return endMs - startMs < failoverMs && !isExcerpt;
}

/** Some log formats have timestamps in whole seconds, so smaller differences mean nothing. */
const coarsestResolutionMs = 1000;

/**
 * Returns the outage that lasts to the end of the logs, or else the longest. Those of the whole
 * cluster are preferred. A leadership transfer is routine, and the log of a stopped leader ends in one.
 */
export function findDefaultOutage({
  outages: all,
  failures,
}: Pick<LogFindings, "outages" | "failures">): LoggedOutage | undefined {
  // A brief handover must not pass for the cause while a failure lasts.
  const isBrief = (own: LoggedOutage) => own.durationMs <= coarsestResolutionMs;
  const outages = all.filter((own) => !(failures && own.cause.kind === "transfer" && isBrief(own)));
  const present = outages.findLast(({ ongoing }) => ongoing);
  if (
    present &&
    (present.cause.kind !== "transfer" ||
      present.clusterWide ||
      present.durationMs > coarsestResolutionMs)
  )
    return present;
  const findLongest = (candidates: readonly LoggedOutage[]) =>
    maxBy(candidates, ({ durationMs }) => durationMs);
  const ofCluster = findLongest(outages.filter(({ clusterWide }) => clusterWide));
  if (ofCluster === undefined) return findLongest(outages);
  if (ofCluster.cause.kind !== "transfer") return ofCluster;
  const minMs = ofCluster.durationMs + coarsestResolutionMs;
  return findLongest(outages.filter(({ durationMs }) => durationMs > minMs)) ?? ofCluster;
}

function describeEnd(analysis: LogAnalysis): LogFindings["end"] {
  const { leader, tenures, nameOf } = analysis;
  const { state, term } = leader;
  const led = uniqBy(
    analysis.groups.filter(({ isLed }) => isLed),
    (group) => group.claim?.leader ?? group,
  );
  if (led.length > 1) {
    const parts = led.map(({ claim, members }) => {
      const others = analysis.formatNames(members.filter((id) => id !== claim?.leader));
      return claim
        ? `${nameOf(claim.leader)} leads ${others || "alone"}`
        : `${others} still had a leader`;
    });
    const evidence = led.flatMap(({ claim }) => (claim ? citeLine(claim.event, analysis) : []));
    return {
      state: "split",
      term: null,
      message: `At the end of their logs, ${parts.join(", and ")}.`,
      evidence,
    };
  }
  if (leader.member === null) {
    const message =
      state === "none"
        ? "There is no leader at the end of the logs."
        : "The logs do not show who leads at their end.";
    return { state, term, message, evidence: [] };
  }
  const suffix = term === null ? "" : ` (term ${term})`;
  const name = nameOf(leader.member);
  const message = analysis.summaries.has(leader.member)
    ? `${name} is the leader at the end of the logs${suffix}.`
    : `The last leader that the logs mention is ${name}${suffix}.`;
  return { state, term, message, evidence: [citeLine(tenures.at(-1)!.first, analysis)] };
}

type OutageLength = Pick<LoggedOutage, "durationMs" | "maxDurationMs" | "ongoing">;

function measureOutage(
  outage: LeaderOutage,
  { lastMs, leader, leaderless, summaries }: LogAnalysis,
): OutageLength {
  const ongoing = isIntervalOngoing(outage);
  // If the outage is ongoing but the current leader is unknown, an election may be missing from the
  // logs. In that case, measure the outage only up to the last time that any member reports having
  // no leader.
  const provedMs =
    ongoing && leader.state === "unknown"
      ? leaderless.reduce(
          (latest, { member, endMs }) =>
            Math.max(latest, Math.min(endMs, summaries.get(member)!.events.at(-1)!.timeMs)),
          outage.startMs,
        )
      : Infinity;
  const endMs = Math.max(outage.startMs, Math.min(outage.endMs, lastMs, provedMs));
  const maxMs = Math.round(endMs - outage.earliestStartMs);
  return {
    durationMs: Math.round(endMs - outage.startMs),
    maxDurationMs: ongoing || maxMs === Infinity ? null : maxMs,
    ongoing,
  };
}

function describeOutage(outage: LeaderOutage, analysis: LogAnalysis): LoggedOutage {
  const { startMs, previous, next, isClusterWide } = outage;
  const { nameOf } = analysis;
  const course = describeOutageCourse(outage, analysis);
  let measured = measureOutage(outage, analysis);
  if (!showsWholeOutage(outage, course.cause.kind, analysis))
    measured = { ...measured, maxDurationMs: null };
  const began = findLogEventAtOrAfter(analysis, startMs);
  const [from = null, to] = [startMs, startMs + measured.durationMs].map((timeMs) =>
    formatLogTimeOfDay(analysis, timeMs, startMs),
  );
  const resolutionMs = began.line.timestamp?.resolutionMs;
  // A member that moves straight from one leader to the next does not show how long the change took.
  const isMeasured = resolutionMs !== undefined && (isClusterWide || measured.durationMs > 0);

  // Without a known cause, the outage may have begun before any line shows it.
  const qualifier = course.cause.clause === null ? "at least " : qualifiers[course.cause.kind];
  // If no member starts again, the logs end with the exits and not with the outage.
  const isFinal = course.cause.kind === "fatalError" && analysis.downtimes.every(isIntervalOngoing);
  const length =
    isMeasured && !isFinal
      ? formatLength(measured, resolutionMs, analysis.maxTimeoutMs, qualifier)
      : null;

  let message = isClusterWide ? "No stable leader" : describeSubject(outage, analysis);
  if (length !== null) message += ` for ${length}`;
  if (from !== null && hasUnknownStart(measured, analysis.maxTimeoutMs))
    message += ` (until ${to})`;
  else if (from !== null) message += from === to ? ` (at ${from})` : ` (${from} to ${to})`;
  return {
    message: `${message}.`,
    evidence: [began, ...(next === null ? [] : [next.first])].map((line) =>
      citeLine(line, analysis),
    ),
    began: began.line.location,
    time: from,
    previousLeader: previous === null ? null : nameOf(previous.leader),
    nextLeader: next === null ? null : nameOf(next.leader),
    ...measured,
    length,
    clusterWide: isClusterWide,
    ...course,
  };
}

/** Says who had no leader. With some logs missing, that is known only of the other members. */
export function describeSubject(outage: LeaderOutage, analysis: LogAnalysis): string {
  if (outage.isClusterWide) return "no stable leader";
  const isDirect = outage.next !== null && measureOutage(outage, analysis).durationMs === 0;
  const members = analysis.formatNames(listWitnesses(outage, analysis));
  return `${members} ${isDirect ? "saw the leader change" : "had no stable leader"}`;
}

/** Says who still has no leader at the end of the logs. */
export function describePresentSubject(outage: LeaderOutage, analysis: LogAnalysis): string {
  const hadLeader = analysis.tenures.some(({ startMs }) => startMs > outage.startMs);
  const subject = hadLeader ? "no stable leader" : "no leader";
  if (outage.isClusterWide) return subject;
  const members = listWitnesses(outage, analysis);
  return `${analysis.formatNames(members)} ${members.length === 1 ? "has" : "have"} had ${subject}`;
}

const hasUnknownStart = (
  { durationMs, maxDurationMs }: OutageLength,
  maxErrorMs: number,
): boolean => maxDurationMs !== null && maxDurationMs - durationMs > maxErrorMs;

/**
 * With these causes, no line shows when the leader failed. A follower campaigns after one to two
 * election timeouts, of which the length includes one. A step-down is taken to need the mean.
 */
const qualifiers: Partial<Record<LoggedOutage["cause"]["kind"], string>> = {
  leaderSilent: "at least ",
  quorumUnreachable: "at least ",
  leaderLostQuorum: "about ",
};

/** Formats the length of an outage with no more precision than its timestamps have. */
function formatLength(
  length: OutageLength,
  resolutionMs: number,
  maxErrorMs: number,
  qualifier = "",
): string | null {
  const { durationMs, maxDurationMs } = length;
  const format = (ms: number): string =>
    formatDuration(ms).replace(resolutionMs < 1000 ? "" : ".0", "");
  if (hasUnknownStart(length, maxErrorMs))
    return `between ${format(durationMs)} and ${format(maxDurationMs!)}`;
  if (durationMs < resolutionMs)
    return maxDurationMs === null ? null : `less than ${format(resolutionMs)}`;
  return `${maxDurationMs === null ? "at least " : qualifier}${format(durationMs)}`;
}

/** Returns the members whose logs show that they had no leader for the length of the outage. */
function listWitnesses(outage: LeaderOutage, analysis: LogAnalysis): string[] {
  const { summaries, staleLogMs } = analysis;
  const endMs = outage.startMs + measureOutage(outage, analysis).durationMs;
  return outage.witnesses.filter((id) => {
    const { events } = summaries.get(id)!;
    const beginsInTime = events[0]!.timeMs <= outage.startMs + staleLogMs;
    return beginsInTime && events.at(-1)!.timeMs >= endMs - staleLogMs;
  });
}

/** Smaller clock offsets can be an effect of timestamps with a resolution of one second. */
const minNotedOffsetMs = 1000;

/** Lists the voters, at the start of an outage or at the end, of which no log was read. */
export function listMissingLogs(
  outages: readonly LeaderOutage[],
  { history, listVoters }: LogAnalysis,
) {
  const times = [...outages.map(({ startMs }) => startMs), Infinity];
  return history.absent.filter(
    ({ id, name }) =>
      (name === null || !history.otherClusterMembers?.includes(name)) &&
      listPossibleLogs(id, history.members).length === 0 &&
      times.some((timeMs) => listVoters(timeMs)?.includes(id) ?? true),
  );
}

function listNotes(outages: readonly LeaderOutage[], analysis: LogAnalysis): string[] {
  const { history, order, nameOf, formatNames } = analysis;
  const { otherClusterMembers = [], sources, unreadable = [], otherFiles = [] } = history;
  const notes: string[] = [];
  const missing = listMissingLogs(outages, analysis);
  const verb = unreadable.length > 0 ? "read" : "given";
  if (missing.length > 0)
    notes.push(`No log was ${verb} for ${formatNames(missing.map(({ id }) => id))}.`);
  if (otherClusterMembers.length > 0)
    notes.push(
      `The logs of ${formatList(otherClusterMembers)} belong to another cluster and were ignored.`,
    );
  for (const { member, reference, offsetMs, isSkewed } of order.clocks.offsets) {
    if (!isSkewed || offsetMs === null || Math.abs(offsetMs) < minNotedOffsetMs) continue;
    const offset = `${formatDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? "behind" : "ahead of"}`;
    notes.push(`The clock of ${nameOf(member)} is about ${offset} that of ${nameOf(reference)}.`);
  }
  for (const { file, warnings, unknown, unknownCount } of sources) {
    for (const warning of warnings) notes.push(`${file}: ${warning}.`);
    if (unknown[0] !== undefined)
      notes.push(
        `${file}: ${formatCountWithNoun(unknownCount, "Raft line")} in an unknown format, starting with line ${unknown[0].line}.`,
      );
  }
  for (const { file, reason } of unreadable)
    if (!sources.some((source) => source.file === file))
      notes.push(`${file}: cannot be read (${reason}).`);
  if (otherFiles.length === 1) notes.push(`${otherFiles[0]} has no line of etcd.`);
  if (otherFiles.length > 1) notes.push(`${otherFiles.length} files have no line of etcd.`);
  return notes;
}
