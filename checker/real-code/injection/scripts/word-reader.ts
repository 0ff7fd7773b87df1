/**
 * Reads the words of one step of a script, from left to right. If a word does not fit, the error says
 * where, what was expected, and how the step is written:
 *
 *     race.txt:4: expected a member (a number, leader, last, spare or spare2), but found "on".
 *     Usage: write [at MEMBER] [&]
 */

import { toPlainLine } from "#traces/util/escape.ts";
import { formatList, truncate } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { memberAliases, type ScriptMember, type ScriptLink } from "./scenario.ts";

/** These characters are words by themselves, so `hold 1>2` is the same as `hold 1 > 2`. */
const wordPattern = /[&>*;:]|[^\s&>*;:]+/g;
const maxQuotedLength = 40;

export class WordReader {
  /** Every member that was read so far. */
  readonly members: ScriptMember[] = [];
  /** How the current step is written. Errors end with it. */
  usage: string | undefined;

  readonly #words: readonly string[];
  #position = 0;

  /** @param location - The file and the line, such as "race.txt:4". */
  constructor(
    text: string,
    private readonly location: string,
  ) {
    this.#words = text.match(wordPattern) ?? [];
  }

  get next(): string | undefined {
    return this.#words[this.#position];
  }

  /** True if the step has no more words, apart from a final `&`. */
  get isAtEnd(): boolean {
    return this.next === undefined || this.next === "&";
  }

  /** Skips the next word if it is `word`, and returns whether it was. */
  accept(word: string): boolean {
    const isNext = this.next === word;
    if (isNext) this.#position += 1;
    return isNext;
  }

  readOneOf<Word extends string>(words: readonly Word[]): Word {
    return words.find((word) => this.accept(word)) ?? this.reject(formatList(words, "or"));
  }

  readNumber(noun: string, max: number): number {
    const word = this.next ?? "";
    const isValid = /^\d+$/.test(word) && Number(word) >= 1 && Number(word) <= max;
    if (!isValid) this.reject(`${noun} from 1 to ${max}`);
    this.#position += 1;
    return Number(word);
  }

  /** Accepts "n2" as well as "2", because that is how the output names members. */
  readMember(): ScriptMember {
    const word = this.next ?? "";
    const digits = /^n?([1-9]\d{0,5})$/.exec(word)?.[1];
    const member = digits ? Number(digits) : memberAliases.find((alias) => alias === word);
    if (member === undefined)
      this.reject(`a member (${formatList(["a number", ...memberAliases], "or")})`);
    this.#position += 1;
    this.members.push(member);
    return member;
  }

  readMemberOrAll(): ScriptMember | "*" {
    return this.accept("*") ? "*" : this.readMember();
  }

  readLink(): ScriptLink {
    const from = this.readMemberOrAll();
    if (!this.accept(">")) this.reject('">", as in the link 1>2');
    const to = this.readMemberOrAll();
    if (from === to && from !== "*") this.fail("a link needs two different members.");
    return { from, to };
  }

  readMemberOrLink(): ScriptMember | ScriptLink {
    const isLink = this.next === "*" || this.#words[this.#position + 1] === ">";
    return isLink ? this.readLink() : this.readMember();
  }

  expectEnd(): void {
    if (this.next !== undefined) this.reject("the end of the step");
  }

  reject(expected: string): never {
    const found = this.next === undefined ? "the step ends there" : `found "${this.quoteNext()}"`;
    this.fail(`expected ${expected}, but ${found}.`);
  }

  quoteNext(): string {
    return toPlainLine(truncate(this.next ?? "", maxQuotedLength));
  }

  fail(problem: string): never {
    const usage = this.usage === undefined ? "" : ` Usage: ${this.usage}`;
    throw new UsageError(`${this.location}: ${problem}${usage}`);
  }
}
