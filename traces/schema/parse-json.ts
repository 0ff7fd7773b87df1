/** Parses JSON from a stranger, or says in one sentence where it stops being JSON; compares JSON values. */

import type { Result } from "../util/result.ts";
import { err } from "../util/result.ts";
import { stripLeadingDot, formatPathSegment } from "../util/json-diff.ts";

/** Skips a byte order mark at the start, which some editors write. */
export function parseJson(text: string): Result<unknown> {
  const bare = text.startsWith("\ufeff") ? text.slice(1) : text;
  if (bare.trim() === "") return err("the document: is empty; give a JSON document.");
  try {
    const value: unknown = JSON.parse(bare);
    const invalid = findUnsafeJson(value);
    return invalid === null ? { ok: true, value } : err(invalid);
  } catch (error) {
    return err(
      `the text: is not JSON (${reasonIn(error)}); give the whole file, or mend the syntax.`,
    );
  }
}

const reasonIn = (error: unknown): string =>
  String(error).replace("SyntaxError: ", "").replaceAll(/\s+/g, " ");

/** No document of quorate nests a fifth as deep. The limit protects recursive readers and printers. */
const depthMax = 200;

/**
 * What is refused anywhere: a key named `__proto__`, which could set a prototype when an object is copied,
 * and too deep nesting. null: none. It uses its own stack, as a hostile text nests deeply.
 */
export function findUnsafeJson(value: unknown): string | null {
  const waiting = [{ value, path: "", depth: 0 }];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    if (typeof next.value !== "object" || next.value === null) continue;
    const { path, depth } = next;
    const where = path === "" ? "the document" : stripLeadingDot(path);
    if (depth > depthMax) return `${where}: nests more than ${depthMax} deep; make it flat.`;
    const isArray = Array.isArray(next.value);
    for (const [key, inner] of Object.entries(next.value) as [string, unknown][]) {
      if (key === "__proto__") return `${where}: a key must not be named "__proto__"; remove it.`;
      if (typeof inner !== "object" || inner === null) continue;
      const innerPath = shortened(path + (isArray ? `[${key}]` : formatPathSegment(key)));
      waiting.push({ value: inner, path: innerPath, depth: depth + 1 });
    }
  }
  return null;
}

/** Only a stranger's text nests so deeply; its path is shortened. */
const shortened = (path: string): string => (path.length > 200 ? `…${path.slice(-150)}` : path);
