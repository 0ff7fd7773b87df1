/**
 * The cluster in which a trace is searched for. Its network and its faults are unbounded, because the
 * search limits them by their cost instead. The saved trace gets the bounds that it turns out to need.
 */

import {
  defaultSearchConfig,
  overrideSearchConfig,
  type SearchConfig,
} from "#model/cluster/config.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { toNodeId } from "./segments.ts";

/** A budget that is never exhausted. */
const unlimited = 1_000_000;

/** Links are FIFO, so that inboxes keep the order in which messages were sent. */
export const guidedSearchConfig: SearchConfig = overrideSearchConfig(defaultSearchConfig, {
  delay: "async",
  skew: "async",
  loss: unlimited,
  capacity: 256,
});

export const allowAllFaults = (scenario: Scenario): Scenario => ({
  ...scenario,
  targets: Array.from({ length: scenario.members }, (_, member) => toNodeId(member)),
  openEndedPauses: true,
  budgets: {
    ...zeroFaultBudgets,
    crashes: unlimited,
    restarts: unlimited,
    partitions: unlimited,
    heals: unlimited,
    proposals: unlimited,
    transfers: unlimited,
  },
});
