import type { Result } from "../traces/util/result.ts";
import { isRunningFromSource } from "./sweep/worker-entry.ts";

/**
 * Invalid input. The message gives the location, the problem and what was expected. Exit code 2.
 */
export class UsageError extends Error {
  override readonly name = "UsageError";

  /** Line breaks in names and texts of the user are escaped. */
  constructor(message: string) {
    super(message.replaceAll("\r", "\\r").replaceAll("\n", "\\n"));
  }
}

/**
 * Returns the value of a result.
 *
 * @throws UsageError, prefixed with `where`, if the result is an error.
 */
export function unwrap<Value>(result: Result<Value>, where?: string): Value {
  if (!result.ok)
    throw new UsageError(where === undefined ? result.error : `${where}: ${result.error}`);
  return result.value;
}

/** Returns a command that the user can copy: for the repository, npx, or an installed package. */
export function formatCommandHint(args: string): string {
  const isRunByNpx = process.env["npm_command"] === "exec";
  const program = isRunningFromSource
    ? "npm run -s quorate --"
    : isRunByNpx
      ? "npx quorate"
      : "quorate";
  return `${program} ${args}`;
}
