/**
 * Validates a user-defined property, which comes from a property file or from a module's
 * `invariants`. For example:
 *
 *     { name: "SmallTerms", description: "…", checkState: (state) => … }
 *
 * Nothing type-checks these files. A property with a misspelled field or export would never run,
 * and the check would pass without it.
 */

import {
  findProperty,
  propertyCatalog,
  propertyGroups,
} from "#checker/core/properties/properties.ts";
import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import type { EvaluatedModule } from "#checker/model-check/modules/loading/evaluate.ts";
import { formatValueForError } from "#traces/util/format-value.ts";

type UncheckedProperty = { readonly [Field in keyof UserProperty]?: unknown };

export const propertyFields: readonly string[] = [
  "name",
  "description",
  "checkState",
  "checkTransition",
  "relevant",
  "eventually",
] satisfies (keyof UserProperty)[];

/**
 * Lists the exports of a file that hold a property which would not be checked, as in `export const propety`.
 *
 * @param checked - The properties that are checked. Default: the invariants of the file's variant.
 */
export function listUnusedProperties(
  { exports, unusedExports }: EvaluatedModule,
  checked: readonly unknown[] = listExportedInvariants(exports),
): string[] {
  const isProperty = (value: unknown) =>
    ["checkState", "checkTransition", "eventually"].some((field) => field in Object(value));
  const isUnused = (value: unknown) => isProperty(value) && !checked.includes(value);
  return Object.keys(unusedExports).filter((name) => [exports[name]].flat().some(isUnused));
}

export function listExportedInvariants({ variant }: Readonly<Record<string, unknown>>): unknown[] {
  const { invariants = [] } = (variant ?? {}) as { invariants?: unknown };
  return [invariants].flat();
}

/** Says why a value is not a valid `invariants` field, or returns null. */
export function findInvariantsProblem(invariants: unknown): string | null {
  if (!Array.isArray(invariants)) return "invariants: expected an array of properties";
  const names = new Set<string>();
  for (const [i, invariant] of (invariants as UserProperty[]).entries()) {
    let problem = findPropertyProblem(invariant);
    if (problem === null && names.has(invariant.name))
      problem = `name: "${invariant.name}" is defined twice`;
    if (problem === null && invariant.eventually !== undefined)
      problem = "expected checkState or checkTransition; eventually needs --property FILE";
    if (problem !== null) return `invariants[${i}]: ${problem}`;
    names.add(invariant.name);
  }
  return null;
}

/** Says why a value is not a valid property, or returns null. */
export function findPropertyProblem(value: unknown): string | null {
  if (typeof value !== "object" || value === null)
    return "expected an object with name, description and checkState";

  const given: UncheckedProperty = value;
  const { name, description } = given;
  const unknown = Object.keys(given).find((field) => !propertyFields.includes(field));
  if (unknown !== undefined)
    return `unknown field "${unknown}"; expected one of ${propertyFields.join(", ")}`;
  if (typeof name !== "string" || !/^[\w][\w .:+-]{0,99}$/.test(name)) {
    return `name: expected 1 to 100 letters, digits, underscores, spaces or characters from ".:+-", starting with a letter, digit or underscore, got ${formatValueForError(name)}`;
  }
  if (typeof description !== "string") return `${name}: description: expected a string`;

  const problem = findFunctionsProblem(given);
  if (problem !== null) return `${name}: ${problem}`;
  return isBuiltInName(name) ? `name: "${name}" is a built-in property. Choose another name` : null;
}

/** A property is either an invariant or, with `eventually`, a liveness property. */
function findFunctionsProblem(property: UncheckedProperty): string | null {
  const { checkState, checkTransition, relevant, eventually } = property;
  const invariantFields = [checkState, checkTransition, relevant].filter(
    (field) => field !== undefined,
  );
  if (invariantFields.some((field) => typeof field !== "function"))
    return "checkState, checkTransition and relevant must be functions";

  if (eventually === undefined) {
    const checksNothing = checkState === undefined && checkTransition === undefined;
    return checksNothing ? "expected checkState, checkTransition or eventually" : null;
  }
  if (typeof eventually !== "function") return "eventually must be a function";
  if (invariantFields.length > 0)
    return "eventually cannot be combined with checkState, checkTransition or relevant; export separate properties";
  return null;
}

const isBuiltInName = (name: string): boolean =>
  propertyGroups.has(name) ||
  findProperty(name) !== null ||
  propertyCatalog.some((property) => property.name === name);
