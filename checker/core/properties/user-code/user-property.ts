/**
 * Defines the interface for user-defined properties, and adapts them to the form of the built-in ones.
 *
 * A user writes, for example:
 *
 *     { name: "LowTerms",
 *       description: "No term exceeds 160.",
 *       checkState: ({ members }) => (members.some(({ term }) => term > 160) ? "a high term" : null) }
 *
 * The adapter shows such a function a view of each state (views.ts), and guards its calls (guarded-calls.ts).
 */

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  noTransferTimeoutOrStaleTarget,
  withTransferObservation,
} from "#checker/core/properties/transfer.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { GuardedCalls, type PropertySource } from "./guarded-calls.ts";
import { listNestedObjectValues } from "./purity.ts";
import {
  combineViews,
  getStateView,
  getView,
  toStrictEnvironmentView,
  toStrictMemberView,
  withFullStateObservation,
  type MemberView,
  type StateView,
  type ViewedCluster,
} from "./views.ts";

/**
 * A user-defined invariant or, if it has `eventually`, a liveness property. An invariant's checks
 * return a description of the violation, or null. All functions must be pure, because their results
 * are cached.
 */
export interface UserProperty {
  readonly name: string;
  /** One sentence that states the property. */
  readonly description: string;
  readonly checkState?: (state: StateView) => string | null;
  /** Checks one step. It is called for each member that the step changes. */
  readonly checkTransition?: (before: MemberView, after: MemberView) => string | null;
  /**
   * Tests whether a state exercises the property. If no reachable state does, the verdict is
   * "vacuous".
   */
  readonly relevant?: (state: StateView) => boolean;
  /**
   * A condition that must eventually be true, from every state of every fair execution ("always
   * eventually"). It cannot be combined with the other functions.
   */
  readonly eventually?: (state: StateView) => boolean;
}

/** A user's property in the form that a search checks. */
export interface AdaptedUserProperty extends ClusterInvariant {
  /** The file or API option that defines the property. */
  readonly origin: string;
  /** Lists the integers in its code and its file's variables. number-trials.ts tries terms around those. */
  readonly listConstants: () => number[];
  /**
   * Tests one member's step, and the state that follows it. A random search calls this with its own
   * views.
   */
  readonly isViolatedBy: (before: MemberView, after: MemberView, state: StateView) => boolean;
}

/** A user's `eventually` property. */
export interface UserLivenessProperty {
  readonly kind: "eventually";
  readonly name: string;
  readonly description: string;
  /** The file or API option that defines the property. */
  readonly origin: string;
  /** Returns the user's condition for the states of a cluster. */
  readonly createGoal: (cluster: ViewedCluster) => (state: ClusterState) => boolean;
  /** Returns the user's condition for a view. */
  readonly isTrueOf: (view: StateView) => boolean;
}

export const userLivenessViolationText = "from some point on, the condition is never true";

export const isUserProperty = (property: ClusterInvariant): property is AdaptedUserProperty =>
  property.kind === "user";

/** Returns a cluster that exposes as much of its state as the invariants may read. */
export function withObservationFor(
  invariants: readonly ClusterInvariant[],
  cluster: ClusterTransitionSystem,
): ClusterTransitionSystem {
  const observed = invariants.includes(noTransferTimeoutOrStaleTarget)
    ? withTransferObservation(cluster)
    : cluster;
  return invariants.some(isUserProperty) ? withFullStateObservation(observed) : observed;
}

/**
 * Adapts a user's property for a search. The resulting functions throw a `UsageError` if the user's
 * function throws, returns an invalid value or is found to be impure.
 *
 * @param origin - The file or API option that defines the property. Error messages begin with it.
 */
export function adaptUserProperty(
  property: UserProperty,
  origin: string,
  source?: PropertySource,
): AdaptedUserProperty | UserLivenessProperty {
  const { name, eventually } = property;
  if (eventually === undefined) return adaptUserInvariant(property, origin, source);

  const calls = new GuardedCalls(name, origin, source);
  const isTrueOf = (view: StateView) => calls.runTest("eventually", () => eventually(view));

  function createGoal(cluster: ViewedCluster): (state: ClusterState) => boolean {
    // The states of a graph consist of few distinct members, so each is converted once.
    const viewMember = memoizeByObject((member: Member) => toStrictMemberView(member, cluster));
    const viewEnvironment = memoizeByObject(toStrictEnvironmentView);
    return ({ localStates, shared }) =>
      isTrueOf(combineViews(localStates.map(viewMember), viewEnvironment(shared)));
  }

  const description = toPlainLine(property.description);
  return { kind: "eventually", name, description, origin, createGoal, isTrueOf };
}

/** As {@link adaptUserProperty}, for a property without `eventually`. */
export function adaptUserInvariant(
  property: UserProperty,
  origin: string,
  source?: PropertySource,
): AdaptedUserProperty {
  const { name, checkState, checkTransition, relevant } = property;
  const calls = new GuardedCalls(name, origin, source);
  const testState = (state: StateView) =>
    checkState ? calls.runCheck("checkState", () => checkState(state)) : null;
  const testStep = (before: MemberView, after: MemberView) =>
    checkTransition
      ? calls.runCheck("checkTransition", () => checkTransition(before, after))
      : null;

  return {
    name,
    description: toPlainLine(property.description),
    kind: "user",
    source: origin,
    origin,
    listConstants: () => listIntegers([checkState, checkTransition, source?.readVariables()]),
    isViolatedBy: (before, after, state) =>
      testState(state) !== null || testStep(before, after) !== null,
    checkState: checkState ? (state) => testState(getStateView(state)) : null,
    checkTransition: checkTransition
      ? (before, after) => testStep(getView(before), getView(after))
      : null,
    relevant: (state) =>
      relevant === undefined || calls.runTest("relevant", () => relevant(getStateView(state))),
  };
}

/** Finds the integers in some values, including the literals in the source code of functions. */
function listIntegers(root: unknown): number[] {
  const numbers = listNestedObjectValues(root).flatMap((value) => {
    if (typeof value !== "function") return typeof value === "number" ? value : [];
    const literals = String(value).match(/\b\d\w*/g) ?? [];
    return literals.map((text) => Number(text.replaceAll("_", "")));
  });
  return [...new Set(numbers)].filter(Number.isSafeInteger);
}
