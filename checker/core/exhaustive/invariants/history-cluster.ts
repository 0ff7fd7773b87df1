/**
 * Adds a history variable to the states of a cluster, for invariants that concern a whole execution.
 *
 * For ElectionSafety, the history is a list of facts such as "member 1 has led term 5" (see
 * properties/history.ts). It is kept in the shared state, so two executions that end with the same
 * members but have had different leaders lead to different states.
 *
 * The facts name terms and members, which therefore must not be renumbered. A reduction may still
 * reorder steps, since each member records the same facts in any order.
 */

import { isEqual } from "es-toolkit";

import { castsVote, History, type ObservedStep } from "#checker/core/properties/history.ts";
import { formatInvariantFailure } from "#checker/core/properties/invariant-failure.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type {
  ClusterEnvironment,
  ObservableEnvironmentState,
  SharedEffect,
} from "#model/cluster/environment.ts";
import { extendEffect } from "#model/cluster/member-transition.ts";
import { type ClusterTransitionSystem, mapTransitions } from "#model/cluster/system.ts";
import { createNumbering, memoizeByObject } from "#model/memoize.ts";

// The cluster's types know nothing of the three fields below. Only this file adds and reads them.

interface EnvironmentWithHistory extends ClusterEnvironment {
  readonly history: History;
}

interface EffectWithStep extends SharedEffect {
  readonly step?: ObservedStep;
}

interface ObservationWithViolations extends ObservableEnvironmentState {
  /** For each invariant, how the history violates it, or null. */
  readonly violations: readonly (string | null)[];
}

const getHistory = (shared: ClusterEnvironment): History =>
  (shared as EnvironmentWithHistory).history;

/** Returns the cluster with a history, and for each invariant a test that also consults that history. */
export function withHistory(
  cluster: ClusterTransitionSystem,
  properties: readonly ClusterInvariant[],
): { cluster: ClusterTransitionSystem; tests: ClusterInvariant[] } {
  if (cluster.canonical !== null) throw new Error("a history cannot be renumbered");

  const [{ localStates, shared }] = cluster.initial;
  const observed = localStates.map((member, i) => cluster.observe(i, member));
  const history = History.begin(properties, observed, cluster.pastNodes);
  const start: EnvironmentWithHistory = { ...shared, history };
  const toHistoryKey = createHistoryKeys(properties);

  const remembering: ClusterTransitionSystem = {
    ...withObservedSteps(cluster),
    initial: [{ localStates, shared: start }],

    guard(environment, effect: EffectWithStep) {
      const result = cluster.guard(environment, effect);
      if (result.refusedBy !== null) return result;
      // The messages that a step sends arrive as further effects, which have no `step`. They must
      // leave the history unchanged, or the violations of that step would be lost.
      const before = getHistory(environment);
      const after = effect.step ? before.extend([effect.step]) : before;
      return { ...result, shared: { ...result.shared, history: after } };
    },

    sharedKey: (environment) =>
      cluster.sharedKey(environment) + toHistoryKey(getHistory(environment)),

    observeShared: (environment): ObservationWithViolations => ({
      ...cluster.observeShared(environment),
      violations: describeViolations(getHistory(environment), properties),
    }),
  };

  const tests = properties.map((property, i): ClusterInvariant => ({
    ...property,
    checkState: (state) => (state.shared as ObservationWithViolations).violations[i] ?? null,
  }));
  return { cluster: remembering, tests };
}

/**
 * Adds each step's observations to its effect. The history is in the shared state, and an effect is
 * the only way in which a member's step can reach that.
 */
const withObservedSteps = (cluster: ClusterTransitionSystem): ClusterTransitionSystem =>
  mapTransitions(cluster, (transition, member) => {
    const processIndex = member.node.id - 1;
    const before = cluster.observe(processIndex, member);
    const after = cluster.observe(processIndex, transition.localState);
    const sent = transition.sent.filter(castsVote);
    if (sent.length === 0 && isEqual(before, after)) return transition;
    return extendEffect<EffectWithStep>(transition, { step: { before, after, sent } });
  });

function describeViolations({ violations }: History, properties: readonly ClusterInvariant[]) {
  return properties.map(({ history: rule }) => {
    const failure = rule && violations.get(rule);
    return failure === undefined ? null : formatInvariantFailure(failure);
  });
}

/** Returns a function that gives equal keys to histories with the same facts, in whatever order. */
function createHistoryKeys(properties: readonly ClusterInvariant[]): (history: History) => string {
  // A fact may contain a whole log, so the key has only a number for each.
  const numberText = createNumbering();
  const numberFact = memoizeByObject((fact: object) => numberText(JSON.stringify(fact)));
  return memoizeByObject((history: History) => {
    const facts = history.facts.map((ofOneRule) => ofOneRule.map(numberFact).sort());
    return JSON.stringify([facts, describeViolations(history, properties)]);
  });
}
