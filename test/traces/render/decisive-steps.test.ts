/** Tests that a counterexample shows the step that decides it, and tells it truly. */

import { expect, test } from "vitest";

import {
  createCluster,
  deliverToSelf,
  ignore,
  isMessage,
  type VariantModule,
} from "#checker/api.ts";
import { formatHeadline } from "#checker/model-check/check/report/headline.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import type { Trace } from "#traces/format/documents.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";

const runSearch = (variant: string | VariantModule, search: string) =>
  runPlan(selectTasks(planFor(variant, { quick: true }), search));

const listKinds = (trace: Trace) => withEvents(trace).events.map(({ kind }) => kind);

slowTest("a step that changes only own is shown, and so is the timeout of a transfer", async () => {
  const outcome = await runSearch(findCase("ratis-844"), "transfer");
  const trace = outcome.culprit!.trace!;
  expect(listKinds(trace)).toEqual([
    "transferRequested",
    "received",
    "received",
    "transferAbandoned",
  ]);
  const [cancellation, timeout] = withEvents(trace).events.slice(2);
  expect(trace.steps[cancellation!.steps[0]! - 1]!.differs).toEqual(["own"]);
  expect(timeout!.text).toBe("mn-0 gives up its transfer to mn-1, which has timed out");
  expect(formatHeadline(outcome)).not.toContain("write");
});

slowTest("the request in a trap waits until a transfer has timed out", async () => {
  const { culprit } = await runSearch(findCase("hashicorp-493"), "after-faults");
  const kinds = listKinds(culprit!.trace!);
  expect(kinds).toContain("transferAbandoned");
  expect(kinds.lastIndexOf("writeRequested")).toBeGreaterThan(
    kinds.lastIndexOf("transferAbandoned"),
  );
});

extendedTest("a wrong commit is not blamed on a healthy leader", async () => {
  const { culprit, byProperty } = await runSearch(findCase("logcabin-160"), "random-faults");
  expect(byProperty["LeaderCompleteness"]!.verdict).toBe("violated");
  expect(culprit!.property).toBe("StateMachineSafety");
});

const isHigherReply = (...[node, input]: Parameters<NonNullable<VariantModule["step"]>>) =>
  node.role === "leader" && isMessage(input, "MsgAppResp") && input.message.term > node.term;

slowTest("a module's table shows that it commits no write after a reboot", async () => {
  const variant: VariantModule = {
    extends: "etcd-3.6",
    step: (node, input, rules, base) =>
      isHigherReply(node, input, rules, base) ? ignore(node) : base(node, input, rules),
  };
  const { culprit } = await runSearch(variant, "rejoin-2-behind");
  expect(culprit).toMatchObject({ property: "EventuallyCommitted", search: { kind: "scenario" } });
});

test("a message has its own term, even if its receiver campaigns in the same step", () => {
  const variant: VariantModule = {
    extends: "etcd-3.6",
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (!isHigherReply(node, input, rules, base)) return result;
      return deliverToSelf(result, { type: "MsgTimeoutNow" }, input, rules, base);
    },
  };
  const { initial, listActions, step, recordTrace } = createCluster(variant);
  let state = initial;
  while (state.members[2]!.role === "leader") {
    const actions = listActions(state);
    state = step(state, actions.find(({ kind }) => kind === "deliver") ?? actions.at(-1)!);
  }
  expect(buildTraceTimeline(recordTrace(state)).steps.at(-1)!.description).toBe(
    "sn-2 receives mn-1's reply of term 152, steps down, and campaigns in term 153.",
  );
});

slowTest(
  "a cycle has a row for the rejection that only resets the leader's next index",
  async () => {
    const options = {
      scenario: findCase("conflicting-tail.json"),
      properties: ["EventuallyCaughtUp"],
    };
    const trace = (await runPlan(planFor(findCase("hidden-step"), options))).culprit!.trace!;
    const cycle = withEvents(trace).events.filter(({ repeats }) => repeats);
    const shown = cycle.flatMap(({ steps }) => steps);
    const resets = trace.steps.flatMap(({ action, changes }, i) => {
      const isRejection = action.kind === "deliver" && action.message.reject;
      const movesNext = Object.values(changes.members).some((member) => "progress" in member);
      return isRejection && movesNext && i + 1 >= shown[0]! ? [i + 1] : [];
    });
    expect(resets.length).toBeGreaterThan(1);
    expect(shown).toEqual(expect.arrayContaining(resets));
  },
);

slowTest("a member that wins and resigns in one step does not lose", async () => {
  const options = {
    scenario: findCase("leader-down.json"),
    properties: ["EventuallyStableLeader"],
  };
  const trace = (await runPlan(planFor(findCase("wins-and-resigns"), options))).culprit!.trace!;
  const text = withEvents(trace)
    .events.map((event) => event.text)
    .join("\n");
  expect(text).toContain("stops campaigning");
  expect(text).not.toContain("loses");
});

extendedTest("shrinking lowers a huge initial term", async () => {
  const row = await runPlan(planFor(findCase("copycat-ca918d5"), { quick: true }));
  expect(formatHeadline(row)).toMatch(/term 1\b/);
});
