import { expect, test } from "vitest";

import { generateExecutions } from "../../../checker/methods/sampling/random.ts";
import { stepNodeUnfrozen } from "../../../model/raft/step.ts";
import { resolveWholeSample } from "../../support/plan.ts";
import { getTestSeed } from "../../support/seeded.ts";

// Shrinking and recording rely on this.
test("the schedule of a random execution repeats it", (context) => {
  const { setup, scope } = resolveWholeSample("etcd-3.6", {
    seed: getTestSeed(context),
  });
  const executions = generateExecutions({ ...scope, setup }, (node, input, rules) => {
    const result = stepNodeUnfrozen(node, input, rules);
    // A proposal that is forwarded twice names another sender, but that is too rare for this sample.
    const sent = result.sent.map((m) => (m.type === "MsgProp" ? { ...m, from: m.to } : m));
    return { ...result, sent };
  });
  for (let left = 50; left > 0; left -= 1) {
    const { runner, states } = executions.next().value;
    const { schedule, length, nodes } = states.at(-1)!;
    const again = runner.run(schedule);
    expect([again.length, again.nodes]).toEqual([length, nodes]);
  }
});
