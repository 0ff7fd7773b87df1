/**
 * Configures the model in which we search for a matching trace. We do not know in advance how many
 * crashes or lost messages the logs need, so its network and its fault budgets are unbounded. The
 * search limits faults by their cost instead, and record-execution.ts then finds the tightest bounds
 * for the saved trace.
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
