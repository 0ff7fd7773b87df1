/** Formats the text report of `quorate validate`. */

import { formatWithThousandsSeparators, wrapText } from "../../traces/util/format.ts";
import type {
  EpisodeMatchSummary,
  Trace,
  LogValidationReport,
} from "../../traces/format/documents.ts";
import { describeNetworkModel } from "../check/describe-network.ts";
import type { EpisodeReproduction } from "./reproduce.ts";

const formatQuantity = (count: number, noun: string): string =>
  `${formatWithThousandsSeparators(count)} ${noun}${count === 1 ? "" : "s"}`;

/** Formats a sentence as a wrapped paragraph that starts with "Note:". */
export const formatReportNote = (note: string): string =>
  wrapText(`Note: ${note}.`, "", "  ", 79).join("\n");

/**
 * Formats the conformance verdict and, if the logs do not conform, the first log line that the
 * model cannot produce.
 */
export function formatValidationReport(validation: LogValidationReport): string {
  const {
    verdict,
    variant,
    lines,
    firstImpossibleLine,
    nearMisses,
    refutedBy,
    otherConformingVariants,
  } = validation;
  const headlines = {
    conforming: `The logs conform to ${variant}`,
    nonconforming: `The logs do not conform to ${variant}`,
    unknown: `Validation against ${variant} stopped at the --max-seconds limit`,
  };
  const output = [`${headlines[verdict]}: ${lines.matched} of ${lines.raft} Raft lines match.`];
  if (firstImpossibleLine !== null) {
    const { member, file, line, text } = firstImpossibleLine;
    output.push(`First impossible line (${member}, ${file}:${line}):`, `  ${text}`);
    if (nearMisses.length > 0)
      output.push("Closest steps of the model, and why they do not match:");
    for (const { action, guard } of nearMisses)
      output.push(`  Step      ${action}`, `  Reason    ${guard}`);
    output.push(
      refutedBy === "otherLog"
        ? `The log of ${member} conforms on its own, but another member's log contradicts this line.`
        : `No sequence of messages causes ${member} to log this line.`,
    );
  }
  if (verdict !== "conforming") {
    output.push("Longest conforming prefix:");
    for (const { member, matchedLines, totalLines, lastLine } of validation.longestPrefix) {
      const end = lastLine === null ? "" : `, up to line ${lastLine}`;
      output.push(`  ${member}: ${matchedLines} of ${totalLines} lines${end}`);
    }
  }
  if (otherConformingVariants.length > 0) {
    const label = `${verdict === "conforming" ? "Other variants" : "Variants"} to which the logs conform`;
    output.push(...wrapText(`${label}: ${otherConformingVariants.join(", ")}.`, "", "  ", 79));
  }
  for (const note of validation.notes ?? []) output.push(formatReportNote(note));
  return output.join("\n");
}

const stopReasons: Record<NonNullable<EpisodeMatchSummary["stopReason"]>, string> = {
  states: "reached the --max-states limit",
  time: "reached the --max-seconds limit",
  exhausted: "did not find a matching execution from the inferred initial state",
};

/**
 * Formats the result of searching for a trace that reproduces one episode, which is the part of the
 * logs from a restart or leader loss until the members agree on a leader (see episodes.ts).
 *
 * @param timerSource - A description of where the heartbeat interval and the election timeout were
 *   taken from.
 * @param files - The paths under which the trace was saved.
 */
export function formatEpisodeReproduction(
  title: string,
  { match, trace }: EpisodeReproduction,
  timerSource: string,
  files: readonly string[],
): string {
  const { restarted, firstLine, blockingLine, stopReason, leader, tickMs, electionTick } = match;
  const event = restarted === null ? "election" : `${restarted} rejoins`;
  const output = [`${title}: ${event} (${firstLine.file}:${firstLine.line})`];
  const indent = " ".repeat(12);
  const add = (label: string, text: string): void => {
    output.push(...wrapText(text, `  ${label.padEnd(10)}`, indent, 79));
  };
  const matched = `${match.matchedLines} of ${formatQuantity(match.lines, "election line")}`;
  const states = formatQuantity(match.states, "state");
  if (stopReason === null) {
    add(
      "Result",
      `reproduced ${matched} in ${formatQuantity(trace.steps.length, "step")} (${states})`,
    );
    const end =
      leader === null
        ? "there is no leader"
        : `${leader.member} is the leader in term ${leader.term}`;
    const seconds = (match.durationMs / 1000).toFixed(1);
    add(
      "Outcome",
      `${end} after ${seconds} s and ${formatQuantity(match.electionRounds, "election round")}`,
    );
    if (trace.kind === "counterexample") add("Violates", trace.property);
  } else {
    add("Result", `not reproduced: the search ${stopReasons[stopReason]} (${states})`);
    add("Prefix", `the longest execution found matches ${matched}`);
  }
  if (blockingLine !== null) {
    const { member, file, line, text } = blockingLine;
    output.push(`  Unmatched ${member}, ${file}:${line}`, `${indent}${text}`);
  }
  add("Network", describeNetworkModel(trace));
  add("Assumed", describeInferredFaults(trace));
  if (match.membersWithoutLog.length > 0) {
    const names = match.membersWithoutLog.join(", ");
    add("No log", `${names} (steps and election rounds are inferred)`);
  }
  add(
    "Timers",
    `heartbeat ${tickMs} ms, election timeout ${tickMs * electionTick} ms (${timerSource})`,
  );
  add("Clocks", describeClocks(trace));
  for (const [i, file] of files.entries())
    output.push(`${i === 0 ? "  Trace     " : indent}${file}`);
  return output.join("\n");
}

/** Describes the faults and client writes that a trace assumes in order to match the logs. */
function describeInferredFaults({ steps }: Trace): string {
  const assumptions: string[] = [];
  for (const { action, member } of steps) {
    if (action.kind === "crash") assumptions.push(`${member} stops`);
    if (action.kind === "isolate") assumptions.push(`${member} is partitioned`);
    if (action.kind === "heal") assumptions.push(`${member} reconnects`);
    if (action.kind === "lose") assumptions.push(`a ${action.message.type} to ${member} is lost`);
  }
  const writes = steps.filter(({ action }) => action.kind === "propose").length;
  if (writes > 0) assumptions.push(formatQuantity(writes, "client write"));
  return assumptions.length === 0
    ? "no further crash, partition, message loss or client write"
    : assumptions.join(", ");
}

function describeClocks({ history }: Trace): string {
  const clocks = Object.values(history?.clockStartMs ?? {});
  if (history === undefined || clocks.length === 0) return "no timestamps were compared";
  const skewMs = Math.max(...clocks) - Math.min(...clocks);
  return `the timestamps match, assuming ${skewMs} ms of clock skew and up to ${history.toleranceMs} ms of jitter`;
}
