/**
 * Compares `check` with the reference checker on the fixed scenarios. The main variants meet every
 * scenario. Each other variant and module meets one that suits it, which QUORATE_SEED selects.
 * QUORATE_EFFORT=16 crosses all of them, which takes about half an hour.
 */

import assert from "node:assert/strict";

import { without } from "es-toolkit";
import { test } from "vitest";

import { variants, type CatalogEntry } from "../../checker/api.ts";
import { recordCoverage } from "../../checker/variants/coverage.ts";
import { getTestSeed } from "../support/seeded.ts";
import { compare, isDecided, listDisagreements, type Comparison } from "./compare.support.ts";
import { createPair, listModules, rankScenarios, scenarios } from "./pairs.support.ts";

const effort = Number(process.env["QUORATE_EFFORT"] ?? 1);

/** Compares each variant in some scenarios, and returns what both checkers decided. */
async function compareAll(
  entries: readonly CatalogEntry[],
  { count, seed, maxStates }: { count: number; seed: number; maxStates: number },
) {
  const comparisons: Comparison[] = [];
  const acting = new Set<string>();
  for (const { name, description } of entries) {
    for (const scenario of rankScenarios(description, seed).slice(0, count)) {
      const [pending, coverage] = recordCoverage(() =>
        compare(createPair(name, scenario), maxStates),
      );
      comparisons.push(...(await pending));
      if (coverage.differs) acting.add(name);
    }
  }
  assert.equal(listDisagreements(comparisons).join("\n"), "");
  return { decided: comparisons.filter(isDecided), acting };
}

const listProperties = (decided: readonly Comparison[], verdict: string): Set<string> =>
  new Set(
    decided.filter(({ expected }) => expected.verdict === verdict).map(({ property }) => property),
  );

test("check agrees with the reference on the main variants", async () => {
  const names = ["etcd-3.1.4", "etcd-3.4", "etcd-3.6", "etcd-3.6+joint+append-time", "raft-basic"];
  const { decided } = await compareAll(
    names.map((name) => ({ name, description: "" })),
    { count: scenarios.length, seed: 0, maxStates: 1000 },
  );
  // With a limit on timeouts, `check` never says "holds", and these variants never vote twice.
  for (const name of without(scenarios, "second-vote"))
    assert.ok(
      decided.some(({ pair }) => pair.scenario.endsWith(`${name}.json`)),
      name,
    );
});

test("check agrees with the reference on every built-in variant and mutant", async (context) => {
  const { decided } = await compareAll(variants, {
    count: effort,
    seed: getTestSeed(context),
    maxStates: 400,
  });
  assert.ok(listProperties(decided, "violated").size >= 5);
});

test("check agrees with the reference on every module", async (context) => {
  const modules = listModules();
  const { decided, acting } = await compareAll(modules, {
    count: effort,
    seed: getTestSeed(context),
    maxStates: 400,
  });
  const risky = decided.filter(({ pair }) => acting.has(pair.variant));
  assert.ok(new Set(risky.map(({ pair }) => pair.variant)).size > modules.length / 4);
  assert.ok(listProperties(risky, "violated").size >= 10);
  assert.ok(listProperties(risky, "holds").size >= 19);
});
