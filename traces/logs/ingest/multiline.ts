/** Rejoins lines that a terminal, a mail program or a JSON formatter has wrapped. */

import {
  findCapnslogPrefixEnd,
  isClassifiedMessage,
  extractMessages,
  scanToClosingBrace,
} from "./extract-message.ts";
import type { ExtractedMessage, BraceScanState } from "./extract-message.ts";

type Give = (text: string, number: number, messages: readonly ExtractedMessage[]) => void;

interface Piece {
  readonly text: string;
  readonly number: number;
  /** The cached result of parsing this piece. */
  readonly messages?: readonly ExtractedMessage[];
}

/** The maximum number of physical lines to join. */
const piecesMax = 64;
const lengthMax = 1 << 16;

export interface MultilineJoiner {
  readonly take: (line: string, number: number) => void;
  readonly end: () => void;
  /** Returns the number of joined lines. */
  readonly joined: () => number;
}

export function createMultilineJoiner(give: Give): MultilineJoiner {
  let pieces: Piece[] = [];
  let length = 0;
  /** Null if the pieces are plain text rather than JSON. */
  let braces: BraceScanState | null = null;
  let joined = 0;
  const hold = (piece: Piece): void => {
    pieces.push(piece);
    length += piece.text.length;
  };
  const settle = (isWhole: boolean): void => {
    const [first] = pieces;
    const whole = isWhole && first !== undefined ? joinPieces(pieces) : null;
    const held = pieces;
    pieces = [];
    length = 0;
    if (whole === null || first === undefined) {
      for (const { text, number, messages } of held)
        give(text, number, messages ?? extractMessages(text));
    } else {
      joined += 1;
      give(whole.text, first.number, whole.messages);
    }
  };
  const begin = (line: string, number: number): void => {
    braces = openObject(line);
    if (braces !== null) return hold({ text: line, number });
    const messages = extractMessages(line);
    if (isHalf(line, messages) || endsInValue(line)) hold({ text: line, number, messages });
    else give(line, number, messages);
  };
  const take = (line: string, number: number): void => {
    if (pieces.length === 0) return begin(line, number);
    if (beginsAnew.test(line)) {
      settle(false);
      return begin(line, number);
    }
    if (braces === null) {
      const isOwn =
        findCapnslogPrefixEnd(line) !== null || extractMessages(line).some(isClassifiedMessage);
      const isClosed = !endsInValue(pieces.map(({ text }) => text).join("") + line, 2 * halfMax);
      const isMore = !isOwn && isClosed && joinPieces([...pieces, { text: line, number }]) !== null;
      if (isMore) hold({ text: line, number });
      settle(isMore);
      return isMore ? undefined : begin(line, number);
    }
    hold({ text: line, number });
    if (scanToClosingBrace(braces, unquoted(line), 0) !== -1) settle(true);
    else if (pieces.length === piecesMax || length > lengthMax) settle(false);
  };
  return { take, end: () => settle(false), joined: () => joined };
}

/** A mail program breaks lines at a space and drops it; a terminal breaks them anywhere. */
function joinPieces(pieces: readonly Piece[]): {
  readonly text: string;
  readonly messages: readonly ExtractedMessage[];
} | null {
  const [first, ...more] = pieces.map(({ text }) => text);
  for (const between of ["", " "]) {
    const text = [first, ...more.map(unquoted)].join(between);
    const messages = extractMessages(text);
    if (messages.some(isClassifiedMessage)) return { text, messages };
  }
  return null;
}

const unquoted = (line: string): string => line.replace(/^(?:[>|] ?)+/, "");

/** An object with only a time and names before it. */
const beginsAnew = /^[^"{}]{0,300}\{\s*"/;

/** Returns the brace state at the end of a line, or null if no object is open. */
function openObject(line: string): BraceScanState | null {
  if (line.endsWith("}") || !line.includes("{")) return null;
  const opening = /\{\s*(?:"(?!")|$)/g;
  for (let found = opening.exec(line); found !== null; found = opening.exec(line)) {
    const state: BraceScanState = { depth: 0, isQuoted: false, isEscaped: false };
    const end = scanToClosingBrace(state, line, found.index);
    if (end === -1) return line.length < lengthMax ? state : null;
    opening.lastIndex = end;
  }
  return null;
}

/** A line in etcd's own format, but without a known message: the next line may have the rest. */
const isHalf = (line: string, messages: readonly ExtractedMessage[]): boolean =>
  line.length < halfMax &&
  !messages.some(isClassifiedMessage) &&
  (messages.length > 0 ||
    /(?:\braft(?:\.node)?:|\b[0-9a-f]{12,16})$/.test(line) ||
    findCapnslogPrefixEnd(line) !== null);

/** Tests whether a line ends inside the quotes of `key="value"`. */
const endsInValue = (line: string, most = halfMax): boolean =>
  line.length < most && line.includes('="') && line.split(/(?<!\\)"/).length % 2 === 0;

const halfMax = 300;
