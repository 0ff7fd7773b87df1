/**
 * Tells whether a file is still as quorate saved it. We overwrite old results, but must never overwrite
 * a file that a user has written or edited. So each saved file has a checksum of the rest of its text:
 *
 *     "checksum": "3f1c0a9be27d5546",          in JSON, before "quorateVersion"
 *     <!-- checksum 3f1c0a9be27d5546 -->       as the last line of a page or of XML
 *     # checksum 3f1c0a9be27d5546              as the last line of a log
 *
 * The checksum is in the file itself, so that it survives a move or a commit. It guards against
 * accidents, not forgery.
 */

import { createHash } from "node:crypto";

export type Ownership = "own" | "edited" | "foreign";

/** Git may convert the line endings of a committed file. That does not count as an edit. */
const toLf = (text: string): string => text.replaceAll("\r\n", "\n");

const computeChecksum = (text: string): string =>
  createHash("sha256").update(toLf(text)).digest("hex").slice(0, 16);

/** Adds the checksum to a page, to XML, to a log, or to JSON that has the field "quorateVersion". */
export function addChecksum(text: string): string {
  const checksum = computeChecksum(text);
  if (text.startsWith("<")) return `${text}<!-- checksum ${checksum} -->\n`;
  if (text.startsWith("#")) return `${text}# checksum ${checksum}\n`;
  return text.replace(/(\n )?"quorateVersion":/, `$1"checksum": "${checksum}",$&`);
}

const checksumPattern =
  /(?:\n )?"checksum": "([0-9a-f]{16})",(?=\s*"quorateVersion")|<!-- checksum ([0-9a-f]{16}) -->\n?|# checksum ([0-9a-f]{16})\n?/;

/**
 * The beginnings of files that have no checksum, because a shell redirected them from standard output, or
 * release 1.3.0 or an earlier one saved them. Scenarios are not among them, since those are meant to be edited.
 */
const uncheckedPatterns = [
  /^\{\n( "\$schema": .*\n)? "format": "quorate-(trace|report)",\n/,
  /^<!doctype html><html lang="en"><head>.*\n.*"default-src 'none'; script-src 'sha256-/,
  /^<\?xml .*\n<testsuites .*\n *<testsuite name="quorate" /,
  /^\{"#meta":\{"format":"ITF","quorateVersion":/,
  /^# quorate \d.*\ntick /,
];

/**
 * Says whether a file is as quorate saved it ("own"), has been changed since ("edited"), or is not ours
 * ("foreign").
 */
export function judgeOwnership(contents: string): Ownership {
  const text = toLf(contents);
  const match = checksumPattern.exec(text);
  if (match === null)
    return uncheckedPatterns.some((pattern) => pattern.test(text)) ? "own" : "foreign";

  const recorded = match[1] ?? match[2] ?? match[3];
  return recorded === computeChecksum(text.replace(checksumPattern, "")) ? "own" : "edited";
}
