/** Tests that a verdict does not depend on how a protocol is written, or on how a question is put. */

import { omit, range } from "es-toolkit";
import { expect } from "vitest";

import { formatBounds } from "#checker/model-check/check/bounds.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { Random } from "#checker/core/random.ts";
import { walkRandomly } from "#checker/model-check/methods/sampling/walks.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { startPath } from "#model/cluster/path.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { lastIndex } from "#model/raft/log.ts";
import { ask, searchPart, worstOf } from "#test/checker/model-check/check/support.ts";
import { edit } from "#test/checker/model-check/modules/designs.support.ts";
import { writeFile, writeModule } from "#test/checker/model-check/modules/modules.support.ts";
import { createScenario } from "#test/support/builders.ts";
import { findCase, listCases } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, ifExtended, slowDescribe, slowTest } from "#test/support/suite.ts";

const stable = "EventuallyStableLeader";
const [healthy, leaderDown] = [createScenario("Lff"), createScenario("xff")];

slowDescribe("a module begins as it declares", () => {
  /** Three ways to write a protocol whose timeout is a function of etcd's. */
  const writeForms = (timeout: string): string[] =>
    [
      `init: ({ timeout }) => ({ timeout: f(timeout) }),
      step: (node, input, rules, base) => base(node, { ...input, draws: input.draws.map(f) }, rules)`,
      `step: (node, input, rules, base) => wait(node, input, f(node.timeout)) ?? base(node, input, rules)`,
      `own: { deadline: 0 },
      init: ({ timeout }) => ({ timeout: 1, own: { deadline: f(timeout) } }),
      step(node, input, rules, base) {
        const result = wait(node, input, node.own.deadline) ?? base({ ...node, timeout: 1 }, input, rules);
        const drawn = result.node.timeout;
        return update(result, { timeout: 1, own: drawn > 1 ? { deadline: f(drawn) } : node.own });
      }`,
    ].map((fields) =>
      writeFile(`import { ignore, update } from "quorate";
        const f = (draw) => ${timeout};
        const wait = (node, input, ticks) =>
          input.kind === "tick" && node.role !== "leader" && node.electionElapsed + 1 < ticks
            ? update(ignore(node), { electionElapsed: node.electionElapsed + 1 })
            : null;
        export const variant = { extends: "etcd-3.6", ${fields} };`),
    );

  extendedTest.for(["2 * draw", "Math.min(draw + 2, 6)"])(
    "every way to write the timeout %s has the same worst case",
    async (timeout) => {
      const cluster = leaderDown.cluster!.map((member, i) =>
        i === 1 ? { ...omit(member, ["lead"]), condition: "restarted" as const } : member,
      );
      for (const scenario of [leaderDown, createScenario("x--"), { ...leaderDown, cluster }]) {
        const worst: unknown[] = [];
        for (const form of writeForms(timeout)) {
          const { results } = await ask(form, "TimeToStableLeader", { scenario });
          worst.push(worstOf(results[0]!));
        }
        expect(worst[1]).toBeTypeOf("number");
        expect(worst).toEqual(range(3).map(() => worst[1]));
      }
    },
  );

  extendedTest.for(["longer-by-waiting", "doubled"])("%s still livelocks", async (name) => {
    expect(
      (await ask(findCase(name), stable, { scenario: "rejoin", electionTick: 3 })).verdict,
    ).toBe("fail");
  });

  extendedTest.for([
    ["countdown", healthy, "StepDowns:0"],
    ["reluctant", healthy, "StepDowns:0"],
    ["vote-lease", findCase("stale-leader.json"), "safety"],
    ["cached-index", healthy, "NoPanic"],
    ["cached-index", "rejoin", "NoPanic"],
  ] as const)("the leader of %s begins in a possible state (%#)", async (row) => {
    const [name, scenario, property] = row;
    const { results } = await ask(findCase(name), property, { scenario, electionTick: 3 });
    expect(results[0]!.verdict).toMatch(/holds|vacuous/);
  });

  slowTest.for(["node.id", "node.term", "7"])("only a restart writes %s to own", (value) => {
    const file = writeFile(`import { update } from "quorate";
      export const variant = { extends: "etcd-3.6", own: { value: 0 }, init: () => ({}), step(node, input, rules, base) {
        const result = base(node, input, rules);
        return input.kind === "restart" ? update(result, { own: { value: ${value} } }) : result;
      } };`);
    const scenario = "rejoin";
    const { initial } = createUnreducedCluster(resolveModelOptions(file, { scenario }));
    expect(initial[0].localStates.map(({ node }) => "own" in node)).toEqual([false, true, false]);
  });

  /** A module that keeps a durable copy of its disk, and asserts that it is right. */
  const writeCopier = (init = "init: (node) => ({ own: copy(node) }),") =>
    writeFile(`import { lastEntry, update } from "quorate";
      const copy = (node) => ({ seenTerm: node.term, voted: node.vote, endIndex: lastEntry(node).index });
      export const variant = {
        extends: "etcd-3.6", own: { seenTerm: 0, voted: 0, endIndex: 0 }, durable: ["seenTerm", "voted", "endIndex"],
        ${init}
        step(node, input, rules, base) {
          const result = base(node, input, rules);
          if (Object.entries(copy(node)).some(([name, value]) => node.own[name] !== value))
            return { ...result, panic: "the copy is wrong" };
          return update(result, { own: copy(result.node) });
        },
      };`);

  slowTest(
    "a durable copy of the disk is right in every scenario and random start",
    async (context) => {
      const file = writeCopier();
      for (const { name: scenario } of builtInScenarios.filter(
        ({ budgets }) => !budgets.powerLosses,
      )) {
        const { initial } = createUnreducedCluster(resolveModelOptions(file, { scenario }));
        for (const { node } of initial[0].localStates.filter(({ node }) => node.term > 0))
          expect(node.own, scenario).toEqual({
            seenTerm: node.term,
            voted: node.vote,
            endIndex: lastIndex(node.log),
          });
      }
      const plan = planFor(file, { seed: getTestSeed(context) });
      expect((await searchPart(plan, "random-faults", 0.2)).line).toMatch(/behaved exactly as/);
    },
  );

  slowTest.for([
    ["", /^UsageError.*expected an init/],
    ["init: () => ({}),", /^FAIL .*the copy is wrong/],
    ["init: copy,", /malformed result: expected \{ own \}/],
    ["init: () => ({ own: { voted: 1 } }),", /expected the fields of variant.own/],
    ["init: (node) => [{}, { own: copy(node) }],", /expected one value/],
    ["init: (node) => node.a.b,", /init threw TypeError/],
  ] as const)("a copy of the disk with '%s' gives %s", async ([init, screen]) => {
    const answer = ask(writeCopier(init), "NoPanic", { scenario: healthy });
    expect(await answer.then(({ line }) => line, String)).toMatch(screen);
  });

  slowTest("a module has changed something if only its first timeouts differ", async () => {
    const file =
      writeFile(`export const variant = { extends: "etcd-3.4", init: () => ({ timeout: 4 }),
      step: (node, input, rules, base) => base(node, input, rules) };`);
    const options = { scenario: createScenario("x--") };
    expect((await ask(edit("etcd-3.4", "etcd-3.6", file), "ElectionSafety", options)).verdict).toBe(
      "pass",
    );
  });

  extendedTest("timeouts with gaps do not keep the samples from a module", async () => {
    const plan = planFor(findCase("doubled-unsafe"), { quick: true });
    expect((await runPlan(selectTasks(plan, "random-faults"))).verdict).toBe("fail");
  });
});

slowDescribe("a restart loses all that is not durable", () => {
  const names = ["pass/designs", "fail/designs", "unknown"].flatMap(listCases);

  extendedTest("no design's restart depends on its volatile state", (context) => {
    const random = new Random(getTestSeed(context));
    let compared = 0;
    for (const name of names) {
      const setup = resolveModelOptions(findCase(name), {
        scenario: createScenario("---"),
        noReduction: ["term-normalization"],
      });
      const { own, durable } = findModule(setup.variant.rules)!;
      if (own === undefined || durable !== undefined) continue;
      const cluster = createUnreducedCluster(setup);
      const { checked } = loadVariantSteps(setup.variant);
      const input = { kind: "restart", advance: 0, draws: [3, 3, 3, 3] } as const;
      for (const { action, after } of walkRandomly(startPath(cluster), random, 50)) {
        const { node } = after.localStates[action.member - 1]!;
        if (node.own === undefined || !node.timeout) continue;
        const [kept, lost] = [node, omit(node, ["own"])].map((each) =>
          checked({ ...each, timeoutOpen: false }, input, cluster.rules),
        );
        expect(kept, name).toEqual(lost);
        compared += 1;
      }
    }
    expect(compared).toBeGreaterThan(100);
  });

  slowTest("a restart cannot recall a role, a leader or a timer", async () => {
    const file = writeModule(`if (input.kind === "restart")
      return node.role !== "follower" || node.lead || node.electionElapsed || node.progress.length
        ? { ...r, panic: "recalled" } : set({ electionElapsed: 1 })`);
    const options = { scenario: healthy, crashes: 1, restarts: 1, targets: ["a", "c"] };
    expect((await ask(edit("etcd-3.4", "etcd-3.6", file), "NoPanic", options)).verdict).toBe(
      "pass",
    );
  });

  slowTest("a field that a step carries over survives only if it is durable", async () => {
    const options = { scenario: healthy, crashes: 1, restarts: 1, targets: ["a"], maxCampaigns: 0 };
    const property = findCase("restart-resets");
    const volatile = findCase("volatile");
    const durable = edit("step(", 'durable: ["hasLed"], step(', volatile);
    expect((await ask(volatile, property, options)).line).toMatch(/^UNKNOWN .*behaved exactly as/);
    expect((await ask(durable, property, options)).line).toMatch(/^FAIL .*survived a restart/);
  });
});

slowDescribe("asking differently never turns FAIL into PASS", () => {
  // That proof says nothing about writes or step-downs, but it replaces these searches as a whole.
  extendedTest.for([
    "etcd-3.4+prevote",
    "etcd-3.6",
    "etcd-3.7+no-check-quorum",
    "raft-basic+prevote",
  ])(
    "%s passes the everyday faults that its proof of a stable leader replaces",
    async (release) => {
      const { results } = await runPlan(selectTasks(planFor(release), "everydayFault"));
      expect(results.map(({ property }) => property)).toContain("EventuallyCommitted");
      expect(results.filter(({ verdict }) => verdict !== "holds")).toEqual([]);
    },
  );

  extendedTest.for<[string, CheckRequestOptions]>([
    ["etcd-3.1.4+prevote", { properties: ["liveness"] }],
    ["etcd-3.1.4+prevote", { skip: ["EventuallyRecovers", "safety"] }],
    ["etcd-3.3.14+prevote", { properties: [stable] }],
  ])("%s fails with %j, although it recovers in rejoin", async ([release, options]) => {
    const { verdict, culprit } = await runPlan(planFor(release, { ...options, electionTick: 3 }));
    expect(verdict).toBe("fail");
    expect(culprit!.search.aside ?? culprit!.search.kind).not.toBe("scenario");
  });

  extendedTest.for(["etcd-3.1.1", "etcd-3.6+lease-reads"])(
    "the plain check finds the stale reads of %s",
    async (release) => {
      expect((await searchPart(planFor(release), "reads")).verdict).toBe("fail");
    },
  );

  extendedTest.for<CheckRequestOptions>([
    { skip: ["RecoveryTime"] },
    { proposals: 1, properties: ["safety"] },
    { proposals: 1, properties: ["NoPanic"] },
  ])("a panic at a write fails a scenario with %j", async (options) => {
    const file = writeModule('if (input.kind === "propose") return { ...r, panic: "a write" }');
    for (const scenario of [healthy, leaderDown]) {
      const { culprit } = await runPlan(planFor(file, { scenario, ...options }));
      expect(culprit).toMatchObject({ property: "NoPanic", verdict: "violated" });
    }
  });

  const firstDown = { scenario: findCase("first-down.json"), electionTick: 4 };

  extendedTest.for([
    ["write-vote", "VoteOncePerTerm", firstDown],
    ["write-vote", "VoteOncePerTerm", { ...firstDown, delay: 0 }],
    ["write-bug34", "StateMachineSafety", { scenario: "rejoin", electionTick: 3 }],
  ] as const)(
    "%s violates %s only if the scenario has a write (%#)",
    async ([name, property, options]) => {
      const { verdict, results } = await ask(findCase(name), property, options);
      expect(verdict).toBe("pass");
      expect(formatBounds(results[0]!.bounds!)).toContain("no new faults or requests");
      expect((await ask(findCase(name), property, { ...options, proposals: 1 })).verdict).toBe(
        "fail",
      );
    },
  );
});

slowDescribe("to commit an entry that one lacks violates safety", () => {
  slowTest.for([
    ["etcd-3.5", "NoPanic", /out of range/],
    ["etcd-3.6", "StateMachineSafety", /terms (0 and|\d+ and 0)/],
  ] as const)(
    "a snapshot without a term fails as in the library of %s",
    async ([base, property, text]) => {
      const file = edit("etcd-3.6", base, findCase("snapshot-term-zero"));
      const options = { scenario: "rejoin-far-behind", electionTick: 3, maxStates: 3000 };
      expect((await ask(file, property, options)).byProperty[property]!.reason).toMatch(text);
    },
  );

  slowTest.for([{ scenario: "bootstrap", maxStates: 3000 }, ...ifExtended({ maxEntries: 1 })])(
    "a commit beyond the log is a violation with %j",
    async (options) => {
      const file = writeModule('if (r.node.role === "leader") return set({ commit: 1e9 })');
      expect((await ask(file, "StateMachineSafety", options)).line).toMatch(
        /^FAIL .*but its log ends/,
      );
    },
  );

  extendedTest.for(["false", 'node.role !== "leader" && wait === 0'])(
    "a lease is also probed by a forwarded read, unless %s",
    async (condition, context) => {
      const guard = `if (input.kind === "readIndex" && ${condition}) return { ...base(node, input, rules), sent: [] };`;
      const file = edit("const result =", `${guard} const result =`, findCase("lease-fwd-nowait"));
      const plan = planFor(file, { effort: 2, seed: getTestSeed(context) });
      expect((await runPlan(selectTasks(plan, "timed-faults"))).verdict).toBe("fail");
    },
  );
});

slowDescribe("a true answer is not withheld", () => {
  const sample = (file: string) => searchPart(planFor(file), "random-faults", 0.2);
  const assertion = 'return { ...result, panic: "the term fell" };';

  extendedTest.for([
    [assertion, "pass"],
    ["{ const why = `term ${node.term}`; return { ...result, panic: `in ${why}` }; }", "pass"],
    ['throw new Error("the term fell");', "pass"],
    ["return { ...result, sent: [], panic: null };", "unknown"],
    [`{ if (node.vote) return { ...result, sent: [] }; ${assertion} }`, "unknown"],
  ] as const)("if %s never runs, the verdict is %s", async ([code, verdict]) => {
    const file = edit(assertion, code, findCase("assertion-that-holds"));
    expect((await sample(file)).verdict).toBe(verdict);
  });

  slowTest("the first line says that a module never differed from its base", async () => {
    const { line } = await sample(findCase("tikv-10476-fix"));
    expect(line).toMatch(/^UNKNOWN tikv-10476-fix .*behaved exactly as etcd-3\.6 /);
  });

  extendedTest("a limit on rounds is exceeded if split votes can repeat", async () => {
    const { line, culprit } = await ask("etcd-3.6", "ElectionRounds:4", {
      delay: 1,
      maxStates: 100_000,
    });
    expect([line, culprit!.notes].join()).toMatch(
      /^FAIL .*5 election rounds.*split votes can repeat/,
    );
  });

  slowTest.for(["bootstrap", "figure-8"])("etcd-3.6 gets a leader in %s", async (scenario) => {
    expect((await ask("etcd-3.6", stable, { scenario })).verdict).toBe("pass");
  });

  slowTest("a field that was taken for a log index leaves the answer unknown", async () => {
    const options = { scenario: "leader-down", electionTick: 5 };
    expect((await ask(findCase("round-robin"), stable, options)).line).toMatch(
      /^UNKNOWN .*get so far apart/,
    );
  });
});
