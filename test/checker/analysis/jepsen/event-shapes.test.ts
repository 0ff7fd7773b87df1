/** Tests that the shortcut for familiar events never reads anything else than the general reader. */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { ValueReader, type EdnValue } from "#checker/analysis/jepsen/edn.ts";
import { EventShapes } from "#checker/analysis/jepsen/event-shapes.ts";
import { MemoryGuard } from "#checker/analysis/jepsen/memory-guard.ts";
import { selectFields } from "#checker/analysis/jepsen/validate-event.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { selectBySuite } from "#test/support/suite.ts";

const { runs } = selectBySuite({ fast: { runs: 1000 }, slow: { runs: 20_000 } });

const formats = {
  EDN: (value: string, key: string) => `{:process 0, :value ${value} :key ${key}}`,
  JSON: (value: string, key: string) => `{"process":0,"value":${value}, "key": ${key}}`,
};

const atoms = ["0", "12", "012", "-0", "1.0", "1e2", "null", "nil", ":a", '"a"', '"]"', '"\t"'];
const punctuation = [...'[]{}(),:;"\\# \n', "#_", ":key", '"key":'];

const anyText = fc.letrec<{ value: string }>((tie) => ({
  value: fc.oneof(
    { arbitrary: fc.constantFrom(...atoms), weight: 4 },
    fc.array(tie("value"), { maxLength: 3 }).map((values) => `[${values.join()}]`),
    fc.tuple(tie("value"), fc.constantFrom(...punctuation)).map((parts) => parts.join("")),
    fc.tuple(fc.constantFrom(...punctuation), tie("value")).map((parts) => parts.join("")),
  ),
})).value;

test.for(["EDN", "JSON"] as const)(
  "%s: agrees with the general reader",
  async (notation, context) => {
    const memory = new MemoryGuard("h");
    const readFields = (reader: ValueReader) => reader.read() as Map<string, EdnValue>;
    const example = readFields(new ValueReader(formats[notation]("1", "1"), notation, memory));
    const counts = { read: 0, declined: 0 };

    const property = fc.property(anyText, anyText, (value, key) => {
      const text = formats[notation](value, key);
      const shapes = new EventShapes(text, notation, memory);
      shapes.learn(example);
      const reader = new ValueReader(text, notation, memory);
      const event = shapes.tryRead(reader);
      counts[event === null ? "declined" : "read"] += 1;
      if (event === null) {
        expect(reader.position).toBe(0);
        return;
      }

      const general = new ValueReader(text, notation, memory);
      const fields = readFields(general);
      const expected = selectFields((name) => fields.get(`:${name}`) ?? fields.get(`"${name}"`));
      expect(event).toStrictEqual({ line: 1, ...expected });
      expect(reader.position).toBe(general.position);
      expect(general.isWellFormedFrom(0)).toBe(true);
    });
    await fc.assert(property, createSeededFastCheckOptions(context, runs));
    expect(Math.min(counts.read, counts.declined)).toBeGreaterThan(runs / 20);
  },
);
