import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { generateExecutions } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { followSchedule } from "#checker/model-check/methods/sampling/trace.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { findCase } from "#test/support/corpus.ts";
import { askSample } from "#test/support/samples.ts";
import { getTestSeed, testSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import { checkRecovery } from "./recovery.support.ts";

// Shrinking and recording rely on this.
test("the schedule of a random execution repeats it", (context) => {
  const { setup, scope } = askSample("etcd-3.6", [], {
    seed: getTestSeed(context),
  });
  const executions = generateExecutions({ ...scope, setup }, (node, input, rules) => {
    const result = stepNodeUnfrozen(node, input, rules);
    // A proposal that is forwarded twice names another sender, but that is too rare for this sample.
    const sent = result.sent.map((m) => (m.type === "MsgProp" ? { ...m, from: m.to } : m));
    return { ...result, sent };
  });
  for (let left = selectBySuite({ fast: 10, slow: 50 }); left > 0; left -= 1) {
    const { runner, states } = executions.next().value;
    const { schedule, length, nodes } = states.at(-1)!;
    const again = runner.run(schedule);
    expect([again.length, again.nodes]).toEqual([length, nodes]);
  }
});

test("a missing message is not replaced by one that names another sender", () => {
  // A module is also asked for transfers at a follower, which forwards them in the name of the transferee.
  const setup = buildModel(findCase("resign-on-write.mjs"), {
    scenario: "partition",
  });
  const runner = new ScheduleRunner({ setup, draw: 0 }, stepNodeUnfrozen, []);
  const [own, other] = runner.initial.nodes.filter(({ role }) => role === "follower");
  const transfer = (to: NodeId) => ({ kind: "transfer", member: own!.id, to, draw: 0 }) as const;
  const first = runner.run([transfer(own!.id)]);
  const both = runner.run([transfer(other!.id)], first);
  expect(both.lastSent.map(({ from }) => from)).toEqual([other!.id]);
  const message = { ...first.lastSent[0]!, context: "missing" };
  const after = runner.apply(both, { kind: "deliver", member: message.to, message, draw: 0 });
  expect(after?.schedule.at(-1)).toMatchObject({ message: first.lastSent[0] });
});

// Shrinking would hide a difference, but a limit or an interrupt can end it at any time.
extendedTest.for([
  // Before 3.4 the membership is fixed, so every member can campaign.
  ["etcd-3.1.4+prevote", 0],
  ["etcd-3.4", 3],
  ["etcd-3.6+joint", 3],
] as const)(
  "the model repeats the unshrunk random executions of %s",
  ([variant, overdueTimers], context) => {
    const { setup, scope } = askSample(variant, [], { seed: getTestSeed(context) });
    const executions = generateExecutions({ ...scope, setup }, stepNodeUnfrozen);
    // Until enough of them had a member whose timer runs on, because it cannot campaign.
    let left: number = overdueTimers;
    for (let tried = 0; left > 0 || tried < 30; tried += 1) {
      expect(tried).toBeLessThan(10_000);
      const { runner, states } = executions.next().value;
      // The cost of following a schedule grows with the square of its length.
      const execution = states.findLast(({ length }) => length <= 100);
      if (execution === undefined) continue;
      followSchedule({ runner, execution, down: [] }, stepNodeUnfrozen);
      if (execution.nodes.some(({ electionElapsed, timeout }) => electionElapsed > timeout))
        left -= 1;
    }
  },
);

slowTest(
  `a trap is reported although its shrinking is interrupted (seed ${testSeed})`,
  async () => {
    let isInterrupted = false;
    const limits = new Limits({
      isInterrupted: () => (isInterrupted ||= new Error().stack!.includes("shrinkFailure")),
    });
    const { verdict } = await checkRecovery("etcd-3.1.4+prevote", 1, limits);
    expect(isInterrupted).toBe(true);
    expect(verdict).toBe("violated");
  },
);
