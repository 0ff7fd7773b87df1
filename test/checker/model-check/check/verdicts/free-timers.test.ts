/** Tests the timer options, and properties that read timers, where a timer may expire at any time. */

import { expect, test } from "vitest";

import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import type { MemberView } from "#checker/core/properties/user-code/views.ts";
import { check } from "#test/support/api.ts";
import { planFor } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";

const oneRead = { reads: 1, readRetries: 0, properties: ["LinearizableReads"] };
const restart = { ...oneRead, crashes: 1, restarts: 1 };
const anyDelay = { delay: "async", properties: ["NoPanic"] } as const;

slowTest.for<[string, string, CheckRequestOptions, boolean]>([
  ["etcd-3.6", "reads", oneRead, false],
  ["etcd-3.6", "reads", restart, true],
  ["etcd-3.6", "rejoin", anyDelay, true],
  ["etcd-3.6+no-tick-advance", "reads", restart, false],
  ["etcd-3.1.4", "reads", restart, false],
])(
  "%s in %s with %j accepts and names a timeout only if that changes the search",
  async ([variant, name, given, matters]) => {
    const options = { ...given, expiries: 0 };
    // A scenario file may always give a timeout.
    const search = async (electionTick: number) => {
      const file = { format: "quorate-scenario", version: 2, extends: name, electionTick } as const;
      return (await check(variant, { ...options, scenario: file })).results[0]!;
    };
    const [short, long] = [await search(2), await search(3)];
    expect(short.states !== long.states).toBe(matters);
    expect(long.bounds!.timeout?.electionTick).toBe(matters ? 3 : undefined);

    for (const timeout of [{ electionTick: 2 }, { set: ["mn-1.election-tick=2"] }]) {
      const plan = () => planFor(variant, { ...options, ...timeout, scenario: name });
      if (matters) expect(plan).not.toThrow();
      else expect(plan).toThrow(/has no effect/);
    }
  },
);

function checkNoLeader(isBad: (leader: MemberView) => boolean, options: CheckRequestOptions = {}) {
  const property = {
    name: "Mine",
    description: "No leader is bad.",
    checkTransition: (_: MemberView, after: MemberView) =>
      after.role === "leader" && isBad(after) ? "a bad leader" : null,
  };
  return check("etcd-3.6", { scenario: "reads", ...oneRead, ...options, properties: [property] });
}

slowTest.for<[string, (leader: MemberView) => boolean]>([
  ["electionElapsed", (leader) => leader.electionElapsed > 0],
  ["electionElapsed", (leader) => ({ ...leader }).electionElapsed > 0],
  ["electionElapsed", (leader) => JSON.stringify(leader).includes('"electionElapsed":1')],
  ["heartbeatElapsed", (leader) => leader.heartbeatElapsed === 0],
  ["recentActive", ({ progress }) => progress.some((peer) => !peer.recentActive)],
])("a property may read %s only where ticks are counted (%#)", async ([field, isBad]) => {
  await expect(checkNoLeader(isBad)).rejects.toThrow(`reads "${field}", which has no value`);
  expect((await checkNoLeader(isBad, { delay: "sync" })).verdict).toBe("fail");
});

slowTest("a property that reads no timer is still decided", async () => {
  const hasPeer = (lag: number) => (leader: MemberView) =>
    leader.progress.some(({ match }) => match === leader.index - lag);
  expect((await checkNoLeader(hasPeer(1), { proposals: 1 })).verdict).toBe("fail");
  expect((await checkNoLeader(hasPeer(-1), { expiries: 0 })).verdict).toBe("pass");
});

slowTest.for(["etcd-3.6", "etcd-3.6+no-check-quorum"])(
  "a leader of %s can give up a transfer, as it can where ticks are counted",
  async (variant) => {
    const property = {
      name: "Mine",
      description: "No leader gives up a transfer.",
      checkTransition: (before: MemberView, after: MemberView) =>
        after.role === "leader" && before.leadTransferee !== null && after.leadTransferee === null
          ? "it gives up"
          : null,
    };
    const options = { ...oneRead, transfers: 1, expiries: 0, heartbeats: 1 };
    const { verdict } = await check(variant, {
      ...options,
      scenario: "reads",
      properties: [property],
    });
    expect(verdict).toBe("fail");
  },
);

test("the limit on an isolated member's campaigns is neither accepted nor claimed", () => {
  const options = { ...anyDelay, expiries: 1 };
  const file = {
    format: "quorate-scenario",
    version: 2,
    extends: "partition",
    budgets: { soloCampaigns: 0 },
  } as const;
  expect(() => planFor("etcd-3.6", { ...options, scenario: file })).toThrow(
    /soloCampaigns has no effect/,
  );

  const { scope, setup } = planFor("etcd-3.6", { ...options, scenario: "partition" }).tasks[0]!;
  const names = listBounds(scope, setup).events!.map(({ name }) => name);
  expect(names).toContain("expiries");
  expect(names).not.toContain("soloCampaigns");
});

test("a member's timeout is accepted only if that member may restart", () => {
  const plan = (member: string) => () =>
    planFor("etcd-3.6", {
      ...anyDelay,
      scenario: "leader-crash",
      expiries: 0,
      set: [`${member}.election-tick=3`],
    });
  expect(plan("sn-2")).not.toThrow();
  expect(plan("mn-1")).toThrow(/has no effect/);
});
