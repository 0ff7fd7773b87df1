import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import type { Result } from "../../traces/schema/read.ts";
import { parseDocument } from "../../traces/schema/read.ts";
import { serializeDocument } from "../../traces/schema/write.ts";
import { lassoTrace } from "./toy-traces.ts";

const formats = [
  "quorate-trace",
  "quorate-report",
  "quorate-variant",
  "quorate-comparison",
] as const;

const variant = {
  format: "quorate-variant",
  version: 2,
  name: "mine",
  extends: "etcd-3.4",
  rules: {},
};

function errorOf(read: Result<unknown>): string {
  assert.ok(!read.ok, "it was accepted");
  return read.error;
}

const errorOfVariant = (changes: object): string =>
  errorOf(parseDocument("quorate-variant", JSON.stringify({ ...variant, ...changes })));

test("parses a valid variant file", () => {
  const rules = { preVote: true };
  const read = parseDocument(
    "quorate-variant",
    JSON.stringify({ ...variant, description: "…", rules }),
  );
  assert.deepEqual(read, { ok: true, value: { ...variant, description: "…", rules } });
});

test("a schema error gives the location, the problem and the expected value", () => {
  const cases: readonly (readonly [object, string])[] = [
    [{ rules: { prevote: true } }, 'rules: no field "prevote" is known; did you mean "preVote"?'],
    [{ rules: { preVote: "yes" } }, 'rules.preVote: is "yes"; give a boolean.'],
    [{ rules: { tally: "most" } }, 'rules.tally: is "most"; give one of "exactly", "atLeast".'],
    [{ extends: undefined }, 'the document: lacks "extends"; add it.'],
    [{ version: 3 }, "version: is 3; this quorate reads version 2 of quorate-variant."],
    [
      { format: "quorate-report" },
      "format: this is a quorate-report, not a quorate-variant; give a quorate-variant.",
    ],
    [{ format: 7 }, 'format: is 7; a quorate-variant has "format": "quorate-variant".'],
    [
      { name: "a\nb" },
      'name: is "a\\nb"; give a name of 1 to 200 characters without control characters.',
    ],
  ];
  for (const [changes, error] of cases) assert.equal(errorOfVariant(changes), error);
  const bug = errorOfVariant({ rules: { bug: "minorityQuorum" } });
  assert.match(bug, /^rules: no field "bug" is known; the known ones are "checkQuorum", /);
});

test("an error in a step names the step", () => {
  const broken = { ...lassoTrace, steps: [{ ...lassoTrace.steps[0], action: { kind: "jump" } }] };
  const error = errorOf(parseDocument("quorate-trace", JSON.stringify(broken)));
  assert.equal(error, 'steps[0].action: lacks "member"; add it.');
});

test("reports truncated or empty input as invalid JSON", () => {
  const text = serializeDocument(lassoTrace);
  for (const length of [1, 20, 500, text.length - 3]) {
    assert.match(
      errorOf(parseDocument("quorate-trace", text.slice(0, length))),
      /^the text: is not JSON \(/,
    );
  }
  assert.equal(
    errorOf(parseDocument("quorate-trace", " \n")),
    "the document: is empty; give a JSON document.",
  );
});

test("a byte order mark is skipped", () => {
  assert.ok(parseDocument("quorate-trace", `\ufeff${serializeDocument(lassoTrace)}`).ok);
});

test("rejects a key named __proto__ at any depth", () => {
  const text = serializeDocument(lassoTrace);
  const first = text.replace("{", '{"__proto__": {"format": "quorate-trace"},');
  assert.match(
    errorOf(parseDocument("quorate-trace", first)),
    /^the document: a key must not be named "__proto__"/,
  );
  const within = text.replace('"changes": {', '"changes": {"__proto__": {"x": 1},');
  assert.match(
    errorOf(parseDocument("quorate-trace", within)),
    /^steps\[0\]\.changes: a key must not be named/,
  );
  const name = errorOfVariant({ rules: JSON.parse('{"constructor": 1}') as object });
  assert.match(name, /^rules: no field "constructor" is known/);
  assert.equal(Object.hasOwn(Object.prototype, "x"), false);
});

test("returns errors for out-of-range numbers, wrong types and deep nesting without throwing", () => {
  const text = serializeDocument(lassoTrace);
  for (const number of ["1e999", "-1", "1.5", "9007199254740993", "null", '"7"', "[]"]) {
    const error = errorOf(
      parseDocument("quorate-trace", text.replace(/"tickMs": 300/, `"tickMs": ${number}`)),
    );
    assert.match(error, /^scenarioSettings\.tickMs: is .+; give a whole number from/);
  }
  const deep = '{"a":'.repeat(50_000) + "1" + "}".repeat(50_000);
  for (const format of formats) errorOf(parseDocument(format, deep));
});

test("returns a one-line error for arbitrary input", () => {
  const some = fc.oneof(fc.string(), fc.json());
  fc.assert(
    fc.property(some, fc.constantFrom(...formats), (text, format) => {
      const error = errorOf(parseDocument(format, text));
      assert.match(error, /^[^\n]+: [^\n]+[.?]$/);
    }),
  );
});
