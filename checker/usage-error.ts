import type { Result } from "../traces/util/result.ts";
import { isRunningFromSource } from "./sweep/worker-entry.ts";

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

/**
 * Returns a command line that the user can copy. It starts quorate the same way as the current
 * process.
 */
export function formatCommandHint(args: string): string {
  const isRunByNpx = process.env["npm_command"] === "exec";
  const program = isRunningFromSource
    ? "npm run -s quorate --"
    : isRunByNpx
      ? "npx quorate"
      : "quorate";
  return `${program} ${args}`;
}
