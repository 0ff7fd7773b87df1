/**
 * Writes the report's warnings: trouble that is not part of the explained outage. For example:
 *
 *     b reported at 10:52:03 that it had waited for its disk for 2.1 s.
 *
 * They cover a disruption that is yet to come, a routine removal, a crash loop, and each stall or lost
 * connection that no other section mentions. An operator would find those with grep, so we must not
 * hide them.
 */

import { intersection, minBy, uniq, uniqBy } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import {
  countMissedTerms,
  type PendingDisruption,
} from "#checker/analysis/incident/explain/disruption.ts";
import {
  selectFacts,
  selectWorstStall,
  sliceByTime,
  type FactOf,
} from "#checker/analysis/incident/explain/facts.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Outage } from "#checker/analysis/incident/explain/outage.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type { MemberHistory, UnattributedLine } from "#checker/analysis/logs/history/history.ts";
import { identifyLocation, type SourceLocation } from "#traces/files/location.ts";
import { formatTimeOfDay } from "#checker/analysis/logs/history/timestamps.ts";
import { shortenMessage } from "#checker/analysis/logs/parse/server-warnings.ts";
import { formatDuration, formatTimesOccurred } from "#traces/util/format.ts";
import { describeStalls, listReportsAround } from "./context.ts";
import { describeReports, isAboutExit, type Report } from "./connections.ts";
import {
  citeFacts,
  citeLines,
  formatAtTimes,
  formatMembers,
  formatStall,
  formatTime,
} from "./statement.ts";
import { quoteRemovals } from "./unexplained.ts";

/** @param reported - The other statements of the report. */
export function listWarnings(analysis: Analysis, reported: readonly Statement[]): Statement[] {
  const { pending, outages, outage, longerStalls, logs } = analysis;
  const citedLines = new Set(reported.flatMap(({ lines }) => lines.map(identifyLocation)));
  const isCited = (line: SourceLocation) => citedLines.has(identifyLocation(line));
  const aroundOutage = new Set(outage === null ? [] : listReportsAround(outage, logs));
  const isReported = (report: Report) =>
    aroundOutage.has(report) || isCited(report.source.line.location);

  // The title names the longer stalls, so these must cite them.
  const otherStalls = logs
    .listFacts("stalled")
    .filter(({ member }) => longerStalls.every((stall) => stall.member !== member));
  const losses = listLosses(logs).filter(({ reports }) => !reports.some(isReported));
  return [
    ...pending.map(describePendingDisruption),
    ...(outages.length === 0 ? quoteRemovals(logs) : []),
    ...logs.history.members.flatMap(describeCrashLoop),
    ...describeStalls([...longerStalls, ...otherStalls]).filter(
      ({ lines }) => !lines.some(isCited),
    ),
    ...describeLosses(selectFirstAndLast(losses)),
    ...quoteUnattributed(outage, logs),
  ];
}

/** Describes the stalls that stopped the cluster for longer than the outage that is explained. */
export function describeLongerStalls(stalls: readonly FactOf<"stalled">[]): string {
  const shortest = minBy(stalls, ({ durationMs }) => durationMs)!;
  const what =
    stalls.length > 1 && shortest.isDisk
      ? `waited for their disks for ${formatDuration(shortest.durationMs)}`
      : formatStall(shortest);
  return `A stall without an election lasted longer: ${formatMembers(stalls)} reported${formatAtTimes(stalls)} that ${stalls.length > 1 ? "they" : "it"} had ${what}.`;
}

/** One restart without a logged exit is a reboot or a kill. This many are more likely a fault that persists. */
const minCrashes = 3;

function describeCrashLoop({ name, processes, raft }: MemberHistory): Statement[] {
  const restarts = raft.filter(({ parsed, process }) => parsed.kind === "newRaft" && process > 0);
  const crashes = restarts.filter(({ process }) => processes[process - 1]!.end === null);
  if (crashes.length < minCrashes) return [];
  return [citeLines(`${name} restarted ${restarts.length} times.`, restarts)];
}

/** The reports of one member about one peer, until it reaches that peer again. */
interface Loss {
  readonly reports: [Report, ...Report[]];
  endMs: number;
}

/** Lists the losses that no start or exit explains. */
function listLosses(logs: Logs): Loss[] {
  const losses: Loss[] = [];
  const latest = new Map<string, Loss>();
  for (const fact of selectFacts(logs.facts, "connected", "disconnected")) {
    const link = `${fact.member} ${fact.peer}`;
    const open = latest.get(link);
    if (fact.kind === "connected") {
      if (open !== undefined) open.endMs = fact.timeMs;
      latest.delete(link);
    } else if (open !== undefined) {
      open.reports.push(fact);
    } else {
      const loss: Loss = { reports: [fact], endMs: Infinity };
      latest.set(link, loss);
      losses.push(loss);
    }
  }
  return losses.filter((loss) => !isAboutExit(loss.reports[0], logs) && !isAboutStart(loss, logs));
}

/** A connection that stays silent is given up after five seconds. Twice that allows for a slow start. */
const settlingMs = 10_000;

/**
 * Tests whether a lost connection is merely due to a restart, after which members replace their
 * connections.
 */
function isAboutStart({ reports: [report], endMs }: Loss, logs: Logs): boolean {
  if (precedesLogOfPeer(report, endMs, logs)) return true;

  const { member, peer, timeMs } = report;
  if (endMs - timeMs > logs.timeoutMsOf(report)) return false;
  const starts = sliceByTime(logs.listFacts("started"), timeMs - settlingMs, endMs);
  return starts.some((start) => start.member === member || start.member === peer);
}

/**
 * Tests whether a loss ends with the start with which the peer's log begins. The members of a new cluster
 * can start at any distance, but a member that has run before must be about to start.
 */
function precedesLogOfPeer({ peer, timeMs }: Report, endMs: number, logs: Logs): boolean {
  const [first] = logs.listFactsOf(peer);
  if (first?.kind !== "started" || timeMs > first.timeMs) return false;
  const isDue = first.term === 0 || first.timeMs - timeMs <= settlingMs;
  return isDue && endMs <= first.timeMs + settlingMs;
}

/**
 * Keeps the first and the last loss of each link, because a flapping link can be lost thousands of
 * times.
 */
function selectFirstAndLast(losses: readonly Loss[]): Loss[] {
  const byLink = Map.groupBy(losses, ({ reports: [{ member, peer }] }) => `${member} ${peer}`);
  const selected = [...byLink.values()].flatMap((own) =>
    uniqBy([own[0]!, own.at(-1)!], ({ reports }) => formatTime(reports[0])),
  );
  return intersection(losses, selected);
}

/** Losses share a sentence only if they all held at one moment. Otherwise, they would read as one long loss. */
function describeLosses(losses: readonly Loss[]): Statement[] {
  const groups: Loss[][] = [];
  for (const loss of losses) {
    const group = groups.at(-1);
    if (group?.every(({ endMs }) => loss.reports[0].timeMs < endMs)) group.push(loss);
    else groups.push([loss]);
  }
  return groups.flatMap((group) =>
    describeReports(
      group.map(({ reports }) => reports[0]),
      group.flatMap(({ reports }) => reports),
    ),
  );
}

/** Quotes the longest stall, and the last report about each peer, among the lines of unknown writers. */
function quoteUnattributed(outage: Outage | null, logs: Logs): Statement[] {
  const stalls = logs.history.unattributed.flatMap((line) =>
    line.event.kind === "stalled" ? { line, ...line.event } : [],
  );
  const stall = selectWorstStall(stalls);

  const links = logs.history.unattributed.flatMap((line) =>
    "peer" in line.event
      ? { line, peer: line.event.peer, isLost: "isClosedByPeer" in line.event }
      : [],
  );
  // Every start replaces connections, so without an outage only a loss that lasts is news.
  const news = links.filter(({ isLost }) => isLost || outage === null);
  const quotes = uniqBy(news.toReversed(), ({ peer }) => peer)
    .filter(({ isLost }) => isLost)
    .map(({ line, peer }) => quoteLine(`could not reach ${logs.nameOf(peer)}`, line));
  if (stall === undefined) return quotes;
  return [
    quoteLine(`reported a stall of ${formatDuration(stall.durationMs)}`, stall.line),
    ...quotes,
  ];
}

function quoteLine(what: string, line: UnattributedLine): Statement {
  const time = formatTimeOfDay(line.timestamp);
  const at = time === null ? "" : ` at ${time}`;
  return citeLines(`An unidentified member ${what}${at}: "${shortenMessage(line.text)}"`, [line]);
}

function describePendingDisruption({ member, evidence }: PendingDisruption): Statement {
  const last = evidence.at(-1)!;
  const rise =
    countMissedTerms(last) > evidence.length
      ? `has reached term ${last.term}, although its last entry is of term ${last.logTerm}`
      : `has raised its term at least ${formatTimesOccurred(evidence.length)} without finding a leader`;
  const text = `${member} runs without PreVote, and ${rise}. If the others have a leader, ${member} can force it to step down when they reconnect. Enabling PreVote does not undo that, but prevents it in the future.`;
  return citeFacts(text, uniq([evidence[0]!, last]));
}
