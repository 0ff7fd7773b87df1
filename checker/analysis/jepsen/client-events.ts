/**
 * Parses the three notations of a Jepsen history into events. These lines are the same event:
 *
 *     {:process 0, :type :invoke, :f :write, :value 3}               EDN
 *     {"process": 0, "type": "invoke", "f": "write", "value": 3}     JSON
 *     0  :invoke  :write  3                                          the text log
 */

import { stripColors } from "#traces/files/rows.ts";
import { ClientHistoryError, ValueReader, parseEdnValue, type Notation } from "./edn.ts";
import { EventShapes } from "./event-shapes.ts";
import type { MemoryGuard } from "./memory-guard.ts";
import { selectFields, type RawClientEvent } from "./validate-event.ts";

/** The name of the logger that precedes each event in Jepsen's log. */
const eventLogger = /jepsen\.(?:util|print)(?: -|:)? +(?=(?:\d+|:nemesis)[ \t])/;
const textEvent = /^\s*(\d+|:[\w-]+)\s+:(\S+)\s+:?(\S+)\s*(.*)$/s;

/**
 * Recognizes a client history by its first lines.
 *
 * @returns The parser of its notation, or null if the text is not a client history.
 */
export function selectEventParser(text: string): EventParser | null {
  const parse = selectNotation(stripColors(skipTitle(text.slice(0, headLength))));
  if (parse === null) return null;
  return (whole, memory) => {
    const untitled = skipTitle(whole);
    if (untitled.length < whole.length) memory.reserve(untitled.length);
    return parse(untitled, memory);
  };
}

/** How much of a file is searched for an event. jepsen.log begins with the setup of the test. */
export const headLength = 1 << 20;

/** Matches up to ten lines that cannot be part of an event, since they have no bracket, quote or keyword. */
const title = /^(?:(?![^\n]*(?<!\S):\w)[^\n[\]{}"]*\n){0,10}/;

/** Empties the lines that someone has typed above a history, so that the others keep their numbers. */
function skipTitle(text: string): string {
  const [typed] = title.exec(text)!;
  // A list in round brackets can open on a line of its own.
  return typed.replaceAll(/^(?!\s*\(\s*$).+/gm, "") + text.slice(typed.length);
}

function selectNotation(head: string): EventParser | null {
  const first = /^[ \t]*([^\s;])/m.exec(head)?.[1];
  // Jepsen's results.edn is one map with a verdict, and quotes some events.
  if (first === "{" && /[{\s]:valid\?\s/.test(head) && !/\}\s*\n[{#]/.test(head)) return null;
  if (first !== undefined && "[({#".includes(first)) {
    if (/"type"\s*:\s*":?(?:invoke|ok)"/.test(head) && /"(?:process|f)"\s*:/.test(head))
      return (text, memory) => parseMaps(text, "JSON", memory);
    if (/[{,\s]:(?:process\s+[\d:]|type\s+:(?:invoke|ok|fail|info)\b)/.test(head))
      return (text, memory) => parseMaps(text, "EDN", memory);
  }
  const isTextLog = /(?:^|jepsen\.(?:util|print)\W{1,3})\d+[ \t]+:invoke[ \t]/m.test(head);
  return isTextLog ? parseTextLog : null;
}

/** @throws ClientHistoryError if the syntax is invalid. */
type EventParser = (text: string, memory: MemoryGuard) => Iterable<RawClientEvent>;

/** Parses a sequence of maps in any layout, which may be enclosed in a vector or list. */
function* parseMaps(
  text: string,
  notation: Notation,
  memory: MemoryGuard,
): Iterable<RawClientEvent> {
  const reader = new ValueReader(text, notation, memory);
  const shapes = new EventShapes(text, notation, memory);
  const readEvent = (): RawClientEvent => {
    const familiar = shapes.tryRead(reader);
    if (familiar !== null) return familiar;

    const { line, position } = reader;
    const fields = reader.read();
    if (!(fields instanceof Map))
      throw new ClientHistoryError(
        line,
        "expected a map with the fields process, type, f and value",
      );
    if (!reader.isWellFormedFrom(position))
      reader.fail("expected one complete object for each event", line);
    shapes.learn(fields);
    return { line, ...selectFields((name) => fields.get(`:${name}`) ?? fields.get(`"${name}"`)) };
  };
  for (let next = reader.peek(); next !== ""; next = reader.peek()) {
    if (next === "[" || next === "(") {
      const { line } = reader;
      reader.position += 1;
      while (!reader.tryClose(next, line)) yield readEvent();
    } else yield readEvent();
  }
}

/**
 * Parses jepsen.log or history.txt, in which an event has the columns process, type, function,
 * value and error. The other lines of jepsen.log are skipped, as are the further lines of an error.
 */
function* parseTextLog(log: string, memory: MemoryGuard): Iterable<RawClientEvent> {
  const hasLogger = eventLogger.test(stripColors(log.slice(0, headLength)));
  let isInError = false;
  for (const [line, colored, isUnfinished] of numberLines(log)) {
    const text = stripColors(colored);
    const columns = hasLogger ? text.split(eventLogger, 2)[1] : text;
    if (columns === undefined || columns.trim() === "") continue;
    if (isInError && !/^\s*(?:\d+|:[\w-]+)\s+:/.test(columns)) continue;
    const [, process, type, f, rest = ""] = textEvent.exec(columns) ?? [];
    if (process === undefined)
      throw new ClientHistoryError(line, 'expected an event such as "0 :invoke :write 3"');
    const [valueText = "", error] = rest.split("\t", 2);
    isInError = error !== undefined;
    // The value of any other event is only displayed, and need not be valid EDN.
    const isChecked = !process.startsWith(":") && (type === "invoke" || type === "ok");
    if (isChecked && isUnfinished && !isInError) rejectCutNumber(log, valueText, line);
    const value = isChecked ? parseEdnValue(valueText, line, memory) : valueText;
    yield { line, process, type, f, key: undefined, value, index: undefined, time: undefined };
  }
}

/** A file that ends within `:read 12` shows a read of 1, which may be a violation that never happened. */
function rejectCutNumber(log: string, valueText: string, line: number): void {
  const mayBeCut =
    /^\d+$/.test(valueText) && new RegExp(`[\\s[]${valueText}\\d+(?:\\]|\\r?\\n)`).test(log);
  if (mayBeCut)
    throw new ClientHistoryError(
      line,
      `the file ends without a line break, so the value ${valueText} may be cut. If it is whole, add one`,
    );
}

/** Yields each line with its number. An array of all lines could take many times the memory of the text. */
function* numberLines(text: string): Iterable<[line: number, text: string, isUnfinished: boolean]> {
  for (let start = 0, line = 1; start < text.length; line += 1) {
    const newline = text.indexOf("\n", start);
    const end = newline === -1 ? text.length : newline;
    yield [line, text.slice(start, text[end - 1] === "\r" ? end - 1 : end), newline === -1];
    start = end + 1;
  }
}
