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
 * undefined is treated as missing. On members' states, es-toolkit's `isEqual` takes five times as long.
 */
export function isJsonEqual(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  if (Array.isArray(left) && Array.isArray(right)) {
    if (left.length !== right.length) return false;
    for (let i = 0; i < left.length; i += 1) if (!isJsonEqual(left[i], right[i])) return false;
    return true;
  }
  if (!hasFields(left) || !hasFields(right)) return false;
  let unmatched = 0;
  for (const key in left) {
    const value = left[key];
    if (value !== right[key] && !isJsonEqual(value, ownField(right, key))) return false;
    if (value !== undefined) unmatched += 1;
  }
  for (const key in right) if (right[key] !== undefined) unmatched -= 1;
  return unmatched === 0;
}

/**
 * Returns the first difference, or null if the values are equal. Object keys are compared in the
 * order in which they appear in `right`.
 */
export function findJsonDifference(left: unknown, right: unknown): JsonDifference | null {
  if (isJsonEqual(left, right)) return null;
  const areArrays = Array.isArray(left) && Array.isArray(right);
  if (areArrays || (hasFields(left) && hasFields(right))) {
    const [a, b] = [left, right] as [Fields, Fields];
    for (const key of Object.keys({ ...b, ...a })) {
      const difference = findJsonDifference(ownField(a, key), ownField(b, key));
      const segment = areArrays ? `[${key}]` : formatJsonPathSegment(key);
      if (difference !== null) return { ...difference, path: segment + difference.path };
    }
  }
  return { path: "", left, right };
}

type Fields = Readonly<Record<string, unknown>>;

const ownField = (fields: Fields, key: string): unknown =>
  Object.hasOwn(fields, key) ? fields[key] : undefined;

/** Formats a key as `.name` or, if it is not an identifier, as `["some-key"]`. */
export const formatJsonPathSegment = (key: string): string =>
  /^[A-Za-z_]\w*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;

export const hasFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);
