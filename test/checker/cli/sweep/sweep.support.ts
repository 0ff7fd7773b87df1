import { expandSweepPlan } from "#checker/cli/sweep/plan.ts";
import type { SweepPlan } from "#checker/cli/sweep/schema.ts";
import { check } from "#test/support/api.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { buildCheckReport } from "#checker/plan/results.ts";

export const createPlan = (
  overrides: Partial<SweepPlan> & Pick<SweepPlan, "matrix">,
): SweepPlan => ({
  format: "quorate-sweep-plan",
  version: 2,
  name: "test",
  ...overrides,
});

/** Returns a cheap job, and the report that running it gives. */
export async function createFinishedJob() {
  const matrix = {
    variant: ["etcd-3.5"],
    members: [2],
    electionTick: [3],
    property: ["ElectionRounds"],
  };
  const [cell] = expandSweepPlan(createPlan({ matrix }), repositoryRoot);
  const checked = await check(
    { variant: "etcd-3.5", members: 2, electionTick: 3 },
    { properties: matrix.property },
  );
  return { cell: cell!, result: buildCheckReport([checked]) };
}
