/** Tests which of a module's answers to reads are judged, and which are demanded. */

import { describe, expect, test } from "vitest";

import { Random } from "#checker/core/random.ts";
import { attemptRecovery } from "#checker/model-check/methods/recovery/attempt.ts";
import { RandomRun } from "#checker/model-check/methods/recovery/random-run.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import type { Member } from "#model/cluster/member.ts";
import { advanceReadLoop } from "#model/cluster/requests/reads.ts";
import { asLogIndex, asNodeId } from "#model/raft/ids.ts";
import { createScenario } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart } from "./designs.support.ts";
import { writeModule } from "./modules.support.ts";

const property = "LinearizableReads";

describe("the read loop", () => {
  /** Lets a follower with the open read "2.1" take a step, which may change its leader. */
  function advance(variant: string, lead: number, answers: number[], change: Partial<Member> = {}) {
    const setup = resolveModelOptions(variant, { scenario: createScenario("Lff") });
    const { initial, rules } = createUnreducedCluster(setup);
    const follower = initial[0].localStates[1]!;
    const before = { ...follower, serverReads: { count: 1, waiting: ["2.1"] }, ...change };
    const localState = { ...before, node: { ...before.node, lead: asNodeId(lead) } };
    const readStates = answers.map((index) => ({ context: "2.1", index: asLogIndex(index) }));
    const { next, read } = advanceReadLoop(
      before,
      { kind: "deliver", localState, readStates },
      rules,
    );
    return { served: read.servedIndex, isFinished: read.isFinished, loop: next.serverReads };
  }
  const module = findCase("two-answers");
  const [closed, late] = [
    { count: 1, waiting: [] },
    { count: 1, waiting: [], late: ["2.1"] },
  ];

  test.for(["etcd-3.6", "mutant:commit-taken-from-message"])(
    "of %s uses the last answer, and gives up when the leader changes",
    (variant) => {
      expect(advance(variant, 1, [0, 2])).toEqual({ served: 2, isFinished: true, loop: closed });
      expect(advance(variant, 3, [0])).toEqual({ served: null, isFinished: true, loop: closed });
    },
  );

  test("of a module judges the lowest answer of a step", () => {
    expect(advance(module, 1, [2, 0, 1]).served).toBe(0);
  });

  test("of a module judges an answer during and after a change of leader", () => {
    const answered = { served: 0, isFinished: true, loop: closed };
    expect(advance(module, 3, [0])).toEqual(answered);
    expect(advance(module, 3, [])).toEqual({ served: null, isFinished: false, loop: late });
    expect(advance(module, 1, [0], { serverReads: late })).toEqual(answered);
  });

  test("of a module forgets a late read in a crash", () => {
    const crashed = advance(module, 1, [], { serverReads: late, up: false });
    expect(crashed).toEqual({ served: null, isFinished: true, loop: closed });
  });
});

test.for([
  ["answers-and-sends", "Lff"],
  ["two-answers", "Lff"],
  ["held-read", "--"],
])("a search finds the stale read of %s", async ([name, members]) => {
  const part = { scenario: createScenario(members!), reads: 1, property };
  expect((await checkPart(findCase(name!), part)).verdict).toBe("fail");
});

extendedTest.for(["held-read", "two-answers", "second-read"])(
  "a random search finds the stale read of %s",
  async (name) => {
    const { results } = await checkPart(findCase(name), { row: "random-faults" });
    const violated = results.filter(({ verdict }) => verdict === "violated");
    expect(violated.map((result) => result.property)).toContain(property);
  },
);

describe("an attempt to recover", () => {
  const atFollower = 'input.kind === "readIndex" && node.role !== "leader"';
  const dropped = "{ node, sent: [] }";

  test.for([
    [
      "a follower returns an error",
      "nothing",
      atFollower,
      '{ ...r, sent: [], error: "ask the leader" }',
    ],
    ["a follower ignores a read", "nothing", atFollower, dropped],
    [
      "a follower keeps a read forever",
      "followerRead",
      atFollower,
      "{ ...set({ own: { held: 1 } }), sent: [] }",
    ],
    [
      "the leader ignores a forwarded read",
      "followerRead",
      'input.message?.type === "MsgReadIndex"',
      dropped,
    ],
    [
      "the leader ignores reads until somebody writes",
      "read",
      'input.kind === "readIndex" && node.role === "leader" && node.commit === 2',
      dropped,
    ],
    ["the leader refuses too", "read", 'input.kind === "readIndex"', dropped],
  ])("in which %s misses %s", ([, missed, condition, result]) => {
    const file = writeModule(`if (${condition}) return ${result}`);
    const setup = resolveModelOptions(file, { scenario: createScenario("Lff"), reads: 1 });
    const runner = new ScheduleRunner(
      { setup, draw: 0 },
      loadVariantSteps(setup.variant).unchecked,
      [],
    );
    const goal = attemptRecovery(new RandomRun(runner, new Random(1), runner.initial));
    expect(goal?.name ?? "nothing").toBe(missed);
  });
});

slowTest("a design in which only the leader serves reads recovers", async (context) => {
  const part = { row: "after-faults", scale: 0.1, seed: getTestSeed(context) };
  expect((await checkPart(findCase("leader-reads"), part)).found).toBe("pass");
});
