/**
 * Reads the events that look like an earlier one, several times as fast as `ValueReader` does. Once that has read
 *
 *     {:process 0, :type :invoke, :f :cas, :value [1 2]}
 *
 * we know a *shape*: these four fields, in this order. One regular expression then cuts each event of that shape
 * into the texts of its values. Those repeat, so `ValueReader` has mostly read them before.
 *
 * Nothing here reports an error or interprets a value. An event that is unusual in any way is left to the caller.
 */

import { ClientHistoryError, ValueReader, type EdnValue, type Notation } from "./edn.ts";
import type { MemoryGuard } from "./memory-guard.ts";
import { selectFields, type EventFields, type RawClientEvent } from "./validate-event.ts";

interface Shape {
  readonly pattern: RegExp;
  /** The first group of each field in the pattern, or 0 if the event lacks that field. */
  readonly groups: EventFields<number>;
}

/** An event that fits no shape is compared with each of them. */
const maxShapes = 16;
const maxFields = 16;
const maxKnownValues = 10_000;

/** What surrounds the values of an event, as regular expressions. EDN may have a tag, as in `#jepsen.history.Op{`. */
const punctuations = {
  EDN: {
    name: /^:([\w-]+)$/,
    atom: String.raw`[\w.+:/-]+`,
    open: String.raw`(?:#[a-z][\w.]*)?\{\s*`,
    afterName: String.raw`\s+`,
    afterValue: String.raw`[\s,]+`,
    close: String.raw`\s*\}`,
  },
  JSON: {
    name: /^"([\w-]+)"$/,
    atom: String.raw`[\w.+-]+`,
    open: String.raw`\{[ \r\n]*`,
    afterName: ": ?",
    afterValue: String.raw`,[ \r\n]*`,
    close: String.raw`[ \r\n]*\}`,
  },
};

/** Such an integer is its own canonical text. */
const plainInteger = String.raw`0|[1-9]\d*`;
const plainString = String.raw`"[^"\\]*"`;

/** Matches a vector that is nested at most `depth` levels deep, without maps, tags or comments. */
function describeVector(depth: number): string {
  const flat = String.raw`[^[\]{}#;]*`;
  const nested = depth > 1 ? `(?:${describeVector(depth - 1)}${flat}){0,4}` : "";
  return String.raw`\[${flat}${nested}\]`;
}

export class EventShapes {
  readonly #shapes: Shape[] = [];
  /** The list of fields of each shape. */
  readonly #learned = new Set<string>();
  /** The values by their texts, or null for a text that is not exactly one value. */
  readonly #knownValues = new Map<string, EdnValue | null>();

  constructor(
    private readonly text: string,
    private readonly notation: Notation,
    private readonly memory: MemoryGuard,
  ) {}

  /** Remembers the shape of an event that `ValueReader` has read, so none of its fields repeats. */
  learn(fields: ReadonlyMap<string, EdnValue>): void {
    if (this.#shapes.length === maxShapes || fields.size > maxFields) return;
    const keys = [...fields.keys()];
    if (this.#learned.has(keys.join())) return;

    const { name, atom, open, afterName, afterValue, close } = punctuations[this.notation];
    const names = keys.flatMap((key) => name.exec(key)?.[1] ?? []);
    if (names.length < keys.length) return;
    // Each value has two groups, of which one matches.
    const value = `(?:(${plainInteger})|(${atom}|${plainString}|${describeVector(3)}))`;
    const source = open + keys.map((key) => key + afterName + value).join(afterValue) + close;
    this.#learned.add(keys.join());
    this.#shapes.push({
      pattern: new RegExp(source, "y"),
      groups: selectFields((field) => (names.includes(field) ? 2 * names.indexOf(field) + 1 : 0)),
    });
  }

  /** Reads the event at the reader's position, or returns null and leaves the position as it is. */
  tryRead(reader: ValueReader): RawClientEvent | null {
    for (const shape of this.#shapes) {
      shape.pattern.lastIndex = reader.position;
      const match = shape.pattern.exec(this.text);
      if (match === null) continue;

      const event = this.#toEvent(match, shape, reader.line);
      if (event !== null) reader.position = shape.pattern.lastIndex;
      return event;
    }
    return null;
  }

  #toEvent(match: RegExpExecArray, { groups }: Shape, line: number): RawClientEvent | null {
    // Each value takes the place of its first group.
    const values: (EdnValue | undefined)[] = match;
    values[0] = undefined;
    for (let group = 1; group < match.length; group += 2) {
      const value = values[group] ?? this.#findValue(match[group + 1]!);
      if (value === null) return null;
      values[group] = value;
    }
    return {
      line,
      process: values[groups.process],
      type: values[groups.type],
      f: values[groups.f],
      key: values[groups.key],
      value: values[groups.value],
      index: values[groups.index],
      time: values[groups.time],
    };
  }

  #findValue(text: string): EdnValue | null {
    let value = this.#knownValues.get(text);
    if (value === undefined) {
      value = this.#readValue(text);
      if (this.#knownValues.size === maxKnownValues) this.#knownValues.clear();
      this.#knownValues.set(text, value);
    }
    return value;
  }

  #readValue(text: string): EdnValue | null {
    const reader = new ValueReader(text, this.notation, this.memory);
    try {
      const value = reader.read(1);
      return reader.position === text.length && reader.isWellFormedFrom(0) ? value : null;
    } catch (error) {
      if (error instanceof ClientHistoryError) return null;
      throw error;
    }
  }
}
