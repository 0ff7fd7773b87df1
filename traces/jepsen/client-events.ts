/** Parses the three notations of a Jepsen history into events: EDN, JSON and the text log. */

import { EDNListParser } from "edn-data/dist/parse.js";

/** The fields of one invocation or completion, such as `process` and `type`, and its line number. */
export interface RawClientEvent {
  readonly line: number;
  readonly fields: ReadonlyMap<unknown, unknown>;
}

/** A malformed or unsupported event. */
export class ClientHistoryError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** The name of the logger that precedes each event in Jepsen's log. */
const eventLogger = /jepsen\.(?:util|print)(?: -|:)? +(?=\d+\s|:nemesis\s)/;
const textEvent = /^\s*(\d+|:[\w-]+)\s+:(\S+)\s+:?(\S+)\s*(.*)$/s;

/**
 * Recognizes a client history by its first lines.
 *
 * @returns The parser of its notation, or null if the text is not a client history.
 */
export function selectEventParser(head: string): EventParser | null {
  const first = /^[ \t]*([^\s;])/m.exec(head)?.[1];
  // Jepsen's results.edn is one map with a verdict, and quotes some events.
  if (first === "{" && /[{\s]:valid\?\s/.test(head) && !/\}\s*\n[{#]/.test(head)) return null;
  if (first !== undefined && "[({#".includes(first)) {
    if (/[{,\s]:(?:process\s+[\d:]|type\s+:(?:invoke|ok|fail|info)\b)/.test(head)) return parseEdn;
    if (/"type"\s*:\s*":?(?:invoke|ok)"/.test(head) && /"(?:process|f)"\s*:/.test(head))
      return first === "[" ? parseJsonArray : parseJsonLines;
  }
  const isTextLog = /(?:^|jepsen\.(?:util|print)\W{1,3})\d+[ \t]+:invoke[ \t]/m.test(head);
  return isTextLog ? parseTextLog : null;
}

/** @throws ClientHistoryError if the syntax is invalid. */
type EventParser = (lines: readonly string[]) => Iterable<RawClientEvent>;

function createEdnParser(): EDNListParser {
  const parser = new EDNListParser({ mapAs: "map", setAs: "set", listAs: "array" });
  // The parser returns the elements of one list as they are completed.
  parser.next("(");
  return parser;
}

const maxTokenLength = 10_000;
/** The code of the mode in which edn-data's parser reads neither a string nor a comment. */
const outsideStrings = 0;

/** Matches a string, a regular expression such as `#"\d"`, or a character such as `\(`. */
const quotedToken = /#?"[^"\\]*(?:\\.[^"\\]*)*"?|\\[^\w\s]/g;

/** Replaces with strings the literals that Clojure prints, as in exceptions, but edn-data rejects. */
function replaceClojureLiterals(text: string): string {
  if (!text.includes("\\")) return text;
  return text.replaceAll(quotedToken, (token) =>
    token.startsWith('"') ? token : JSON.stringify(token),
  );
}

/** Passes a line to an EDN parser, and returns the top-level values that it completes. */
function feedEdnParser(parser: EDNListParser, text: string, line: number): unknown[] {
  try {
    // The parser needs quadratic time for a token, so a huge one is rejected while it is being read.
    const startsInString = Number(parser.mode) !== outsideStrings;
    const input = `${startsInString ? text : replaceClojureLiterals(text)} \n `;
    let values: unknown[] = [];
    for (let from = 0; from < input.length; from += maxTokenLength) {
      values = values.concat(parser.next(input.slice(from, from + maxTokenLength)));
      if (Number(parser.mode) === outsideStrings && parser.state.length > maxTokenLength)
        throw new Error(`a token has more than ${maxTokenLength} characters`);
    }
    if (!parser.isDone()) return values;
  } catch (error) {
    if (!(error instanceof TypeError))
      throw new ClientHistoryError(line, `invalid EDN: ${(error as Error).message}`);
  }
  throw new ClientHistoryError(line, "invalid EDN: a closing bracket has no opening bracket");
}

/** Parses a sequence of maps, which may be tagged and may be enclosed in a vector or list. */
function* parseEdn(lines: readonly string[]): Iterable<RawClientEvent> {
  const parser = createEdnParser();
  let start = 1;
  for (const [i, text] of lines.entries()) {
    const simple = start === i + 1 && parser.state === "" ? parseSimpleEvent(text) : null;
    if (simple !== null) {
      yield { line: start++, fields: simple };
      continue;
    }
    const values = feedEdnParser(parser, text, i + 1).flat();
    // Take the elements of an enclosing vector before it is closed, to learn their line numbers.
    const [outermost] = parser.stack as [kind: number, elements: unknown][];
    const isEnclosed = outermost !== undefined && sequenceKinds.includes(outermost[0]);
    const elements = isEnclosed ? (outermost[1] as unknown[]).splice(0) : [];
    for (const value of [...values, ...elements]) {
      yield toEvent(value, start);
      start = i + 1;
    }
    if (parser.stack.length === (isEnclosed ? 1 : 0)) start = i + 2;
  }
  const line = Math.min(start, lines.length);
  if (parser.stack.length > 0 || parser.state !== "")
    throw new ClientHistoryError(line, "invalid EDN: a bracket or string is never closed");
}

const simpleEvent = /^\s*(?:#[\w.]+)?\{:([\w :,[\]-]{1,500})\}$/;
const simpleValue = /^(?:nil|-?[1-9]\d*|0|:[\w-]+|\[[\d nil[\]]*\])$/;

/**
 * Parses a line that is one map of keywords, integers and vectors, as Clojure prints it. Nearly every
 * line is one, and this is three times as fast as the EDN parser. Returns null for any other line.
 */
function parseSimpleEvent(text: string): RawClientEvent["fields"] | null {
  const body = simpleEvent.exec(text)?.[1];
  if (body === undefined) return null;
  const fields = new Map<string, unknown>();
  for (const field of body.split(", :")) {
    const space = field.indexOf(" ");
    const value = field.slice(space + 1);
    if (space < 1 || !simpleValue.test(value)) return null;
    try {
      const parsed: unknown = value.startsWith(":")
        ? { key: value.slice(1) }
        : JSON.parse(value.replaceAll(" ", ",").replaceAll("nil", "null"));
      fields.set(field.slice(0, space), parsed);
    } catch {
      return null;
    }
  }
  return fields;
}

/** The codes of a vector and a list on the stack of edn-data's parser. */
const sequenceKinds = [0, 1];

function* parseJsonLines(lines: readonly string[]): Iterable<RawClientEvent> {
  for (const [i, text] of lines.entries())
    if (text.trim() !== "") yield toEvent(parseJsonText(text, i + 1), i + 1);
}

/** Parses a JSON array of flat or nested objects, in any layout. */
function* parseJsonArray(lines: readonly string[]): Iterable<RawClientEvent> {
  let depth = 0;
  let [start, element] = [1, ""];
  for (const [i, text] of lines.entries()) {
    for (const [token] of text.matchAll(/"(?:[^"\\]+|\\.)*"?|[{}]|[^"{}]+/g)) {
      if (depth === 0 && /^[\s[\],]+$/.test(token)) continue;
      if (depth === 0) [start, element] = [i + 1, ""];
      element += token;
      if (token === "{") depth += 1;
      if (token === "}") depth -= 1;
      if (depth <= 0) yield toEvent(parseJsonText(element, start), start);
    }
  }
  if (depth > 0) throw new ClientHistoryError(start, "invalid JSON: an object is never closed");
}

function parseJsonText(text: string, line: number): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new ClientHistoryError(line, "invalid JSON: expected one complete object for each event");
  }
}

/**
 * Parses jepsen.log or history.txt, in which an event has the columns process, type, function,
 * value and error. The other lines of jepsen.log are skipped, as are the further lines of an error.
 */
function* parseTextLog(lines: readonly string[]): Iterable<RawClientEvent> {
  const hasLogger = lines.some((text) => eventLogger.test(text));
  let isInError = false;
  for (const [i, text] of lines.entries()) {
    const columns = hasLogger ? text.split(eventLogger)[1] : text;
    if (columns === undefined || columns.trim() === "") continue;
    if (isInError && !/^\s*(?:\d+|:[\w-]+)\s+:/.test(columns)) continue;
    const [, process, type, f, rest = ""] = textEvent.exec(columns) ?? [];
    if (process === undefined)
      throw new ClientHistoryError(i + 1, 'expected an event such as "0 :invoke :write 3"');
    const [valueText = "", error] = rest.split("\t");
    isInError = error !== undefined;
    const isClient = !process.startsWith(":");
    // The value of any other event is only displayed, and need not be valid EDN.
    const isChecked = isClient && (type === "invoke" || type === "ok");
    const value = isChecked ? feedEdnParser(createEdnParser(), valueText, i + 1)[0] : valueText;
    if (value === undefined)
      throw new ClientHistoryError(i + 1, "expected a value such as nil, 3 or [3 4]");
    const event = { process: isClient ? Number(process) : process.slice(1), type, f, value };
    yield toEvent(event, i + 1);
  }
}

function toEvent(parsed: unknown, line: number): RawClientEvent {
  // A Clojure record, such as #jepsen.history.Op{…}, is a tagged map.
  const value = isObject(parsed) && "tag" in parsed && "val" in parsed ? parsed.val : parsed;
  if (value instanceof Map) {
    const fields = new Map<unknown, unknown>();
    for (const [name, field] of value) fields.set(unwrapKeyword(name), field);
    return { line, fields };
  }
  if (isObject(value) && !Array.isArray(value))
    return { line, fields: new Map(Object.entries(value)) };
  throw new ClientHistoryError(line, "expected a map with the fields process, type, f and value");
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

const isKeyword = (value: unknown): value is { key: string } =>
  isObject(value) && "key" in value && typeof value.key === "string";

/** Returns the name of an EDN keyword. Any other value is returned as it is. */
export const unwrapKeyword = (value: unknown): unknown => (isKeyword(value) ? value.key : value);

/** Returns the text of an EDN value as a history would hold it, or null if it is not one value. */
export function normalizeEdnValue(text: string): string | null {
  try {
    const parser = createEdnParser();
    const values = feedEdnParser(parser, text, 1);
    const isComplete = parser.stack.length === 0 && parser.state === "";
    return isComplete && values.length === 1 ? formatEdnValue(values[0], 1) : null;
  } catch (error) {
    if (error instanceof ClientHistoryError) return null;
    throw error;
  }
}

const maxValueDepth = 100;

/**
 * Formats a parsed value in EDN, such that equal values have equal texts. A missing value is `nil`.
 *
 * @throws ClientHistoryError if the value is nested too deeply.
 */
export function formatEdnValue(value: unknown, line: number, depth = 0): string {
  if (value === null || value === undefined) return "nil";
  if (typeof value === "number" || typeof value === "bigint") return String(value);
  if (!isObject(value) || value instanceof Date) return JSON.stringify(value);
  if (depth > maxValueDepth)
    throw new ClientHistoryError(line, `a value is nested more than ${maxValueDepth} levels deep`);
  const format = (element: unknown): string => formatEdnValue(element, line, depth + 1);
  if (Array.isArray(value)) return `[${value.map(format).join(" ")}]`;
  if (value instanceof Set) return `#{${[...value].map(format).sort().join(" ")}}`;
  if (isKeyword(value) && Object.keys(value).length === 1) return `:${value.key}`;
  const entries: unknown[][] = value instanceof Map ? [...value] : Object.entries(value);
  const pairs = entries.map((entry) => entry.map(format).join(" "));
  return `{${pairs.sort().join(", ")}}`;
}
