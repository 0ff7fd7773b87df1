/** Tests that every violation of a change counts, and that etcd passes the searches of the suite. */

import { range, uniq } from "es-toolkit";
import { expect, vi } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { listSearchLines } from "#checker/model-check/check/report/search-lines.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { generateStarts } from "#checker/model-check/methods/recovery/draw-starts.ts";
import { StartChecker } from "#checker/model-check/methods/recovery/start-checker.ts";
import { searchAroundStart } from "#checker/model-check/methods/recovery/start-search.ts";
import { comparesOnly, hasNoRareRule } from "#checker/model-check/methods/tested-assumptions.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { defineChange, defineModule, searchPart } from "#test/checker/model-check/check/support.ts";
import { findCase } from "#test/support/corpus.ts";
import {
  planFor,
  runPlan,
  scaleSamples,
  selectTasks,
  type AnyVariant,
} from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, ifExtended, slowTest } from "#test/support/suite.ts";

const [stable, reads] = ["EventuallyStableLeader", "LinearizableReads"];

const search = (variant: AnyVariant, options: CheckRequestOptions, ...names: string[]) =>
  runPlan(selectTasks(planFor(variant, options), ...names));

/** Returns a module that passes other rules to the built-in step. */
const overrideRules = (base: string, changed: Partial<VersionRules>) =>
  defineModule({
    extends: base,
    step: (node, input, rules, step) => step(node, input, { ...rules, ...changed }),
  });

extendedTest.for(["follower-lease", ...ifExtended("ack-old-heartbeat")])(
  "the stale read of %s counts, although its base has another",
  async (name, context) => {
    const { traces } = await search(
      findCase(name),
      { seed: getTestSeed(context) },
      "random-faults",
    );
    expect(traces[reads]!.steps.some(({ differs }) => differs)).toBe(true);
  },
);

extendedTest.for([
  [findCase("half-fix"), "generated-starts", stable],
  [`${findCase("drops-in-pairs")}+prevote`, "generated-starts", "EventuallyCommitted"],
  [findCase("early-read.json"), "random-faults", reads],
] as const)("%s fails in %s, where it violates %s", async ([variant, name, property]) => {
  expect((await search(variant, {}, name)).culprit).toMatchObject({
    property,
    verdict: "violated",
  });
});

extendedTest.for(["big-quiet", "learner-in-quorum"])(
  "the random searches find the livelock of %s",
  async (name, context) => {
    const { culprit } = await search(
      findCase(name),
      { seed: getTestSeed(context) },
      "after-faults",
      "generated-starts",
    );
    expect(culprit!.trace!.claim.kind).toBe("lasso");
  },
);

slowTest(
  "a module gets its counterexample, although other violations break its contract",
  async (context) => {
    expect(
      (await runPlan(planFor(findCase("unsynced-entry"), { seed: getTestSeed(context) }))).verdict,
    ).toBe("fail");
  },
);

extendedTest.for([
  ["etcd-3.1.1", "random-faults", reads],
  ["etcd-3.1.4+prevote", "after-faults", "EventuallyRecovers"],
] as const)(
  "a harmless change to %s fails in %s for the bug of its base",
  async ([base, name, property], context) => {
    const variant = overrideRules(base, { higherTermLead: "leadersOnly" });
    const { byProperty } = await search(variant, { seed: getTestSeed(context) }, name);
    expect(byProperty[property]!.verdict).toBe("violated");
  },
);

slowTest("the read that a scenario allows is checked", async () => {
  const { byProperty } = await runPlan(
    planFor("etcd-3.1.1", { scenario: findCase("read-after-crash.json") }),
  );
  expect(byProperty[reads]!.verdict).toBe("violated");
});

extendedTest("a skipped property hides only itself", async () => {
  const run = (...skip: string[]) =>
    search(findCase("stale-and-livelock"), { electionTick: 3, skip }, "random-faults/3", "rejoin");
  expect((await run()).culprit!.property).toBe(reads);
  const { byProperty, results } = await run(reads);
  expect(results.find(({ basis }) => basis === "sample")!.states).toBeGreaterThan(30_000);
  expect(byProperty[stable]!.verdict).toBe("violated");
});

slowTest("a module that never commits fails even if its base's livelock is skipped", async () => {
  const options = { electionTick: 3, skip: [stable] };
  expect((await search(findCase("never-commit"), options, "after-faults")).verdict).toBe("fail");
});

extendedTest("a livelock of five members does not wait for a search of safety", async () => {
  const { culprit, results } = await runPlan(planFor("etcd-3.1.4", { members: 5 }));
  expect(culprit).toMatchObject({ property: stable, verdict: "violated" });
  expect(results.filter(({ verdict }) => verdict === "unknown")).toEqual([]);
});

slowTest("a scenario that cannot host a module keeps it from passing", async () => {
  const { line } = await searchPart(planFor(findCase("restate-2657")), "rejoin");
  expect(line).toMatch(/^UNKNOWN .*cannot start/);
});

slowTest("a sample says that it never ran the change", async () => {
  const row = await searchPart(planFor(defineModule()), "generated-starts", 0.03);
  expect(row.verdict).toBe("unknown");
  expect(listSearchLines(row)[0]!.text).toContain("the change never ran");
});

extendedTest.for(["rotating", "longer-timeout.mjs"])(
  "the proof for %s names what it has only tested",
  async (name) => {
    const { results } = await search(
      findCase(name),
      { maxEntries: 1, properties: ["safety"] },
      "any-network",
    );
    expect(results[0]).toMatchObject({ verdict: "holds", assumes: [comparesOnly, hasNoRareRule] });
  },
);

extendedTest("a proof whose assumption fails says why", async () => {
  const { results } = await search(findCase("obeys-old-notice"), {}, "any-network");
  expect(results[0]!.verdict).toBe("not checked");
  expect(results[0]!.reason).toMatch(
    /context "resign.*", it changes its .* The proof expected .* Ignore messages of older terms/,
  );
});

extendedTest.for([
  ["etcd-3.7", 2, 3],
  ["etcd-3.6", 4, 3],
] as const)(
  "a change to %s that does nothing has no violation, with %i members and %i ticks",
  async ([base, members, electionTick], context) => {
    const seed = 10 * getTestSeed(context) + electionTick + members;
    const whole = planFor(defineChange(base), { members, electionTick, seed });
    const plan = selectTasks(
      whole,
      "rejoin",
      "everydayFault",
      "after-faults",
      "generated-starts",
      "random-faults/2",
    );
    const { results } = await runPlan(scaleSamples(plan, 0.3));
    const problems = results.filter(
      ({ verdict }) => verdict === "violated" || verdict === "unknown",
    );
    expect(problems.map(({ property }) => property)).toEqual(["CodeCoverage"]);
  },
);

extendedTest.for([
  [{}, "unknown"],
  [{ readOnly: "leaseBased" }, "fail"],
  [{ preVote: false }, "fail"],
  [{ appendsAfterAccept: "once" }, "pass"],
] as const)(
  "with %j, both a module and a JSON variant get %s",
  async ([rules, expected], context) => {
    const options = { seed: getTestSeed(context), electionTick: 3, quick: true };
    for (const variant of [defineChange("etcd-3.6", rules), overrideRules("etcd-3.6", rules)])
      expect((await search(variant, options, "random-faults", "rejoin")).verdict).toBe(expected);
  },
);

extendedTest(
  "etcd recovers from each start that meets the premise, also after a later event",
  async (context) => {
    const check = vi.spyOn(StartChecker.prototype, "check");
    for (const i of range(2)) {
      const setup = buildModel(`etcd-3.${6 + i}`, { electionTick: 3 });
      const checker = new StartChecker(setup, [eventuallyStableLeader], new Limits());
      for (const start of await generateStarts(2 * getTestSeed(context) + i, 12, "plain"))
        expect((await searchAroundStart(checker, start))?.start).toBeUndefined();
    }
    const results = uniq(
      check.mock.settledResults.flatMap((each) => (each.type === "fulfilled" ? each.value : [])),
    );
    const count = (wanted: string) => results.filter(({ outcome }) => outcome === wanted).length;
    expect(count("holds")).toBeGreaterThan(20);
    expect(count("outOfScope")).toBeGreaterThan(5);
  },
);
