/**
 * Checks the fields of one event of a Jepsen history, and removes the differences between notations.
 * For example, `:f :read` in EDN and `"f": "read"` in JSON both become the name "read".
 */

import type { ClientOperation } from "./schema.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { ClientHistoryError, formatEdnValue, type EdnValue } from "./edn.ts";

/** Has something for each field that we read. */
export type EventFields<Value> = Readonly<
  Record<"process" | "type" | "f" | "key" | "value" | "index" | "time", Value>
>;

export const selectFields = <Value>(select: (name: string) => Value): EventFields<Value> => ({
  process: select("process"),
  type: select("type"),
  f: select("f"),
  key: select("key"),
  value: select("value"),
  index: select("index"),
  time: select("time"),
});

/** One invocation or completion, and its line number. A field that it lacks is undefined. */
export interface RawClientEvent extends EventFields<EdnValue | undefined> {
  readonly line: number;
}

export interface ClientEvent {
  readonly line: number;
  readonly process: string;
  /** As in Jepsen, only a process with a number is a client. Any other, such as :nemesis, injects faults. */
  readonly isClient: boolean;
  readonly type: "invoke" | ClientOperation["outcome"];
  /** Jepsen's name for the function, such as "read" or "cas". */
  readonly f: string;
  readonly key: EdnValue | undefined;
  readonly value: EdnValue | undefined;
  /** Undefined or NaN unless the event has a number. Each NaN takes an object of its own. */
  readonly index: number | undefined;
  readonly time: number | undefined;
}

const eventTypes = ["invoke", "ok", "fail", "info"];

/** Returns a function that checks the events of one history. They share each name, which saves time and memory. */
export function createEventValidator(): (event: RawClientEvent) => ClientEvent {
  const names = new Map<string, Name>();
  function readName(value: EdnValue | undefined, field: string, line: number): Name {
    const text = formatEdnValue(value ?? "nil");
    let name = names.get(text);
    if (name === undefined) {
      if (text === "nil") throw new ClientHistoryError(line, `missing field "${field}"`);
      name = parseName(text);
      names.set(text, name);
    }
    return name;
  }

  return (event) => {
    const { line, key, value } = event;
    const type = readName(event.type, "type", line).text;
    const f = readName(event.f, "f", line).text;
    if (!eventTypes.includes(type) && !(type === "mismatch" && f === "cas")) {
      const problem = `type: expected invoke, ok, fail or info, got ${formatValueForError(type)}`;
      throw new ClientHistoryError(line, problem);
    }
    const process = readName(event.process, "process", line);
    return {
      line,
      process: process.text,
      isClient: process.isNumber,
      type: type as ClientEvent["type"],
      f,
      key,
      value,
      index: readNumber(event.index),
      time: readNumber(event.time),
    };
  };
}

interface Name {
  readonly text: string;
  readonly isNumber: boolean;
}

function parseName(written: string): Name {
  const text = unquote(written).replace(/^:/, "");
  return { text, isNumber: /^-?\d+$/.test(text) };
}

export const unquote = (text: string): string => (text.startsWith('"') ? text.slice(1, -1) : text);
const readNumber = (value: EdnValue | undefined): number | undefined =>
  typeof value === "string" ? Number(value) : undefined;
