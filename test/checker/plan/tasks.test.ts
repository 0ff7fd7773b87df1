/** Tests the scopes in which properties are checked. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { resolvePlan } from "#checker/plan/plan.ts";
import { resolveProperties } from "#checker/plan/options/user-files.ts";
import type { ModelOptions } from "#checker/plan/options/schema.ts";

const listSafetyScopes = (options: ModelOptions, names: readonly string[] = []): string[] =>
  resolvePlan("etcd-3.5", options, resolveProperties(names))
    .filter(({ scope, skipped }) => scope.kind !== "sample" && !skipped)
    .filter(({ properties }) => properties.some(({ kind }) => kind === "safety"))
    .map(({ scopeName }) => scopeName);

test("with a delay, the proof answers for safety, unless the user names a scenario or a fault", () => {
  assert.deepEqual(listSafetyScopes({}), ["any network, 2 entries", "rejoin, sync"]);
  assert.deepEqual(listSafetyScopes({ delay: 0 }), ["any network, 2 entries", "rejoin, sync"]);
  assert.deepEqual(listSafetyScopes({ delay: 0 }, ["safety"]), [
    "any network, 2 entries",
    "rejoin, sync",
  ]);
  assert.deepEqual(listSafetyScopes({ delay: 0, scenario: "rejoin" }), ["rejoin, delay 0"]);
  assert.equal(listSafetyScopes({ delay: 0, crashes: 1 }).length, 2);
});
