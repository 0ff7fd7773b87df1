/**
 * Checks the fields of one event of a Jepsen history, and removes the differences between notations.
 * For example, `:f :read` in EDN and `"f": "read"` in JSON both become the name "read".
 */

import type { ClientOperation } from "./schema.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import type { RawClientEvent } from "./client-events.ts";
import { ClientHistoryError, formatEdnValue, type EdnValue } from "./edn.ts";

export interface ClientEvent {
  readonly line: number;
  readonly process: string;
  readonly type: "invoke" | ClientOperation["outcome"];
  /** Jepsen's name for the function, such as "read" or "cas". */
  readonly f: string;
  readonly key: EdnValue | undefined;
  readonly value: EdnValue | undefined;
  /** NaN unless the event has a number. */
  readonly index: number;
  readonly time: number;
}

const eventTypes = ["invoke", "ok", "fail", "info"];

export function validateEvent({ line, getField }: RawClientEvent): ClientEvent {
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

export const unquote = (text: string): string => (text.startsWith('"') ? text.slice(1, -1) : text);
const readNumber = (value: EdnValue | undefined): number =>
  typeof value === "string" ? Number(value) : NaN;

/** As in Jepsen, only a process with a number is a client. Any other, such as :nemesis, injects faults. */
export const isClient = ({ process }: ClientEvent): boolean => /^-?\d+$/.test(process);
