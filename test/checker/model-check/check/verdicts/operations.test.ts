/** Tests compaction, sequences of membership changes, removed members and unsynced state. */

import { expect, test } from "vitest";

import type { ScenarioFile } from "#checker/api.ts";
import { formatBounds } from "#checker/model-check/check/bounds.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { slowTest } from "#test/support/suite.ts";

const committed = { term: 5, commit: 10, log: [{ term: 5, last: 10 }] };
const createScenario = (fields: Partial<ScenarioFile>): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "healthy",
  extends: "rejoin",
  electionTick: 3,
  cluster: [
    { name: "a", role: "leader", ...committed },
    { name: "b", ...committed },
    { name: "c", ...committed },
  ],
  ...fields,
});

test("a sequence that returns to an earlier membership runs exactly once", async () => {
  const changes = [
    { kind: "remove", member: "c" },
    { kind: "addVoter", member: "c" },
  ] as const;
  const scenario = createScenario({ changes, removedMembers: "keep-running" });
  const properties = [11, 12].map((max) => ({
    name: `CommitAtMost${max}`,
    description: "",
    checkState: ({ members }: { members: readonly { commit: number }[] }) =>
      members.some(({ commit }) => commit > max) ? "committed" : null,
  }));
  const { results } = await check(
    { variant: "etcd-3.6", scenario, maxCampaigns: 0 },
    { properties },
  );
  expect(results[0]?.verdict).toBe("violated");
  expect(results[1]?.verdict).not.toBe("violated");
});

test("rejects a membership change that can never be made", async () => {
  const remove = (member: string) => ({ kind: "remove", member }) as const;
  for (const [members, message] of [
    [["c", "c"], /change 2 is already in effect/],
    [["a", "b", "c"], /change 3 would leave no voter/],
  ] as const) {
    const scenario = createScenario({ changes: members.map(remove) });
    await expect(check({ variant: "etcd-3.6", scenario })).rejects.toThrow(message);
  }
});

slowTest(
  "the exact search gives a module's restart step its durable state from before the crash",
  async () => {
    const scenario = createScenario({ budgets: { proposals: 1, crashes: 1, restarts: 1 } });
    const variant = findCase("ack-before-sync");
    const { results } = await check(
      { variant, scenario, targets: ["b"] },
      { properties: ["NoPanic"] },
    );
    expect(results[0]?.verdict).toBe("violated");
  },
);

slowTest("a removed leader that keeps running drops every write (etcd-io/raft#83)", async () => {
  const changes = [{ kind: "remove", member: "a" }] as const;
  for (const [variant, removedMembers, verdict, summary] of [
    ["etcd-3.6", "stop", "holds", /a removed member stops/],
    ["etcd-3.6", "keep-running", "violated", /a removed member keeps running/],
    [findCase("step-down-on-removal"), "keep-running", "holds", /keeps running/],
  ] as const) {
    const scenario = createScenario({ changes, removedMembers });
    const report = await check({ variant, scenario }, { properties: ["EventuallyCommitted"] });
    expect(report.results[0]?.verdict).toBe(verdict);
    expect(formatBounds(report.results[0]!.bounds!)).toMatch(summary);
  }
});

slowTest(
  "after a compaction, a member that has fallen behind catches up from a snapshot",
  async () => {
    const config = { variant: "etcd-3.6", electionTick: 3, compactions: 1 };
    const { results } = await check(config, { properties: ["EventuallyCaughtUp"] });
    expect(results[0]?.verdict).toBe("holds");
    expect(results[0]?.notes, "some execution should compact").toEqual([]);
  },
);

slowTest("a change that the leader would drop does not stop time", async () => {
  const remove = (member: string) => ({ kind: "remove", member }) as const;
  for (const [members, transfers] of [
    [["a", "b"], 0],
    [["c"], 1],
  ] as const) {
    const scenario = createScenario({
      changes: members.map(remove),
      removedMembers: "keep-running",
    });
    const { results } = await check(
      { variant: "etcd-3.6", scenario, transfers },
      { properties: ["EventuallyStableLeader"] },
    );
    expect(results[0]!.verdict, results[0]!.reason ?? "").not.toBe("unknown");
  }
});
