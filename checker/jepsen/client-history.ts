/** Pairs the invocations and completions of a Jepsen history into operations. */

import type { ClientOperation, DataTypeName } from "#checker/reports/linearizability.ts";
import { formatValueForError } from "#traces/format/schema-errors.ts";
import { err, type Result } from "#traces/util/result.ts";
import { selectEventParser, type RawClientEvent } from "./client-events.ts";
import { ClientHistoryError, formatEdnValue, parseEdnValue, type EdnValue } from "./edn.ts";

/** How to read a history. What is omitted is inferred, and the history's notes say so. */
export interface HistoryReadingOptions {
  readonly dataType?: DataTypeName;
  /** Whether values are `[key value]` tuples, as jepsen.independent writes them. */
  readonly independent?: boolean;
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
  readonly key: EdnValue | undefined;
  readonly value: EdnValue | undefined;
  /** NaN unless the event has a number. */
  readonly index: number;
  readonly time: number;
}

type Layout = Required<Pick<HistoryReadingOptions, "dataType" | "independent">>;

/**
 * Parses a history in any of Jepsen's notations. Events are ordered by their `index` if each has its
 * own, and otherwise as in the text.
 *
 * @returns The history, or an error that starts with the file and line.
 */
export function parseClientHistory(
  file: string,
  text: string,
  options: HistoryReadingOptions = {},
): Result<ClientHistory> {
  const parse = selectEventParser(text);
  if (parse === null) return err(`${file}: expected a Jepsen history in EDN, JSON or text.`);
  try {
    const events = Array.from(parse(text), validateEvent);
    const notes = sortEvents(events);
    const { dataType, independent } = inferLayout(events, options, notes);
    const initialValue = readInitialValue(options, dataType);
    const paired = pairEvents(events, { dataType, independent }, notes);
    return { ok: true, value: { file, dataType, initialValue, ...paired, notes: [...notes] } };
  } catch (error) {
    if (!(error instanceof ClientHistoryError)) throw error;
    const location = error.line === optionLine ? " --initial-value" : error.line;
    return err(`${file}:${location}: ${error.message}.`);
  }
}

/** The line of an error in the initial value, which is not part of the file. */
const optionLine = 0;

function readInitialValue({ initialValue }: HistoryReadingOptions, dataType: DataTypeName): string {
  if (initialValue === undefined) return dataType === "kv" ? '""' : "nil";
  const value = parseEdnValue(initialValue.replaceAll("\n", " "), optionLine);
  return formatArgument(value, dataType, optionLine);
}

const eventTypes = ["invoke", "ok", "fail", "info"];

function validateEvent({ line, getField }: RawClientEvent): ClientEvent {
  const readName = (field: string): string => {
    const name = formatEdnValue(getField(field) ?? "nil");
    if (name === "nil") throw new ClientHistoryError(line, `missing field "${field}"`);
    return unquote(name).replace(/^:/, "");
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
    key: getField("key"),
    value: getField("value"),
    index: readNumber(getField("index")),
    time: readNumber(getField("time")),
  };
}

const unquote = (text: string): string => (text.startsWith('"') ? text.slice(1, -1) : text);
const readNumber = (value: EdnValue | undefined): number =>
  typeof value === "string" ? Number(value) : NaN;

/** Sorts the events by their indexes, if possible. Returns notes on what contradicts the order. */
function sortEvents(events: ClientEvent[]): Set<string> {
  const notes = new Set<string>();
  const indexes = new Set(events.map(({ index }) => index));
  const misplaced = events.find(({ index }, i) => i > 0 && index < events[i - 1]!.index);
  if (misplaced !== undefined) {
    const isSortable = indexes.size === events.length && !indexes.has(NaN);
    if (isSortable) events.sort((a, b) => a.index - b.index);
    const order = isSortable ? "the indexes" : "the lines, because indexes repeat or are missing";
    notes.add(`the index decreases on line ${misplaced.line}; events are in the order of ${order}`);
  }
  const early = events.find(({ time, type }, i) => {
    const previous = events[i - 1];
    if (previous === undefined) return false;
    return time < previous.time && (type === "invoke") !== (previous.type === "invoke");
  });
  if (early !== undefined)
    notes.add(
      `the time decreases on line ${early.line}; the order of the events was used, not their times`,
    );
  return notes;
}

const isNemesis = ({ process }: ClientEvent): boolean => process.includes("nemesis");
const isPair = (value: EdnValue | undefined): value is [EdnValue, EdnValue] =>
  Array.isArray(value) && value.length === 2;

function pairEvents(
  events: readonly ClientEvent[],
  layout: Layout,
  notes: Set<string>,
): Pick<ClientHistory, "operations" | "nemesis"> {
  const operations: ClientOperation[] = [];
  const nemesis: NemesisEvent[] = [];
  /** The index in `operations` of each process's pending operation. */
  const pending = new Map<string, number>();
  for (const [at, event] of events.entries()) {
    const { line, process, type, f, value } = event;
    const index = pending.get(process);
    // An :info that completes no operation is only a marker, which Knossos also accepts.
    // That of an update means that its invocation is missing, without which a read may seem wrong.
    if (type === "info" && index === undefined && !isNemesis(event) && !isUpdate(f)) continue;
    if (isNemesis(event)) {
      const detail = unquote(formatEdnValue(value ?? "nil"));
      nemesis.push({ at, line, text: detail === "nil" ? f : `${f} ${detail}` });
    } else if (type === "invoke" && index === undefined) {
      const request = readArguments(event, layout);
      const [first] = operations;
      if (first !== undefined && (first.key === null) !== (request.key === null))
        throw new ClientHistoryError(line, "expected a key in every operation or in none");
      pending.set(process, operations.length);
      operations.push({
        process,
        ...request,
        outcome: "info",
        invokedAt: at,
        completedAt: null,
        line,
        completionLine: null,
      });
    } else if (type !== "invoke" && index !== undefined) {
      pending.delete(process);
      const operation = completeOperation(operations[index]!, event, at, layout);
      const isAbsent = f === "get" && type === "ok" && operation.expected === "nil";
      if (isAbsent) notes.add('a get of nil was read as a get of ""');
      if (layout.dataType === "versioned-register" && type === "ok" && operation.version === null)
        notes.add("an operation that reports no version is accepted at any version");
      operations[index] = isAbsent ? { ...operation, expected: '""' } : operation;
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

const functionsByDataType: Record<DataTypeName, readonly ClientOperation["f"][]> = {
  register: ["read", "write", "cas"],
  "versioned-register": ["read", "write", "cas"],
  kv: ["get", "put", "append"],
};

const isUpdate = (f: string): boolean => ["write", "cas", "put", "append"].includes(f);
const isRead = (f: string): boolean => f === "read" || f === "get";

/**
 * Completes the options from the invocations, and notes how it reads any pairs. A history does not say
 * what a pair means, but the invocation of a read mostly shows it:
 *
 *     :value nil              a register, even if its values are pairs
 *     :value [nil nil]        a versioned register
 *     :value [7 nil]          a register with the key 7
 *     :value [7 [nil nil]]    a versioned register with the key 7
 */
function inferLayout(
  events: readonly ClientEvent[],
  options: HistoryReadingOptions,
  notes: Set<string>,
): Layout {
  const invocations = events.filter((event) => event.type === "invoke" && !isNemesis(event));
  // With a key, a versioned write has the form [key [version value]].
  const lacksKey = ({ f, value }: ClientEvent): boolean =>
    options.dataType === "versioned-register" &&
    f === "write" &&
    !(isPair(value) && isPair(value[1]));
  const independent =
    options.independent ?? (usesKeyTuples(invocations) && !invocations.some(lacksKey));
  const hasPairs = invocations.some(({ f, value }) => f !== "cas" && isPair(value));
  let inferred: DataTypeName = "register";
  if (functionsByDataType.kv.some((f) => f === invocations[0]?.f)) inferred = "kv";
  else if (usesVersions(invocations, independent)) inferred = "versioned-register";
  const dataType = options.dataType ?? inferred;
  if (options.independent === undefined) {
    if (independent)
      notes.add("pairs were read as [key value]; --no-independent reads them as values");
    else if (hasPairs && dataType === "register")
      notes.add("pairs were read as values; --independent reads them as [key value]");
  }
  if (options.dataType === undefined && dataType === "versioned-register")
    notes.add("values were read as [version value]; --data-type register reads them whole");
  return { dataType, independent };
}

/** Tests whether every operation is invoked with `[nil value]`, since its version is not yet known. */
function usesVersions(invocations: readonly ClientEvent[], independent: boolean): boolean {
  const hasVersion = ({ f, value }: ClientEvent): boolean => {
    const pair = independent && isPair(value) ? value[1] : value;
    return isPair(pair) && pair[0] === "nil" && (f !== "cas" || isPair(pair[1]));
  };
  return invocations.length > 0 && invocations.every(hasVersion);
}

/**
 * Tests whether values are `[key value]` tuples. A read is then invoked with `[key nil]` instead of
 * `nil`, and a compare-and-set with `[key [old new]]`.
 */
function usesKeyTuples(invocations: readonly ClientEvent[]): boolean {
  if (invocations.length === 0 || invocations.some(({ key }) => key !== undefined)) return false;
  if (usesVersions(invocations, false)) return false;
  const read = invocations.find(({ f }) => isRead(f));
  if (isPair(read?.value)) return true;
  const updates = invocations.filter(({ f }) => !isRead(f));
  if (!updates.every(({ f, value }) => isPair(value) && (f !== "cas" || isPair(value[1]))))
    return false;
  // In a register of pairs, the first argument of a compare-and-set would be a pair or nil.
  const startsWithKey = ({ f, value }: ClientEvent): boolean =>
    f === "cas" && isPair(value) && value[0] !== "nil" && !isPair(value[0]);
  return read === undefined || updates.some(startsWithKey);
}

type Arguments = Pick<ClientOperation, "f" | "key" | "expected" | "written" | "version">;

/**
 * Takes the value of an event apart, from the outside in. With every layer, that of a compare-and-set is
 * `[key [version [old new]]]`.
 */
function readArguments(event: ClientEvent, layout: Layout): Arguments {
  const { line } = event;
  const f = readFunction(event, layout.dataType);
  const hasNoValueYet = isRead(f) && event.type === "invoke";
  if (event.value === undefined && !hasNoValueYet) {
    const problem = 'missing field "value"; only the invocation of a read may omit it';
    throw new ClientHistoryError(line, problem);
  }

  const isVersioned = layout.dataType === "versioned-register";
  const plainShape = f === "cas" ? "[old new]" : "value";
  const shape = isVersioned ? `[version ${plainShape}]` : plainShape;
  const { key, rest } = splitOffKey(event, layout.independent, shape);
  if (hasNoValueYet) return { f, key, expected: null, written: null, version: null };

  const [rawVersion, value] = isVersioned ? splitPair(rest, shape, line) : ["nil", rest];
  const version = readVersion(rawVersion, line);

  const format = (argument: EdnValue): string => formatArgument(argument, layout.dataType, line);
  if (isRead(f))
    return { f, key, expected: value === "nil" ? value : format(value), written: null, version };
  if (f !== "cas") return { f, key, expected: null, written: format(value), version };
  const [expected, written] = splitPair(value, "[old new] for a cas", line);
  return { f, key, expected: format(expected), written: format(written), version };
}

function readFunction({ f, line }: ClientEvent, dataType: DataTypeName): ClientOperation["f"] {
  const functions = functionsByDataType[dataType];
  const known = functions.find((name) => name === f);
  if (known !== undefined) return known;
  const problem = `unsupported operation ${formatValueForError(f)}; the data type ${dataType} has ${functions.join(", ")}`;
  throw new ClientHistoryError(line, problem);
}

/** @param shape - What an error says should follow the key. */
function splitOffKey(
  { key, value = "nil", line }: ClientEvent,
  independent: boolean,
  shape: string,
) {
  if (!independent) return { key: key === undefined ? null : formatEdnValue(key), rest: value };
  if (key !== undefined)
    throw new ClientHistoryError(line, "expected a key field or [key value], but not both");
  const [first, rest] = splitPair(value, `[key ${shape}]`, line);
  return { key: formatEdnValue(first), rest };
}

function splitPair(value: EdnValue, shape: string, line: number): [EdnValue, EdnValue] {
  if (!isPair(value)) throw new ClientHistoryError(line, `value: expected ${shape}`);
  return value;
}

function readVersion(value: EdnValue, line: number): number | null {
  if (value === "nil") return null;
  if (!/^\d{1,15}$/.test(formatEdnValue(value)))
    throw new ClientHistoryError(line, "version: expected nil or a count of at most 15 digits");
  return readNumber(value);
}

function formatArgument(value: EdnValue, dataType: DataTypeName, line: number): string {
  const text = formatEdnValue(value);
  // Decoding replaces any invalid bytes with this character, which makes different values equal.
  if (text.includes("\ufffd")) throw new ClientHistoryError(line, "expected a value in UTF-8");
  if (dataType === "kv" && !text.startsWith('"'))
    throw new ClientHistoryError(line, "expected a string, as get, put and append require");
  return text;
}

function completeOperation(
  invoked: ClientOperation,
  event: ClientEvent,
  completedAt: number,
  layout: Layout,
): ClientOperation {
  const { type, f, line } = event;
  // The completion of an update may omit the arguments.
  const hasArguments = type === "ok" && (isRead(f) || (event.value ?? "nil") !== "nil");
  const { key, expected, written, version } = hasArguments ? readArguments(event, layout) : invoked;
  const isSameOperation =
    f === invoked.f &&
    (key === null || key === invoked.key) &&
    (event.key === undefined || formatEdnValue(event.key) === invoked.key) &&
    (isRead(f) || (expected === invoked.expected && written === invoked.written));
  if (!isSameOperation) {
    const problem = `expected the same function, key and arguments as the invocation on line ${invoked.line}`;
    throw new ClientHistoryError(line, problem);
  }
  const outcome = type as ClientOperation["outcome"];
  return { ...invoked, expected, version, outcome, completedAt, completionLine: line };
}
