/**
 * Lists the properties that have a _prerequisite_ (`premise` below): another property that must hold
 * too.
 *
 * For example, ElectionRounds:8 would hold trivially in a cluster that never campaigns. So it also
 * requires EventuallyStableLeader. Three rules follow, and no other file states them for a particular
 * property:
 * - A check decides the prerequisite too, and the property holds only if that does
 *   (`withPrerequisites`).
 * - A counterexample to the prerequisite is also one to the property (`isRefutedBy`).
 * - Skipping the prerequisite skips the property (model-check/check/plan.ts).
 */

import { isEqual, uniq } from "es-toolkit";

import type { Trace } from "#traces/format/documents.ts";
import { eventuallyStableLeader } from "./progress-properties.ts";
import { isWorstCase, submitsWrite, type Property } from "./properties.ts";

interface Implication {
  /** Selects the properties that have this prerequisite. */
  readonly concerns: (property: Property) => boolean;
  readonly premise: Property;
  /** Selects the counterexamples to the prerequisite that do not refute those properties. */
  readonly exempts?: (counterexample: Trace) => boolean;
}

const implications: readonly Implication[] = [
  // A cluster that never elects anyone would otherwise meet every limit, such as ElectionRounds:8.
  { concerns: ({ kind }) => kind === "counter", premise: eventuallyStableLeader },
  { concerns: isWorstCase, premise: eventuallyStableLeader },
  // Without a stable leader, no write would have to commit. But EventuallyStableLeader also demands a
  // majority, and a variant may commit without one, so a leader that only lacks a majority refutes
  // nothing.
  { concerns: submitsWrite, premise: eventuallyStableLeader, exempts: keepsLeader },
];

/**
 * Tests whether a cycle has an unchanging leader. It can then violate EventuallyStableLeader only by
 * lacking a majority.
 */
function keepsLeader({ claim, steps }: Trace): boolean {
  if (claim.cycle === undefined) return false;
  const [first, ...others] = steps.slice(claim.cycle.firstStep - 1);
  return first!.leader !== null && others.every(({ members }) => isEqual(members, first!.members));
}

const findImplication = (property: Property): Implication | undefined =>
  implications.find(({ concerns }) => concerns(property));

/** Returns the property that must hold for this one to hold, if there is one. */
export const findPrerequisite = (property: Property): Property | undefined =>
  findImplication(property)?.premise;

/** Returns these properties together with their prerequisites. */
export const withPrerequisites = (properties: readonly Property[]): readonly Property[] =>
  uniq([...properties, ...properties.flatMap((property) => findPrerequisite(property) ?? [])]);

/** Tests whether a violation of another property refutes this one too, because that is its prerequisite. */
export function isRefutedBy(
  property: Property,
  violation: { readonly property: Property; readonly trace: Trace },
): boolean {
  const { premise, exempts } = findImplication(property) ?? {};
  return premise === violation.property && exempts?.(violation.trace) !== true;
}
