/** Parses JSON from a stranger, or says in one sentence where it stops being JSON; compares JSON values. */

import leven from "leven";

export type Result<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: string };

export const err = (error: string): { readonly ok: false; readonly error: string } => ({
  ok: false,
  error,
});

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

/** The path at the start of a sentence. */
export const stripLeadingDot = (path: string): string =>
  path.startsWith(".") ? path.slice(1) : path;

/** Only a stranger's text nests so deeply; its path is shortened. */
const shortened = (path: string): string => (path.length > 200 ? `…${path.slice(-150)}` : path);

/**
 * The known names nearest to an unknown one, for a helpful error. None if all differ in more than half of
 * their letters.
 */
export function suggestNames(name: string, known: readonly string[]): readonly string[] {
  const near = known
    .map((candidate) => ({ candidate, distance: distanceOf(name, candidate) }))
    .filter(({ candidate, distance }) => distance <= candidate.length / 2)
    .sort((a, b) => a.distance - b.distance);
  return near
    .filter(({ distance }) => distance <= (near[0]?.distance ?? 0) + 1)
    .slice(0, 3)
    .map(({ candidate }) => candidate);
}

const shownMost = 8;

/** Says that a name is unknown, and lists the nearest known ones, or else the first. */
export function formatUnknownName(noun: string, name: string, known: readonly string[]): string {
  const near = suggestNames(name, known);
  const first = known.slice(0, shownMost).join(", ");
  const end = known.length > shownMost ? ", …" : ".";
  const mend = near.length > 0 ? `Did you mean ${near.join(", ")}?` : `Known: ${first}${end}`;
  return `no ${noun} "${name}". ${mend}`;
}

/** Ignoring case. Only the beginnings of long names count. */
const distanceOf = (one: string, other: string): number =>
  leven(one.slice(0, 100).toLowerCase(), other.slice(0, 100).toLowerCase());

/* Where two JSON values first differ. The order of keys does not matter. */

export interface JsonDifference {
  /** Like `.changes.members["mn-1"].term[1]`; empty: the values themselves. */
  readonly path: string;
  /** undefined: absent there. */
  readonly left: unknown;
  readonly right: unknown;
}

export const isJsonEqual = (left: unknown, right: unknown): boolean =>
  findJsonDifference(left, right) === null;

/** The first difference, in the order of the keys of `right`; null: there is none. */
export function findJsonDifference(left: unknown, right: unknown): JsonDifference | null {
  if (left === right) return null;
  if (Array.isArray(left) && Array.isArray(right)) return arraysDiffer(left, right);
  if (isObject(left) && isObject(right)) return objectsDiffer(left, right);
  return { path: "", left, right };
}

function arraysDiffer(left: readonly unknown[], right: readonly unknown[]): JsonDifference | null {
  const length = Math.max(left.length, right.length);
  for (let at = 0; at < length; at += 1) {
    const found = findJsonDifference(left[at], right[at]);
    if (found !== null) return { ...found, path: `[${at}]${found.path}` };
  }
  return null;
}

type Fields = Readonly<Record<string, unknown>>;

function objectsDiffer(left: Fields, right: Fields): JsonDifference | null {
  for (const key of new Set([...Object.keys(right), ...Object.keys(left)])) {
    const found = findJsonDifference(ownField(left, key), ownField(right, key));
    if (found !== null) return { ...found, path: `${formatPathSegment(key)}${found.path}` };
  }
  return null;
}

const ownField = (fields: Fields, key: string): unknown =>
  Object.hasOwn(fields, key) ? fields[key] : undefined;

/** A key as part of a path. */
export const formatPathSegment = (key: string): string =>
  /^[A-Za-z_]\w*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;

const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);
