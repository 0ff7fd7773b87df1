/** The slow cases of progress-properties.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { replay, type UserProperty } from "#checker/api.ts";
import { check, computeCheckExitCode } from "#test/support/api.ts";
import {
  defineEventually,
  healthy,
  listVerdicts,
  loneCandidate,
  afterLeaderCrash,
  fixTimeoutOf,
} from "./progress-properties.support.ts";
import { generalScenarioNames } from "#test/support/builders.ts";

test("a limit does not hold in the deadlock of etcd 3.1's PreVote", async () => {
  const config = { variant: "etcd-3.1.4+prevote", members: 5 };
  const verdicts = await listVerdicts(config, "ElectionRounds:1", "EventuallyCommitted");
  assert.deepEqual(verdicts, ["violated", "violated"]);
});

test("etcd 3.6 passes the default check of every built-in scenario", async () => {
  for (const scenario of generalScenarioNames) {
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

test("a user's invariant holds only within a bound on campaigns that the user chose", async () => {
  const checkTermsBelow = async (limit: number, options = {}) => {
    const property: UserProperty = {
      name: "LowTerm",
      description: "",
      checkState: ({ members }) => (members[0]!.term < limit ? null : "the term is high"),
    };
    const config = { ...loneCandidate, ...options };
    return (await check(config, { properties: [property], maxStates: 500 })).results[0]!;
  };
  assert.equal((await checkTermsBelow(20)).verdict, "violated");
  assert.equal((await checkTermsBelow(20, { maxCampaigns: 4 })).verdict, "holds");
  assert.equal((await checkTermsBelow(20, { preVote: true })).verdict, "holds");
  const { verdict, reason } = await checkTermsBelow(1e6, { noReduction: ["term-normalization"] });
  assert.equal(verdict, "unknown");
  assert.match(reason!, /no violation within \d\d+ campaigns/);
});

test("the search without collisions finds the worst cases of the full search", async () => {
  const config = { variant: "etcd-3.5", scenario: afterLeaderCrash, delay: 1 };
  const properties = ["ElectionRounds", "StepDowns", "TimeToStableLeader"];
  const pruned = await check(config, { properties });
  const full = await check({ ...config, collisions: 2 }, { properties });
  for (const [i, { property, worst, withCollisions, basis }] of pruned.results.entries()) {
    assert.deepEqual([worst, withCollisions], [full.results[i]!.worst, []]);
    assert.equal(full.results[i]!.withCollisions!.length, 2);
    assert.ok(basis!.states < full.results[i]!.basis!.states);
    assert.ok(replay(pruned.traces[property]!).ok);
  }
});

test("a module without random timeouts can split the vote forever", async () => {
  const variant = fixTimeoutOf("follower", "preCandidate", "candidate");
  const { results, traces, checks } = await check(
    { variant, scenario: afterLeaderCrash, delay: 1 },
    { properties: ["EventuallyStableLeader"] },
  );
  assert.equal(results[0]!.verdict, "violated");
  assert.match(checks[0]!.assumptions.summary, /collide forever, because they are not random/);
  assert.ok(replay(traces["EventuallyStableLeader"]!, null, variant).ok);
});

test("a user's eventually must become true again from every state", async () => {
  const config = { variant: "etcd-3.5", ...healthy, proposals: 1 };
  const agrees = defineEventually(({ members }) =>
    members.every(({ commit }) => commit === members[0]!.index),
  );
  assert.deepEqual(await listVerdicts(config, agrees), ["holds"]);
  const mayWrite = defineEventually(({ environment }) => environment.remainingBudget.proposals > 0);
  const trace = (await check(config, { properties: [mayWrite] })).traces["Custom"]!;
  assert.ok(replay(trace, mayWrite).ok);
  assert.ok(!replay(trace, agrees).ok);
});

test("with delayed messages, split votes are a counterexample only without fair timeouts", async () => {
  const config = { variant: "etcd-3.4", scenario: afterLeaderCrash, delay: 1 };
  const properties = ["EventuallyStableLeader", "ElectionRounds"];
  const fair = await check({ ...config, collisions: 1 }, { properties });
  assert.deepEqual(
    fair.results.map(({ verdict }) => verdict),
    ["holds", "holds"],
  );
  const { worst, withCollisions } = fair.results[1]!;
  assert.deepEqual([worst, withCollisions], [1, [3]]);
  assert.match(fair.checks[0]!.assumptions.fairness!, /--no-fair-timeouts/);

  await assert.rejects(check({ ...config, delay: "sync", collisions: 1 }), /no effect/);

  const unfair = await check({ ...config, fairTimeouts: false }, { properties });
  const lasso = unfair.traces["EventuallyStableLeader"]!;
  assert.ok(replay(lasso).ok);
  const { fairTimeouts, ...network } = lasso.network;
  assert.match(JSON.stringify(replay({ ...lasso, network })), /collision/);
});
