import { expect, test } from "vitest";

import { Random } from "#checker/core/random.ts";
import { LeaseDetector } from "#checker/model-check/methods/sampling/leases/lease-detector.ts";
import { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import type { LogIndex } from "#model/raft/ids.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";

/** Returns the lease of a member that answers each read at once, with these indexes. */
function findLease(indexes: readonly number[]) {
  const step: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const result = stepNodeUnfrozen(node, input, rules);
    if (input.kind !== "readIndex") return result;
    const { context } = input;
    return {
      ...result,
      readStates: indexes.map((index) => ({ context, index: index as LogIndex })),
    };
  };
  const setup = buildModel("etcd-3.6", { scenario: "reads" });
  const nemesis = new ModelNemesis(new ScheduleRunner({ setup, draw: 0 }, step, []), new Random(1));
  return new LeaseDetector(step).findLease(nemesis, nemesis.rules.members[0]!);
}

test("a member that does not answer at once has no lease", () => {
  expect(findLease([])).toBeNull();
});

test("of several answers, the detector reports the one that is judged", () => {
  expect(findLease([3, 7])).toEqual({ contact: 1, index: 3 });
});
