/** Tests that reports and variant files survive a round trip through JSON. */

import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";

import * as fc from "fast-check";
import { expect, test, type TestContext } from "vitest";

import { verdicts } from "#checker/verdict/result.ts";
import { replay } from "#checker/api.ts";
import { toReportedKind, type CheckReport } from "#checker/model-check/check/report/schema.ts";
import { searchKinds } from "#checker/model-check/check/result.ts";
import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import type { VariantFile } from "#traces/format/input-files.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { serializeQuorateDocument, type QuorateDocument } from "#traces/format/write.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { parseByFormat } from "./schemas.ts";

const count = fc.maxSafeNat();
/** Generates names. It excludes "__proto__", which the parser rejects as a key. */
const name = fc.stringMatching(/^[\w.+: -]{1,20}$/).filter((text) => text !== "__proto__");
const verdict = fc.constantFrom(...verdicts);
const worst = fc.oneof(count, fc.constant("unbounded"));
const orNull = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(arbitrary);
const amount = fc.double({ min: 0, max: 1e9, noNaN: true });
const probability = fc.double({ min: 0, max: 1, noNaN: true });

const estimate = fc.record({ value: amount, low: amount, high: amount });
const recovery: fc.Arbitrary<RecoveryTimeEstimate> = fc.record({
  tickMs: count,
  latencyMs: amount,
  distribution: fc.array(fc.tuple(count, probability), { maxLength: 5 }),
  meanMs: orNull(estimate),
  medianMs: orNull(estimate),
  p90Ms: orNull(estimate),
  p99Ms: orNull(estimate),
  p999Ms: orNull(estimate),
  campaigns: orNull(estimate),
  stepDowns: orNull(estimate),
  atLeast: fc.array(fc.record({ ms: amount, chance: estimate }), { maxLength: 2 }),
  unrecovered: estimate,
  horizonMs: count,
});

const outcomeFields = { verdict, reason: name, counterexample: name, worst, lowerBound: count };
const scopeFields = {
  ...outcomeFields,
  states: count,
  bounds: fc.record({ members: fc.array(count, { maxLength: 2 }), delayTicks: count }),
  text: name,
};

const result = fc.record(
  {
    label: name,
    kind: fc.constantFrom(...searchKinds.map(toReportedKind)),
    search: name,
    property: name,
    notes: fc.array(name, { maxLength: 2 }),
    recovery,
    ...scopeFields,
  },
  { requiredKeys: ["label", "kind", "search", "property", "verdict", "bounds", "text"] },
);

const scope = fc.record({
  kind: fc.constantFrom(...searchKinds.map(toReportedKind)),
  ...scopeFields,
});
const property = fc.record({ ...outcomeFields, scopes: fc.array(scope, { maxLength: 2 }) });

const answer = fc.constantFrom("pass", "fail", "unknown");
const row = fc.record({
  label: name,
  variant: name,
  verdict: answer,
  states: count,
  properties: fc.dictionary(name, property, { maxKeys: 2 }),
});

const report: fc.Arbitrary<CheckReport> = fc.record({
  format: fc.constant("quorate-report"),
  version: fc.constant(6),
  verdict: answer,
  summary: fc.array(row, { maxLength: 2 }),
  results: fc.array(result, { maxLength: 3 }),
});

const ruleOverrides = fc
  .constantFrom(...etcdVariants)
  .chain(({ rules }) =>
    fc.subarray(Object.entries(rules)).map((entries) => Object.fromEntries(entries)),
  );

const variantFile: fc.Arbitrary<VariantFile & QuorateDocument> = fc.record({
  format: fc.constant("quorate-variant" as const),
  version: fc.constant(2 as const),
  name,
  description: name,
  extends: name,
  rules: ruleOverrides,
});

async function assertRoundTrip(context: TestContext, arbitrary: fc.Arbitrary<QuorateDocument>) {
  const roundTrips = fc.property(arbitrary, (document) => {
    const value: unknown = JSON.parse(JSON.stringify({ ...document, quorateVersion }));
    expect(parseByFormat(document.format, serializeQuorateDocument(document))).toStrictEqual({
      ok: true,
      value,
    });
  });
  await fc.assert(roundTrips, createSeededFastCheckOptions(context, 100));
}

test("randomly generated documents are unchanged after serializing and parsing", async (context) => {
  for (const document of [report, variantFile]) await assertRoundTrip(context, document);
});

test("a trace that an earlier release wrote in version 3 replays, with message IDs", () => {
  const text = gunzipSync(readFileSync(new URL("version-3.trace.json.gz", import.meta.url)));
  const parse = (bug: string) =>
    parseTraceDocument(String(text).replace('"bug": null', `"bug": ${bug}`));
  const parsed = parse("null");
  expect.assert(parsed.ok);
  expect(parsed.value.version).toBe(5);
  expect(replay(parsed.value).ok).toBe(true);
  expect(parse('"minorityQuorum"').ok).toBe(false);
});
