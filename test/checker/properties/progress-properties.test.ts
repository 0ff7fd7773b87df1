/** Tests EventuallyCommitted, a user's `eventually`, lost snapshots and fair timeouts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { replay, type ModelConfig, type UserProperty, type VariantModule } from "#checker/api.ts";
import { explainUnfairTimeouts } from "#checker/plan/fair-timeouts.ts";
import { buildModel, resolveVariant } from "#checker/plan/options/setup.ts";
import { loadVariantModuleObject } from "#checker/variants/load.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { check } from "#test/support/api.ts";
import { selectBySuite, slowTest } from "#test/support/suite.ts";
import {
  defineEventually,
  healthy,
  listVerdicts,
  loneCandidate,
  fixTimeoutOf,
} from "./progress-properties.support.ts";

const neverCommits: VariantModule = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const sent = result.sent.map((message) => ({
      ...message,
      commit: message.commit > node.commit ? node.commit : message.commit,
    }));
    return { ...result, node: { ...result.node, commit: node.commit }, sent };
  },
};

const neverForwardsWrites: VariantModule = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return { ...result, sent: result.sent.filter(({ type }) => type !== "MsgProp") };
  },
};

const dropsLeadersWrite: VariantModule = {
  extends: "etcd-3.5",
  step: (node, input, rules, base) =>
    input.kind === "propose" && node.role === "leader"
      ? { node, sent: [], events: [] }
      : base(node, input, rules),
};

const neverRecordsLeader: VariantModule = {
  extends: "etcd-3.5",
  step(before, input, rules, base) {
    const { node, ...result } = base(before, input, rules);
    return { ...result, node: node.role === "follower" ? { ...node, lead: 0 } : node };
  },
};

const variants = selectBySuite<readonly (readonly [name: string, variant: typeof neverCommits])[]>({
  fast: [["drops the leader's write", dropsLeadersWrite]],
  slow: [
    ["never records the leader", neverRecordsLeader],
    ["never commits", neverCommits],
  ],
});

for (const [name, variant] of variants) {
  test(`EventuallyCommitted is violated by a variant that ${name}, and the trace shows the write`, async () => {
    const { traces } = await check(
      { variant, ...healthy },
      { properties: ["EventuallyCommitted"] },
    );
    const trace = traces["EventuallyCommitted"]!;
    assert.equal(trace.claim.kind, "lasso");
    assert.equal(trace.steps.filter(({ action }) => action.kind === "propose").length, 1);
    assert.ok(replay(trace, null, variant).ok);
  });
}

slowTest(
  "EventuallyCommitted holds without forwarding, because the client tries the leader",
  async () => {
    const config = { variant: neverForwardsWrites, ...healthy };
    assert.deepEqual(await listVerdicts(config, "EventuallyCommitted"), ["holds"]);
  },
);

test("EventuallyCommitted exempts a member that is not connected to the leader", async () => {
  const config = { variant: "etcd-3.5", ...healthy, broken: ["mn-0->sn-2"] };
  assert.deepEqual(await listVerdicts(config, "EventuallyCommitted"), ["holds"]);
});

/** A scenario of members with the given fields, and by default with empty logs. */
const defineCluster = (...members: Partial<NonNullable<ScenarioFile["cluster"]>[number]>[]) =>
  ({
    format: "quorate-scenario",
    version: 2,
    name: "own",
    extends: "rejoin",
    electionTick: 3,
    cluster: members.map((member, i) => ({ name: "abc"[i]!, term: 1, log: [], ...member })),
  }) as const;

const down = { condition: "down" } as const;

test("no limit holds without a stable leader, whichever method decides", async () => {
  const limits = ["ElectionRounds", "ElectionRounds:1", "StepDowns", "StepDowns:0"];
  const properties = [...limits, "TimeToStableLeader:9", "EventuallyCommitted"];
  const lone = { variant: "etcd-3.5", scenario: defineCluster({}, down), electionTick: 10 };
  const configs: ModelConfig[] = [
    lone,
    { ...lone, noReduction: ["partial-order"] },
    { ...lone, scenario: defineCluster(down, down) },
  ];
  for (const config of configs) {
    const { results, traces } = await check(config, { properties });
    for (const { property, verdict } of results) assert.equal(verdict, "violated", property);
    assert.ok(replay(traces["ElectionRounds:1"]!).ok);
  }
  const timeless = { ...lone, electionTick: 2, skew: "async" } as const;
  assert.deepEqual(await listVerdicts(timeless, "ElectionRounds:1"), ["unknown"]);
});

test("a leader commits an entry that its followers already hold", async () => {
  const log = [{ term: 1, last: 11 }];
  const follower = { log, commit: 10 };
  const scenario = defineCluster({ ...follower, role: "leader" }, follower, follower);
  for (const variant of ["etcd-3.1.4", "etcd-3.6"])
    assert.deepEqual(await listVerdicts({ variant, scenario }, "EventuallyCommitted"), ["holds"]);
});

test("a scenario may name its default properties", async () => {
  const checkDefaults = (...properties: string[]) =>
    check({ variant: "etcd-3.5", scenario: { ...defineCluster({}, {}), properties } });
  const { results } = await checkDefaults("StepDowns:0");
  assert.equal(results.map(({ property }) => property).join(), "StepDowns:0");
  await assert.rejects(checkDefaults("Nonsense"), /properties: "Nonsense"/);
});

test("a cycle in which no time passes is a gap, for a proof as well", async () => {
  // The leader answers every response with another heartbeat.
  const variant: VariantModule = {
    extends: "etcd-3.5",
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (input.kind !== "deliver" || input.message.type !== "MsgHeartbeatResp") return result;
      const { message } = input;
      const again = { ...message, type: "MsgHeartbeat", from: node.id, to: message.from } as const;
      return { ...result, sent: [again] };
    },
  };
  const config = { variant, ...healthy, crashes: 1, targets: ["1"] };
  const { results } = await check(config, { properties: ["StepDowns:0"] });
  assert.match(results[0]!.reason!, /time can stop forever/);
});

test("a lasso without a majority of running members is not blamed on the protocol", async () => {
  const config = { variant: "etcd-3.5", ...healthy, crashes: 2, targets: ["1", "2"] };
  const { results } = await check(config, { properties: ["EventuallyStableLeader"] });
  assert.equal(results[0]!.cause, "noQuorum");
  assert.match(results[0]!.reason!, /^2 of 3 members stay down or isolated/);
  assert.match(results[0]!.notes!.join(), /allow faults on only a minority/);
});

test("broken links and an impossible start are not blamed on the protocol either", async () => {
  const explain = async (fields: object, property: string) => {
    const scenario = {
      format: "quorate-scenario",
      version: 2,
      electionTick: 3,
      ...fields,
    } as const;
    const { results } = await check({ variant: "etcd-3.5", scenario }, { properties: [property] });
    return results[0]!.reason!;
  };
  const broken = ["mn-0--mn-1", "mn-0--sn-2", "mn-1->sn-2"];
  assert.match(await explain({ broken }, "EventuallyStableLeader"), /^the broken links/);
  const member = (name: string, last: number) => ({
    name,
    term: 1,
    commit: last,
    log: [{ term: 1, last }],
  });
  const cluster = [member("a", 2), member("b", 1), member("c", 1)];
  assert.match(
    await explain({ cluster }, "LeaderCompleteness"),
    /entry 2 committed on a, but on no/,
  );
  const leaders = cluster.map((each) => ({ ...each, role: "leader" }));
  assert.match(await explain({ cluster: leaders }, "ElectionSafety"), /scenario starts that way$/);
});

test("an entry that the others hold in their snapshots is not an impossible start", async () => {
  const compacted = { term: 5, commit: 9, compacted: 9, log: [{ term: 5, last: 9 }] };
  const cluster = [
    { name: "a", term: 5, commit: 5, log: [{ term: 3, last: 5 }] },
    { name: "b", ...compacted, role: "leader", progress: { e: { match: 9 } } },
    { name: "c", ...compacted },
    { name: "d", ...compacted },
    { name: "e", term: 0, log: [] },
  ] as const;
  const scenario = { format: "quorate-scenario", version: 2, electionTick: 3, cluster } as const;
  const { results } = await check({ variant: "etcd-3.6", scenario }, { properties: ["NoPanic"] });
  assert.equal(results[0]!.verdict, "violated");
  assert.doesNotMatch(results[0]!.reason!, /The scenario starts/);
});

test("a search that has not started reports neither its size nor an empty trace", async () => {
  const config = { variant: "etcd-3.5", ...healthy };
  const { results, traces } = await check(config, { properties: ["ElectionRounds"], maxStates: 1 });
  assert.equal(results[0]!.reason, "the search reached --max-states");
  assert.deepEqual(traces, {});
});

test("no member has to restart, even if all are down", async () => {
  const scenario = defineCluster({}, down);
  const config = { variant: "etcd-3.5", scenario, crashes: 1, restarts: 2, targets: ["a", "b"] };
  const someoneUp = defineEventually(({ members }) => members.some(({ up }) => up));
  const trace = (await check(config, { properties: [someoneUp] })).traces["Custom"]!;
  assert.ok(replay(trace, someoneUp).ok);
  assert.ok(
    !replay(
      trace,
      defineEventually(() => true),
    ).ok,
  );
});

slowTest("time passes although the leader ignores the report of a failed snapshot", async () => {
  const variant: VariantModule = {
    extends: "etcd-3.5",
    step: (node, input, rules, base) =>
      input.kind === "deliver" && input.message.type === "MsgSnapStatus" && input.message.reject
        ? { node, sent: [], events: [] }
        : base(node, input, rules),
  };
  const ahead = { log: [{ term: 1, last: 5 }], commit: 5, compacted: 4 };
  const scenario = defineCluster({ ...ahead, role: "leader" }, ahead, {});
  const { traces } = await check(
    { variant, scenario, loss: 1 },
    { properties: ["EventuallyCaughtUp"] },
  );
  assert.equal(traces["EventuallyCaughtUp"]?.claim.kind, "lasso");
});

test("a cycle with growing terms violates only a condition that stays false", async () => {
  const conditions: NonNullable<UserProperty["eventually"]>[] = [
    ({ members }) => members[0]!.term % 1000 === 0,
    ({ members }) => members[0]!.term > 1e9,
    ({ members }) => members[0]!.term === members[1]!.term,
    ({ members }) => members[0]!.role === "leader",
  ];
  const verdicts = [];
  for (const condition of conditions)
    verdicts.push(...(await listVerdicts(loneCandidate, defineEventually(condition))));
  assert.deepEqual(verdicts, ["unknown", "unknown", "violated", "violated"]);
});

test("timeouts are fair only if they are random and can outlast a round trip", () => {
  const load = (variant: VariantModule) => loadVariantModuleObject(variant, resolveVariant);
  const explain = (
    variant: VariantModule | string,
    options: { delay: number; scenario?: string },
  ) =>
    explainUnfairTimeouts(
      buildModel(typeof variant === "string" ? variant : load(variant), options),
    );
  for (const variant of ["etcd-3.1.4", "etcd-3.6", fixTimeoutOf()])
    assert.equal(explain(variant, { delay: 3 }), null);
  assert.match(explain("etcd-3.6", { delay: 4 })!, /round trip of 10 ticks/);
  for (const role of ["follower", "candidate"])
    assert.match(explain(fixTimeoutOf(role), { delay: 0 })!, /not random/);
  const eightOrNineTicks: VariantModule = {
    extends: "etcd-3.5",
    step(before, input, rules, base) {
      const { node, ...result } = base(before, input, rules);
      return { ...result, node: { ...node, timeout: Math.max(8, node.timeout) } };
    },
  };
  assert.equal(explain(eightOrNineTicks, { delay: 0, scenario: "partition" }), null);
  assert.match(
    explain(eightOrNineTicks, { delay: 1, scenario: "partition" })!,
    /no more than the delay/,
  );
});

test("--no-fair-timeouts is an error if it has no effect", async () => {
  const config = { variant: "etcd-3.5", fairTimeouts: false };
  await assert.rejects(check(config), /only with --delay/);
  await assert.rejects(check({ ...config, delay: 0 }, { properties: ["safety"] }), /no effect/);
});
