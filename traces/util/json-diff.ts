/** Compares JSON values and locates their first difference. */

/** The path at the start of a sentence. */
export const stripLeadingDot = (path: string): string =>
  path.startsWith(".") ? path.slice(1) : path;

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
  for (let i = 0; i < length; i += 1) {
    const found = findJsonDifference(left[i], right[i]);
    if (found !== null) return { ...found, path: `[${i}]${found.path}` };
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
