import { isClone } from "#traces/util/package-files.ts";

/**
 * Returns a command line that the user can copy. It starts quorate the same way as the current
 * process.
 */
export function formatCommandHint(args: string): string {
  return isClone || process.env["npm_command"] === "exec"
    ? `npx quorate ${args}`
    : `quorate ${args}`;
}
