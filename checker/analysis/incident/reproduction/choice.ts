/**
 * Defines the choices of the guided search (guided-search.ts). A choice is one way to continue an
 * execution, such as "a1 ticks" or "b2 crashes". Unlikely choices have a cost, so that the search finds
 * a simple explanation before one with many faults.
 */

import type { GuidedExecution } from "./guided-execution.ts";

export interface Choice {
  /**
   * How unlikely the choice is. The search first tries all cheaper alternatives in the last `cost`
   * ticks.
   */
  readonly cost: number;
  /** Appends the steps to a copy of the execution. Returns false if they are impossible. */
  readonly take: (execution: GuidedExecution) => boolean;
}

/**
 * These are weights, and not measurements. They decide how soon a trace is found, and which one, but
 * never whether it matches the logs.
 */
export const costs = {
  free: 0,
  /** The members tick in another order than their first lines suggest. */
  otherTickOrder: 3,
  /** A partition ends well before any line shows it. */
  earlyHeal: 3,
  /** A crash or a pause that the lines point to. */
  fault: 4,
  partition: 5,
  /** A fault that the lines merely allow. */
  unlikelyFault: 8,
  /** A member without a log campaigns, although no line of its peers calls for that. */
  unseenCampaign: 10,
  lastResort: 20,
};
