/**
 * Keeps the arguments of an adapter's command out of its error texts, which are saved and sent to others.
 * With `env DB_PASSWORD=sesame node adapter.mjs`:
 *
 *     Error: login with "sesame" refused      becomes      Error: login with "***" refused
 *
 * Nothing shows which argument is a secret, so all are hidden, and so are their parts.
 */

import { delimiter, join } from "node:path";

import { uniq } from "es-toolkit";

import { tryStat } from "#traces/util/files.ts";

export const hiddenArgument = "***";

/** What separates the parts of an assignment, a URL, a list, or the script of `sh -c`. */
const separators = /[\s=:@,;&?"']+|\/\//;

/** A shorter text, such as "3" or "on", occurs in any error by chance. */
const minLength = 4;
/** A shorter text is hidden only as a whole word, so that the argument "last" leaves "lastIndex" alone. */
const minLengthWithinWord = 8;

export function hideArguments(text: string, command: readonly string[]): string {
  const pattern = patterns.getOrInsertComputed(command, createPattern);
  return pattern === null ? text : text.replaceAll(pattern, hiddenArgument);
}

/** Every run has a note to hide them in, and making a pattern searches the PATH. */
const patterns = new WeakMap<readonly string[], RegExp | null>();

function createPattern([, ...args]: readonly string[]): RegExp | null {
  const secrets = args
    .filter((arg) => !namesFile(arg))
    .flatMap((arg) => [arg, arg.slice(arg.indexOf("=") + 1), ...arg.split(separators)])
    .flatMap((part) => [part, JSON.stringify(part).slice(1, -1)])
    .filter((part) => part.length >= minLength && part !== "true" && part !== "false");
  if (secrets.length === 0) return null;

  const alternatives = uniq(secrets)
    .sort((a, b) => b.length - a.length)
    .map((secret) => {
      const literal = RegExp.escape(secret);
      return secret.length < minLengthWithinWord
        ? `(?<![a-zA-Z\\d])${literal}(?![a-zA-Z\\d])`
        : literal;
    });
  return new RegExp(alternatives.join("|"), "g");
}

/** A stack trace names the script and its interpreter however they were started, and is useless without them. */
function namesFile(arg: string): boolean {
  const programs = (process.env["PATH"] ?? "").split(delimiter).map((folder) => join(folder, arg));
  return [arg, ...programs].some((path) => tryStat(path)?.isFile());
}
