import type { Result } from "../traces/util/result.ts";

/**
 * An error caused by invalid input, for which the command line exits with code 2. The message gives
 * the location, the problem and what was expected.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";

  /** Escapes line breaks, which user input may contain, so that the message is one line. */
  constructor(message: string) {
    super(message.replaceAll("\r", "\\r").replaceAll("\n", "\\n"));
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
