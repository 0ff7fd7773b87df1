import type { Result } from "../traces/util/result.ts";
import { isRunningFromSource } from "./sweep/worker-entry.ts";

/** A mistake of the user, in one sentence: where, what, and how to fix it. Exit code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";

  /** Line breaks in names and texts of the user are escaped. */
  constructor(message: string) {
    super(message.replaceAll("\r", "\\r").replaceAll("\n", "\\n"));
  }
}

/** The value that was read, or a usage error that says what is wrong with it. */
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
