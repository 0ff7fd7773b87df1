/** Parses untrusted JSON. */

import { lowerFirst } from "es-toolkit";

import { err, type Result } from "#traces/util/result.ts";
import { formatValueForError } from "./schema-errors.ts";
import { stripLeadingDot, formatJsonPathSegment } from "#traces/util/json-diff.ts";

/**
 * Parses JSON text, ignoring a leading byte order mark. Returns a one-line error if the text is
 * invalid or if {@link findJsonDepthOrProtoKeyError} rejects it.
 */
export function parseJson(text: string): Result<unknown> {
  const json = text.startsWith("\ufeff") ? text.slice(1) : text;
  if (json.trim() === "") return err("invalid JSON: the input is empty.");
  try {
    const value: unknown = JSON.parse(json);
    const problem = findJsonDepthOrProtoKeyError(value);
    return problem === null ? { ok: true, value } : err(problem);
  } catch (error) {
    return err(describeSyntaxError(error));
  }
}

/** Describes a key that an object has twice in valid JSON, or returns null. `JSON.parse` keeps only the last. */
export function findRepeatedKeyError(json: string): string | null {
  const keysOfOpenObjects: Set<unknown>[] = [];
  const tokens = json.matchAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g);
  for (const { 0: token, 1: quoted, 2: colon, index } of tokens) {
    if (token === "{") keysOfOpenObjects.push(new Set());
    if (token === "}") keysOfOpenObjects.pop();
    if (colon === undefined) continue;

    const [key, keys] = [JSON.parse(quoted!) as string, keysOfOpenObjects.at(-1)!];
    if (keys.has(key))
      return `the field ${formatValueForError(key)} is repeated at position ${index}; expected it only once.`;
    keys.add(key);
  }
  return null;
}

/** Rewords an error of `JSON.parse` so that the position, if V8 reports one, comes first. */
function describeSyntaxError(error: unknown): string {
  const message = String(error).replace("SyntaxError: ", "").replaceAll(/\s+/g, " ");
  const [, problem = message, position = ""] =
    /^(.*?)(?: in JSON)?( at position \d+)(?: \(line \d+ column \d+\))?$/.exec(message) ?? [];
  return `invalid JSON${position}: ${lowerFirst(problem)}.`;
}

/**
 * The maximum nesting depth, which protects recursive code from stack overflow. Valid documents are
 * nested far less deeply.
 */
const maxDepth = 200;

/**
 * Checks for excessive nesting and for keys named `__proto__`, which could set a prototype when an
 * object is copied. The traversal is iterative, so deep input cannot overflow the stack.
 *
 * @returns An error message, or null if the value is safe.
 */
export function findJsonDepthOrProtoKeyError(value: unknown): string | null {
  const stack = [{ value, path: "", depth: 0 }];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    if (typeof next.value !== "object" || next.value === null) continue;
    const { path, depth } = next;
    const location = path === "" ? "top level" : stripLeadingDot(path);
    if (depth > maxDepth) return `${location}: nested more than ${maxDepth} levels deep.`;
    const isArray = Array.isArray(next.value);
    for (const [key, child] of Object.entries(next.value) as [string, unknown][]) {
      if (key === "__proto__") return `${location}: the key "__proto__" is not allowed.`;
      if (typeof child !== "object" || child === null) continue;
      const childPath = truncatePath(path + (isArray ? `[${key}]` : formatJsonPathSegment(key)));
      stack.push({ value: child, path: childPath, depth: depth + 1 });
    }
  }
  return null;
}

/** Shortens a very long path by removing its beginning. */
const truncatePath = (path: string): string => (path.length > 200 ? `…${path.slice(-150)}` : path);
