/**
 * Reports a scenario whose initial state already violates a safety invariant.
 *
 * Suppose that two members begin with different committed entries, and the user checks only liveness.
 * If a variant has a livelock, the judge replays it and also reports the conflict, so that variant
 * seems unsafe. A variant without a livelock has no trace to replay, and would pass from the same
 * broken state. So we test the initial state first, whichever properties were requested.
 */

import { omit, sortBy } from "es-toolkit";

import type { ModelSetup } from "#model/cluster/setup.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { recordTrace } from "#traces/format/record.ts";
import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { claimViolation } from "#checker/core/findings/finding.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import { rankBySeverity, safetyProperties } from "#checker/core/properties/properties.ts";
import { invariantSearch } from "./invariant-search.ts";

/**
 * Returns a method that reports the violations of the initial state, or null if there are none.
 *
 * @param skipped - The names of the invariants that the user has skipped.
 */
export function refuteUnsafeStart(given: ModelSetup, skipped: readonly string[]): Method | null {
  if (given.scenario.cluster === undefined) return null;
  const { setup, machine, violations } = inspectStart(given, skipped);
  if (violations.length === 0) return null;

  const findings = sortBy(violations, [({ invariant }) => rankBySeverity(invariant)]).map(
    ({ invariant, claim, reason }) =>
      claimViolation(invariant, recordTrace({ ...setup, claim, reason }, machine, [])),
  );
  return {
    name: invariantSearch.name,
    kind: invariantSearch.kind,
    accepts: () => true,
    run: () => Promise.resolve({ findings, searches: [{ states: 1, stopReason: null }] }),
  };
}

/** Returns the names of the invariants that a scenario's initial state violates, without any module. */
export function listViolatedAtStart(setup: ModelSetup): string[] {
  if (setup.scenario.cluster === undefined) return [];
  const variant = { ...setup.variant, rules: omit(setup.variant.rules, ["module"]) };
  return inspectStart({ ...setup, variant }, []).violations.map(({ invariant }) => invariant.name);
}

function inspectStart(given: ModelSetup, skipped: readonly string[]) {
  const setup = { ...given, searchConfig: withoutStateSpaceReductions(given.searchConfig) };
  const cluster = createReducedCluster(setup);
  const machine = createUnreducedStateMachine(cluster);

  const invariants = safetyProperties.filter(({ name }) => !skipped.includes(name));
  const violations = findViolations(cluster, { initial: machine.initial, steps: [] }, invariants);
  return { setup, machine, violations };
}
