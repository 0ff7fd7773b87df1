/** Tests that a report says where a budget does not hold. */

import { expect, test } from "vitest";

import { resolvePlan } from "../../../checker/plan/plan.ts";
import { checkTasks } from "../variants/design.support.ts";

test("a counterexample that ignores a budget says so", async () => {
  const plan = resolvePlan("mutant:minority-quorum", { crashes: 0 });
  const { verdict, screen } = await checkTasks(plan, ["random-search"]);
  expect(verdict).toBe("fail");
  expect(screen).toContain("Note --crashes applies only to the scenario");
});
