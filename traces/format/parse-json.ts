/**
 * Parses untrusted JSON, with errors that a user can act on:
 *
 *     invalid JSON at line 4, column 3: JSON has no comments.
 *
 * It also rejects what could crash or confuse later code: extreme nesting, and the key `__proto__`.
 */

import { attempt, lowerCase } from "es-toolkit";
import { printParseErrorCode, visit, type JSONVisitor } from "jsonc-parser";

import { inputLimits } from "#traces/util/input-limits.ts";
import { err, type Fallible } from "#traces/util/result.ts";
import { formatValueForError } from "#traces/util/format-value.ts";
import { stripLeadingDot, formatJsonPathSegment } from "#traces/util/json-diff.ts";

const maxDepth = inputLimits.depth;

/**
 * Parses JSON text, ignoring a leading byte order mark. Returns a one-line error if the text is
 * invalid or if {@link findJsonDepthOrProtoKeyError} rejects it.
 */
export function parseJson(text: string): Fallible<unknown> {
  const json = stripByteOrderMark(text);
  if (json.trim() === "") return err("invalid JSON: the input is empty.");
  try {
    const value: unknown = JSON.parse(json);
    const problem = findJsonDepthOrProtoKeyError(value);
    return problem === null ? { ok: true, value } : err(problem);
  } catch {
    // `JSON.parse` is faster, but what it says about an error depends on the release of Node.js.
    return err(findError(json, { allowsRepeatedKeys: true }) ?? "invalid JSON.");
  }
}

const stripByteOrderMark = (text: string): string => text.replace(/^\ufeff/, "");

/** Describes a key that an object has twice in valid JSON, or returns null. `JSON.parse` keeps only the last. */
export const findRepeatedKeyError = (json: string): string | null =>
  findError(stripByteOrderMark(json), { allowsRepeatedKeys: false });

/** Thrown to stop the parser at the first error. It would otherwise go on. */
class FirstError extends Error {}

/** Describes the first error in a text with its line and column, or returns null. */
function findError(
  json: string,
  { allowsRepeatedKeys }: { allowsRepeatedKeys: boolean },
): string | null {
  function fail(problem: string, line: number, column: number): never {
    throw new FirstError(`invalid JSON at line ${line + 1}, column ${column + 1}: ${problem}.`);
  }
  const keysOfOpenValues: Set<string>[] = [];
  function open(_offset: number, _length: number, line: number, column: number): void {
    if (keysOfOpenValues.length > maxDepth)
      fail(`nested more than ${maxDepth} levels deep`, line, column);
    keysOfOpenValues.push(new Set());
  }
  const close = (): void => void keysOfOpenValues.pop();

  const visitor: JSONVisitor = {
    onObjectBegin: open,
    onArrayBegin: open,
    onObjectEnd: close,
    onArrayEnd: close,
    onObjectProperty(key, _offset, _length, line, column) {
      const keys = keysOfOpenValues.at(-1)!;
      if (keys.has(key) && !allowsRepeatedKeys)
        fail(`the field ${formatValueForError(key)} is repeated`, line, column);
      keys.add(key);
    },
    onError(code, _offset, _length, line, column) {
      const name = printParseErrorCode(code);
      fail(name === "InvalidCommentToken" ? "JSON has no comments" : lowerCase(name), line, column);
    },
  };
  const [error] = attempt<void, Error>(() => void visit(json, visitor, { disallowComments: true }));
  if (error === null || error instanceof FirstError) return error?.message ?? null;
  throw error;
}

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
