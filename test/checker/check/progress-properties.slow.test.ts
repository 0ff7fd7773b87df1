/** The slow cases of progress-properties.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { computeCheckExitCode } from "../../../checker/check/expectations.ts";
import { scenarioNames } from "../../../model/cluster/scenarios.ts";
import { check } from "../../support/api.ts";
import { defineEventually, healthy, listVerdicts } from "./progress-properties.support.ts";

test("a limit does not hold in the deadlock of etcd 3.1's PreVote", async () => {
  const config = { variant: "etcd-3.1.4+prevote", members: 5 };
  const verdicts = await listVerdicts(config, "ElectionRounds:1", "EventuallyCommitted");
  assert.deepEqual(verdicts, ["violated", "violated"]);
});

test("etcd 3.6 passes the default check of every built-in scenario", async () => {
  for (const scenario of scenarioNames) {
    const { results } = await check({ variant: "etcd-3.6", scenario });
    assert.equal(computeCheckExitCode(results), 0, scenario);
  }
});

test("a user's eventually is judged by concrete indexes, and can find a livelock", async () => {
  const hasRealIndex = defineEventually(({ members }) => members[0]!.commit === 2603551);
  assert.deepEqual(await listVerdicts({ variant: "etcd-3.5", ...healthy }, hasRealIndex), [
    "holds",
  ]);
  const catchesUp = defineEventually(({ members }) => members[1]!.index === members[0]!.index);
  assert.deepEqual(await listVerdicts({ variant: "etcd-3.4", electionTick: 3 }, catchesUp), [
    "violated",
  ]);
});

test("a member catches up although its snapshot or its response is lost", async () => {
  const config = { variant: "etcd-3.6", scenario: "rejoin-far-behind", electionTick: 3, loss: 1 };
  assert.deepEqual(await listVerdicts(config, "EventuallyCaughtUp"), ["holds"]);
});

test("with a delay, a default check bounds the election rounds unless the model is large", async () => {
  const findRounds = async (config: Parameters<typeof check>[0]) =>
    (await check(config)).results.find(({ property }) => property === "ElectionRounds")!;
  const config = { variant: "etcd-3.5", delay: 1, maxEntries: 1 };
  const small = await findRounds({ ...config, members: 2 });
  assert.deepEqual([small.verdict, small.worst, small.withCollisions], ["holds", 1, []]);
  const large = await findRounds({ ...config, members: 5 });
  assert.deepEqual([large.verdict, large.optional], ["unknown", true]);
  assert.match(large.reason!, /unless --property asks for it/);
});
