/**
 * Formats the top of an incident's screen, which rests on the logs alone:
 *
 *     etcd 3.4.23: no leader since 10:41:08, for at least 24 s. The outage goes on.
 *
 *     Cause  a and b were down at the same time, which left no quorum. …
 *
 *     Fix    A quorum is 2 of 3, so the cluster needs a or b, with its data. …
 *
 *     Last known states
 *       a  went down at 10:41:08 …
 */

import { compact } from "es-toolkit";

import { listCauses } from "#checker/incident/render/answer.ts";
import type { IncidentReport } from "#checker/reports/incident.ts";
import {
  abridge,
  addHeading,
  getAnalyzedOutage,
  wrapCommand,
  type IncidentWriter,
  type Lines,
} from "./incident-writer.ts";
import { terminalColors } from "./terminal.ts";

const labelWidth = "Cause  ".length;

/** The most items that each list shows. The others are only counted. */
const maxItems = { violations: 1, repairs: 4, lapses: 2, exits: 3, warnings: 3 };

export function formatHeadline(report: IncidentReport, writer: IncidentWriter): Lines {
  const { unread, title, partial } = report;

  // The input that could not be read comes before the title, because it limits all that follows.
  const headline = compact([unread, title])
    .flatMap((text) => writer.wrap(writer.shorten(text), "", "  "))
    .map((line) => terminalColors.bold(line));
  if (partial === undefined) return headline;

  const request = `${writer.shorten(partial.message)} For whole logs, run this on every member:`;
  return [...headline, ...writer.wrap(request), ...wrapCommand(partial.command)];
}

export function formatCauses(report: IncidentReport, writer: IncidentWriter): Lines {
  return listCauses(report).flatMap((cause) =>
    writer.label("Cause", labelWidth, [writer.cite(cause)]),
  );
}

/** Lists what the logs show besides the cause, if it means lost data or if the fix depends on it. */
export function formatFindings(report: IncidentReport, writer: IncidentWriter): Lines {
  const { end, violations, repairs, lapses, analyzed } = report;
  const texts: string[] = [];

  if (end.state === "split") texts.push(writer.cite(end));

  const latestViolations = writer.citeEach(violations.toReversed());
  texts.push(...abridge(latestViolations, maxItems.violations, "violation"));
  texts.push(...abridge(writer.citeEach(repairs), maxItems.repairs, "repair"));

  // In a lapse, one member missed a leader that the others had. Beside a real outage, that is a detail.
  const hasOutage = analyzed !== null;
  if (!hasOutage) {
    const latestLapses = writer.citeEach(lapses.toReversed());
    texts.push(...abridge(latestLapses, maxItems.lapses, "such period"));
  }
  return writer.label("Found", labelWidth, texts);
}

export function formatFix({ remedy }: IncidentReport, writer: IncidentWriter): Lines {
  return remedy ? writer.label("Fix", labelWidth, [writer.shorten(remedy)]) : [];
}

/** Says what state each member is in at the end of the logs, and who leads then. */
export function formatStates(report: IncidentReport, writer: IncidentWriter): Lines {
  const { states, end } = report;
  if (states.length === 0) return [];

  const width = Math.max(...states.map(({ member }) => writer.shorten(member).length));
  const items = states.map(
    (state) => `${writer.shorten(state.member).padEnd(width)}  ${writer.cite(state)}`,
  );
  if (!isFinalLeaderShown(report)) items.push(writer.cite(end));
  return addHeading("Last known states", writer.list(items));
}

/** Tests whether the rest of the screen already says who leads at the end of the logs. */
function isFinalLeaderShown(report: IncidentReport): boolean {
  const outage = getAnalyzedOutage(report);
  switch (report.end.state) {
    case "split":
      // "Found" reports a split cluster.
      return true;
    case "leads":
      // The leader's state says so if we have its log. Otherwise it may have failed since it was last named.
      return report.members.some(({ name }) => name === report.leader);
    case "none":
      // The headline says that such an outage goes on.
      return outage !== null && outage.ongoing && outage.clusterWide;
    case "unknown":
      return false;
  }
}

/** Quotes the serious warnings, and each error that ended a process unless a cause has quoted it. */
export function formatSeriousWarnings(report: IncidentReport, writer: IncidentWriter): Lines {
  const outageEvents = getAnalyzedOutage(report)?.events ?? [];
  const latestDowntimes = report.downtimes.toReversed();
  const exits = [...outageEvents, ...latestDowntimes].filter(({ quotesError }) => quotesError);
  const warnings = report.warnings.filter(({ serious, isDetail }) => serious && !isDetail);

  const items = [
    ...abridge(writer.citeEach(exits), maxItems.exits, "exit"),
    ...abridge(writer.citeEach(warnings), maxItems.warnings, "message"),
  ];
  return addHeading("Serious warnings", writer.list(items));
}
