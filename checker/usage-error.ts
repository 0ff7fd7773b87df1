import type { Result } from "../traces/schema/parse-json.ts";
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

/* Text that is safe to print on a terminal, whatever file it comes from. */

/**
 * Control characters are printed as their code, such as `\u001b`, which means the same in JSON. Colours
 * stay, as quorate writes them itself; those in a log are removed when it is read.
 */
export const escapeControlCharacters = (text: string): string =>
  text.replaceAll(
    // eslint-disable-next-line no-control-regex -- these are the characters that are meant
    /\u001b\[[0-9;]*m|[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200e\u200f\u202a-\u202e\u2066-\u2069]/g,
    (found) => (found.length > 1 ? found : codeOf(found)),
  );

const codeOf = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/* Commands that a user can copy from a report: in the repository, through npx, or installed. */

export function formatCommandHint(args: string): string {
  const isThroughNpx = process.env["npm_command"] === "exec";
  const program = isRunningFromSource
    ? "npm run -s quorate --"
    : isThroughNpx
      ? "npx quorate"
      : "quorate";
  return `${program} ${args}`;
}
