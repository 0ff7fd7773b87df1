/** Shared by user-files.test.ts and user-files.slow.test.ts. */

import type { ScenarioFile } from "#checker/api.ts";

export const syncRejoin = {
  variant: "etcd-3.4+prevote",
  scenario: "rejoin",
  electionTick: 3,
  delay: "sync",
} as const;

/** A copy of the built-in "rejoin" scenario that lists the initial state of every member. */
export const rejoinCopy: ScenarioFile = {
  format: "quorate-scenario",
  version: 2,
  name: "rejoin-copy",
  extends: "rejoin",
  electionTick: 3,
  cluster: [
    {
      name: "sn-2",
      role: "leader",
      term: 151,
      log: [{ term: 151, last: 2603551 }],
      commit: 2603551,
    },
    { name: "mn-0", term: 151, vote: "sn-2", log: [{ term: 151, last: 2603551 }], commit: 2603551 },
    {
      name: "mn-1",
      condition: "restarted",
      term: 152,
      vote: "mn-1",
      log: [{ term: 151, last: 2602517 }],
      commit: 2602517,
    },
  ],
};
