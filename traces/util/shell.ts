/** Writes the commands that a user can paste into a shell. */

/** Splits a shell command before each option that is not within quotes. */
export function splitAtOptions(command: string): string[] {
  const parts: string[] = [];
  for (const [word] of command.matchAll(/(?:"[^"]*"|[^ ])+/g))
    parts.push(/^--\w/.test(word) || parts.length === 0 ? word : `${parts.pop()} ${word}`);
  return parts;
}

/**
 * Quotes a path in a command. A page may be read on any system, so this uses double quotes, which sh, cmd.exe and
 * PowerShell all accept. If one of them would expand the path, or end the quotes within it, this returns "FILE".
 */
export function quoteForShell(path: string): string {
  if (/^[\w+./:=-]+$/.test(path)) return path;
  // PowerShell drops the quotes of a path without spaces, before it hands it to cmd.exe for npx.
  return /[$`!%"“”„]|\\(\\|$)|^\S*[&|<>^]\S*$/.test(path) ? "FILE" : `"${path}"`;
}
