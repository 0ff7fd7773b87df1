/**
 * Describes the members' reports that they cannot reach a peer. Similar reports share a sentence:
 *
 *     a closed or refused connections from b and c at 10:41:07.
 *     a and b lost contact with c and d between 10:41:07 and 10:41:09.
 *     d could not reach a at 10:41:30. The error was "no route to host".
 */

import { uniq, uniqBy } from "es-toolkit";

import {
  findLastByTime,
  isKind,
  selectFacts,
  sliceByTime,
  type FactOf,
} from "#checker/analysis/incident/explain/facts.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import { shortenMessage } from "#checker/analysis/logs/parse/server-warnings.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { formatList } from "#traces/util/format.ts";
import { citeFacts, formatAtTimes, formatMembers } from "./statement.ts";

export type Report = FactOf<"disconnected">;

/**
 * Tests whether the peer's own log explains a report: it was being stopped, or had exited. A timeout allows
 * for clocks that differ, and for a report that comes just after the peer is back.
 */
export function isAboutExit(report: Report, logs: Logs): boolean {
  const marginMs = logs.timeoutMsOf(report);
  const events = listStartsAndExits(logs).get(report.peer) ?? [];
  const around = [
    findLastByTime(events, report.timeMs - marginMs),
    ...sliceByTime(events, report.timeMs - marginMs, report.timeMs + marginMs),
  ];
  return around.some((event) => event && isKind(event, "stopped", "exited", "failed"));
}

/** A connection to a member shows that it runs again, even if its next log is missing. */
const listStartsAndExits = memoizeByObject(({ facts }: Logs) =>
  Map.groupBy(selectFacts(facts, "started", "connected", "stopped", "exited", "failed"), (fact) =>
    fact.kind === "connected" ? fact.peer : fact.member,
  ),
);

/**
 * A sentence names several reporters and peers only if each of them has reported that of each.
 *
 * @param repeated - The same reports with their repetitions. The first of a loss often has no error to quote.
 */
export function describeReports(reports: readonly Report[], repeated = reports): Statement[] {
  const byPeer = Map.groupBy(reports, (report) => `${classifyReport(report)} ${report.peer}`);
  const alike = Map.groupBy(
    [...byPeer.values()],
    (own) => `${classifyReport(own[0]!)} ${formatMembers(own)}`,
  );
  return [...alike.values()].map((groups) => describeAlike(groups.flat(), repeated));
}

function classifyReport({ isClosedByPeer, wasOutOfContact }: Report) {
  if (isClosedByPeer) return "closed";
  return wasOutOfContact ? "unreached" : "lost";
}

function describeAlike(reports: readonly Report[], repeated: readonly Report[]): Statement {
  const reporters = formatMembers(reports);
  const peers = formatPeers(reports);
  const clauses = {
    closed: `${peers} closed or refused connections from ${reporters}`,
    unreached: `${reporters} could not reach ${peers}`,
    lost: `${reporters} lost contact with ${peers}`,
  };
  const text = `${clauses[classifyReport(reports[0]!)]}${formatAtTimes(reports)}.`;

  const failures = reports.flatMap((report) => findError(report, repeated) ?? []);
  return citeFacts(text + quoteErrors(failures, reports), uniq([...reports, ...failures]));
}

/**
 * Returns a text such as ` The error was "i/o timeout".`, or "" if there is no error. It names the
 * peers and times of the errors only if they differ from those of `reports`.
 */
function quoteErrors(failures: readonly Report[], reports: readonly Report[]): string {
  // Ignore digits when comparing, because the same error can contain different times.
  const distinct = uniqBy(failures, ({ error }) => error!.replaceAll(/\d+/g, ""));
  const quotes = distinct.map(({ error }) => `"${shortenMessage(error!)}"`);
  if (quotes.length === 0) return "";
  const whose =
    formatPeers(failures) === formatPeers(reports) ? "" : ` for ${formatPeers(failures)}`;
  const isLater = formatAtTimes([...reports, ...failures]) !== formatAtTimes(reports);
  const when = isLater ? formatAtTimes(failures) : "";
  if (quotes.length === 1) return ` The error${whose}${when} was ${quotes[0]}.`;
  return ` The errors${whose}${when} were ${formatList(quotes)}.`;
}

/** Finds the first error on a report's link. That the peer closed it needs no quote. */
function findError(report: Report, repeated: readonly Report[]): Report | undefined {
  if (report.isClosedByPeer) return undefined;
  return repeated.find(
    ({ member, peer, timeMs, error }) =>
      member === report.member &&
      peer === report.peer &&
      timeMs >= report.timeMs &&
      error !== undefined,
  );
}

const formatPeers = (reports: readonly Report[]): string =>
  formatList(uniq(reports.map(({ peer }) => peer)).sort());
