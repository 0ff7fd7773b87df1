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
export function unwrap<Value>(read: Result<Value>, where?: string): Value {
  if (!read.ok) throw new UsageError(where === undefined ? read.error : `${where}: ${read.error}`);
  return read.value;
}

/** Returns a command that the user can copy: for the repository, npx, or an installed package. */
export function formatCommandHint(args: string): string {
  const isThroughNpx = process.env["npm_command"] === "exec";
  const program = isRunningFromSource
    ? "npm run -s quorate --"
    : isThroughNpx
      ? "npx quorate"
      : "quorate";
  return `${program} ${args}`;
}
