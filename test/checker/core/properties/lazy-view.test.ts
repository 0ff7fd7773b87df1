/** Tests that a random search shows a user's property the same member as an exhaustive one does. */

import { expect, test } from "vitest";

import { viewLazily } from "#checker/core/properties/user-code/lazy-view.ts";
import { toStrictMemberView } from "#checker/core/properties/user-code/views.ts";
import { Random } from "#checker/core/random.ts";
import { walkRandomly } from "#checker/model-check/methods/sampling/walks.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { startPath } from "#model/cluster/path.ts";
import { getTestSeed } from "#test/support/seeded.ts";

const toData = (view: object): unknown => JSON.parse(JSON.stringify(view));

test.for(["rejoin", "replace-member", "reads"])(
  "a lazy view has the same fields and values as the whole view in %s",
  (scenario, context) => {
    const cluster = createUnreducedCluster(resolveModelOptions("etcd-3.6", { scenario }));
    const steps = [...walkRandomly(startPath(cluster), new Random(getTestSeed(context)), 30)];
    expect(steps.length).toBeGreaterThan(0);

    for (const member of steps.flatMap(({ after }) => after.localStates)) {
      const lazy = viewLazily(member.node, member.up, () => member, cluster);
      const whole = toStrictMemberView(member, cluster);
      expect(toData(lazy)).toEqual(toData(whole));
      for (const field of ["term", "applied", "paused", "timeout", "misspelled"])
        expect(Object.hasOwn(lazy, field), field).toBe(Object.hasOwn(whole, field));
    }
  },
);
