/** Rejoins lines that a terminal, an email client or a JSON formatter has wrapped. */

import {
  findCapnslogPrefixEnd,
  isRecognizedLogMessage,
  extractLogMessages,
  scanToClosingBrace,
} from "./extract-message.ts";
import type { ExtractedLogMessage, JsonBraceScanState } from "./extract-message.ts";

type LineHandler = (text: string, number: number, messages: readonly ExtractedLogMessage[]) => void;

interface PhysicalLine {
  readonly text: string;
  readonly number: number;
  /** The messages in this line, if it has already been parsed. */
  readonly messages?: readonly ExtractedLogMessage[];
}

/** The maximum number of physical lines to join. */
const maxFragments = 64;
const maxJoinedLength = 1 << 16;

interface MultilineJoiner {
  readonly writeLine: (line: string, number: number) => void;
  readonly end: () => void;
  /** Returns the number of logical lines that were joined from several physical lines. */
  readonly joinedCount: () => number;
}

/**
 * Creates a joiner that calls `emit` for each logical line, passing the line number at which it
 * starts.
 */
export function createMultilineJoiner(emit: LineHandler): MultilineJoiner {
  let fragments: PhysicalLine[] = [];
  let length = 0;
  /** The scan state of the open JSON object, or null if the buffered lines are plain text. */
  let braces: JsonBraceScanState | null = null;
  let joinedCount = 0;
  const buffer = (fragment: PhysicalLine): void => {
    fragments.push(fragment);
    length += fragment.text.length;
  };
  const flush = (shouldJoin: boolean): void => {
    const [first] = fragments;
    const logicalLine = shouldJoin && first !== undefined ? joinFragments(fragments) : null;
    const buffered = fragments;
    fragments = [];
    length = 0;
    if (logicalLine === null || first === undefined) {
      for (const { text, number, messages } of buffered)
        emit(text, number, messages ?? extractLogMessages(text));
    } else {
      joinedCount += 1;
      emit(logicalLine.text, first.number, logicalLine.messages);
    }
  };
  const startLogicalLine = (line: string, number: number): void => {
    braces = scanUnclosedObject(line);
    if (braces !== null) return buffer({ text: line, number });
    const messages = extractLogMessages(line);
    if (mayBeWrapped(line, messages) || endsInQuotedValue(line))
      buffer({ text: line, number, messages });
    else emit(line, number, messages);
  };
  const writeLine = (line: string, number: number): void => {
    if (fragments.length === 0) return startLogicalLine(line, number);
    if (newObjectPattern.test(line)) {
      flush(false);
      return startLogicalLine(line, number);
    }
    if (braces === null) {
      const isStandalone =
        findCapnslogPrefixEnd(line) !== null ||
        extractLogMessages(line).some(isRecognizedLogMessage);
      const isClosed = !endsInQuotedValue(
        fragments.map(({ text }) => text).join("") + line,
        2 * maxWrapWidth,
      );
      const isContinuation =
        !isStandalone && isClosed && joinFragments([...fragments, { text: line, number }]) !== null;
      if (isContinuation) buffer({ text: line, number });
      flush(isContinuation);
      return isContinuation ? undefined : startLogicalLine(line, number);
    }
    buffer({ text: line, number });
    if (scanToClosingBrace(braces, stripEmailQuote(line), 0) !== -1) flush(true);
    else if (fragments.length === maxFragments || length > maxJoinedLength) flush(false);
  };
  return { writeLine, end: () => flush(false), joinedCount: () => joinedCount };
}

/**
 * Joins lines and parses the result. Returns null if the joined text contains no known message. The
 * lines are joined both with and without a space, because an email client drops the space at which
 * it wraps and a terminal does not.
 */
function joinFragments(fragments: readonly PhysicalLine[]): {
  readonly text: string;
  readonly messages: readonly ExtractedLogMessage[];
} | null {
  const [first, ...more] = fragments.map(({ text }) => text);
  for (const separator of ["", " "]) {
    const text = [first, ...more.map(stripEmailQuote)].join(separator);
    const messages = extractLogMessages(text);
    if (messages.some(isRecognizedLogMessage)) return { text, messages };
  }
  return null;
}

const stripEmailQuote = (line: string): string => line.replace(/^(?:[>|] ?)+/, "");

/** Matches a line that starts a new JSON object, optionally after a plain-text prefix. */
const newObjectPattern = /^[^"{}]{0,300}\{\s*"/;

/** Returns the brace state at the end of a line, or null if no object is open. */
function scanUnclosedObject(line: string): JsonBraceScanState | null {
  if (line.endsWith("}") || !line.includes("{")) return null;
  const opening = /\{\s*(?:"(?!")|$)/g;
  for (let match = opening.exec(line); match !== null; match = opening.exec(line)) {
    const state: JsonBraceScanState = { depth: 0, isQuoted: false, isEscaped: false };
    const end = scanToClosingBrace(state, line, match.index);
    if (end === -1) return line.length < maxJoinedLength ? state : null;
    opening.lastIndex = end;
  }
  return null;
}

/**
 * Tests whether a line has etcd's format but no known message, which suggests that it was wrapped.
 */
const mayBeWrapped = (line: string, messages: readonly ExtractedLogMessage[]): boolean =>
  line.length < maxWrapWidth &&
  !messages.some(isRecognizedLogMessage) &&
  (messages.length > 0 ||
    /(?:\braft(?:\.node)?:|\b[0-9a-f]{12,16})$/.test(line) ||
    findCapnslogPrefixEnd(line) !== null);

/** Tests whether a line ends inside the quotes of `key="value"`. */
const endsInQuotedValue = (line: string, maxLength = maxWrapWidth): boolean =>
  line.length < maxLength && line.includes('="') && line.split(/(?<!\\)"/).length % 2 === 0;

const maxWrapWidth = 300;
