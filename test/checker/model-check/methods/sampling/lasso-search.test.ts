/** Tests the search for lassos with fixed timeouts. */

import { expect, test } from "vitest";

import type { ModelConfig } from "#checker/library/arguments.ts";
import { replay } from "#checker/library/traces.ts";
import {
  faultFreeLassoSearch,
  faultyLassoSearch,
} from "#checker/model-check/methods/sampling/lasso-search.ts";
import { resolveProperties } from "#checker/model-check/options/property-files.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { checkCore } from "#test/support/core.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

async function assertReplayableLasso(
  config: ModelConfig,
  method = faultFreeLassoSearch,
): Promise<void> {
  const { verdicts, traces } = await checkCore(config, ["EventuallyStableLeader"], {
    methods: [method],
  });
  expect(verdicts).toStrictEqual(["violated"]);
  const trace = traces["EventuallyStableLeader"]!;
  expect(trace.claim.kind).toBe("lasso");
  expect(replay(trace).ok).toBe(true);
}

test.for([
  ["etcd-3.6", "ElectionRounds", ["EventuallyStableLeader"], true],
  ["etcd-3.6", "ElectionRounds", [], false],
  ["etcd-3.6", "EventuallyFollowed", ["EventuallyStableLeader"], false],
  ["etcd-3.4", "ElectionRounds", ["EventuallyStableLeader"], false],
] as const)(
  "in %s, the search for %s is needless once %j is proved: %s",
  ([release, name, proved, expected]) => {
    const [property, ...premises] = resolveProperties([name, ...proved]);
    const setup = resolveModelOptions(release, {});
    expect(faultyLassoSearch.isNeedless!(property!, setup, premises)).toBe(expected);
  },
);

slowTest("finds the deadlock of PreVote in etcd 3.1 with five members (etcd#9586)", () =>
  assertReplayableLasso({ variant: "etcd-3.1.4+prevote", members: 5 }),
);

slowTest("finds the livelock without PreVote with seven members and etcd's default timers", () =>
  assertReplayableLasso({ variant: "etcd-3.4", members: 7, electionTick: 10 }),
);

extendedTest("finds a livelock that needs a fault", () =>
  assertReplayableLasso(
    { variant: "etcd-3.1.4", scenario: "partition", members: 5 },
    faultyLassoSearch,
  ),
);
