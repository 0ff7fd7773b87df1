/** Tests which cycles the judge takes to be endless, and what a search does after a rejection. */

import { readFileSync } from "node:fs";

import { expect, test } from "vitest";

import { repeatForever } from "#checker/judge/cycle.ts";
import { createConcreteCluster } from "#checker/judge/concrete-cluster.ts";
import { confirmFinding } from "#checker/methods/confirm.ts";
import { createUnreducedStateMachine } from "#checker/methods/exhaustive/concretize.ts";
import { buildModel } from "#checker/plan/options/setup.ts";
import { isSuspected } from "#checker/methods/finding.ts";
import { eventuallyStableLeader } from "#checker/properties/progress-properties.ts";
import { verifyTrace } from "#checker/replay/verify.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { startPath } from "#model/cluster/path.ts";
import { createCluster } from "#model/reductions/compose.ts";
import type { ModelOptions } from "#checker/plan/options/schema.ts";
import { recordTrace } from "#traces/format/record.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";

/** Reads a scenario in which one number is replaced. */
const readScenario = (name: string, old: string, value: number) =>
  ({
    format: "quorate-scenario",
    version: 2,
    ...JSON.parse(
      readFileSync(findCase(name), "utf8").replace(old, old.replace(/\d+/, String(value))),
    ),
  }) as NonNullable<ModelOptions["scenario"]>;

/** Member a, in term 5, campaigns until it has overtaken c. Returns its first campaigns. */
function chaseTerm(term: number) {
  const scenario = readScenario("terms-behind.json", '"term": 15', term);
  const setup = buildModel("etcd-3.4", { scenario });
  const path = startPath(createConcreteCluster(setup));
  const ends: number[] = [];
  while (ends.length < 5) {
    const enabled = path.listEnabled();
    path.push(enabled.find(({ action }) => action.kind === "deliver") ?? enabled.at(-1)!);
    if (path.steps.at(-1)!.edgeLabels & edgeLabelFlags.campaign) ends.push(path.steps.length);
  }
  const [start, end] = ends.slice(-3) as [number, number];
  return { setup, steps: path.steps, start, end };
}

test.each([15, 5000, 10 ** 9])("a cycle that ends at term %d is refuted", (term) => {
  const { setup, steps, start, end } = chaseTerm(term);
  const repetition = repeatForever(setup, [steps.slice(start, end), steps.slice(end)]);
  expect(repetition).toEqual({ outcome: "ends", iterations: term - 8 });
});

test("neither replay nor a check accepts a cycle that only renumbering closes", () => {
  const { setup, steps, start, end } = chaseTerm(100);
  const property = eventuallyStableLeader;
  const claim = { kind: "lasso", property: property.name, cycle: { start, end } } as const;
  const machine = createUnreducedStateMachine(createCluster(setup));
  const trace = recordTrace({ ...setup, claim, reason: "" }, machine, steps);
  expect(JSON.stringify(verifyTrace(trace))).toMatch(/cannot be repeated more than 92 times/);
  const finding = confirmFinding({ verdict: "violated", property, violation: "livelock", trace });
  expect([finding.verdict, isSuspected(finding)]).toEqual(["unknown", true]);
  expect(finding.trace).toBeUndefined();
});

test.each([
  [100, { verdict: "holds", worst: 95 }],
  [100_000, { verdict: "unknown" }],
])("a search keeps a gap to term %d exact if it can", async (term, expected) => {
  const scenario = readScenario("terms-behind.json", '"term": 15', term);
  const { results } = await check(
    { variant: "etcd-3.4", scenario },
    { properties: ["ElectionRounds"] },
  );
  expect(results).toMatchObject([expected]);
});

test.each([12, 2010, 10 ** 8])(
  "a livelock below a stale tail that ends at %d is real",
  async (last) => {
    const scenario = readScenario("stale-tail-2010.json", '"last": 2010', last);
    const { results, traces } = await check(
      { variant: "etcd-3.1.4", scenario },
      { properties: ["StepDowns"] },
    );
    expect(results).toMatchObject([{ verdict: "violated", worst: "unbounded" }]);
    expect(verifyTrace(traces["StepDowns"]!)).toMatchObject({ ok: true, isViolation: true });
  },
);

test.each([
  ["throttle.mjs", "holds"],
  ["throttle-then-stuck.mjs", "violated"],
])("behind a gap that closes slowly, %s gets the verdict %s", async (module, verdict) => {
  const options = { variant: findCase(module), scenario: findCase("lag-12.json") };
  const { results } = await check(options, { properties: ["EventuallyCommitted"] });
  expect(results).toMatchObject([{ verdict }]);
});
