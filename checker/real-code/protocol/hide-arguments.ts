/**
 * Removes an adapter's command-line arguments from its error texts. Those texts end up in saved runs, which
 * people share, and an argument may be a secret. With `env DB_PASSWORD=sesame node adapter.mjs`:
 *
 *     Error: login with "sesame" refused      becomes      Error: login with "***" refused
 *
 * We cannot tell which argument is a secret, so we hide them all, and their parts too. The exception is names
 * from the code: the type of an error, and the functions and files in its stack. Otherwise, the command
 * `java Adapter` would give frames such as `at ***.call(***.java:62)`.
 */

import { delimiter, join } from "node:path";

import { uniq } from "es-toolkit";

import { tryStat } from "#traces/util/files.ts";
import { locateFrameNames } from "./stacks.ts";

export const hiddenArgument = "***";

/** Matches the separators within an assignment, a URL, a list, or the script of `sh -c`. */
const separators = /[\s=:@,;&?"']+|\/\//;

/** We do not hide shorter texts, such as "3" or "on", because they occur in most errors by chance. */
const minLength = 4;
/** A shorter text is hidden only as a whole word, so that the argument "last" leaves "lastIndex" alone. */
const minLengthWithinWord = 8;

/** Matches the words with which runtimes begin an error. They must stay, because error-output.ts looks for them. */
const errorHeading =
  /^(?:panic:|fatal error:|Traceback |(?:Caused by: )?[\w.$]*(?:Error|Exception)(?=:|$))/gm;

export function hideArguments(text: string, command: readonly string[]): string {
  const pattern = patterns.getOrInsertComputed(command, createPattern);
  if (pattern === null || text.search(pattern) === -1) return text;

  const headings = Array.from(
    text.matchAll(errorHeading),
    ({ 0: heading, index }) => [index, index + heading.length] as const,
  );
  const names = [...headings, ...locateFrameNames(text)];
  return text.replaceAll(pattern, (match, index: number) => {
    const isName = names.some(([start, end]) => start <= index && index + match.length <= end);
    return isName ? match : hiddenArgument;
  });
}

/** Caches the pattern of each command. Creating one searches the PATH, which is too slow to do for every run's note. */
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

/** Tests whether an argument is a file or a program. We keep those, because a stack trace is useless without their names. */
function namesFile(arg: string): boolean {
  const programs = (process.env["PATH"] ?? "").split(delimiter).map((folder) => join(folder, arg));
  return [arg, ...programs].some((path) => tryStat(path)?.isFile());
}
