/**
 * Says which property implies which. A property that implies another one, its premise, is said to
 * presuppose it. Three rules follow, and no other file states them for a particular property:
 * - A check decides the premise too, and the property holds only if that does (`withPremises`).
 * - A counterexample to the premise is one to the property (`isRefutedBy`).
 * - Whoever skips the premise skips the property (check/plan.ts).
 */

import { isEqual, uniq } from "es-toolkit";

import type { Trace } from "#traces/format/documents.ts";
import { eventuallyStableLeader } from "./progress-properties.ts";
import { isWorstCase, submitsWrite, type Property } from "./properties.ts";

interface Implication {
  /** Selects the properties that imply `premise`. */
  readonly concerns: (property: Property) => boolean;
  readonly premise: Property;
  /** Selects the counterexamples to the premise that leave those properties open. */
  readonly exempts?: (counterexample: Trace) => boolean;
}

const implications: readonly Implication[] = [
  // A cluster that never elects anyone would otherwise meet every limit, such as ElectionRounds:8.
  { concerns: ({ kind }) => kind === "counter", premise: eventuallyStableLeader },
  { concerns: isWorstCase, premise: eventuallyStableLeader },
  // Nor would it ever fail to commit under a stable leader. But a variant may commit without a majority.
  { concerns: submitsWrite, premise: eventuallyStableLeader, exempts: keepsLeader },
];

/** Tests whether a cycle has a leader that lasts, undisturbed, and so can only lack a majority. */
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

/** Adds the properties that these presuppose. */
export const withPrerequisites = (properties: readonly Property[]): readonly Property[] =>
  uniq([...properties, ...properties.flatMap((property) => findPrerequisite(property) ?? [])]);

/** Tests whether a counterexample to another property, its premise, refutes this one too. */
export function isRefutedBy(
  property: Property,
  violation: { readonly property: Property; readonly trace: Trace },
): boolean {
  const { premise, exempts } = findImplication(property) ?? {};
  return premise === violation.property && exempts?.(violation.trace) !== true;
}
