/**
 * Tests that each mutant (a variant with a deliberate bug) violates the invariant that is expected
 * to catch it, and that the same variant without the bug does not.
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import { safetyProperties } from "../../checker/properties/properties.ts";
import { etcdVariants } from "../../model/cluster/variants.ts";
import { testMutantsAndVariants } from "./mutants.support.ts";
import { mutantVariants } from "../../checker/variants/mutants.ts";
import { replay } from "../../checker/api.ts";
import { check } from "../support/api.ts";

test("every invariant except NoPanic catches some mutant", () => {
  const caught = new Set(mutantVariants.map(({ caughtBy }) => caughtBy));
  const uncaught = safetyProperties.filter(({ name }) => !caught.has(name)).map(({ name }) => name);
  assert.deepEqual(uncaught, ["NoPanic"]);
});

testMutantsAndVariants({
  mutants: mutantVariants.filter(({ name }) => name !== "mutant:commits-older-term-by-counting"),
  checkedVariants: etcdVariants.filter(({ name }) =>
    ["etcd-3.1.4", "etcd-3.4+prevote", "etcd-3.6"].includes(name),
  ),
  maxStates: 300,
});

test("a mutant's trace replays without its module, and not as a trace of etcd", async () => {
  const { traces } = await check(
    { variant: "mutant:minority-quorum" },
    { properties: ["ElectionSafety"] },
  );
  const trace = traces["ElectionSafety"]!;
  assert.ok(replay(trace).ok);
  assert.ok(!replay({ ...trace, variant: "etcd-3.4" }).ok);
});
