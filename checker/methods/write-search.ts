/**
 * Tests invariants during a client's write. A plain check of a scenario does that as part of
 * `EventuallyCommitted`, so a check that names only the invariants must not miss those executions.
 */

import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { isViolated } from "#checker/core/findings/finding.ts";
import type { Method } from "#checker/core/findings/method.ts";
import {
  eventuallyCommitted,
  eventuallyStableLeader,
} from "#checker/core/properties/progress-properties.ts";

export const writeSearch: Method = {
  name: progressSearch.name,
  kind: "exhaustive",
  scopes: ["scenario"],

  plan: ({ properties }) => [properties],

  async run({ setup, scope, properties }, limits) {
    const writeInvariants = properties.map(({ name }) => name);
    const progress = [eventuallyStableLeader, eventuallyCommitted];
    const task = { setup, scope, properties: progress, writeInvariants };
    const { findings, searches } = await progressSearch.run(task, limits);
    const violations = findings.filter(isViolated);
    return {
      findings: violations.filter(({ property }) => properties.includes(property)),
      searches,
    };
  },
};
