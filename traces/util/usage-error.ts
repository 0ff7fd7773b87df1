import { escapeUntrustedText } from "./escape.ts";
import type { Fallible } from "./result.ts";

export type UserFileKind =
  "JSON variant" | "variant module" | "property file" | "scenario" | "history";

/**
 * An error caused by invalid input, for which the command line exits with code 2. The message gives
 * the location, the problem and what was expected.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";
  /** The kind of file that is invalid, if any. The command line then shows a valid one. */
  fileKind: UserFileKind | undefined;

  /** Takes one argument per line, and escapes the control characters that user input may contain. */
  constructor(...lines: string[]) {
    const unbroken = lines.map((line) => line.replaceAll("\r", "\\r").replaceAll("\n", "\\n"));
    super(unbroken.map(escapeUntrustedText).join("\n"));
  }
}

/** Calls `load`, and attributes its `UsageError` to a kind of file, unless a nested call has done so. */
export function loadUserFile<Value>(kind: UserFileKind, load: () => Value): Value {
  try {
    return load();
  } catch (error) {
    if (error instanceof UsageError) error.fileKind ??= kind;
    throw error;
  }
}

/**
 * Returns the value of a result.
 *
 * @throws UsageError, prefixed with `where`, if the result is an error.
 */
export function unwrapOrThrowUsageError<Value>(result: Fallible<Value>, where?: string): Value {
  if (!result.ok)
    throw new UsageError(where === undefined ? result.error : `${where}: ${result.error}`);
  return result.value;
}
