/**
 * Checks that the settings in a trace file allow the trace's own execution.
 *
 * `replay --on` searches another variant with the settings in the field `asked`. Suppose that a livelock
 * needs a lost message, and someone has edited `asked` to forbid losses. The search would find nothing,
 * and the variant would seem to be fixed.
 */

import { findKey, mapValues, takeWhile } from "es-toolkit";

import { eventuallyCommitted } from "#checker/core/properties/progress-properties.ts";
import { isRepeatable } from "#checker/model-check/methods/repetition.ts";
import { getMaxMessageDelayTicks, type NetworkModel } from "#model/cluster/config.ts";
import {
  budgetDefinitions,
  type BudgetName,
  type BudgetNameWith,
} from "#model/cluster/scenarios/budgets.ts";
import type { Trace } from "#traces/format/documents.ts";

/** Turns each setting of a network into a number. A larger number allows more executions. */
const measure = (network: NetworkModel) => ({
  delay: network.delay === "sync" ? -1 : (getMaxMessageDelayTicks(network) ?? Infinity),
  skew: network.skew === "async" ? Infinity : network.skew,
  order: Number(network.order !== "fifo"),
  loss: network.loss,
  dup: network.dup,
  timers: Number(network.timers === "free"),
  fairTimeouts: Number(network.fairTimeouts === false),
});

/**
 * Describes an `asked` setting that is stricter than the setting with which the trace was recorded, or
 * returns null if there is none.
 */
export function findUnfoundedSetting(trace: Trace): string | null {
  const { asked, network, bounds, scenarioSettings, claim } = trace;
  // `replay --on` tries the steps of a repeatable trace one by one, so no search reads its `asked`.
  if (asked === undefined || isRepeatable(trace)) return null;

  const [allowed, used] = [measure(asked.network), measure(network)];
  // A search may add one thing to what was asked: the client's write of EventuallyCommitted.
  const writes = asked.proposals + Number(claim.property === eventuallyCommitted.name);
  const exclusions = {
    ...mapValues(used, (value, field) => value > allowed[field]),
    capacity: bounds.capacity > asked.bounds.capacity,
    maxCampaigns: (bounds.maxCampaigns ?? Infinity) > (asked.bounds.maxCampaigns ?? Infinity),
    proposals: scenarioSettings.budgets.proposals > writes,
  };

  const setting = findKey(exclusions, Boolean);
  return setting === undefined
    ? null
    : `asked: its "${setting}" excludes the trace's own execution; expected the settings with which the trace was found.`;
}

/** Describes a budget that is too small for the trace's own actions, or returns null. */
export function findExceededBudget({
  steps,
  scenarioSettings: { budgets, steps: planned },
}: Trace): string | null {
  const stepsWithFaults = takeWhile(steps, ({ action }) => action.kind !== "stopFaults");
  const isAlwaysSpent: Partial<Record<BudgetName, boolean>> = {
    // These can happen without spending a budget: a new member's first start, and a planned membership
    // change.
    restarts: false,
    reconfigurations: planned === undefined,
    crashes: true,
    powerLosses: true,
    transfers: true,
    compactions: true,
    proposals: true,
    reads: true,
    readRetries: true,
    inputs: true,
  } satisfies Record<BudgetNameWith<"action">, boolean>;
  const exceeded = budgetDefinitions.find(({ name, action }) => {
    const count = stepsWithFaults.filter((step) => step.action.kind === action).length;
    return isAlwaysSpent[name] && count > (budgets[name] ?? 0);
  });
  return exceeded
    ? `scenarioSettings.budgets.${exceeded.name}: the trace's own steps exceed it; expected the settings with which the trace was found.`
    : null;
}
