/** Searches models with stale reads to their end, and tests that none follows a state at which a check would stop. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { propagateFlagsToPredecessors } from "#checker/core/graph/scc.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { exploreWithTestDefaults } from "#test/checker/core/explore/search-helpers.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { ifExtended, selectBySuite } from "#test/support/suite.ts";

const oneRead = { reads: 1, readRetries: 0 };
const lease = "etcd-3.6+lease-reads";

test.for([
  ["a new leader", "etcd-3.1.1", oneRead],
  ...selectBySuite({
    fast: [],
    slow: [
      ["a deposed leader", lease, oneRead],
      ["a transfer", "etcd-3.1.1", { ...oneRead, members: 2, expiries: 0, transfers: 1 }],
      ["a restart", "etcd-3.1.1", { ...oneRead, members: 2, crashes: 1, restarts: 1 }],
    ] as const,
  }),
  ...ifExtended(
    ["a retry", lease, { reads: 1 }],
    ["a write", lease, { ...oneRead, proposals: 1 }],
    ["reordered messages", "etcd-3.1.1", { ...oneRead, order: "any" }],
  ),
] as const)("no stale read through %s follows the end of a search", async ([, variant, given]) => {
  const searchConfig = { abstraction: "reads", symmetry: true, termNormalization: false } as const;
  const setup = buildModelSetup(variant, { scenario: "reads", ...given, searchConfig });
  const { isTerminal, ...endless } = createReducedCluster(setup);
  const { graph, states, stateAt } = await exploreWithTestDefaults(endless, { keepsGraph: true });
  const all = range(states).map(stateAt);

  const isStale = all.map(({ shared }) => shared.clients!.stale !== null);
  const leadsToStale = Uint8Array.from(isStale, Number);
  propagateFlagsToPredecessors(graph!, 0, leadsToStale);
  const ends = range(states).filter((id) => !isStale[id] && isTerminal!(all[id]!));

  expect(ends.filter((id) => leadsToStale[id])).toEqual([]);
  expect(isStale).toContain(true);
  expect(ends.some((id) => all[id]!.shared.clients!.floors.some((floor) => floor > 0))).toBe(true);
});
