/** Turns a panic, or the death of the adapter's process, into a violation of NoPanic. */

import { readPanic, type CrashReport } from "#checker/real-code/protocol/error-output.ts";
import type { AdapterCrash } from "#checker/real-code/protocol/process.ts";
import { RunViolation } from "./properties.ts";

/** @param shown - The text with the command's arguments hidden. Only this is printed and saved. */
export function describePanic(subject: string, text: string, shown = text): RunViolation {
  const { cause: rawCause, place } = readPanic(text);
  const { cause, lines } = readPanic(shown);
  // A cause without a message, such as "AssertionError:", would read the same for every bug.
  const where = place !== undefined && !cause?.includes(" ") ? ` in ${place}` : "";
  const what = cause === null ? "" : `: ${cause.replace(/:$/, "")}`;
  const reason = `${subject} panicked${where}${what}`;

  const violation = new RunViolation("NoPanic", reason, classifyPanic(cause ?? ""));
  violation.panic = { rawVariety: classifyPanic(rawCause ?? ""), place };
  violation.errorOutput = lines;
  return violation;
}

export function describeCrash(death: AdapterCrash): RunViolation {
  const { message, isHang, lastWords, rawLastWords } = death;
  // What a process has logged before it hangs need have nothing to do with that.
  const explain = ({ cause }: CrashReport): string =>
    isHang || cause === null ? message : `${message}: ${cause}`;
  const reason = explain(lastWords);

  const violation = new RunViolation("NoPanic", reason, isHang ? "hang" : classifyPanic(reason));
  if (!isHang)
    violation.panic = {
      rawVariety: classifyPanic(explain(rawLastWords)),
      place: rawLastWords.place,
    };
  violation.death = { isHang };
  violation.errorOutput = lastWords.lines;
  return violation;
}

/** Matches UUIDs, IDs in hexadecimal, and numbers with their units, such as 0xc000 and 300ms. */
const numberPattern = /\b[\da-f-]{8,}\b|\b[a-f]+\d[\da-f]*\b|\b\d[\p{L}\d]*|\d+/giu;

/** Causes that differ only in numbers are the same. For example: "cannot cut N entries". */
const classifyPanic = (cause: string): string => cause.replaceAll(numberPattern, "N");
