/** Compares JSON values and locates their first difference. */

/** Turns a path such as ".steps[0]" into "steps[0]". */
export const stripLeadingDot = (path: string): string => path.replace(/^\./, "");

interface JsonDifference {
  /** A path such as `.steps[0].changes`, or "" for the root. */
  readonly path: string;
  /** The two values at the path. A value is undefined if that input does not contain the path. */
  readonly left: unknown;
  readonly right: unknown;
}

/**
 * Tests two JSON values for deep equality. Key order is ignored, and a property whose value is
 * undefined is treated as missing.
 */
export const isJsonEqual = (left: unknown, right: unknown): boolean =>
  findJsonDifference(left, right) === null;

/**
 * Returns the first difference, or null if the values are equal. Object keys are compared in the
 * order in which they appear in `right`.
 */
export function findJsonDifference(left: unknown, right: unknown): JsonDifference | null {
  if (left === right) return null;
  if (Array.isArray(left) && Array.isArray(right)) return findArrayDifference(left, right);
  if (isObject(left) && isObject(right)) return findObjectDifference(left, right);
  return { path: "", left, right };
}

function findArrayDifference(
  left: readonly unknown[],
  right: readonly unknown[],
): JsonDifference | null {
  const length = Math.max(left.length, right.length);
  for (let i = 0; i < length; i += 1) {
    const difference = findJsonDifference(left[i], right[i]);
    if (difference !== null) return { ...difference, path: `[${i}]${difference.path}` };
  }
  return null;
}

type Fields = Readonly<Record<string, unknown>>;

function findObjectDifference(left: Fields, right: Fields): JsonDifference | null {
  const keys = Object.keys(right);
  for (const key of Object.keys(left)) if (!Object.hasOwn(right, key)) keys.push(key);
  for (const key of keys) {
    const difference = findJsonDifference(ownField(left, key), ownField(right, key));
    if (difference !== null)
      return { ...difference, path: `${formatJsonPathSegment(key)}${difference.path}` };
  }
  return null;
}

const ownField = (fields: Fields, key: string): unknown =>
  Object.hasOwn(fields, key) ? fields[key] : undefined;

/** Formats a key as `.name` or, if it is not an identifier, as `["some-key"]`. */
export const formatJsonPathSegment = (key: string): string =>
  /^[A-Za-z_]\w*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;

const isObject = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);
