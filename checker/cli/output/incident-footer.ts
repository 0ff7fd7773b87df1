/**
 * Formats the labeled sections that end an incident's screen. A section without text is left out.
 *
 *     Outage   The report lists 3 outages, and this is number 2. Select one with --outage N.
 *     Checked  Every interleaving of etcd 3.1.4 after mn-1 restarted (30,261 states). …
 *     Assumed  Messages are instant, and there are no new faults or writes. …
 *
 *     Report   traces-out/incident/index.html
 */

import { compact } from "es-toolkit";

import type { IncidentImprovement, IncidentReport } from "#checker/reports/incident.ts";
import { isStartKnown, isStillLeaderless } from "#traces/logs/findings.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import {
  abridge,
  getAnalyzedOutage,
  wrapCommand,
  type IncidentWriter,
  type Lines,
} from "./incident-writer.ts";
import { terminalColors } from "./terminal.ts";

const labelWidth = "Checked  ".length;
const maxNotes = 4;

/** @param hasStory - Whether the screen has the part "What happened". */
export function formatOutages(
  report: IncidentReport,
  hasStory: boolean,
  writer: IncidentWriter,
): Lines {
  const sentences = compact([describeStart(report, hasStory), describeOtherOutages(report)]);
  return sentences.length === 0 ? [] : writer.label("Outage", labelWidth, [sentences.join(" ")]);
}

/** Says when the outage began. Returns null if that is unknown, or is already on the screen. */
function describeStart(report: IncidentReport, hasStory: boolean): string | null {
  const outage = getAnalyzedOutage(report);
  if (outage?.time == null) return null;

  // The headline then reads "no leader since 10:41:08".
  const isInHeadline = report.end.state !== "split" && isStillLeaderless(outage, report);
  const isInStory =
    hasStory && outage.events.some(({ time, isDetail }) => time === outage.time && !isDetail);
  if (isInHeadline || isInStory) return null;

  return `It began ${isStartKnown(outage) ? "at" : "by"} ${outage.time}.`;
}

function describeOtherOutages({ outages, analyzed }: IncidentReport): string | null {
  if (outages.length <= 1) return null;

  const handovers = outages.filter(({ planned }) => planned).length;
  const unplanned = outages.length - handovers;
  const counts: string[] = [];
  if (unplanned > 0) counts.push(formatCountWithNoun(unplanned, "outage"));
  if (handovers > 0) counts.push(formatCountWithNoun(handovers, "handover"));

  const position = analyzed === null ? "" : `, and this is number ${analyzed + 1}`;
  return `The report lists ${formatList(counts)}${position}. Select one with --outage N.`;
}

/** Says what the model adds to the fix, what was checked, and what was assumed. */
export function formatModelResults(
  { finding, summary, command }: IncidentImprovement,
  { reproduction, reproduced }: IncidentReport,
  writer: IncidentWriter,
): Lines {
  const formatSection = (label: string, texts: readonly (string | undefined)[]) => {
    const shortened = compact(texts).map((text) => writer.shorten(text));
    return writer.label(label, labelWidth, shortened);
  };

  const checked = [summary?.checked];
  if (reproduced && reproduction !== null) checked.push(reproduction);
  if (command !== undefined) checked.push("To verify that a rejoin causes no election:");

  return [
    ...formatSection("Result", [finding]),
    ...formatSection("Checked", checked),
    ...(command === undefined ? [] : wrapCommand(command)),
    ...formatSection("Assumed", [summary?.assumed]),
  ];
}

/** Says why the model's part of the analysis is incomplete, and how to search for longer. */
export function formatOpenQuestions(
  { reproduction, reproduced, improvement }: IncidentReport,
  retryCommand: string,
  writer: IncidentWriter,
): Lines {
  const texts: string[] = [];
  // `reproduced` is undefined if no trace was searched for, which leaves nothing open.
  if (reproduced === false && reproduction !== null) texts.push(writer.shorten(reproduction));
  if (reproduced && improvement === undefined)
    texts.push("A trace matches the logs, but the model did not check what would have helped.");
  if (improvement?.undecided !== undefined) texts.push(improvement.undecided);

  if (!improvement?.wasStopped) return writer.label("Open", labelWidth, texts);
  const lines = writer.label("Open", labelWidth, [...texts, "To search for longer:"]);
  return [...lines, ...wrapCommand(retryCommand)];
}

export function formatNotes({ notes }: IncidentReport, writer: IncidentWriter): Lines {
  const texts = notes.map((note) => writer.shorten(note));
  return writer.label("Note", labelWidth, abridge(texts, maxNotes, "note"));
}

export function formatPaths({ html }: IncidentReport, trace: string | null): Lines {
  if (html === null) return [];

  const lines = [formatUnwrapped("Report", html)];
  if (trace) lines.push(formatUnwrapped("Trace", trace));
  return lines;
}

/** Paths are never wrapped, so that they can be copied. */
const formatUnwrapped = (label: string, text: string): string =>
  terminalColors.bold(label) + " ".repeat(labelWidth - label.length) + text;
