/**
 * Reads a Jepsen history, which records what clients asked and what they were told:
 *
 *     {:process 0 :type :invoke :f :write :value [7 1]}
 *     {:process 0 :type :ok     :f :write :value [7 1]}
 *
 * Each line is an *event*. We parse and order the events, work out what their values mean (layout.ts), and
 * pair them into *operations* (pairing.ts). Here that gives one successful write of 1 to key 7.
 */

import type { ClientOperation, DataTypeName } from "./schema.ts";
import { err, type Fallible } from "#traces/util/result.ts";
import { formatArgument } from "./arguments.ts";
import { selectEventParser } from "./client-events.ts";
import { ClientHistoryError, parseEdnValue } from "./edn.ts";
import { inferLayout, type Layout } from "./layout.ts";
import { MemoryGuard } from "./memory-guard.ts";
import { pairEvents, type NemesisEvent } from "./pairing.ts";
import { createEventValidator, type ClientEvent } from "./validate-event.ts";
import { noteUnnumberedClients, rejectOtherFunctions, rejectOtherReads } from "./workloads.ts";

/** How to read a history. What is omitted is inferred, and the history's notes say so. */
export interface HistoryReadingOptions extends Partial<Layout> {
  /** The value of each key before the first write, in EDN. The default is `nil`, or `""` for kv. */
  readonly initialValue?: string;
}

/** What the clients of a system asked and were told. */
export interface ClientHistory {
  readonly file: string;
  readonly dataType: DataTypeName;
  readonly initialValue: string;
  /** The operations of the clients, in the order of their invocations. */
  readonly operations: readonly ClientOperation[];
  /** The events of the nemesis, which injects faults. They are shown but not checked. */
  readonly nemesis: readonly NemesisEvent[];
  /** What was guessed or seemed odd while reading, as sentences for the user. */
  readonly notes: readonly string[];
}

/**
 * Parses a history in any of Jepsen's notations. Events are ordered by their `index` if each has its
 * own, and otherwise as in the text.
 *
 * @returns The history, or an error that starts with the file and line.
 * @throws HistoryTooLargeError if it does not fit in memory.
 */
export function parseClientHistory(
  file: string,
  text: string,
  options: HistoryReadingOptions = {},
): Fallible<ClientHistory> {
  const parse = selectEventParser(text);
  if (parse === null) return err(`${file}: expected a Jepsen history in EDN, JSON or text.`);
  const memory = new MemoryGuard(file);
  const validateEvent = createEventValidator();
  try {
    const events = Array.from(parse(text, memory), (event) => {
      memory.reserve(bytesPerEvent);
      return validateEvent(event);
    });
    memory.reserve(events.length * bytesToSortEvent);
    const notes = sortEvents(events);
    rejectOtherFunctions(events);
    noteUnnumberedClients(events, notes);
    const { dataType, independent } = inferLayout(events, options, notes);
    const initialValue = readInitialValue(options, dataType, memory);
    const paired = pairEvents(events, { dataType, independent }, notes, memory);
    if (options.dataType === undefined) rejectOtherReads(paired.operations, initialValue);
    return { ok: true, value: { file, dataType, initialValue, ...paired, notes: [...notes] } };
  } catch (error) {
    if (!(error instanceof ClientHistoryError)) throw error;
    const location = error.line === optionLine ? " --initial-value" : error.line;
    return err(`${file}:${location}: ${error.message}.`);
  }
}

/** About what an event takes in memory, and what the set of all indexes adds while it grows. */
const bytesPerEvent = 200;
const bytesToSortEvent = 60;

/** The line of an error in the initial value, which is not part of the file. */
const optionLine = 0;

function readInitialValue(
  { initialValue }: HistoryReadingOptions,
  dataType: DataTypeName,
  memory: MemoryGuard,
): string {
  if (initialValue === undefined) return dataType === "kv" ? '""' : "nil";
  const value = parseEdnValue(initialValue.replaceAll("\n", " "), optionLine, memory);
  return formatArgument(value, dataType, optionLine);
}

const isBefore = (a = NaN, b = NaN): boolean => a < b;

/** Sorts the events by their indexes, if possible. Returns notes on what contradicts the order. */
function sortEvents(events: ClientEvent[]): Set<string> {
  const notes = new Set<string>();
  const misplaced = events.find(({ index }, i) => i > 0 && isBefore(index, events[i - 1]!.index));
  if (misplaced !== undefined) {
    const indexes = new Set(events.map(({ index }) => index ?? NaN));
    const isSortable = indexes.size === events.length && !indexes.has(NaN);
    if (isSortable) events.sort((a, b) => a.index! - b.index!);
    const order = isSortable ? "the indexes" : "the lines, because indexes repeat or are missing";
    notes.add(`the index decreases on line ${misplaced.line}; events are in the order of ${order}`);
  }

  // Linearizability depends only on how invocations are ordered relative to completions.
  const early = events.find(({ time, type }, i) => {
    const previous = events[i - 1];
    if (previous === undefined) return false;
    return isBefore(time, previous.time) && (type === "invoke") !== (previous.type === "invoke");
  });
  if (early !== undefined)
    notes.add(
      `the time decreases on line ${early.line}; the order of the events was used, not their times`,
    );
  return notes;
}
