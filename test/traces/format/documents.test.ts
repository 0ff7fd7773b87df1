/**
 * Tests that reports, comparisons, recovery time distributions and variant files survive a round
 * trip through JSON.
 */

import assert from "node:assert/strict";
import test from "node:test";
import type { TestContext } from "node:test";

import fc from "fast-check";

import { etcdVariants } from "../../../model/cluster/variants.ts";
import type {
  VariantComparison,
  VariantComparisonRow,
  RecoveryTimeOdds,
  CheckReport,
  VariantFile,
} from "../../../traces/format/documents.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import type { QuorateDocument } from "../../../traces/format/read.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";

const count = fc.maxSafeNat();
/** Generates names. It excludes "__proto__", which the parser rejects as a key. */
const name = fc.stringMatching(/^[\w.+: -]{1,20}$/).filter((text) => text !== "__proto__");
const verdict = fc.constantFrom("holds", "violated", "unknown");
const worst = fc.oneof(count, fc.constant("unbounded"));
const orNull = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(arbitrary);
const amount = fc.double({ min: 0, max: 1e9, noNaN: true });
const probability = fc.double({ min: 0, max: 1, noNaN: true });
const counts = fc.dictionary(name, count, { maxKeys: 4 });
const config = {
  network: fc.record({
    delay: fc.oneof(count, fc.constantFrom("sync", "lockstep", "async")),
    order: fc.constantFrom("fifo", "any"),
    loss: count,
    dup: count,
    skew: fc.oneof(count, fc.constant("async")),
  }),
  bounds: fc.record({
    capacity: count,
    maxCampaigns: orNull(count),
    countedStepDowns: orNull(count),
  }),
  reductions: fc.record({
    timeouts: fc.constantFrom("lazy", "eager"),
    termNormalization: fc.boolean(),
    por: fc.boolean(),
  }),
};

const report = fc.record({
  format: fc.constant("quorate-report"),
  version: fc.constant(2),
  results: fc.array(
    fc.record(
      {
        variant: name,
        scenario: name,
        ...config,
        property: name,
        verdict,
        worst,
        depth: count,
        trace: name,
        reason: name,
        expected: verdict,
        notes: fc.array(name, { maxLength: 2 }),
      },
      {
        requiredKeys: [
          "variant",
          "scenario",
          "network",
          "bounds",
          "reductions",
          "property",
          "verdict",
        ],
      },
    ),
    { maxLength: 3 },
  ),
  explorations: fc.array(
    fc.record(
      {
        variant: name,
        scenario: name,
        states: count,
        transitions: count,
        depth: count,
        boundHits: counts,
        actions: counts,
        frontier: count,
        stopReason: orNull(name),
      },
      {
        requiredKeys: [
          "variant",
          "states",
          "transitions",
          "depth",
          "boundHits",
          "actions",
          "stopReason",
        ],
      },
    ),
    { maxLength: 3 },
  ),
}) as fc.Arbitrary<CheckReport>;

const row = fc.record({
  variant: name,
  safety: verdict,
  rounds: orNull(worst),
  elections: orNull(worst),
  stepDowns: orNull(worst),
  ticks: orNull(worst),
  eventuallyStableLeader: verdict,
  stableLeaderReachable: verdict,
  meanSeconds: orNull(amount),
  p99Seconds: orNull(amount),
  probabilityAtLeast13s: orNull(probability),
  states: count,
  scenario: name,
  ...config,
  electionTick: count,
  tickMs: count,
  disruptions: orNull(worst),
  vacuous: fc.array(name),
  appliedReductions: fc.record({ progress: fc.array(name), safety: fc.array(name) }),
  notes: fc.array(name),
  members: count,
  assumptions: fc.record({
    model: name,
    scenario: name,
    network: name,
    clocks: name,
    bounds: fc.array(name),
    faults: fc.array(name),
    excludedFaults: fc.array(name),
    fairness: orNull(name),
  }),
  lowerBounds: counts,
  limitingBounds: counts,
  stableStates: count,
  transitions: count,
  depth: count,
  stopReason: orNull(name),
  traces: fc.dictionary(name, name),
}) as fc.Arbitrary<VariantComparisonRow>;

const comparison: fc.Arbitrary<VariantComparison> = fc.record({
  format: fc.constant("quorate-comparison" as const),
  version: fc.constant(2 as const),
  rows: fc.array(row, { maxLength: 3 }),
});

const odds: fc.Arbitrary<RecoveryTimeOdds> = fc.record({
  format: fc.constant("quorate-odds" as const),
  version: fc.constant(2 as const),
  variant: name,
  electionTick: count,
  tickMs: count,
  meanTicks: orNull(amount),
  distribution: fc.array(fc.tuple(count, probability), { maxLength: 5 }),
  medianTicks: orNull(amount),
  p90Ticks: orNull(amount),
  p99Ticks: orNull(amount),
  truncatedProbability: probability,
  expectedCampaigns: orNull(amount),
  expectedStepDowns: orNull(amount),
});

const ruleOverrides = fc
  .constantFrom(...etcdVariants)
  .chain(({ rules }) =>
    fc
      .subarray(Object.entries(rules).filter(([field]) => field !== "bug"))
      .map((entries) => Object.fromEntries(entries)),
  );

const variantFile: fc.Arbitrary<VariantFile> = fc.record({
  format: fc.constant("quorate-variant" as const),
  version: fc.constant(2 as const),
  name,
  description: name,
  extends: name,
  rules: ruleOverrides,
});

function assertRoundTrip(context: TestContext, arbitrary: fc.Arbitrary<QuorateDocument>): void {
  const roundTrips = fc.property(arbitrary, (document) => {
    const value: unknown = JSON.parse(JSON.stringify(document));
    assert.deepEqual(parseQuorateDocument(document.format, serializeQuorateDocument(document)), {
      ok: true,
      value,
    });
  });
  fc.assert(roundTrips, createSeededFastCheckOptions(context, 100));
}

test("randomly generated documents are unchanged after serializing and parsing", (context) => {
  for (const document of [report, comparison, odds, variantFile])
    assertRoundTrip(context, document);
});
