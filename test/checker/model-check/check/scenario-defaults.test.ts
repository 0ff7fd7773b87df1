/** Tests what a check of one scenario asks if the user names no property. */

import { expect, test } from "vitest";

import { generalScenarioNames } from "#test/support/builders.ts";
import { isAsked, planFor, runPlan } from "#test/support/plan.ts";
import { extendedTest } from "#test/support/suite.ts";

test("a scenario may name its default properties", () => {
  function listAsked(...properties: string[]) {
    const scenario = { format: "quorate-scenario", version: 2, properties } as const;
    const { tasks } = planFor("etcd-3.5", { scenario });
    return tasks.filter(isAsked).flatMap((task) => task.properties);
  }
  expect(listAsked("StepDowns:0")).toEqual(["StepDowns:0"]);
  expect(() => listAsked("Nonsense")).toThrow(/properties: "Nonsense"/);
});

test("unfair timeouts are an error unless liveness is asked under a delay", () => {
  const unfair = { scenario: "rejoin", fairTimeouts: false };
  expect(() => planFor("etcd-3.5", { ...unfair, delay: 0 })).not.toThrow();
  expect(() => planFor("etcd-3.5", unfair)).toThrow(/only with --delay/);
  expect(() => planFor("etcd-3.5", { ...unfair, delay: 0, properties: ["safety"] })).toThrow(
    /no effect/,
  );
});

extendedTest.for(generalScenarioNames)("etcd 3.6 passes in the scenario %s", async (scenario) => {
  expect((await runPlan(planFor("etcd-3.6", { scenario }))).verdict).toBe("pass");
});
