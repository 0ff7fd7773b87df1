/**
 * Resolves the properties that a user asks for. For example, `--property
 * safety,ElectionRounds:2,mine.ts` names a group of built-in properties, a single built-in
 * property, and a file that exports custom ones.
 */

import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { isString, pick, uniqBy } from "es-toolkit";

import {
  findProperty,
  propertyCatalog,
  propertyGroups,
  type Property,
} from "#checker/core/properties/properties.ts";
import {
  adaptUserProperty,
  type UserProperty,
} from "#checker/core/properties/user-code/user-property.ts";
import { compileModule, isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import {
  findPropertyProblem,
  listExportedInvariants,
  listUnusedProperties,
  propertyFields,
} from "#checker/model-check/modules/declarations/property-fields.ts";
import {
  evaluateModule,
  type EvaluatedModule,
} from "#checker/model-check/modules/loading/evaluate.ts";
import { findMistakeInFunctions } from "#checker/model-check/modules/lint/lint.ts";
import { findMisplacedField, omitHelpers, toPlainData } from "#traces/util/plain-data.ts";
import { formatUnknownNameError } from "#traces/util/suggest.ts";
import { loadUserFile, UsageError } from "#traces/util/usage-error.ts";

/**
 * Loads the properties to check. Each element of `given` is the name of a built-in property or
 * group, the path of a module, or a property object.
 */
export function loadProperties(given: readonly (string | UserProperty)[]) {
  const names = given.filter(isString).filter((name) => !isModulePath(name));
  const userProperties = given.flatMap((entry, i) => {
    if (!isString(entry)) return parseUserProperty(entry, `properties[${i}]`);
    if (!isModulePath(entry)) return [];
    return loadUserFile("property file", () => loadUserProperties(entry));
  });
  const distinct = uniqBy(userProperties, ({ name }) => name);
  const duplicate = userProperties.find((each) => !distinct.includes(each));
  if (duplicate !== undefined) {
    throw new UsageError(
      `${duplicate.origin}: name: "${duplicate.name}" is defined twice; property names must be unique.`,
    );
  }
  return [...resolveProperties(names), ...userProperties];
}

/**
 * Looks up built-in properties and groups by name, and omits duplicates.
 *
 * @throws UsageError if a name is unknown.
 */
export function resolveProperties(given: readonly string[]): Property[] {
  const names = new Set(given.flatMap((name) => propertyGroups.get(name) ?? [name]));
  return [...names].map((name) => {
    const property = findProperty(name);
    if (property !== null) return property;
    if (name.startsWith("RecoveryTime:"))
      throw new UsageError(
        `${name}: expected a positive duration with a unit, as in RecoveryTime:3s.`,
      );
    const known = [...propertyGroups.keys(), ...propertyCatalog];
    throw new UsageError(
      `${formatUnknownNameError("property", name, known)} Run "quorate list properties" to see the built-in properties. To use a custom property, specify a .ts or .mjs file.`,
    );
  });
}

/**
 * Looks up properties or groups by name, among the built-in ones, those of a module, and `custom`.
 *
 * @throws UsageError if a name is unknown.
 */
export function findProperties(
  names: readonly string[],
  variant: RaftVariant,
  custom: readonly Property[] = [],
): Property[] {
  const userDefined = [...custom, ...listModuleInvariants(variant)];
  return names.flatMap(
    (name) => userDefined.find((each) => each.name === name) ?? resolveProperties([name]),
  );
}

/**
 * Tests whether a name given to `--skip` matches a property. A name without a bound, such as
 * "StepDowns", also matches "StepDowns:0".
 */
export const matchesName = (given: string, property: string): boolean =>
  property === given || property.startsWith(`${given}:`);

/** Loads a file's `property`, `properties` or `variant.invariants`. TypeScript types are not checked. */
export function loadUserProperties(path: string): ReturnType<typeof adaptUserProperty>[] {
  const module = evaluateModule(path, compileModule(path).script);
  const { exports } = module;
  const exported = Object.values(pick(exports, ["property", "properties"])).flat();
  const found = [...exported, ...listExportedInvariants(exports)];
  if (found.length === 0)
    throw new UsageError(
      `${path}: the module does not export a property. Add "export const property = { name, description, checkState }".`,
    );

  const [unused] = listUnusedProperties(module, found);
  if (unused === undefined) return found.map((value) => parseUserProperty(value, path, module));
  throw new UsageError(
    `${path}: the export "${unused}" would not be checked; expected every property in "export const properties = […]".`,
  );
}

/**
 * Checks that `value` is a valid user-defined property, and adapts it to the checker.
 *
 * @param module - The module from which it comes, whose whole code has been checked.
 * @throws UsageError, prefixed with `where`, if it is invalid.
 */
export function parseUserProperty(value: unknown, where: string, module?: EvaluatedModule) {
  const property = omitHelpers(toPlainData(value, where), value, propertyFields) as UserProperty;
  const problem =
    findPropertyProblem(property) ??
    findMisplacedField(value as object, propertyFields, module?.unusedExports ?? {}) ??
    (module ? null : findMistakeInFunctions(property));
  if (problem === null) return adaptUserProperty(property, module ? where : property.name, module);
  throw new UsageError(`${where}: ${problem}.`);
}
