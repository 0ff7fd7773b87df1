/** Turns a panic, or the death of the adapter's process, into a violation of NoPanic. */

import { hiddenArgument } from "#checker/adapters/protocol/hide-arguments.ts";
import { readPanic } from "#checker/adapters/protocol/last-words.ts";
import type { AdapterDeath } from "#checker/adapters/protocol/process.ts";
import { RunViolation } from "./properties.ts";

export function describePanic(subject: string, text: string): RunViolation {
  const { cause, lines } = readPanic(text);
  const reason = cause === null ? `${subject} panicked` : `${subject} panicked: ${cause}`;
  const violation = new RunViolation("NoPanic", reason, classifyPanic(cause ?? ""));
  violation.errorOutput = lines;
  return violation;
}

export function describeDeath({ message, isHang, lastWords }: AdapterDeath): RunViolation {
  // What a process has logged before it hangs need have nothing to do with that.
  const cause = isHang ? null : lastWords.cause;
  const reason = cause === null ? message : `${message}: ${cause}`;
  const violation = new RunViolation("NoPanic", reason, isHang ? "hang" : classifyPanic(reason));
  violation.death = { isHang };
  violation.errorOutput = lastWords.lines;
  return violation;
}

/** Matches UUIDs, IDs in hexadecimal, and numbers with their units, such as 0xc000 and 300ms. */
const numberPattern = /\b[\da-f-]{8,}\b|\b[a-f]+\d[\da-f]*\b|\b\d[\p{L}\d]*|\d+/giu;

/** Two panics are the same if their causes differ only in numbers. For example: "cannot cut N entries". */
const classifyPanic = (cause: string): string =>
  cause.replaceAll(hiddenArgument, "N").replaceAll(numberPattern, "N");
