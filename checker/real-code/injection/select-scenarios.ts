/**
 * Decides which scenarios a search runs, and with how many members.
 *
 * A built-in scenario is skipped if it does not fit. For example, "catch-up-by-snapshot" needs an adapter
 * that can compact. A user's script is never skipped: if it does not fit, that is an error.
 */

import { range } from "es-toolkit";

import { maxMembers, optionalOps } from "#checker/real-code/protocol/schema.ts";
import type { FeatureCheck, SearchFeature } from "#checker/real-code/random/features.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { listBuiltInScenarios } from "./scenarios.ts";
import { listRequiredFeatures, type InjectionScenario } from "./scripts/scenario.ts";

/** A scenario, and the cluster sizes at which to run it. */
export interface SelectedScenario {
  readonly scenario: InjectionScenario;
  /** The numbers of voters. */
  readonly sizes: readonly number[];
  /** The numbers of standby members, of which each run picks one. */
  readonly standby: readonly number[];
}

/**
 * @param sizes - The numbers of voters that the user or the adapter allows. By default, all.
 * @param standby - The number of standby members, if the user has fixed it.
 */
export function selectBuiltInScenarios(
  isEnabled: FeatureCheck,
  sizes: readonly number[] = range(1, maxMembers + 1),
  standby?: number,
): SelectedScenario[] {
  return listBuiltInScenarios()
    .filter((scenario) => listRequiredFeatures(scenario).every(isEnabled))
    .filter((scenario) => standby === undefined || scenario.standby <= standby)
    .map((scenario) => ({
      scenario,
      sizes: selectSizes(scenario, sizes),
      standby: standby === undefined ? listStandbyCounts(scenario) : [standby],
    }));
}

/** If none of a scenario's own sizes is allowed, it runs with the next larger one. */
function selectSizes(scenario: InjectionScenario, allowed: readonly number[]): number[] {
  const possible = range(scenario.sizes[0]!, maxMembers - scenario.standby + 1).filter((size) =>
    allowed.includes(size),
  );
  const own = possible.filter((size) => scenario.sizes.includes(size));
  return own.length > 0 ? own : possible.slice(0, 1);
}

/** A further standby member lets the liveness check try another addition after the scenario's. */
const listStandbyCounts = ({ standby }: InjectionScenario): number[] =>
  standby === 0 ? [0] : [standby, standby + 1];

/** @throws UsageError with the line of the first step that needs a disabled feature. */
export function selectUserScenarios(
  scenarios: readonly InjectionScenario[],
  isEnabled: FeatureCheck,
): SelectedScenario[] {
  return scenarios.map((scenario) => {
    for (const { line, text, needs, isOptional } of scenario.steps) {
      const missing = needs.find((feature) => !isEnabled(feature));
      if (missing !== undefined && !isOptional)
        throw new UsageError(
          `${toPlainLine(scenario.name)}:${line}: "${text}" ${explainMissingFeature(missing)} To skip the step in that case, put "optional" before it.`,
        );
    }
    return { scenario, sizes: scenario.sizes, standby: listStandbyCounts(scenario) };
  });
}

function explainMissingFeature(feature: SearchFeature): string {
  if (feature === "overtaking")
    return 'reorders messages, which the network "stream" and --without late rule out.';
  if (optionalOps.some((op) => op === feature))
    return `needs "${feature}", which the adapter does not list in "ops", or which --without has disabled.`;
  return `is ruled out by --without ${feature}.`;
}
