/**
 * Recognizes the violation of a saved run when it occurs again.
 *
 * A file does not hold the key of its violation, because a panic's message may quote a password from the
 * adapter's command line. It holds the message with such arguments hidden, so we match it as a pattern:
 *
 *     saved   cannot log in with ***
 *     today   cannot log in with swordfish
 */

import { hiddenArgument } from "#checker/real-code/protocol/hide-arguments.ts";
import { formatKey, keepLetters } from "#checker/real-code/run/properties.ts";
import type { SavedRun } from "./saved-run.ts";

/** No key contains a line break. */
const wildcard = "\n";

/** Each hidden argument matches anything. So does the panic's location, if the file does not name one. */
export const createKeyPattern = ({ property, variety, place }: SavedRun): string =>
  formatKey(
    property,
    variety.split(hiddenArgument).map(keepLetters).join(wildcard),
    place ?? wildcard,
  );

/** We avoid a regular expression, whose backtracking could take very long on a file with many wildcards. */
export function matchesKey(pattern: string, key: string): boolean {
  const [prefix, ...parts] = pattern.split(wildcard) as [string, ...string[]];
  const suffix = parts.pop();
  if (suffix === undefined) return pattern === key;
  if (!key.startsWith(prefix)) return false;

  let end = prefix.length;
  for (const part of parts) {
    const start = key.indexOf(part, end);
    if (start === -1) return false;
    end = start + part.length;
  }
  return key.slice(end).endsWith(suffix);
}
