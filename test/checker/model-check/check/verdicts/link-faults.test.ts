/** Tests broken and flapping links, process pauses and per-member rules. */

import { expect, test } from "vitest";

import { replay, type ModelConfig, type ScenarioFile } from "#checker/api.ts";
import { listOutcomes } from "#test/checker/model-check/check/support.ts";
import { check } from "#test/support/api.ts";
import { slowTest } from "#test/support/suite.ts";

/**
 * A healthy cluster of the members mn-0, mn-1 and sn-2 (the leader), with short timeouts and no
 * faults.
 */
const healthy: ScenarioFile = {
  format: "quorate-scenario",
  version: 2,
  name: "links",
  extends: "leader-crash",
  electionTick: 3,
  budgets: { crashes: 0, restarts: 0, proposals: 0 },
};

/** This limit suffices to find every livelock and to complete every other search in this file. */
const maxStates = 60_000;

async function checkWithOverrides(
  variant: ModelConfig["variant"],
  overrides: Partial<ScenarioFile>,
  properties: readonly string[],
): Promise<Readonly<Record<string, string | number>>> {
  const scenario = { ...healthy, ...overrides } as ScenarioFile;
  const found = await check({ variant, scenario, delay: "sync" }, { properties, maxStates });
  for (const trace of Object.values(found.traces))
    expect(replay(trace).ok, trace.claim.property).toBe(true);
  return listOutcomes(found.results);
}

slowTest("a follower cut off from the leader campaigns forever, but cannot depose it", async () => {
  const overrides = { broken: ["mn-0--sn-2"] };
  const found = await checkWithOverrides("etcd-3.4", overrides, [
    "StepDowns",
    "EventuallyStableLeader",
    "EventuallyFollowed",
    "ElectionRounds",
  ]);
  expect(found).toStrictEqual({
    StepDowns: 0,
    EventuallyStableLeader: "holds",
    EventuallyFollowed: "violated",
    ElectionRounds: "unbounded",
  });
  expect(await checkWithOverrides("etcd-3.4", {}, ["EventuallyFollowed"])).toStrictEqual({
    EventuallyFollowed: "holds",
  });
});

slowTest(
  "one-way link failures toward and away from the leader have different outcomes",
  async () => {
    const properties = ["ElectionRounds"];
    const inboundBroken = await checkWithOverrides(
      "etcd-3.4+prevote",
      { broken: ["mn-0->sn-2", "mn-1->sn-2"] },
      properties,
    );
    const outboundBroken = await checkWithOverrides(
      "etcd-3.4+prevote",
      { broken: ["sn-2->mn-0"] },
      properties,
    );
    expect(inboundBroken).not.toStrictEqual(outboundBroken);
    expect(outboundBroken).toStrictEqual({ ElectionRounds: 0 });
  },
);

slowTest(
  "with an election timeout of 5 ticks, a pause of 3 ticks can depose the leader but a pause of 2 cannot",
  async () => {
    const paused = (pauseTicks: number): Partial<ScenarioFile> => ({
      electionTick: 5,
      pauseTicks,
      targets: ["sn-2"],
      budgets: { ...healthy.budgets, partitions: 1 },
    });
    const checkPause = async (ticks: number) =>
      await checkWithOverrides("etcd-3.4+prevote", paused(ticks), ["StepDowns"]);
    expect(await checkPause(2)).toStrictEqual({ StepDowns: 0 });
    expect(await checkPause(3)).toStrictEqual({ StepDowns: 1 });
  },
);

test("rejects a malformed link and shows an example", async () => {
  const checkLink = async (broken: string) =>
    await checkWithOverrides("etcd-3.4", { broken: [broken] }, ["ElectionRounds"]);
  await expect(checkLink("mn-0")).rejects.toThrow(
    /"mn-0" is not a link; expected a form such as mn-0--mn-1/,
  );
  await expect(checkLink("mn-0--mn-7")).rejects.toThrow(/unknown member "mn-7"/);
  await expect(checkLink("mn-0--1")).rejects.toThrow(/links a member to itself/);
});

slowTest("one cut link livelocks basic Raft, but not Raft with PreVote and leases", async () => {
  const overrides = { broken: ["mn-0--sn-2"] };
  expect(await checkWithOverrides("raft-basic", overrides, ["StepDowns"])).toStrictEqual({
    StepDowns: "unbounded",
  });
  expect(await checkWithOverrides("etcd-3.4+prevote", overrides, ["StepDowns"])).toStrictEqual({
    StepDowns: 0,
  });
});

slowTest("a flapping link deposes the leader only without PreVote", async () => {
  const overrides = { flappingLinks: ["mn-0--sn-2"], unlimitedFaults: true } as const;
  expect(await checkWithOverrides("etcd-3.4", overrides, ["StepDowns"])).toStrictEqual({
    StepDowns: "unbounded",
  });
  expect(await checkWithOverrides("etcd-3.4+prevote", overrides, ["StepDowns"])).toStrictEqual({
    StepDowns: 0,
  });
});

slowTest("applies per-member rules and timeouts", async () => {
  const flapping = { flappingLinks: ["mn-0--sn-2"], unlimitedFaults: true } as const;
  const properties = ["StepDowns:0"];
  const onFlappingMember = { ...flapping, memberOverrides: { "mn-0": { preVote: false } } };
  const onOtherMember = { ...flapping, memberOverrides: { "mn-1": { preVote: false } } };
  expect(await checkWithOverrides("etcd-3.4+prevote", onFlappingMember, properties)).toStrictEqual({
    "StepDowns:0": "violated",
  });
  expect(await checkWithOverrides("etcd-3.4+prevote", onOtherMember, properties)).toStrictEqual({
    "StepDowns:0": "holds",
  });
  const slow = {
    broken: ["sn-2--mn-0", "sn-2--mn-1"],
    memberOverrides: { "mn-0": { electionTick: 8 } },
  };
  const found = await checkWithOverrides("etcd-3.4+prevote", slow, [
    "ElectionRounds",
    "TimeToStableLeader",
  ]);
  expect(found["ElectionRounds"]).toStrictEqual(1);
});
