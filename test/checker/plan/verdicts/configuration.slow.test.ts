/** The slow cases of configuration.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { resolveModelOptions } from "#checker/plan/options/setup.ts";
import { check } from "#test/support/api.ts";
import { scenarioFile, verdicts } from "./configuration.support.ts";

test("one member that is not yet upgraded can cause a stale read (etcd#20418)", async () => {
  const scenario = scenarioFile({
    extends: "reads",
    memberOverrides: { "mn-0": { repeatedRead: "sameId" } },
  });
  assert.equal(
    await verdicts({ variant: "etcd-3.4.42", scenario }, "LinearizableReads"),
    "violated",
  );
});

test("enabling client reads does not implicitly limit the number of election timeouts", async () => {
  const config = { variant: "mutant:two-votes-in-one-term", scenario: "bootstrap", reads: 1 };
  const { scenario, searchConfig } = resolveModelOptions(config.variant, {
    reads: 1,
    network: "async",
  });
  assert.deepEqual(
    [scenario.budgets.expiries, searchConfig.network.timers],
    [undefined, undefined],
  );
  const budgeted = { ...config, network: "async", crashes: 0, reads: 0 } as const;
  assert.equal(await verdicts({ ...budgeted, expiries: 2 }, "ElectionSafety"), "violated");
  const { checks, results } = await check(
    { ...budgeted, members: 2, expiries: 1 },
    { properties: ["ElectionSafety"] },
  );
  assert.equal(results[0]?.verdict, "unknown");
  assert.ok(checks[0]?.assumptions.bounds.includes("1 election timeout"));
});
