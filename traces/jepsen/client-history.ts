/** Pairs the invocations and completions of a Jepsen history into operations on registers. */

import type { ClientOperation } from "../format/linearizability.ts";
import { formatValueForError } from "../format/read.ts";
import { err } from "../util/result.ts";
import type { Result } from "../util/result.ts";
import {
  ClientHistoryError,
  formatEdnValue,
  selectEventParser,
  unwrapKeyword,
} from "./client-events.ts";
import type { RawClientEvent } from "./client-events.ts";

/** What the clients of a system asked and were told. */
export interface ClientHistory {
  readonly file: string;
  /** The operations of the clients, in the order of their invocations. */
  readonly operations: readonly ClientOperation[];
  /** The events of the nemesis, which injects faults. They are shown but not checked. */
  readonly nemesis: readonly NemesisEvent[];
  readonly notes: readonly string[];
}

export interface NemesisEvent {
  /** The position among all events, as in `ClientOperation.invokedAt`. */
  readonly at: number;
  readonly line: number;
  readonly text: string;
}

interface ClientEvent {
  readonly line: number;
  readonly process: string;
  readonly type: "invoke" | ClientOperation["outcome"];
  readonly f: string;
  readonly key: unknown;
  readonly value: unknown;
  readonly index: unknown;
  readonly time: unknown;
}

/**
 * Parses a history in any of Jepsen's notations. Events are ordered by their `index` if all have
 * one, and otherwise as in the text.
 *
 * @returns The history, or an error that starts with the file and line.
 */
export function parseClientHistory(file: string, text: string): Result<ClientHistory> {
  const parse = selectEventParser(text);
  if (parse === null) return err(`${file}: expected a Jepsen history in EDN, JSON or text.`);
  try {
    const events = Array.from(parse(text.trimEnd().split(/\r?\n/)), validateEvent);
    if (events.every(({ index }) => typeof index === "number"))
      events.sort((a, b) => Number(a.index) - Number(b.index));
    return { ok: true, value: { file, ...pairEvents(events), notes: describeTimeOrder(events) } };
  } catch (error) {
    if (!(error instanceof ClientHistoryError)) throw error;
    return err(`${file}:${error.line}: ${error.message}.`);
  }
}

const eventTypes = ["invoke", "ok", "fail", "info"];

function validateEvent({ line, fields }: RawClientEvent): ClientEvent {
  const readName = (field: string): string => {
    const value = unwrapKeyword(fields.get(field));
    if (value === undefined) throw new ClientHistoryError(line, `missing field "${field}"`);
    return typeof value === "string" ? value.replace(/^:/, "") : formatEdnValue(value, line);
  };
  const type = readName("type");
  const f = readName("f");
  if (!eventTypes.includes(type) && !(type === "mismatch" && f === "cas")) {
    const problem = `type: expected invoke, ok, fail or info, got ${formatValueForError(type)}`;
    throw new ClientHistoryError(line, problem);
  }
  return {
    line,
    process: readName("process"),
    type: type as ClientEvent["type"],
    f,
    key: fields.get("key"),
    value: fields.get("value"),
    index: fields.get("index"),
    time: fields.get("time"),
  };
}

const isNemesis = ({ process }: ClientEvent): boolean => process.includes("nemesis");
const isPair = (value: unknown): value is [unknown, unknown] =>
  Array.isArray(value) && value.length === 2;

function pairEvents(events: readonly ClientEvent[]): Pick<ClientHistory, "operations" | "nemesis"> {
  const hasTuples = usesKeyTuples(events);
  const operations: ClientOperation[] = [];
  const nemesis: NemesisEvent[] = [];
  /** The index in `operations` of each process's pending operation. */
  const pending = new Map<string, number>();
  for (const [at, event] of events.entries()) {
    const { line, process, type, f, value } = event;
    const index = pending.get(process);
    if (isNemesis(event)) {
      const detail = typeof value === "string" ? value : formatEdnValue(value, line);
      nemesis.push({ at, line, text: detail === "nil" ? f : `${f} ${detail}` });
    } else if (type === "invoke" && index === undefined) {
      pending.set(process, operations.length);
      operations.push({
        process,
        ...readArguments(event, hasTuples),
        outcome: "info",
        invokedAt: at,
        completedAt: null,
        line,
        completionLine: null,
      });
    } else if (type !== "invoke" && index !== undefined) {
      pending.delete(process);
      operations[index] = completeOperation(operations[index]!, event, at, hasTuples);
    } else {
      const problem =
        index === undefined
          ? "completes an operation that it has not invoked"
          : `invokes an operation before it completes that of line ${operations[index]!.line}`;
      throw new ClientHistoryError(line, `process ${formatValueForError(process)} ${problem}`);
    }
  }
  return { operations, nemesis };
}

/**
 * Tests whether values are `[key value]` tuples, as jepsen.independent writes them. A read is then
 * invoked with `[key nil]` instead of `nil`, and a compare-and-set with `[key [old new]]`.
 */
function usesKeyTuples(events: readonly ClientEvent[]): boolean {
  const invocations = events.filter((event) => event.type === "invoke" && !isNemesis(event));
  if (invocations.some(({ key }) => key !== undefined)) return false;
  const read = invocations.find(({ f }) => f === "read");
  if (isPair(read?.value)) return true;
  const updates = invocations.filter(({ f }) => f !== "read");
  if (!updates.every(({ f, value }) => isPair(value) && (f !== "cas" || isPair(value[1]))))
    return false;
  // In a register of pairs, the first argument of a compare-and-set would be a pair or nil.
  const startsWithKey = ({ f, value }: ClientEvent): boolean =>
    f === "cas" && isPair(value) && value[0] !== null && !isPair(value[0]);
  return read === undefined || updates.some(startsWithKey);
}

function readArguments(
  { line, f, ...event }: ClientEvent,
  hasTuples: boolean,
): Pick<ClientOperation, "f" | "key" | "expected" | "written"> {
  if (f !== "read" && f !== "write" && f !== "cas") {
    const problem = `unsupported operation ${formatValueForError(f)}; expected read, write or cas`;
    throw new ClientHistoryError(line, problem);
  }
  if (hasTuples && !isPair(event.value))
    throw new ClientHistoryError(line, "value: expected [key value], as in the other operations");
  const [rawKey, value] = hasTuples ? (event.value as unknown[]) : [event.key, event.value];
  const key = rawKey === undefined ? null : formatExactly(rawKey, line);
  if (f === "read") return { f, key, expected: formatExactly(value, line), written: null };
  if (f === "write") return { f, key, expected: null, written: formatExactly(value, line) };
  if (!isPair(value)) throw new ClientHistoryError(line, "value: expected [old new] for a cas");
  return {
    f,
    key,
    expected: formatExactly(value[0], line),
    written: formatExactly(value[1], line),
  };
}

/** Formats a value that will be compared. Parsing rounds huge integers, which could hide a bug. */
function formatExactly(value: unknown, line: number): string {
  if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    throw new ClientHistoryError(line, "expected a number below 2^53; write it as a string");
  return formatEdnValue(value, line);
}

function completeOperation(
  invoked: ClientOperation,
  event: ClientEvent,
  completedAt: number,
  hasTuples: boolean,
): ClientOperation {
  const { type, f, line } = event;
  const isRead = f === "read";
  // Only a read has a result. The completion of a write may omit the arguments.
  const hasArguments = type === "ok" && (isRead || (event.value ?? null) !== null);
  const { key, expected, written } = hasArguments ? readArguments(event, hasTuples) : invoked;
  const isSameOperation =
    f === invoked.f &&
    (key === null || key === invoked.key) &&
    (isRead || (expected === invoked.expected && written === invoked.written));
  if (!isSameOperation) {
    const problem = `expected the same function, key and arguments as the invocation on line ${invoked.line}`;
    throw new ClientHistoryError(line, problem);
  }
  const outcome = type as ClientOperation["outcome"];
  return { ...invoked, expected, outcome, completedAt, completionLine: line };
}

/** Returns a note if the times contradict the order of an invocation and a completion. */
function describeTimeOrder(events: readonly ClientEvent[]): string[] {
  const early = events.find(({ time, type }, i) => {
    const previous = events[i - 1];
    if (typeof time !== "number" || typeof previous?.time !== "number") return false;
    return time < previous.time && (type === "invoke") !== (previous.type === "invoke");
  });
  if (early === undefined) return [];
  return [
    `the time decreases on line ${early.line}; the order of the events was used, not their times`,
  ];
}
