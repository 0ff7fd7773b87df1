/**
 * Tells an error in a user's module or property from a bug in quorate, by looking for the user's
 * code in its stack trace.
 */

import { toPlainLine } from "#traces/util/escape.ts";

/** The file name of a compiled module in stack traces. */
export const userScriptName = "user-module";

const isFromUserCode = (error: unknown): boolean =>
  error instanceof Error && new RegExp(`[ (]${userScriptName}:\\d`).test(String(error.stack));

/**
 * Returns the message for an error that the user's input or code has caused, or null for a bug in
 * quorate.
 */
export function describeUserError(error: unknown): string | null {
  // Compare the name, because an error from another thread has lost its class.
  if (error instanceof Error && error.name === "UsageError") return error.message;
  return isFromUserCode(error)
    ? `a module or a property threw ${toPlainLine(String(error))}`
    : null;
}
