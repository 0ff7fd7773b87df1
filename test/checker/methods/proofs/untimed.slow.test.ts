/** The slow cases of untimed.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { resolveModelOptions } from "../../../../checker/check/options/setup.ts";
import type { ModelOptions } from "../../../../traces/format/options.ts";
import {
  ask,
  compareWithExactSearch,
  exampleModule,
  limitStates,
  listFindings,
  provesNoPanic,
} from "./untimed.support.ts";

test("proves the safety of the module that hides no fault", async () => {
  assert.ok(await provesNoPanic(() => false, {}));
});

test("the exact search never contradicts the proof for two and four members", async () => {
  const models: ModelOptions[] = [
    { members: 2, loss: 1 },
    { members: 2, crashes: 1, restarts: 1 },
    { members: 2, partitions: 1, heals: 1 },
    { members: 4 },
  ];
  for (const options of models) {
    const setup = resolveModelOptions("etcd-3.5", { electionTick: 3, ...options });
    assert.ok((await compareWithExactSearch(setup, 150_000)) > 0, JSON.stringify(options));
  }
});

test("the exact search never contradicts the proof for modules, or without PreVote", async () => {
  const modules = ["keep-timer", "tie-break", "priority", "eager-commit"].map(exampleModule);
  for (const variant of ["etcd-3.1.4", "etcd-3.4", ...modules]) {
    const setup = resolveModelOptions(variant, { electionTick: 3 });
    assert.ok((await compareWithExactSearch(setup)) > 0, variant);
  }
});

test("proves the safety of a new cluster whose timeout is too short for a lease to be certain", async () => {
  for (const variant of ["etcd-3.4", "etcd-3.6"]) {
    const setup = resolveModelOptions(variant, { scenario: "bootstrap" });
    assert.equal((await listFindings(ask(setup, ["safety"]), limitStates(30_000))).length, 10);
    await compareWithExactSearch(setup);
  }
});
