/**
 * Keeps the arguments of an adapter's command out of its error texts, which are saved and sent to others.
 * With `env DB_PASSWORD=sesame node adapter.mjs`:
 *
 *     Error: login with "sesame" refused      becomes      Error: login with "***" refused
 *
 * Nothing shows which argument is a secret, so all are hidden, and so are their parts. Only the names of code
 * stay, since those are no data: the type of an error, and the functions and files of its stack. Otherwise
 * `java Adapter` would give `at ***.call(***.java:62)`.
 */

import { delimiter, join } from "node:path";

import { uniq } from "es-toolkit";

import { tryStat } from "#traces/util/files.ts";
import { locateFrameNames } from "./stacks.ts";

export const hiddenArgument = "***";

/** What separates the parts of an assignment, a URL, a list, or the script of `sh -c`. */
const separators = /[\s=:@,;&?"']+|\/\//;

/** A shorter text, such as "3" or "on", occurs in any error by chance. */
const minLength = 4;
/** A shorter text is hidden only as a whole word, so that the argument "last" leaves "lastIndex" alone. */
const minLengthWithinWord = 8;

/** The words with which runtimes begin the line of an error, by which its cause is found. */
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
