import assert from "node:assert/strict";

import { test } from "vitest";

import { Limits } from "#checker/explore/limits.ts";
import { generateExecutions } from "#checker/methods/sampling/random.ts";
import { followSchedule } from "#checker/methods/sampling/trace.ts";
import { check } from "#checker/plan/check.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { eventuallyRecovers } from "#checker/properties/recovery.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { resolveWholeSample } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";

// Shrinking would hide a difference, but a limit or an interrupt can end it at any time.
test.for(["etcd-3.1.4+prevote", "etcd-3.6+joint"])(
  "the model repeats the unshrunk random executions of %s",
  (variant, context) => {
    const { setup, scope } = resolveWholeSample(variant, { seed: getTestSeed(context) });
    const executions = generateExecutions({ ...scope, setup }, stepNodeUnfrozen);
    // Until three of them had a member whose timer runs on, because it cannot campaign.
    for (let left = 3; left > 0;) {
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

test("a trap is reported although its shrinking is interrupted", async (context) => {
  let isInterrupted = false;
  const limits = new Limits({
    isInterrupted: () => (isInterrupted ||= new Error().stack!.includes("shrinkFailure")),
  });
  const options = { seed: getTestSeed(context) };
  const plan = resolvePlan("etcd-3.1.4+prevote", options, [eventuallyRecovers]);
  const { results } = await check(plan, limits);
  assert.ok(isInterrupted);
  assert.equal(results[0]!.verdict, "violated");
});
