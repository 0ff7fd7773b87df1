/** Tests how the reader handles malformed and malicious JSON input. */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import type { Fallible } from "#traces/util/result.ts";
import { parseDocument, parseTraceDocument } from "#traces/format/read.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { toyLassoTrace } from "./toy-traces.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { variantFileSchema } from "#traces/format/input-files.ts";
import { parseByFormat } from "./schemas.ts";

const formats = ["quorate-trace", "quorate-report", "quorate-variant", "quorate-scenario"] as const;

const variant = {
  format: "quorate-variant",
  version: 2,
  name: "mine",
  extends: "etcd-3.4",
  rules: {},
};

function errorOf(parsed: Fallible<unknown>): string {
  expect.assert(!parsed.ok, "expected a parse error");
  return parsed.error;
}

const errorOfVariant = (changes: object): string =>
  errorOf(parseDocument(variantFileSchema, JSON.stringify({ ...variant, ...changes })));

test("parses a valid variant file", () => {
  const rules = { preVote: true };
  const parsed = parseDocument(
    variantFileSchema,
    JSON.stringify({ ...variant, description: "…", rules }),
  );
  expect(parsed).toStrictEqual({ ok: true, value: { ...variant, description: "…", rules } });
});

test("reports the location and the expected value when schema validation fails", () => {
  const cases: readonly (readonly [object, string])[] = [
    [{ rules: { prevote: true } }, 'rules: unknown field "prevote"; did you mean "preVote"?'],
    [{ rules: { preVote: "yes" } }, 'rules.preVote: expected a boolean, got "yes".'],
    [
      { rules: { tally: "most" } },
      'rules.tally: expected one of "exactly", "atLeast", got "most".',
    ],
    [{ extends: undefined }, 'top level: missing required field "extends".'],
    [{ version: 3 }, "version: expected 2, got 3."],
    [
      { format: "quorate-report" },
      'format: expected "quorate-variant", got "quorate-report". The trace of a check is the file trace.json beside its report.',
    ],
    [{ format: 7 }, 'format: expected "quorate-variant", got 7.'],
    [
      { name: "a\nb" },
      'name: expected a name of 1 to 200 characters without control characters, got "a\\nb".',
    ],
  ];
  for (const [changes, error] of cases) expect(errorOfVariant(changes)).toBe(error);
  const module = errorOfVariant({ rules: { module: "0".repeat(24) } });
  expect(module).toMatch(/^rules: unknown field "module"; expected one of "checkQuorum", /);
});

test("an error in a step includes the step's index", () => {
  const broken = {
    ...toyLassoTrace,
    steps: [{ ...toyLassoTrace.steps[0], action: {} }],
  };
  const error = errorOf(parseTraceDocument(JSON.stringify(broken)));
  expect(error).toBe('steps[0].action: missing required field "kind".');
});

test("reports truncated or empty input as invalid JSON", () => {
  const text = serializeQuorateDocument(toyLassoTrace);
  for (const length of [1, 20, 500, text.length - 3]) {
    expect(errorOf(parseTraceDocument(text.slice(0, length)))).toMatch(
      /^invalid JSON at line \d+, column \d+: [a-z]/,
    );
  }
  expect(errorOf(parseTraceDocument(" \n"))).toBe("invalid JSON: the input is empty.");
  expect(errorOf(parseTraceDocument("{ x"))).toBe(
    "invalid JSON at line 1, column 3: invalid symbol.",
  );
  expect(errorOf(parseTraceDocument("{\n  // note\n}"))).toBe(
    "invalid JSON at line 2, column 3: JSON has no comments.",
  );
  expect(errorOf(parseTraceDocument("[".repeat(100_000)))).toMatch(/nested more than 200 levels/);
});

test("ignores a leading byte order mark", () => {
  expect(parseTraceDocument(`\ufeff${serializeQuorateDocument(toyLassoTrace)}`).ok).toBe(true);
});

test("rejects a key named __proto__ at any depth", () => {
  const text = serializeQuorateDocument(toyLassoTrace);
  const first = text.replace("{", '{"__proto__": {"format": "quorate-trace"},');
  expect(errorOf(parseTraceDocument(first))).toMatch(
    /^top level: the key "__proto__" is not allowed/,
  );
  const nested = text.replace('"changes":{', '"changes":{"__proto__": {"x": 1},');
  expect(errorOf(parseTraceDocument(nested))).toMatch(
    /^steps\[0\]\.changes: the key "__proto__" is not allowed/,
  );
  const name = errorOfVariant({ rules: JSON.parse('{"constructor": 1}') as object });
  expect(name).toMatch(/^rules: unknown field "constructor"/);
  expect(Object.hasOwn(Object.prototype, "x")).toBe(false);
});

test("returns an error instead of throwing for invalid numbers and deeply nested input", () => {
  const text = serializeQuorateDocument(toyLassoTrace);
  for (const number of ["1e999", "-1", "1.5", "9007199254740993", "null", '"7"', "[]"]) {
    const error = errorOf(parseTraceDocument(text.replace(/"tickMs": 300/, `"tickMs": ${number}`)));
    expect(error).toMatch(/^scenarioSettings\.tickMs: expected an integer from .+, got .+/);
  }
  const deep = '{"a":'.repeat(50_000) + "1" + "}".repeat(50_000);
  for (const format of formats) errorOf(parseByFormat(format, deep));
});

test("returns a one-line error for arbitrary input", async (context) => {
  const anyText = fc.oneof(fc.string(), fc.json());
  await fc.assert(
    fc.property(anyText, fc.constantFrom(...formats), (text, format) => {
      const error = errorOf(parseByFormat(format, text));
      expect(error).toMatch(/^[^\n]+: [^\n]+[.?]$/);
    }),
    createSeededFastCheckOptions(context, 100),
  );
});
