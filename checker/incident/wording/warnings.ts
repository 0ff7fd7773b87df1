/**
 * Words what an operator should know besides the outage: a disruption that is yet to come, and each stall
 * and lost connection that the rest of the answer leaves out. `grep` would find those, so we must not hide them.
 */

import { maxBy, uniq, uniqBy } from "es-toolkit";

import type { Analysis } from "#checker/incident/explain/analysis.ts";
import type { PendingDisruption } from "#checker/incident/explain/disruption.ts";
import { selectFacts, sliceByTime } from "#checker/incident/explain/facts.ts";
import type { Logs } from "#checker/incident/explain/logs.ts";
import type { Statement } from "#checker/incident/schema.ts";
import type { SourceLocation, UnattributedLine } from "#traces/logs/history/history.ts";
import { formatTimeOfDay } from "#traces/logs/history/timestamps.ts";
import { shortenMessage } from "#traces/logs/parse/server-warnings.ts";
import { formatDuration, formatTimesOccurred } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { describeStalls, listReportsAround } from "./circumstances.ts";
import { describeReports, isAboutExit, type Report } from "./connections.ts";
import { citeFacts, citeLines } from "./statement.ts";

/** @param told - The other statements of the answer. */
export function listWarnings(
  { pending, outage, logs }: Analysis,
  told: readonly Statement[],
): Statement[] {
  const citedLines = new Set(told.flatMap(({ lines }) => lines.map(formatLocation)));
  const isCited = (line: SourceLocation) => citedLines.has(formatLocation(line));
  const aroundOutage = new Set(outage === null ? [] : listReportsAround(outage, logs));
  const isTold = (report: Report) =>
    aroundOutage.has(report) || isCited(report.source.line.location);

  const losses = listLosses(logs).filter(({ reports }) => !reports.some(isTold));
  return [
    ...pending.map(describePendingDisruption),
    ...describeStalls(logs.listFacts("stalled")).filter(({ lines }) => !lines.some(isCited)),
    ...describeReports(selectFirstAndLast(losses.map(({ reports }) => reports[0]))),
    ...quoteUnattributed(logs),
  ];
}

const formatLocation = ({ file, line }: SourceLocation): string => `${file}:${line}`;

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

/** The members of a new cluster never start at the same moment, and after any start, connections are replaced. */
function isAboutStart({ reports: [report], endMs }: Loss, logs: Logs): boolean {
  const { member, peer, timeMs } = report;
  const [first] = logs.listFactsOf(peer);
  const isPeerNew = first?.kind === "started" && first.term === 0;
  if (isPeerNew && timeMs <= first.timeMs && endMs <= first.timeMs + settlingMs) return true;

  if (endMs - timeMs > logs.timeoutMsOf(report)) return false;
  const starts = sliceByTime(logs.listFacts("started"), timeMs - settlingMs, endMs);
  return starts.some((start) => start.member === member || start.member === peer);
}

/** A link that flaps is lost thousands of times. */
function selectFirstAndLast(reports: readonly Report[]): Report[] {
  const byLink = groupToMap(reports, ({ member, peer }) => `${member} ${peer}`);
  return [...byLink.values()].flatMap((own) => uniq([own[0]!, own.at(-1)!]));
}

/** Quotes the longest stall, and the first report about each peer, among the lines of unknown writers. */
function quoteUnattributed({ history: { unattributed }, nameOf }: Logs): Statement[] {
  const stalls = unattributed.flatMap((line) =>
    line.event.kind === "stalled" ? { line, ...line.event } : [],
  );
  const ofDisk = stalls.filter(({ isDisk }) => isDisk);
  const stall = maxBy(ofDisk.length > 0 ? ofDisk : stalls, ({ durationMs }) => durationMs);
  const reports = unattributed.flatMap((line) =>
    "isClosedByPeer" in line.event ? { line, peer: line.event.peer } : [],
  );

  const quotes = uniqBy(reports, ({ peer }) => peer).map(({ line, peer }) =>
    quoteLine(`could not reach ${nameOf(peer)}`, line),
  );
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
  const text = `${member} runs without PreVote, and has raised its term at least ${formatTimesOccurred(evidence.length)} without finding a leader. If the others have one, ${member} will depose it when they are in contact again. PreVote prevents that only for the next time.`;
  return citeFacts(text, [evidence[0]!, evidence.at(-1)!]);
}
