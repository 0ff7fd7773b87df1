/**
 * Tests whether two JSON-like values are deeply equal. When most of their fields refer to the same
 * objects, this is much faster than serializing both values and comparing the strings.
 */
export function isPlainDataEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a))
    return (
      Array.isArray(b) &&
      a.length === b.length &&
      a.every((item, i) => isPlainDataEqual(item, b[i]))
    );
  const [left, right] = [a as Record<string, unknown>, b as Record<string, unknown>];
  let fields = 0;
  for (const field in left) {
    if (!isPlainDataEqual(left[field], right[field])) return false;
    fields += 1;
  }
  return fields === Object.keys(right).length;
}
