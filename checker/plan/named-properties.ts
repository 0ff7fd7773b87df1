/**
 * Says what `--property` means for one spec of a suite. The properties in that option are *named*.
 *
 * Several specs may examine the same property, but only some of them promise an answer. With
 * `check etcd-3.6 --property ElectionSafety`:
 *
 *     any-network     has `decides: ["safety"]`     runs first, and must decide the property
 *     random-search   only lists the property       looks for a violation, and may find none
 *     any-state       does neither                  is left out
 */

import { safetyProperties, type Property } from "#checker/core/properties/properties.ts";
import type { TaskSpec } from "./suites/task-spec.ts";

/** Returns the named properties that a spec lists or must decide. If none is named, returns its whole list. */
export function selectSpecProperties(
  spec: TaskSpec,
  named: readonly Property[],
): readonly Property[] {
  if (named.length === 0) return spec.properties;

  const listed = spec.properties.map(({ name }) => name);
  return named.filter((each) => listed.includes(each.name) || mustDecide(spec, named, each));
}

/** Tests whether the user has named a property, and this spec is responsible for the answer. */
export function mustDecide(
  { decides = [] }: TaskSpec,
  named: readonly Property[],
  property: Property,
): boolean {
  return named.includes(property) && decides.includes(planningKindOf(property));
}

/** Tests whether the check can pass although this spec leaves a property undecided. */
export function mayLeaveUndecided(
  spec: TaskSpec,
  named: readonly Property[],
  property: Property,
): boolean {
  if (mustDecide(spec, named, property)) return false;
  // Another spec must decide a named safety invariant, so this spec only looks for a violation.
  if (property.kind === "safety" && named.includes(property)) return true;
  return spec.isOptional?.(property) ?? false;
}

/** Tests whether the named properties move a spec to the front of its suite. */
export function runsFirst(spec: TaskSpec, named: readonly Property[]): boolean {
  const kinds = spec.runsFirstFor ?? spec.decides ?? [];
  return named.some((property) => kinds.includes(planningKindOf(property)));
}

/**
 * The proofs cover only the invariants in `safetyProperties`. Any other built-in invariant therefore
 * goes to the spec that decides the user's own invariants.
 */
function planningKindOf(property: Property): Property["kind"] {
  if (property.kind === "safety" && !safetyProperties.includes(property)) return "user";
  return property.kind;
}
