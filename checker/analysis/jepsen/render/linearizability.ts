/**
 * Describes the result of a linearizability check, for both the terminal and the HTML timeline:
 *
 *     The first operation that cannot be linearized is read 1 by process 1, completed on line 6.
 *     The only possible value there was 2.
 */

import type {
  ClientOperation,
  LinearizabilityResult,
  LinearizabilityViolation,
} from "#checker/analysis/jepsen/schema.ts";
import { escapeUntrustedText, toPlainLine } from "#traces/util/escape.ts";
import {
  formatCountWithNoun,
  formatList,
  formatWithThousandsSeparators,
} from "#traces/util/format.ts";

/** The number of violations that a report shows in detail. JSON lists all of them. */
export const maxShownViolations = 5;

const maxValueLength = 60;

/** Shortens text from a history, and escapes whatever could control a terminal. */
export function abbreviate(text: string): string {
  const short =
    text.length > maxValueLength
      ? `${text.slice(0, maxValueLength / 2)}…${text.slice(-maxValueLength / 2)}`
      : text;
  return escapeUntrustedText(short);
}

/** Formats an operation as "read 1", "cas 1 → 2" or, with the version 7, "cas 1 → [7 2]". */
export function formatClientOperation(operation: ClientOperation, shorten = abbreviate): string {
  const { f, expected, written, version, outcome } = operation;
  const values = [expected, written].filter((value) => value !== null).map(shorten);
  if (version !== null) values.push(`[${version} ${values.pop()}]`);
  return `${outcome === "mismatch" ? "rejected " : ""}${f} ${values.join(" → ")}`.trimEnd();
}

/** Returns a function that shortens long values from shortly before their first difference. */
function abbreviateAfterCommonPrefix([first = "", ...others]: readonly string[]) {
  let common = 0;
  while (common < first.length && others.every((other) => other[common] === first[common]))
    common++;
  const start = common - maxValueLength / 4;
  const isLong = others.length > 0 && start > maxValueLength / 4;
  return (text: string): string =>
    isLong ? `…${abbreviate(text.slice(start))}` : abbreviate(text);
}

export function formatHistoryVerdict(result: LinearizabilityResult): string {
  const { verdict, stopReason, fullMemory = "machine", linearizableFrom, keys } = result;
  const file = toPlainLine(result.file);
  if (linearizableFrom !== undefined)
    return `${file} is not linearizable, but it is if ${keys > 1 ? "each key" : "the register"} starts as ${abbreviate(linearizableFrom)}`;
  if (verdict === "linearizable") return `${file} is linearizable`;
  if (verdict === "not-linearizable") return `${file} is not linearizable`;
  if (stopReason === null)
    return `It is unknown whether ${file} is linearizable, because no operation has a result to check`;
  if (stopReason === "interrupted")
    return `It is unknown whether ${file} is linearizable, because the search was interrupted`;
  const limit = limitNames[stopReason === "memory" ? fullMemory : stopReason];
  return `It is unknown whether ${file} is linearizable, because the search reached ${limit}`;
}

const limitNames = {
  states: "the --max-states limit",
  time: "the --max-seconds limit",
  machine: "the --max-memory limit",
  heap: "the limit of Node's heap, which NODE_OPTIONS=--max-old-space-size=MB can raise",
  table: "the fixed limit of 16 million states for one key",
};

/** Formats the size of a history, as in "6 operations (5 ok, 1 fail, 0 info) on 2 keys". */
export function formatHistorySize(result: LinearizabilityResult): string {
  const { ok, fail, info } = result.operations;
  const format = formatWithThousandsSeparators;
  const total = ok + fail + info;
  let text = `${format(total)} operation${total === 1 ? "" : "s"}`;
  if (ok < total) text += ` (${format(ok)} ok, ${format(fail)} fail, ${format(info)} info)`;
  if (result.keys > 1) text += ` on ${format(result.keys)} keys`;
  if (result.nemesisEvents > 0)
    text += `, ${formatCountWithNoun(result.nemesisEvents, "nemesis event")}`;
  return text;
}

/** Describes a violation in two or more sentences. */
export function describeViolation(violation: LinearizabilityViolation): string {
  const { operation, possibleValues, complete } = violation;
  const { process, key, completionLine } = operation;
  const ofKey = key === null ? "" : ` on key ${abbreviate(key)}`;
  const shorten =
    operation.f === "get"
      ? abbreviateAfterCommonPrefix([operation.expected!, ...possibleValues])
      : abbreviate;
  const subject = `${formatClientOperation(operation, shorten)}${ofKey} by process ${abbreviate(process)}, completed on line ${completionLine}`;
  if (possibleValues.length === 0)
    return `No linearization includes ${subject}. A limit stopped the search for earlier violations and for the possible values.`;
  const values = formatList(possibleValues.slice(0, complete ? undefined : 3).map(shorten));
  const possible =
    possibleValues.length === 1
      ? `The only possible value there was ${values}.`
      : `The possible values there were ${values}.`;
  const partial = `The possible values there included ${values}; a limit stopped the search for more.`;
  return `The first operation that cannot be linearized is ${subject}. ${complete ? possible : partial}`;
}

/** The columns of the table of involved operations. */
export const involvedColumns = ["Lines", "Process", "Operation", "Outcome"];

export function formatInvolvedRow(
  operation: ClientOperation,
  violation: LinearizabilityViolation,
): string[] {
  const { line, completionLine, process, outcome, invokedAt } = operation;
  return [
    `${line}-${completionLine ?? "end"}`,
    abbreviate(process),
    formatClientOperation(operation),
    invokedAt === violation.operation.invokedAt ? `${outcome}, but impossible` : outcome,
  ];
}

/** Lists the notes of a result, and what a reader of its violations should know. */
export function listHistoryNotes(result: LinearizabilityResult): string[] {
  const { violations, undecidedKeys, keys } = result;
  const notes = [...result.notes];
  if (violations.length > maxShownViolations)
    notes.push(`${violations.length} keys are not linearizable; --json lists all of them`);
  if (undecidedKeys > 0 && keys > 1) notes.push(`${undecidedKeys} of ${keys} keys are undecided`);
  return notes;
}
