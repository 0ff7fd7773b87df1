/**
 * Finds structured fields within a line of text. Loggers and collectors put them there as JSON objects
 * or as key-value pairs, often after a prefix:
 *
 *     Mar 13 05:51:09 host etcd[846]: {"level":"info","msg":"peer became active"}
 *     time="2026-03-13T05:51:09Z" level=info msg="peer became active"
 */

import { attempt } from "es-toolkit";

import type { StructuredLogFields } from "./structured-fields.ts";

export interface EmbeddedJsonObject {
  readonly fields: StructuredLogFields;
  /** The offsets of the opening brace, and of the character after the closing brace. */
  readonly start: number;
  readonly end: number;
}

/** Matches the start of a JSON object: an opening brace and a quote. */
const jsonObjectStart = /\{\s*"/g;

/** Bounds the cost of a line with many braces that open no valid object. */
const maxJsonFailures = 4;

/** Lists the outermost JSON objects in a text, in order. */
export function listJsonObjects(text: string): EmbeddedJsonObject[] {
  const objects: EmbeddedJsonObject[] = [];
  let failures = 0;
  for (const { index: start } of text.matchAll(jsonObjectStart)) {
    if (start < (objects.at(-1)?.end ?? 0)) continue;

    // A Ruby or Python literal is not valid JSON, but may contain a JSON object. So the search goes on.
    const object = parseJsonObjectAt(text, start);
    if (object !== null) objects.push(object);
    else if (++failures === maxJsonFailures) break;
  }
  return objects;
}

export const beginsLikeJsonObject = (text: string): boolean => text.search(jsonObjectStart) === 0;

/** Parses the JSON object that begins at `start`. Returns null if it is incomplete or malformed. */
function parseJsonObjectAt(text: string, start: number): EmbeddedJsonObject | null {
  function parseUpTo(end: number): EmbeddedJsonObject | null {
    const [, fields] = attempt(() => JSON.parse(text.slice(start, end)) as StructuredLogFields);
    return fields === null ? null : { fields, start, end };
  }
  // Most objects end with their line, and trying that first saves the scan for the closing brace.
  const toEndOfLine = text.endsWith("}") ? parseUpTo(text.length) : null;
  if (toEndOfLine !== null) return toEndOfLine;

  const end = findJsonObjectEnd(text, start);
  return end === null ? null : parseUpTo(end);
}

/** Returns the offset after the brace that closes the object at `start`, or null if none does. */
function findJsonObjectEnd(text: string, start: number): number | null {
  let depth = 0;
  let isQuoted = false;
  for (let offset = start; offset < text.length; offset += 1) {
    const character = text[offset];
    if (character === '"') isQuoted = !isQuoted;
    else if (isQuoted) offset += character === "\\" ? 1 : 0;
    else if (character === "{") depth += 1;
    else if (character === "}") {
      depth -= 1;
      if (depth === 0) return offset + 1;
    }
  }
  return null;
}

export interface KeyValueLine {
  /** The position of the first pair. */
  readonly offset: number;
  readonly message: string;
  readonly fields: StructuredLogFields;
}

const key = String.raw`(?<!\w)([A-Za-z@_][\w.@-]{0,60})"?`;
const quotedValue = String.raw`"((?:[^"\\]|\\.)*)"`;
const bareValue = String.raw`([^\s,\]}"{[][^\s,\]}"]*)`;
const keyValuePair = new RegExp(`${key}[=:] ?(?:${quotedValue}|${bareValue})`, "g");

const tidbMessage = /(?<=\] )\["((?:[^"\\]|\\.)*)"\]/;
const tidbFatalLevel = /\] \[(?:FATAL|PANIC)\] \[/;

const maxKeyValueLength = 10_000;

/**
 * Parses a line in one of these formats. Returns null if it has no message.
 *
 *     time="…" level=info msg="peer became active"                      logrus and logfmt
 *     [2026/03/13 05:51:09] [INFO] [peer.go:68] ["peer became active"]  TiDB
 */
export function parseKeyValueLine(text: string): KeyValueLine | null {
  if (!["msg", "message", '] ["'].some((marker) => text.includes(marker))) return null;
  const head = text.slice(0, maxKeyValueLength);

  const fields = Object.create(null) as Record<string, unknown>;
  let offset = head.length;
  for (const { index, 1: name = "", 2: quoted, 3: bare = "" } of head.matchAll(keyValuePair)) {
    fields[name] = quoted === undefined ? parseBareValue(bare) : unescapeValue(quoted);
    offset = Math.min(offset, index);
  }

  const tidb = tidbMessage.exec(head);
  if (tidb !== null) {
    if (tidbFatalLevel.test(head.slice(0, tidb.index + 1))) fields["level"] = "fatal";
    return { offset: Math.min(offset, tidb.index), message: unescapeValue(tidb[1]!), fields };
  }
  const message = fields["msg"] ?? fields["message"];
  return typeof message === "string" ? { offset, message, fields } : null;
}

const unescapeValue = (quoted: string): string => quoted.replaceAll(/\\(["\\])/g, "$1");

/** Parses an unquoted value. Long runs of digits remain strings, because they may be member IDs. */
function parseBareValue(bare: string): unknown {
  if (/^\d{1,9}$/.test(bare)) return Number(bare);
  return bare === "true" || bare === "false" ? bare === "true" : bare;
}
