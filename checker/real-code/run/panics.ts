/**
 * Turns a panic, or a crash of the adapter's process, into a violation of NoPanic.
 *
 * A search may hit one bug thousands of times, with different numbers in its message. So each violation gets a
 * signature without them. For example, "cannot cut 3 entries" becomes "cannot cut N entries".
 */

import { readPanic, type CrashReport } from "#checker/real-code/protocol/error-output.ts";
import { createEscapeError } from "#checker/real-code/protocol/lines.ts";
import type { AdapterCrash } from "#checker/real-code/protocol/process.ts";
import { RunViolation } from "./properties.ts";

/**
 * @param subject - Who panicked, such as "n1".
 * @param shown - `text` with the adapter's arguments hidden. Only this may be printed and saved.
 */
export function describePanic(subject: string, text: string, shown = text): RunViolation {
  const { cause: rawCause, place, stack } = readPanic(text);
  const { cause, lines } = readPanic(shown);
  // A cause without a message, such as "AssertionError:", would read the same for every bug.
  const where = place !== undefined && !cause?.includes(" ") ? ` in ${place}` : "";
  const what = cause === null ? "" : `: ${cause.replace(/:$/, "")}`;
  const reason = `${subject} panicked${where}${what}`;

  const violation = new RunViolation("NoPanic", reason, classifyPanic(cause ?? ""));
  violation.panic = { rawVariety: classifyPanic(rawCause ?? ""), place, stack };
  violation.errorOutput = lines;
  return violation;
}

/**
 * Go ends the process if a timer or channel of one member is used outside that member's synctest bubble. The Go
 * kit cannot catch that error, so it cannot report the escape itself.
 */
const bubbleEscapePattern = /^fatal error: .*\b(synctest|bubble)\b/;

/** @throws UsageError if the process died because code escaped the simulation, which is not a bug in the library. */
export function describeCrash(crash: AdapterCrash): RunViolation {
  const { message, isHang, report, rawReport } = crash;
  const escapeStart = report.lines.findIndex((line) => bubbleEscapePattern.test(line));
  if (escapeStart !== -1) throw createEscapeError(report.lines.slice(escapeStart).join("\n"));

  // The last thing that a process logged before a hang is probably unrelated to the hang.
  const explain = ({ cause }: CrashReport): string =>
    isHang || cause === null ? message : `${message}: ${cause}`;
  const reason = explain(report);

  const violation = new RunViolation("NoPanic", reason, isHang ? "hang" : classifyPanic(reason));
  if (!isHang)
    violation.panic = {
      rawVariety: classifyPanic(explain(rawReport)),
      place: rawReport.place,
      stack: rawReport.stack,
    };
  violation.death = { isHang };
  violation.errorOutput = report.lines;
  return violation;
}

/** Matches UUIDs, IDs in hexadecimal, and numbers with their units, such as 0xc000 and 300ms. */
const numberPattern = /\b[\da-f-]{8,}\b|\b[a-f]+\d[\da-f]*\b|\b\d[\p{L}\d]*|\d+/giu;

const classifyPanic = (cause: string): string => cause.replaceAll(numberPattern, "N");
