import { expect, test } from "vitest";

import { replay, update, type VariantModule } from "#checker/api.ts";
import { check } from "#test/support/api.ts";
import { extendedTest } from "#test/support/suite.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";

test("a counterexample shows an own state that still has its declared value", async () => {
  const variant: VariantModule = {
    extends: "etcd-3.6",
    own: { keepsTerm: false },
    init: () => ({}),
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (node.role !== "leader" || input.kind !== "tick" || node.own["keepsTerm"]) return result;
      return update(result, { term: node.term - 1 });
    },
  };
  const { traces } = await check(
    { variant, scenario: "rejoin" },
    { properties: ["TermMonotonic"] },
  );
  const trace = traces["TermMonotonic"]!;
  const table = formatCounterexample(trace).join(" ").replaceAll(/\s+/g, " ");
  expect(table).toContain("custom state was {keepsTerm false}");
  // A leader that only lowers its term has won no election.
  expect(table).not.toContain("elected");
  expect(replay(trace).ok).toBe(true);
});

extendedTest(
  "a trace of the exhaustive search marks exactly the steps that differ from the base",
  async () => {
    const variant = "checker/examples/variants/keep-timer.variant.ts";
    const { traces } = await check(
      { variant, scenario: "rejoin", electionTick: 3 },
      { properties: ["ElectionRounds"] },
    );
    const trace = traces["ElectionRounds"]!;
    const marked = trace.steps.filter(({ differs }) => differs !== undefined);
    expect(marked.length).toBeGreaterThan(0);
    for (const { differs, differences = [], sent } of marked) {
      expect(differences.map(({ field, base }) => [field, base])).toStrictEqual([
        ["electionElapsed", "0"],
      ]);
      expect(Number(differences[0]!.value)).toBeGreaterThan(0);
      expect(differs).toStrictEqual(["electionElapsed"]);
      expect(sent.some(({ type, reject }) => type === "MsgVoteResp" && reject)).toBe(true);
    }
    expect(replay(trace).ok).toBe(true);
  },
);
