/**
 * Tests invariants during a client's write. A plain check of a scenario does that as part of
 * `EventuallyCommitted`, so a check that names only the invariants must not miss those executions.
 */

import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { isViolated, leaveUnknown, listReasons } from "#checker/core/findings/finding.ts";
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
    const reasons = findings.flatMap(listReasons);
    const own = properties.flatMap((property) => {
      const violation = findings.find((each) => isViolated(each) && each.property === property);
      const doubt = reasons.find(
        (each) => each.kind === "unrecordedWrite" && each.invariant === property.name,
      );
      return violation ?? (doubt ? leaveUnknown(property, doubt) : []);
    });
    return { findings: own, searches };
  },
};
