/** Helpers for reading the key-value fields of a structured log line. */

export type StructuredLogFields = Readonly<Record<string, unknown>>;

/** Returns a string or number field as text, and "" for any other value. */
export function logFieldAsText(fields: StructuredLogFields | null, name: string): string {
  const value = fields?.[name];
  return typeof value === "string" || typeof value === "number" ? String(value) : "";
}
