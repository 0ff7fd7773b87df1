/**
 * Reads JSON that does not have one entry in each row: an array, the response of a log store's API, or what
 * `jq .` prints. Each *entry*, which is an element of an array or a whole value, becomes one line of JSON:
 *
 *     {"events": [
 *       {
 *         "message": "a1 became leader at term 7"       {"message":"a1 became leader at term 7"}
 *       }
 *     ]}
 *
 * An entry is forgotten once it is passed on, so the file can be of any length.
 */

import { JSONParser, TokenType, type ParsedElementInfo } from "@streamparser/json";
import { attempt, isPlainObject } from "es-toolkit";

import type { TextRow } from "#traces/files/rows.ts";
import { formatMib, inputLimits } from "#traces/util/input-limits.ts";
import type { Pages } from "./pages.ts";
import { toJsonLine, type Fragment, type LineSink, type LossSink } from "./sink.ts";

/** Matches a bracket alone, the start of an array of entries, or that of an object with such an array. */
const documentStart =
  /^\s{0,200}(?:[[{]\s*$|\[\s*(?:\{\s*(?:"|$)|\[\s*[{"]|"[^"]{30})|\{\s*"(?!level|log")[^[]{0,5000}":\s*\[\s*(?:[{[\]]|$))/;

/** No entry is beyond the limit on lines, so such a row can only be a whole document. */
const beginsDocument = ({ text, end }: TextRow): boolean =>
  documentStart.test(text) || (end === "limit" && text.startsWith('{"'));

/** Passes on the rows outside of such JSON as they are. */
export class JsonReader implements LineSink {
  /** Whether the file is a response of Loki, whose lines are in order only within each stream. */
  hasStreams = false;

  #document: JsonDocument | null = null;
  /** The number of a row whose remaining pieces cannot be read. */
  #lostRow = 0;

  constructor(
    private readonly sink: LineSink,
    private readonly losses: LossSink,
    private readonly pages: Pages,
  ) {}

  add(row: TextRow): void {
    if (row.number === this.#lostRow) return;
    if (this.#document === null && beginsDocument(row))
      this.#document = new JsonDocument(this.sink, this.pages);

    const document = this.#document;
    if (document === null) {
      this.#passOn(row);
      return;
    }
    const isValid = document.write(row);
    this.hasStreams ||= document.hasStreams;
    if (isValid && document.isOpen) return;

    this.#document = null;
    if (document.isOpen) this.#recover(document, row);
    // In an excerpt of an array, a comma follows each value.
    else if (!isValid && !/[\]}],?\s*$/.test(row.text.slice(-100))) this.losses.addFragment(row);
  }

  finish(): void {
    if (this.#document !== null) this.losses.addFragment(this.#document.unfinishedEntry);
    this.sink.finish();
  }

  #passOn(row: TextRow): void {
    if (row.end === "limit") {
      const limit = formatMib(inputLimits.lineCharacters);
      this.losses.addWarning(`left out line ${row.number}, which exceeds the limit of ${limit}`);
      this.#lostRow = row.number;
    } else {
      this.sink.add(row);
    }
  }

  /** The row in which the syntax breaks may be an ordinary line, as after a stray bracket. */
  #recover(document: JsonDocument, row: TextRow): void {
    if (document.lastEntryRow === row.number) {
      this.losses.addWarning(`left out the rest of line ${row.number}, where the JSON is invalid`);
      this.#lostRow = row.number;
      return;
    }
    this.losses.addFragment(document.unfinishedEntry);
    this.#passOn(row);
  }
}

/** One value at the top level, or several that share a row. */
class JsonDocument {
  /** The row in which the latest entry ended. */
  lastEntryRow = 0;
  hasStreams = false;

  readonly #parser = new JSONParser({ separator: "" });
  /** The rows in which the open objects and arrays began, outermost first. */
  readonly #openRows: number[] = [];
  #rowNumber = 0;
  /** The text since the latest entry, up to the row that is being read. */
  #pending = "";
  #isInEntry = false;
  #entriesInPage = 0;

  constructor(
    private readonly sink: LineSink,
    private readonly pages: Pages,
  ) {
    this.#parser.onToken = ({ token }) => {
      if (token === TokenType.LEFT_BRACE || token === TokenType.LEFT_BRACKET) this.#open();
    };
    this.#parser.onValue = (element) => this.#readValue(element);
  }

  get isOpen(): boolean {
    return this.#openRows.length > 0;
  }

  get unfinishedEntry(): Fragment {
    return { text: this.#pending, number: this.#openRows.at(-1) ?? this.#rowNumber };
  }

  /**
   * Returns false if the syntax is invalid.
   *
   * @throws Error if an entry is too large or too deeply nested.
   */
  write({ text, number, end }: TextRow): boolean {
    this.#rowNumber = number;
    const whole = end === "lineBreak" ? `${text}\n` : text;
    // Smaller parts keep track of which text is still pending, even if the file is one row.
    for (let start = 0; start < whole.length; start += partLength) {
      const part = whole.slice(start, start + partLength);
      const [error] = attempt(() => this.#parser.write(part));
      if (error instanceof LimitError) throw error;
      if (error !== null) return false;
      if (this.#isInEntry) this.#pending += part;
      if (this.#pending.length > inputLimits.lineCharacters)
        this.#refuse(`exceeds the limit of ${formatMib(inputLimits.lineCharacters)}`);
    }
    return true;
  }

  #open(): void {
    this.#openRows.push(this.#rowNumber);
    this.#isInEntry = true;
    if (this.#openRows.length > inputLimits.depth)
      this.#refuse(`is nested more than ${inputLimits.depth} levels deep`);
  }

  #refuse(problem: string): never {
    throw new LimitError(`the JSON entry at line ${this.#rowNumber} ${problem}`);
  }

  #readValue({ value, parent, stack }: ParsedElementInfo): void {
    const isCollection = typeof value === "object" && value !== null;
    const number = isCollection ? this.#openRows.pop()! : this.#rowNumber;

    // The strings in an inner array, such as a command's arguments, belong to the entry around them.
    const isLine = typeof value === "string" && stack.length === 1;
    const isElement = isList(parent) && (isCollection || isLine) && !isNamedValue(value);
    const owner: unknown = stack.at(-1)?.value;
    if (stack.length > 0 && (!isElement || hasField(owner, "msg"))) return;
    if (Array.isArray(parent)) parent.pop();

    if (stack.length > 0) this.#entriesInPage += 1;
    else this.#endPage(value);

    // A stream's labels can repeat the fields of its entries, which have been passed on by now.
    if (!isStream(value)) this.sink.add(toJsonLine(this.#toObject(value, owner), number));
    this.lastEntryRow = this.#rowNumber;
    this.#pending = "";
    this.#isInEntry = false;
  }

  #endPage(envelope: unknown): void {
    this.pages.add(envelope, this.#entriesInPage);
    this.#entriesInPage = 0;
  }

  #toObject(entry: unknown, owner: unknown): object {
    if (isPlainObject(entry)) return entry;
    if (!Array.isArray(entry)) return { entry };
    if (entry.every(isNamedValue))
      return Object.fromEntries(entry.map(({ field, value }) => [field, value]));
    if (!hasField(owner, "stream")) return { entry };

    this.hasStreams = true;
    const [time, line, metadata] = entry as unknown[];
    return { labels: owner.stream, metadata, time, line };
  }
}

/** Loki has the pod beside a stream's entries: `{"stream": {"pod": …}, "values": [[time, line, metadata], …]}`. */
const isStream = (value: unknown): boolean =>
  hasField(value, "stream") && hasField(value, "values");

/** A list loses each entry as it is read. An array that has kept a string is itself an entry, such as a table's row. */
const isList = (value: unknown): value is unknown[] =>
  Array.isArray(value) && (value.length === 1 || typeof value[0] !== "string");

/** CloudWatch Logs Insights gives an entry as a list: `[{"field": "@message", "value": …}, …]`. */
const isNamedValue = (value: unknown): value is { field: string; value: unknown } =>
  hasField(value, "field") && typeof value.field === "string" && "value" in value;

const partLength = 16_384;

class LimitError extends Error {}

const hasField = <Name extends string>(
  value: unknown,
  name: Name,
): value is Record<Name, unknown> => typeof value === "object" && value !== null && name in value;
