/** Tests what the everyday faults demand of a change, and what they leave to its design. */

import { describe, expect, test } from "vitest";

import { findCase } from "#test/support/corpus.ts";
import { mapTasks, planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart, formatScreen } from "./designs.support.ts";
import { unchanged, writeFile } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

const neutral = { ...unchanged, extends: "etcd-3.6+joint" };
const stable = "EventuallyStableLeader";

test.for(["member-down", "split-votes", "follower-returns", "joint-removal"])(
  "%s strikes each member",
  (name) => {
    const targets = selectTasks(planFor(neutral), name).tasks.map(({ setup: { scenario } }) =>
      scenario.budgets.partitions > 0
        ? scenario.targets[0]
        : scenario.cluster!.findIndex(({ condition }) => condition === "down") + 1,
    );
    expect(targets.toSorted()).toEqual([1, 2, 3]);
  },
);

test("a JSON variant meets everyday faults, and a release only if its proof fails", () => {
  const meets = (variant: string) =>
    planFor(variant).tasks.some(
      ({ search, unlessProved }) => !unlessProved && search.kind === "everydayFault",
    );
  expect(meets(resolveExampleVariantPath("../without-lead-fix.json"))).toBe(true);
  expect(meets("etcd-3.6")).toBe(false);
});

async function assertFails([name, row, property]: readonly string[]): Promise<void> {
  const { culprit } = await checkPart(findCase(name!), { row: row! });
  expect(culprit).toMatchObject({ property, verdict: "violated" });
}

test.for([
  ["waraft-74415ce", "deaf-leader", "EventuallyResigns"],
  ["writes-during-transfer", "transfer/around-write", "NoTransferTimeoutOrStaleTarget"],
])("%s fails in %s, by %s", assertFails);

slowTest.for([
  ["transfer-short-deadline", "transfer/around-write", "NoTransferTimeoutOrStaleTarget"],
  ["transfer-needs-idle", "transfer/around-write", "NoTransferTimeoutOrStaleTarget"],
  ["transfer-at-once", "transfer/after-write", "NoTransferTimeoutOrStaleTarget"],
  ["fixed-timeout", "split-votes/sn-2", stable],
  ["hands-over-to-dead-favourite", "member-down/mn-0", "EventuallyCommitted"],
  ["flaky-resigns", "follower-returns/mn-1", stable],
])("%s fails in %s, by %s", assertFails);

extendedTest.for([
  ["hashicorp-634-inline", "split-votes/sn-2", stable],
  ["no-lease-prevote", "follower-returns/mn-1", "StepDowns:0"],
])("%s fails in %s, by %s", assertFails);

describe("a design is not asked", () => {
  slowTest.for([
    ["to stay awake while it is idle", "quiesce-ok", "deaf-leader"],
    ["for a stable leader while its favorite is deaf", "once", "deaf-leader"],
    [
      "to complete a transfer after its leader has resigned",
      "resign-after-write",
      "transfer/around-write",
    ],
    ["to complete a transfer that the operator cancels", "once", "transfer/around-write"],
  ] as const)("%s", async ([, name, row]) => {
    expect((await checkPart(findCase(name), { row })).results[0]!.verdict).toBe("holds");
  });

  slowTest("to accept transfers", async () => {
    const outcome = await runPlan(
      selectTasks(planFor(findCase("refuses-transfers")), "transfer", "member-down/mn-0"),
    );
    expect(outcome.verdict).toBe("pass");
    expect(formatScreen(outcome)).toContain("the leader accepts no transfer");
  });

  test("to hand over to a witness", () => {
    const plan = planFor(resolveExampleVariantPath("witness-design.variant.ts"));
    expect(selectTasks(plan, "transfer/after-write")).toMatchObject({
      tasks: [{ setup: { scenario: { members: 2 } } }],
      omitted: [],
    });
  });

  test("to resign or to keep its leader, if it has no CheckQuorum", () => {
    const { tasks } = planFor({ ...neutral, extends: "etcd-3.6+no-check-quorum" });
    const properties = tasks.flatMap((task) => task.properties);
    expect(properties).not.toContain("EventuallyResigns");
    expect(properties).not.toContain("StepDowns:0");
  });

  slowTest("to keep its leader, if it has no PreVote", async () => {
    const variant = resolveExampleVariantPath("keep-timer.variant.ts");
    const { results } = await checkPart(variant, { row: "follower-returns/mn-1" });
    expect(results[0]).toMatchObject({ property: stable, verdict: "holds" });
  });

  test("to run with two members, if its allowsStart needs a third", () => {
    const plan = planFor({ ...neutral, allowsStart: (nodes) => nodes[2]!.role !== "leader" });
    expect(plan.tasks.map(({ setup }) => setup.scenario.members)).not.toContain(2);
    expect(selectTasks(plan, "tied-votes").tasks).toHaveLength(1);
  });
});

test("only a large search may give up at its size", async () => {
  const plan = mapTasks(planFor(neutral), (task) => ({ ...task, maxStates: 1 }));
  const decide = async (id: string) =>
    (await runPlan(selectTasks(plan, id))).byProperty[stable]!.verdict;
  expect(await decide("member-down/mn-0")).toBe("unknown");
  expect(await decide("split-votes/mn-0")).toBe("none found");
});

describe("with --members", () => {
  test.for([2, 3, 4, 5, 7])("%i, no search has another size", (members) => {
    const sizes = planFor(neutral, { members }).tasks.flatMap(({ scope, setup }) => {
      if (scope.kind === "sample") return scope.sizes;
      return scope.kind === "starts" ? scope.members : setup.scenario.members;
    });
    expect(new Set(sizes)).toEqual(new Set([members]));
  });

  test("2, no progress is demanded without one of them", () => {
    const plan = selectTasks(planFor(neutral, { members: 2 }), "everydayFault");
    expect(plan.tasks.filter(({ search }) => /mn-/.test(search.id))).toEqual([]);
  });

  slowTest.for(["generated-starts/first", "deaf-leader"])(
    "5, a module for five members passes %s",
    async (row) => {
      expect((await checkPart(findCase("five"), { members: 5, row, scale: 0.1 })).found).toBe(
        "pass",
      );
    },
  );

  extendedTest.for(["generated-starts/first", "after-faults"])(
    "4, a livelock of %s is not shrunk to fewer",
    async (row) => {
      const part = { members: 4, electionTick: 3, row, skip: ["EventuallyRecovers"], scale: 0.2 };
      const { traces } = await checkPart(findCase("stall-idle"), part);
      expect(traces[stable]!.members).toHaveLength(4);
    },
  );
});

// A leader that hands over by choice is not counted as deposed.

const handOverIf = (condition: string): string => `
  const result = base(node, input, rules);
  const { role, leadTransferee, id } = result.node;
  if (role !== "leader" || leadTransferee !== 0 || !isMessage(input, "MsgHeartbeatResp")) return result;
  const to = input.message.from;
  if (!(${condition})) return result;
  return andThen(result, (next) => base(next, { kind: "transferLeader", to, draws: input.draws }, rules));`;

const usurp = `
  const result = base(node, input, rules);
  if (node.role !== "preCandidate" || !isMessage(input, "MsgHeartbeat")) return result;
  const message = { ...input.message, type: "MsgTimeoutNow" };
  return andThen(result, (next) => base(next, { ...input, message }, rules));`;

extendedTest.for([
  ["a handover to the member that may drop out", { verdict: "holds" }, handOverIf("to === 2")],
  [
    "handing over forever",
    { verdict: "violated", trace: { claim: { kind: "lasso" } } },
    handOverIf("to + id === 4"),
  ],
  ["a returning follower that feigns a handover", { verdict: "violated" }, usurp],
] as const)("%s gives %o for StepDowns:0", async ([, expected, body]) => {
  const file = writeFile(`import { andThen, isMessage } from "quorate";
    export const variant = { extends: "etcd-3.6", step(node, input, rules, base) { ${body} } };`);
  const plan = mapTasks(planFor(file, { electionTick: 4 }), ({ setup, ...task }) => {
    const budgets = { ...setup.scenario.budgets, crashes: 0, restarts: 0 };
    return { ...task, setup: { ...setup, scenario: { ...setup.scenario, budgets } } };
  });
  const { byProperty } = await runPlan(selectTasks(plan, "follower-returns/mn-1"));
  expect(byProperty["StepDowns:0"]).toMatchObject(expected);
});
