/** The slow cases of exactness.test.ts. */

import assert from "node:assert/strict";
import test from "node:test";

import { areOddsExact, buildModelSetup } from "../../../support/model.ts";
import { computeRecoveryTimeOdds } from "../../../../checker/methods/probability/recovery-time.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import type { ScenarioFile } from "../../../../traces/format/documents.ts";
import {
  computeMaxSamplingError,
  computeKsDistance,
  sampleRecoveryTicks,
} from "../../check/verdicts/sample-recovery.ts";

test("the distribution is exact with oneEntryPerAppend and differs from the one with batched appends", () => {
  // The leader steps down while the first member is still catching up. That member then votes for
  // the rejoining member, unless one batched append has already brought it up to date.
  const setupWith = (oneEntryPerAppend: boolean): ModelSetup => {
    const withLog = (last: number) => ({ term: 7, log: [{ term: 7, last }], commit: 15 });
    const scenario: ScenarioFile = {
      format: "quorate-scenario",
      version: 2,
      name: "rejoin-ahead",
      extends: "rejoin",
      oneEntryPerAppend,
      cluster: [
        { ...withLog(15), name: "mn-0" },
        { ...withLog(20), name: "sn-2", role: "leader" },
        { ...withLog(18), name: "mn-1", condition: "restarted", term: 8, vote: "mn-1" },
      ],
    };
    return buildModelSetup("etcd-3.5", { scenario, electionTick: 3 });
  };
  const [single, batched] = [
    computeRecoveryTimeOdds(setupWith(true)),
    computeRecoveryTimeOdds(setupWith(false)),
  ];
  assert.ok(areOddsExact(single));
  const runs = 300;
  const sample = sampleRecoveryTicks(setupWith(true), { runs, seed: 1, patience: 1 });
  assert.ok(computeKsDistance(sample, single.distribution) < computeMaxSamplingError(runs, 200));
  assert.ok(computeKsDistance(sample, batched.distribution) > computeMaxSamplingError(runs, 200));
});
