/** Tests how the members of a module begin: by default, with `init`, and after a restart. */

import { range, uniq } from "es-toolkit";
import { describe, expect, test } from "vitest";

import type { ModelOptions } from "#checker/api.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import { termByTermProof } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { listEnabledSteps } from "#model/cluster/path.ts";
import { listDrawnNodes } from "#model/cluster/timers/open-timeouts.ts";
import { runMethod } from "#test/checker/model-check/methods/tripwires.support.ts";
import { createScenario } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, scaleSamples, selectTasks, toProblem } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

const rejoin = { scenario: "rejoin", electionTick: 3 };

const writeWithInit = (init: string): string =>
  writeFile(`export const variant = {
    extends: "etcd-3.6", own: { count: 0, seenTerm: 0, kept: 0 }, durable: ["kept"], init: ${init},
    step: (node, input, rules, base) => base(node, input, rules) };`);

/** Lists, for each member, the nodes with which it may begin. */
function listFirstNodes(file: string, options: ModelOptions) {
  const { initial, rules } = createUnreducedCluster(resolveModelOptions(file, options));
  return initial[0].localStates.map(({ node }) => listDrawnNodes(node, rules.electionTick));
}

const listFirstTimeouts = (file: string, options: ModelOptions): number[][] =>
  listFirstNodes(file, options).map((nodes) => nodes.map(({ timeout }) => timeout));

describe("the first state", () => {
  test("has each timeout that init makes of one of etcd's", () => {
    const timeouts = listFirstTimeouts(findCase("doubled"), { scenario: createScenario("Lff") });
    for (const each of timeouts) expect(each).toEqual([6, 8, 10]);
  });

  test("only a restarted member has the own that a restart writes", () => {
    const members = listFirstNodes(findCase("keep-term"), rejoin);
    expect(members.map(([node]) => node?.own !== undefined)).toEqual([false, true, false]);
  });

  test("only a restarted member has the timeout that a restart sets", () => {
    expect(listFirstTimeouts(findCase("restart-short"), rejoin)).toEqual([
      [3, 4, 5],
      [3],
      [3, 4, 5],
    ]);
  });
});

describe("a restart before the initial state", () => {
  test("may raise the term", () => {
    const [raised, plain] = [findCase("restart-term"), "etcd-3.6"].map(
      (variant) => listFirstNodes(variant, rejoin)[1]![0]!.term,
    );
    expect(raised).toBe(plain! + 1);
  });

  test.for(["restart-beyond", "restart-jitter"])("is refused for %s, with advice", (name) => {
    expect(() => listFirstNodes(findCase(name), rejoin)).toThrow("condition=down --restarts 1");
  });

  test.for([
    ["sends a message", 'send(result, 1, "MsgAppResp")'],
    ["panics", '({ ...result, panic: "no" })'],
    ["forgets the vote", "update(result, { vote: 0 })"],
    ["lowers the term", "update(result, { term: node.term - 1 })"],
    [
      "loses the log",
      "update(result, { log: { base: { term: 0, last: 0 }, runs: [] }, commit: 0 })",
    ],
  ])("is refused if it %s", ([, restarted]) => {
    const file = writeFile(`import { send, update } from "quorate";
      export const variant = { extends: "etcd-3.6", step(node, input, rules, base) {
        const result = base(node, input, rules);
        return input.kind === "restart" ? ${restarted} : result;
      } };`);
    expect(() => listFirstNodes(file, rejoin)).toThrow("cannot start this module");
  });
});

describe("a module is asked for an init", () => {
  const askedForTimeout = "expected an init that returns the timeout";

  function takeFirstSteps(result: string, declarations = ""): void {
    const file = writeFile(`import { update } from "quorate";
      export const variant = { extends: "etcd-3.6", ${declarations} step(node, input, rules, base) {
        const result = base(node, input, rules);
        return ${result};
      } };`);
    const cluster = createUnreducedCluster(resolveModelOptions(file, rejoin));
    listEnabledSteps(cluster, cluster.initial[0]);
  }

  test("if it declares own", () => {
    expect(() => listFirstNodes(findCase("cached-lazy"), rejoin)).toThrow(
      "variant.init: the module declares own",
    );
  });

  test("before any step, if its code sets a timeout", () => {
    const scenario = findCase("voted.json");
    expect(() => listFirstNodes(findCase("grant-waits"), { scenario })).toThrow(askedForTimeout);
  });

  const onWrite = 'input.kind !== "propose" ? result :';
  const computed = 'update(result, { [["time", "out"].join("")]: 9 })';
  test.for([
    ["in a step that never runs", `${onWrite} update(result, { timeout: 9 })`],
    ["under a quoted name", `${onWrite} update(result, { "timeout": 9 })`],
    ["through the draws", `${onWrite} base(node, { ...input, draws: [9] }, rules)`],
    ["under a computed name", `input.kind === "tick" ? ${computed} : result`],
    ["under a computed name, in a restart", `input.kind === "restart" ? ${computed} : result`],
  ])("if it sets a timeout %s", ([, result]) => {
    expect(() => takeFirstSteps(result!)).toThrow(askedForTimeout);
    expect(() => takeFirstSteps(result!, "init: () => ({}),")).toThrow(askedForTimeout);
    takeFirstSteps(result!, "init: ({ timeout }) => ({ timeout }),");
  });

  test.for([
    ["passes its draws on", "base(node, { ...input, draws: input.draws }, rules)"],
    ["reads its timeout", "node.timeout > 4 ? { ...result, sent: [] } : result"],
  ])("but not if it only %s", ([, result]) => {
    expect(() => takeFirstSteps(result!)).not.toThrow();
  });
});

describe("init", () => {
  test("sets own and the timeout from the member's state", () => {
    const file = writeWithInit(
      "(node) => ({ own: { ...node.own, seenTerm: node.term }, timeout: 10 * node.id })",
    );
    expect(listFirstNodes(file, { scenario: createScenario("Lff") })).toMatchObject(
      [10, 20, 30].map((timeout) => [{ timeout, own: { seenTerm: 2 } }]),
    );
  });

  test.for([
    ["() => []", "expected { own }, { timeout } or both"],
    ["(node) => node.own", "expected { own }, { timeout } or both"],
    ["() => ({ timeout: 0 })", "timeout: expected a positive whole number"],
    ["() => ({ own: { count: 1 } })", "expected the fields of variant.own"],
    ["({ own }) => [{}, { own: { ...own, seenTerm: 1 } }]", "own.seenTerm: expected one value"],
    ["({ own }) => [{}, { own: { ...own, kept: 1 } }]", "own.kept: expected one value"],
    ["(node) => node.a.b", "init threw TypeError"],
    ["{}", "variant.init: expected a function"],
  ])("is rejected if it is %s", ([init, message]) => {
    expect(() => listFirstNodes(writeWithInit(init!), rejoin)).toThrow(message);
  });

  test("keeps allowsStart from taking the declared own for the initial one", () => {
    const allows = (condition: string) => () => {
      const file = writeWithInit(
        `({ own }) => ({ own: { ...own, kept: 1 } }), allowsStart: ([node]) => ${condition}`,
      );
      return isStartAllowed(resolveModelOptions(file, rejoin));
    };
    expect(allows("node.own.kept === 0")).toThrow(/allowsStart.* reads own before init has set it/);
    expect(allows("node.id === 1")()).toBe(true);
  });

  slowTest(
    "has all its choices sampled, with every timeout and for each member independently",
    () => {
      const setup = resolveModelOptions(findCase("second-choice"), {
        scenario: createScenario("--"),
      });
      const { unchecked } = loadVariantSteps(setup.variant);
      const starts = range(900).map((draw) => {
        const { nodes } = new ScheduleRunner({ setup, draw }, unchecked, []).initial;
        return nodes.map(({ timeout, own }) => `${timeout} ${String(own?.["forgets"])}`).join();
      });
      expect(uniq(starts)).toHaveLength((3 * 2) ** 2);
    },
  );

  slowTest("keeps the proof of safety from overlooking a value that no step returns", async () => {
    // Only the first step of a member can vote twice, because every step clears the flag.
    async function prove(init: string) {
      const file = writeFile(`import { isMessage, update } from "quorate";
        export const variant = { extends: "etcd-3.6", own: { forgets: false }, init: ${init},
          step(node, input, rules, base) {
            const vote = node.own.forgets && isMessage(input, "MsgVote") ? 0 : node.vote;
            return update(base({ ...node, vote }, input, rules), { own: { forgets: false } });
          } };`);
      const plan = planFor(file, { maxEntries: 1, properties: ["VoteOncePerTerm"] });
      const [task] = scaleSamples(selectTasks(plan, "any-network"), 0.2).tasks;
      return (await runMethod(termByTermProof, toProblem(task!))).outcome;
    }
    // "missed" means that the proof has met no violation, and says that the property holds.
    expect(await prove("() => ({})")).toBe("missed");
    expect(await prove("() => [{}, { own: { forgets: true } }]")).not.toBe("missed");
  });

  slowTest("lets a check find a bug that only its second choice has", async () => {
    const part = { property: "VoteOncePerTerm", maxEntries: 1 };
    expect((await checkPart(findCase("second-choice"), part)).verdict).toBe("fail");
  });

  test("is among the bounds", () => {
    const setup = resolveModelOptions(findCase("seaweedfs-9-fix"), rejoin);
    expect(listBounds({ kind: "scenario" }, setup).conditions).toContain(
      "members begin as init says",
    );
  });
});

describe("a check gives the answer that the module's code implies", () => {
  slowTest.for([
    [
      "restart-short is as slow as its base if nobody restarts",
      "restart-short",
      createScenario("--"),
      5,
    ],
    ["beats is as slow as its most patient follower", "beats", createScenario("xff"), 11],
    ["members that have voted wait longer", "grant-waits-init", findCase("voted.json"), 11],
  ] as const)("%s", async ([, name, scenario, ticks]) => {
    const { results } = await checkPart(findCase(name), {
      scenario,
      property: "TimeToStableLeader",
    });
    expect(results[0]!.worstCase?.value).toBe(ticks);
  });

  test.for([
    ["applied", "NoPanic"],
    ["hashicorp-634", "StepDowns:0"],
  ] as const)("%s does not violate %s in a healthy cluster", async ([name, property]) => {
    const { found } = await checkPart(findCase(name), { scenario: createScenario("Lf"), property });
    expect(found).toBe("pass");
  });

  const beforeRestart = { ...rejoin, set: ["mn-1.condition=down"], restarts: 1 };
  extendedTest.for([
    ["keep-term", "EventuallyStableLeader", "fail", rejoin],
    ["restart-beyond", "StateMachineSafety", "unknown", rejoin],
    ["restart-beyond", "StateMachineSafety", "fail", beforeRestart],
    ["restart-jitter", "ElectionRounds", "pass", beforeRestart],
    ["restart-term", "ElectionRounds", "pass", rejoin],
  ] as const)("%s with %s: %s", async ([name, property, verdict, options]) => {
    expect((await checkPart(findCase(name), { ...options, property })).verdict).toBe(verdict);
  });
});
