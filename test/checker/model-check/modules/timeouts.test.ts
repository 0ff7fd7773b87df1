/** Specifies how a module's step is run with every timeout from 4 to 7, and how its results are merged. */

import { expect, test } from "vitest";

import { callStepForAllTimeouts, listOutcomes } from "#checker/core/variant-steps/timeouts.ts";
import { stepWithoutOutput } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { buildNode, buildRules, type FixtureOverrides } from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

type Fields = FixtureOverrides<NodeState>;

interface Step {
  readonly before?: Fields;
  readonly drawn?: number;
  readonly change?: (timeout: number, draws: readonly number[]) => Fields;
}

const callStep = ({ before, drawn = 0, change }: Step) =>
  callStepForAllTimeouts(
    (node, { draws }) => ({
      ...stepWithoutOutput(buildNode({ ...node, ...change?.(node.timeout, draws) })),
      drawn,
    }),
    buildNode({ timeout: 4, ...before }),
    { kind: "propose" },
    buildRules({ electionTick: 4 }),
  );

const describeOutcomes = (step: Step): string =>
  listOutcomes(callStep(step), "lazy")
    .map(
      ({ step: { node }, probability }) =>
        `${node.timeout}${node.timeoutOpen ? ".." : ""}${node.maxTimeout ?? ""} in ${16 * probability}`,
    )
    .join(", ");

specify("in 16 runs, the timeout is", describeOutcomes, {
  "4.. in 16": {
    "it is not read": {},
    "it is the second draw, reversed": {
      drawn: 2,
      change: (_, draws) => ({ timeout: 11 - draws[1]! }),
    },
  },
  "4 in 16": { "it is fixed": { before: { timeoutOpen: false } } },
  "5..6 in 16": { "its range is narrower": { before: { timeout: 5, maxTimeout: 6 } } },
  "4..5 in 8, 7 in 4, 6 in 4": {
    "one value has another effect": { change: (timeout) => ({ vote: Number(timeout === 6) }) },
  },
  "4..5 in 8, 6 in 8": {
    "it is capped": { change: (timeout) => ({ timeout: Math.min(timeout, 6) }) },
  },
});

test("an eager outcome has a fixed timeout, and only the draws that were read", () => {
  const outcomes = listOutcomes(callStep({ before: { timeout: 7 }, drawn: 1 }), "eager");
  expect(outcomes).toMatchObject(
    [4, 5, 6, 7].map((draw) => ({
      draws: [draw],
      probability: 1 / 4,
      step: { node: { timeoutOpen: false } },
    })),
  );
});
