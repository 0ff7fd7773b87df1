/**
 * Cuts the bodies of messages out of an answer, so that each is delivered exactly as the adapter wrote it.
 * Parsing and printing would not do: that turns 9007199254740993 into 9007199254740992 and 1.0 into 1, and
 * reorders the keys of {"2":…,"1":…}.
 */

import type { ReportedMessage } from "./schema.ts";

const [quote, backslash, comma, colon, openBracket, closeBracket, openBrace, closeBrace] =
  Buffer.from('"\\,:[]{}');

/** The depth of a field of the answer, and that of a field of a message: `{"sent":[{"body":`. */
const [answerDepth, messageDepth] = [1, 3];

/** Is part of each way to write a safe integer in JSON, apart from the way in which it is printed. */
const oddNumber = /\d[.eE]|-0/;

/**
 * Returns the text of each `sent[].body`.
 *
 * @param line - Valid JSON that matches the schema of an answer.
 * @param sent - Its messages, as parsed.
 */
export function extractBodies(line: string, sent: readonly ReportedMessage[]): string[] {
  // Each kit writes a message's position as its body, and reading all of the line again would take long.
  const arePositions =
    sent.every(({ body }) => Number.isSafeInteger(body)) && !oddNumber.test(line);
  return arePositions ? sent.map(({ body }) => `${body as number}`) : scanBodies(line);
}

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
    } else if (code === colon && depth === answerDepth) {
      isInSent = isKey("sent", line, stringStart, stringEnd);
      // Of two equal keys, JSON.parse takes the last.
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

/** Tests whether the string between two quotes is a key, which may be spelled with escapes. */
function isKey(key: string, line: string, start: number, end: number): boolean {
  if (end - start - 1 === key.length) return line.startsWith(key, start + 1);
  const text = line.slice(start, end + 1);
  return text.includes("\\") && JSON.parse(text) === key;
}

/** V8's slice of a string keeps all of that in memory, and the search remembers bodies for hours. */
const copyText = (slice: string): string => ` ${slice}`.trim();
