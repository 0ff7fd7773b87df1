import { escapeUntrustedText } from "./format.ts";
import type { Result } from "./result.ts";

/**
 * An error caused by invalid input, for which the command line exits with code 2. The message gives
 * the location, the problem and what was expected.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";

  /** Takes one argument per line, and escapes the control characters that user input may contain. */
  constructor(...lines: string[]) {
    const unbroken = lines.map((line) => line.replaceAll("\r", "\\r").replaceAll("\n", "\\n"));
    super(unbroken.map(escapeUntrustedText).join("\n"));
  }
}

/**
 * Returns the value of a result.
 *
 * @throws UsageError, prefixed with `where`, if the result is an error.
 */
export function unwrapOrThrowUsageError<Value>(result: Result<Value>, where?: string): Value {
  if (!result.ok)
    throw new UsageError(where === undefined ? result.error : `${where}: ${result.error}`);
  return result.value;
}
