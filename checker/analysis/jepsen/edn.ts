/**
 * Reads the values of a history from EDN, which is Clojure's data notation, or from JSON. We do not use
 * a general parser, because it would round large numbers, drop a repeated field and lose the line
 * numbers. For example, if the values 9007199254740992 and 9007199254740993 became equal, a stale read
 * could go unnoticed.
 */

import { attempt } from "es-toolkit";

import { inputLimits } from "#traces/util/input-limits.ts";
import type { MemoryGuard } from "./memory-guard.ts";

/**
 * A vector or list, a map by the text of its keys, or the canonical EDN text of any other value,
 * such as `3`, `:ok`, `"a"` or `nil`.
 */
export type EdnValue = string | EdnValue[] | Map<string, EdnValue>;

/** A malformed or unsupported event. */
export class ClientHistoryError extends Error {
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

/** Formats a value in EDN, such that exactly the equal values have equal texts. */
export function formatEdnValue(value: EdnValue): string {
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return `[${value.map(formatEdnValue).join(" ")}]`;
  const entries = [...value].map(([key, element]) => `${key} ${formatEdnValue(element)}`);
  return `{${entries.sort().join(", ")}}`;
}

/**
 * An EDN token is `#{` or `#"`, or an atom such as `:ok`, `-1.5` or the character `\(`, or else one bracket
 * or quote. JSON's commas and colons count as space, so its objects and arrays are read just like EDN's.
 */
const syntaxes = {
  EDN: { space: /[\s,]*/y, token: /#[{"]|(?:\\.|[^"()[\]{}])[^\s,;"()[\]{}\\]*|./sy },
  JSON: { space: /[\s,:]*/y, token: /[\w.+-]+|./sy },
};
export type Notation = keyof typeof syntaxes;

const closers: Record<string, string> = { "[": "]", "(": ")", "{": "}", "#{": "}" };
const maxDepth = inputLimits.depth;

/** About what a value takes in memory, with its place in a collection. */
const bytesPerValue = 64;

/** Reads consecutive values from a text. Its methods throw {@link ClientHistoryError}. */
export class ValueReader {
  position = 0;
  #nextNewline: number;
  #line: number;

  constructor(
    private readonly text: string,
    private readonly notation: Notation,
    private readonly memory: MemoryGuard,
    firstLine = 1,
  ) {
    this.#line = firstLine;
    this.#nextNewline = text.indexOf("\n");
  }

  /** The line of the current position. */
  get line(): number {
    for (; this.#nextNewline >= 0 && this.#nextNewline < this.position; this.#line++)
      this.#nextNewline = this.text.indexOf("\n", this.#nextNewline + 1);
    return this.#line;
  }

  /** Skips spaces, comments and discarded values. Returns the next character, or "" at the end. */
  peek(depth = 0): string {
    for (;;) {
      this.#skip(syntaxes[this.notation].space);
      const next = this.text.charAt(this.position);
      if (this.notation === "JSON") return next;
      if (next === ";") this.#skip(/[^\n]*/y);
      else if (next === "#" && this.#match(/#_|/y) !== "") this.read(depth + 1);
      else return next;
    }
  }

  /** Skips the closing bracket of a collection that was opened on `line`, if it comes next. */
  tryClose(opener: string, line: number, depth = 0): boolean {
    const next = this.peek(depth);
    if (next === "") this.fail("a bracket is never closed", line);
    if (next === closers[opener]) this.position += 1;
    return next === closers[opener];
  }

  /** Reads one value. A tagged map, such as the record `#jepsen.history.Op{…}`, is a map at depth 0. */
  read(depth = 0): EdnValue {
    if (depth > maxDepth) this.fail(`a value is nested more than ${maxDepth} levels deep`);
    if (this.peek(depth) === "") this.fail("expected a value");
    const token = this.#match(syntaxes[this.notation].token);
    this.memory.reserve(bytesPerValue);
    if (token === '"') return this.#readString();
    if (token === '#"') return `#${this.#readRawString()}`;
    if (token.length <= 2 && token in closers) return this.#readCollection(token, depth + 1);
    if ("])}".includes(token)) this.fail(`unexpected ${token}`);
    if (this.notation === "JSON" && token === "null") return "nil";

    // `##Inf` and `#'name` are atoms. Any other # begins a tag, which applies to the next value.
    const isTag = /^#[^#']/.test(token);
    if (!isTag) {
      // A number such as 1e999 is far longer than its token.
      const atom = normalizeNumber(token, this.notation === "EDN");
      this.memory.reserve(atom.length);
      return atom;
    }
    const tagged = this.read(depth + 1);
    return depth === 0 && tagged instanceof Map ? tagged : `${token} ${formatEdnValue(tagged)}`;
  }

  /** Checks what has been read since `start` for misplaced commas and colons, which `read` takes for spaces. */
  isWellFormedFrom(start: number): boolean {
    if (this.notation === "EDN") return true;
    this.memory.reserve(this.position - start);
    const [error] = attempt(() => JSON.parse(this.text.slice(start, this.position)) as unknown);
    return error === null;
  }

  fail(problem: string, line = this.line): never {
    throw new ClientHistoryError(line, `invalid ${this.notation}: ${problem}`);
  }

  #skip(pattern: RegExp): void {
    pattern.lastIndex = this.position;
    if (pattern.test(this.text)) this.position = pattern.lastIndex;
  }

  #match(pattern: RegExp): string {
    const start = this.position;
    this.#skip(pattern);
    return this.text.slice(start, this.position);
  }

  #readCollection(opener: string, depth: number): EdnValue {
    const elements: EdnValue[] = [];
    const { line } = this;
    while (!this.tryClose(opener, line, depth)) {
      elements.push(this.read(depth));
      // A large collection is copied as a whole, when it grows and when it becomes a map or a text.
      if (elements.length % 4096 === 0) this.memory.reserve(elements.length * bytesPerValue);
    }
    if (opener === "#{") return `#{${elements.map(formatEdnValue).sort().join(" ")}}`;
    if (opener !== "{") return elements;
    if (elements.length % 2 === 1) this.fail("a map has a key without a value");
    const map = new Map<string, EdnValue>();
    for (let i = 0; i < elements.length; i += 2)
      map.set(formatEdnValue(elements[i]!), elements[i + 1]!);
    if (2 * map.size < elements.length) this.fail("a map has the same key twice");
    return map;
  }

  /** Returns the string whose opening quote was just read, with its quotes and escapes. */
  #readRawString(): string {
    const { text, line, position: start } = this;
    let end = start;
    while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
    if (end >= text.length) this.fail("a string is never closed", line);
    this.position = end + 1;
    return text.slice(start - 1, end + 1);
  }

  #readString(): string {
    const raw = this.#readRawString();
    if (!/[\\\p{Cc}]/u.test(raw)) return raw;
    // At worst, each character is a match of its own, and becomes an escape.
    this.memory.reserve(raw.length * bytesPerValue);
    // EDN has the escapes of JSON, but also allows control characters as they are.
    const json = raw.replaceAll(/\p{Cc}/gu, (control) => JSON.stringify(control).slice(1, -1));
    try {
      return JSON.stringify(JSON.parse(json));
    } catch {
      return this.fail("a string has an unknown escape");
    }
  }
}

const decimalNumber = /^(?:(-)|\+)?(0|[1-9]\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,3}))?[NM]?$/;

/**
 * Writes a number without an exponent or needless zeros, and keeps every digit. Any other token is
 * returned as it is.
 *
 * @param hasFloats - Whether 1.0 differs from 1, as in Clojure.
 */
function normalizeNumber(token: string, hasFloats: boolean): string {
  const [, sign = "", whole, fraction, exponent] = decimalNumber.exec(token) ?? [];
  if (whole === undefined) return token;
  if (fraction === undefined && exponent === undefined) return whole === "0" ? whole : sign + whole;

  // Zeros on both sides leave room to move the point: 1.5e2 is 001.500, and then 00150.0.
  const padding = "0".repeat(Math.abs(Number(exponent ?? 0)));
  const digits = padding + whole + (fraction ?? "") + padding;
  const point = padding.length + whole.length + Number(exponent ?? 0);
  const integer = digits.slice(0, point).replace(/^0+(?=\d)/, "");
  const decimals = /^\d*[1-9]/.exec(digits.slice(point))?.[0] ?? (hasFloats ? "0" : "");
  const magnitude = decimals === "" ? integer : `${integer}.${decimals}`;
  return /[1-9]/.test(magnitude) ? sign + magnitude : magnitude;
}

/** Parses a text that must be exactly one EDN value. */
export function parseEdnValue(text: string, line: number, memory: MemoryGuard): EdnValue {
  const reader = new ValueReader(text, "EDN", memory, line);
  const value = reader.read(1);
  if (reader.peek() !== "") reader.fail("expected one value, such as nil, 3 or [3 4]");
  return value;
}
