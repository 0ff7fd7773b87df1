/**
 * Reads the arguments of an operation from an event's value. That value has up to three layers, depending
 * on the history's layout (layout.ts). For example, with keys and versions, `:f :cas :value [7 [3 [1 2]]]`
 * has key 7 and version 3, expects the value 1, and writes 2.
 */

import type { ClientOperation, DataTypeName } from "./schema.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { ClientHistoryError, formatEdnValue, type EdnValue } from "./edn.ts";
import { functionsByDataType, isPair, isRead, type Layout } from "./layout.ts";
import type { ClientEvent } from "./validate-event.ts";

type Arguments = Pick<ClientOperation, "f" | "key" | "expected" | "written" | "version">;

/** Takes the layers apart from the outside in. Throws `ClientHistoryError` if they do not fit the layout. */
export function readArguments(event: ClientEvent, layout: Layout): Arguments {
  const { line } = event;
  const f = readFunction(event, layout.dataType);
  const hasNoValueYet = isRead(f) && event.type === "invoke";
  if (event.value === undefined && !hasNoValueYet) {
    const problem = 'missing field "value"; only the invocation of a read may omit it';
    throw new ClientHistoryError(line, problem);
  }

  const { dataType, independent } = layout;
  const isVersioned = dataType === "versioned-register";
  const plainShape = f === "cas" ? "[old new]" : "value";
  const shape = isVersioned ? `[version ${plainShape}]` : plainShape;

  let { key: rawKey, value = "nil" } = event;
  if (independent) {
    if (rawKey !== undefined)
      throw new ClientHistoryError(line, "expected a key field or [key value], but not both");
    if (!isPair(value)) throw new ClientHistoryError(line, `value: expected [key ${shape}]`);
    rawKey = value[0];
    value = value[1];
  }
  const key = rawKey === undefined ? null : formatEdnValue(rawKey);
  if (hasNoValueYet) return { f, key, expected: null, written: null, version: null };

  let version = null;
  if (isVersioned) {
    const pair = expectPair(value, shape, line);
    version = readVersion(pair[0], line);
    value = pair[1];
  }

  if (f === "cas") {
    const pair = expectPair(value, "[old new] for a cas", line);
    const expected = formatArgument(pair[0], dataType, line);
    return { f, key, expected, written: formatArgument(pair[1], dataType, line), version };
  }
  if (!isRead(f))
    return { f, key, expected: null, written: formatArgument(value, dataType, line), version };
  const expected = value === "nil" ? value : formatArgument(value, dataType, line);
  return { f, key, expected, written: null, version };
}

function readFunction({ f, line }: ClientEvent, dataType: DataTypeName): ClientOperation["f"] {
  const functions = functionsByDataType[dataType];
  const known = functions[(functions as readonly string[]).indexOf(f)];
  if (known !== undefined) return known;
  const problem = `unsupported operation ${formatValueForError(f)}; the data type ${dataType} has ${functions.join(", ")}`;
  throw new ClientHistoryError(line, problem);
}

function expectPair(value: EdnValue, shape: string, line: number): [EdnValue, EdnValue] {
  if (!isPair(value)) throw new ClientHistoryError(line, `value: expected ${shape}`);
  return value;
}

function readVersion(value: EdnValue, line: number): number | null {
  if (value === "nil") return null;
  if (!/^\d{1,15}$/.test(formatEdnValue(value)))
    throw new ClientHistoryError(line, "version: expected nil or a count of at most 15 digits");
  return Number(value);
}

export function formatArgument(value: EdnValue, dataType: DataTypeName, line: number): string {
  const text = formatEdnValue(value);
  // Decoding replaces any invalid bytes with this character, which makes different values equal.
  if (text.includes("\ufffd")) throw new ClientHistoryError(line, "expected a value in UTF-8");
  if (dataType === "kv" && !text.startsWith('"'))
    throw new ClientHistoryError(line, "expected a string, as get, put and append require");
  return text;
}
