/**
 * Extracts the text of each message body from a response, so that we can deliver it exactly as it was written.
 *
 * Parsing a body and printing it again could corrupt it. For example, that turns 9007199254740993 into
 * 9007199254740992 and 1.0 into 1, and reorders the keys of {"2":…,"1":…}.
 */

import type { ReportedMessage } from "./schema.ts";

const [quote, backslash, comma, colon, openBracket, closeBracket, openBrace, closeBrace] =
  Buffer.from('"\\,:[]{}');

/** The nesting depths of "sent" and "body" in `{"sent":[{"body":`. */
const [responseDepth, messageDepth] = [1, 3];

/** Matches any spelling of an integer that differs from how JavaScript prints it, such as 1.0, 1E2 or -0. */
const unusualInteger = /\d[.eE]|-0/;

/**
 * Returns the text of each `sent[].body`.
 *
 * @param line - Valid JSON that matches the schema of a response.
 * @param sent - The parsed messages of that line.
 */
export function extractBodies(line: string, sent: readonly ReportedMessage[]): string[] {
  // The kits use plain integers as bodies. Those print as they were written, so we can skip the slow scan.
  const arePlainIntegers =
    sent.every(({ body }) => Number.isSafeInteger(body)) && !unusualInteger.test(line);
  return arePlainIntegers ? sent.map(({ body }) => `${body as number}`) : scanBodies(line);
}

/** Scans the line once. It is known to be valid JSON, so tracking strings and the nesting depth is enough. */
function scanBodies(line: string): string[] {
  let bodies: string[] = [];
  let depth = 0;
  let messages = 0;
  let isInSent = false;
  let [stringStart, stringEnd] = [0, 0];
  let bodyStart = -1;

  for (let i = 0; i < line.length; i += 1) {
    const code = line.charCodeAt(i);
    if (code === quote) {
      stringStart = i;
      stringEnd = i = findClosingQuote(line, i);
    } else if (code === openBrace || code === openBracket) {
      depth += 1;
      if (isInSent && depth === messageDepth) messages += 1;
    } else if (code === colon && depth === responseDepth) {
      isInSent = isKey("sent", line, stringStart, stringEnd);
      // If a key occurs twice, JSON.parse keeps the last, so we must too.
      if (isInSent) [bodies, messages] = [[], 0];
    } else if (code === colon && depth === messageDepth && isInSent) {
      if (isKey("body", line, stringStart, stringEnd)) bodyStart = i + 1;
    } else if (code === comma || code === closeBrace || code === closeBracket) {
      if (bodyStart !== -1 && depth === messageDepth) {
        bodies[messages - 1] = copyText(line.slice(bodyStart, i));
        bodyStart = -1;
      }
      if (code !== comma) depth -= 1;
    }
  }
  return bodies;
}

function findClosingQuote(line: string, start: number): number {
  let i = start + 1;
  while (line.charCodeAt(i) !== quote) i += line.charCodeAt(i) === backslash ? 2 : 1;
  return i;
}

/** Tests whether the JSON string between the quotes at `start` and `end` equals `key`. It may contain escapes. */
function isKey(key: string, line: string, start: number, end: number): boolean {
  if (end - start - 1 === key.length) return line.startsWith(key, start + 1);
  const text = line.slice(start, end + 1);
  return text.includes("\\") && JSON.parse(text) === key;
}

/** Forces a copy. In V8, a slice keeps its whole parent string alive, and a search may keep a body for hours. */
const copyText = (slice: string): string => ` ${slice}`.trim();
