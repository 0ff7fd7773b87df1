/** Shared by operations.test.ts and operations.slow.test.ts. */

import type { ScenarioFile } from "#checker/api.ts";

const committed = { term: 5, commit: 10, log: [{ term: 5, last: 10 }] };
export const createScenario = (fields: Partial<ScenarioFile>): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "healthy",
  extends: "rejoin",
  electionTick: 3,
  cluster: [
    { name: "a", role: "leader", ...committed },
    { name: "b", ...committed },
    { name: "c", ...committed },
  ],
  ...fields,
});
