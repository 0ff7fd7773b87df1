import { truncate } from "./format.ts";

/**
 * Formats a value for an error message. Scalars are printed as JSON and truncated if they are long.
 * For arrays, objects, functions and symbols, only the type is printed.
 */
export function formatValueForError(value: unknown): string {
  if (value === undefined) return "undefined";
  if (Array.isArray(value)) return value.length === 0 ? "an empty array" : "an array";
  if (typeof value === "object" && value !== null) return "an object";
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}`;
  if (typeof value === "bigint") return truncate(`${value}n`, 80);
  return truncate(typeof value === "number" ? String(value) : JSON.stringify(value), 80);
}
