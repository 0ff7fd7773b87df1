/**
 * Tests that each mutant (a variant with a deliberate bug) violates the invariant that is expected
 * to catch it, and that the same variant without the bug does not.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { safetyProperties } from "../../checker/properties/properties.ts";
import { mutationNames } from "../../model/raft/rules.ts";
import { mutantVariants, etcdVariants } from "../../model/cluster/variants.ts";
import { testMutantsAndVariants } from "./mutants.support.ts";

test("every mutation has a mutant, and every invariant except NoPanic catches some mutant", () => {
  assert.deepEqual(
    mutantVariants.map(({ rules }) => rules.bug),
    [...mutationNames],
  );
  const caught = new Set(mutantVariants.map(({ caughtBy }) => caughtBy));
  const uncaught = safetyProperties.filter(({ name }) => !caught.has(name)).map(({ name }) => name);
  assert.deepEqual(uncaught, ["NoPanic"]);
});

testMutantsAndVariants({
  mutants: mutantVariants.filter(({ rules }) => rules.bug !== "commitsOlderTermByCounting"),
  checkedVariants: etcdVariants.filter(({ name }) =>
    ["etcd-3.1.4", "etcd-3.4+prevote", "etcd-3.6"].includes(name),
  ),
  maxStates: 300,
});
