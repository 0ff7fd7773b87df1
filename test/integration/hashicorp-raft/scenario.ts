import type { ScenarioFile } from "../../../traces/schema/documents.ts";

const log = [{ term: 7, last: 20 }];

/**
 * Creates a three-member scenario in which the member named mn-1 rejoins with a stale log, and with
 * a term that exceeds the others' term by `termsAhead`.
 */
export const createHigherTermRejoinScenario = (termsAhead: number): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "rejoin-ahead",
  extends: "rejoin",
  cluster: [
    { name: "mn-0", term: 7, log, commit: 20 },
    { name: "sn-2", role: "leader", term: 7, log, commit: 20 },
    {
      name: "mn-1",
      condition: "restarted",
      term: 7 + termsAhead,
      vote: "mn-1",
      log: [{ term: 7, last: 10 }],
      commit: 10,
    },
  ],
});
