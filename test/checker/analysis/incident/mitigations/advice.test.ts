/**
 * Checks the states on the way to each change that `incident` can advise. A new kind of change does not
 * compile until it has its checks here.
 */

import { expect, test } from "vitest";

import { check, type CheckOptions } from "#checker/api.ts";
import { summarizeRow } from "#checker/model-check/check/report/json.ts";
import type { RowSummary } from "#checker/model-check/check/report/schema.ts";
import { findVariant } from "#checker/analysis/incident/explain/models.ts";
import type { AdvisedChange } from "#checker/analysis/incident/wording/advice.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { extendedTest } from "#test/support/suite.ts";

type Step = readonly [title: string, run: () => Promise<RowSummary>];

/** @param server - A release and its flag, as in "3.4 --pre-vote" or "3.5 --pre-vote=false". */
function findModelOf(server: string): string {
  const [version, flag] = server.split(" ");
  const preVote = flag === undefined ? null : flag === "--pre-vote";
  return findVariant({ version: version!, preVote, tickAdvance: null }).name;
}

const checkStep = (title: string, variant: string, options: CheckOptions): Step => [
  title,
  async () => (await check(variant, { ...options, maxSeconds: 3600 })).summary,
];

/**
 * The mixtures of two servers, and the chain of restarts that leads through them. Other tests check the
 * releases by themselves. One without PreVote can livelock, and the advice says so. The way to it must still be
 * safe, and never leave the cluster stuck.
 */
function rollOut(from: string, to: string): Step {
  async function run() {
    const next = resolveVariant(findModelOf(to));
    const rollout = buildRollout(resolveVariant(findModelOf(from)), next);
    const properties = ["safety", "StableLeaderReachable", "EventuallyRecovers"];
    const plan = planFor(rollout, next.rules.preVote ? { quick: true } : { properties });
    const searches = ["random-faults/3", "after-faults/1", "member-down"];
    // On the way to 3.3, a restart can livelock while terms drift apart, so the chain's search cannot decide.
    const chain = to === "3.3" ? [] : ["oneUpgrade"];
    const mixtures = selectTasks(plan, ...searches, ...chain, "generated-starts");
    return summarizeRow(await runPlan({ ...mixtures, assessesCoverage: false }));
  }
  return [`from ${from} to ${to}`, run];
}

/**
 * A rollout cannot change timers, so these steps fix one mixture. In it, mn-1 has just restarted with a stale
 * log and a higher term, and sn-2 leads. A fast member always times out before a slow one.
 */
function mixTimers(
  variant: string,
  fast: readonly string[],
  rules: readonly string[] = [],
  property = "EventuallyStableLeader",
): Step {
  const set = [...fast.map((member) => `${member}.electionTick=3`), ...rules];
  const options = { scenario: "rejoin", electionTick: 9, set, property };
  return checkStep(`${variant} with ${set.join(", ")}`, variant, options);
}

const fastMembers = [
  ["mn-1"],
  ["mn-0"],
  ["sn-2"],
  ["mn-1", "mn-0"],
  ["mn-1", "sn-2"],
  ["mn-0", "sn-2"],
];
const mixturesWithPreVote = ["etcd-3.4+prevote", "etcd-3.6"].flatMap((variant) =>
  fastMembers.map((fast) => mixTimers(variant, fast)),
);

const stepsByChange: Record<AdvisedChange["kind"], readonly Step[]> = {
  preVote: [
    rollOut("3.4", "3.4 --pre-vote"),
    ...["3.5", "3.6", "3.7"].map((version) => rollOut(`${version} --pre-vote=false`, version)),
    // A fast member gets PreVote first, even if it has left the cluster without a leader. Then the others do.
    mixTimers("etcd-3.4", ["mn-1"], ["mn-1.preVote=true"]),
    mixTimers("etcd-3.4", ["mn-0"], ["mn-0.preVote=true", "mn-1.preVote=true"]),
    mixTimers("etcd-3.4", ["sn-2"], ["sn-2.preVote=true", "mn-1.preVote=true"]),
  ],
  upgrade: [
    // These differ only in their timers after a restart, which a rollout cannot mix. So each is checked alone.
    ...["3.1.4", "3.2.32"].flatMap((server) => [
      checkStep(`${server} by itself`, findModelOf(server), {
        property: ["safety", "StableLeaderReachable", "EventuallyRecovers"],
      }),
      checkStep(`the restart of a leader of ${server}`, findModelOf(server), {
        scenario: "leader-crash",
        restarts: 1,
        // In 3.2, terms drift apart after the restart, so only the sample above can test that a way out remains.
        property: server === "3.2.32" ? "safety" : ["safety", "StableLeaderReachable"],
      }),
    ]),
    rollOut("3.2.32", "3.3"),
    rollOut("3.3", "3.4 --pre-vote"),
    rollOut("3.3", "3.4"),
    rollOut("3.4", "3.5"),
    rollOut("3.5", "3.6"),
  ],
  // After its one restart the timers are equal. The release keeps its livelock, but chance can end that.
  longerTimers: ["3.1.4", "3.3", "3.4"].map((server) =>
    checkStep(`the restart in ${server}`, findModelOf(server), {
      scenario: "rejoin",
      property: "StableLeaderReachable",
    }),
  ),
  equalTimers: mixturesWithPreVote,
  defaultTimers: mixturesWithPreVote,
};

const steps = [...new Set(Object.values(stepsByChange).flat())];

test("every change has a step to check", () => {
  expect(Object.values(stepsByChange)).not.toContainEqual([]);
});

extendedTest.for(steps)("%s passes", async ([, run]) => {
  const { verdict, properties, culprit = "" } = await run();
  expect(verdict, JSON.stringify(properties[culprit])).toBe("pass");
});

extendedTest(
  "shorter timers without PreVote, which are never advised, fail that check",
  async () => {
    const [, run] = mixTimers("etcd-3.4", ["mn-1"], [], "StableLeaderReachable");
    expect((await run()).verdict).toBe("fail");
  },
);
