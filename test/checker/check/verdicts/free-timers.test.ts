/** Tests the timer options, and properties that read timers, where a timer may expire at any time. */

import { expect } from "vitest";

import type { CheckOptions } from "#checker/check/check-options.ts";
import type { MemberView } from "#checker/core/properties/views.ts";
import { check } from "#test/support/api.ts";
import { planFor } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";

const oneRead = { reads: 1, readRetries: 0, properties: ["LinearizableReads"] };
const restart = { ...oneRead, crashes: 1, restarts: 1 };
const anyDelay = { delay: "async", properties: ["NoPanic"] } as const;

slowTest.for<[string, string, CheckOptions, boolean]>([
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

function checkNoLeader(isBad: (leader: MemberView) => boolean, options: CheckOptions = {}) {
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
