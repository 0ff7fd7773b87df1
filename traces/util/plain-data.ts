/**
 * Reads an object that a user has built. A spread, `Object.keys` and `JSON.stringify` each skip a part of
 * some objects, and a check would then pass without that part:
 *
 *     { ...new MyVariant() }                          loses the methods and getters of the class
 *     JSON.stringify({ budgets: new Map([…]) })       gives {"budgets":{}}
 *
 * So an input is first copied into plain objects and arrays, in which a validator sees every field.
 */

import { isFunction, mapValues, omit } from "es-toolkit";

import { formatJsonPathSegment, hasFields } from "./json-diff.ts";
import { UsageError } from "./usage-error.ts";

/**
 * Returns a deep copy of a value, in which every field is an ordinary one (see {@link readFields}). A
 * function is bound to the object that had it, so that a method still finds its private fields.
 *
 * @param where - Names the value in errors.
 * @throws UsageError if the value contains itself, or has a part that no plain object can hold.
 */
export function toPlainData<T>(value: T, where: string, parents: readonly unknown[] = []): T {
  if (typeof value !== "object" || value === null) return value;
  if (parents.includes(value)) throw new UsageError(`${where}: expected a value without a cycle.`);

  const copy = (part: unknown, segment: string) =>
    typeof part === "function"
      ? bindKeepingSource(part as () => unknown, value)
      : toPlainData(part, where + segment, [...parents, value]);
  if (!Array.isArray(value))
    return mapValues(readFields(value, where), (part, name) =>
      copy(part, formatJsonPathSegment(name)),
    ) as T;

  const named = Object.keys(value).find((key) => !/^\d+$/.test(key));
  if (named === undefined) return Array.from(value, (item, i) => copy(item, `[${i}]`)) as T;
  throw new UsageError(`${where}: expected an array with only items, got the field "${named}".`);
}

/**
 * Binds a method, but keeps its `toString`. The linter and the search for constants read a function's
 * source, which `bind` would hide.
 */
const bindKeepingSource = (method: () => unknown, owner: object) =>
  Object.defineProperty(method.bind(owner), "toString", { value: () => String(method) });

/**
 * Returns the fields of an object, including those that are inherited, not enumerable, or getters.
 *
 * @throws UsageError if a key is a symbol, or the object keeps its contents elsewhere, as a Map or a Date does.
 */
export function readFields(object: object, where: string): Record<string, unknown> {
  const kind = Object.prototype.toString.call(object).slice("[object ".length, -1);
  // A "Module" is the result of `import * as`.
  if (kind !== "Object" && kind !== "Module")
    throw new UsageError(`${where}: expected a plain value, got an instance of ${kind}.`);

  const keys = listKeys(object).filter((key) => key !== Symbol.toStringTag);
  const symbol = keys.find((key) => typeof key === "symbol");
  if (symbol !== undefined)
    throw new UsageError(`${where}: unknown field ${String(symbol)}; expected a name.`);
  return Object.fromEntries(keys.map((key) => [key, Reflect.get(object, key)]));
}

/**
 * Removes from a copy of an object the helper methods of its class, so that they are not rejected as
 * unknown fields. A helper is an inherited member that the object's code uses as `this.name`.
 *
 * @param known - The fields that stay in any case.
 */
export function omitHelpers<T>(copy: T, object: unknown, known: readonly string[]): T {
  if (!hasFields(object)) return copy;
  const fields = copy as Record<string, unknown>;
  const source = [object.constructor, ...Object.values(fields)].filter(isFunction).map(String);
  const helpers = (source.join().match(/(?<=\bthis\.)[\w$]+/g) ?? []).filter(
    (name) => !known.includes(name) && !Object.hasOwn(object, name),
  );
  return omit(fields, helpers) as T;
}

/**
 * Describes a known field that an object lacks because its author has exported it, or made it static in a
 * class. Returns null if there is none. A helper may have the name of a field, if the code uses it.
 *
 * @param unusedExports - The exports of the object's file that the file itself does not use.
 */
export function findMisplacedField(
  object: object,
  known: readonly string[],
  unusedExports: object,
): string | null {
  const owner = Object(object.constructor) as () => unknown;
  const isStatic = (field: string) => field in owner && !String(owner).includes(`.${field}`);
  // Skip `name` and `description`. They change no verdict, and every class has a static `name`.
  const field = known
    .filter((each) => each !== "name" && each !== "description" && !(each in object))
    .find((each) => each in unusedExports || isStatic(each));
  if (field === undefined) return null;
  return `${field}: expected a field of the object itself, got ${field in unusedExports ? "a separate export" : "a static field"}`;
}

/** Lists the keys of an object and of its prototypes, apart from those that every object inherits. */
function listKeys(object: object): (string | symbol)[] {
  const prototype = Object.getPrototypeOf(object) as object | null;
  // A test runner may have several copies of `Object.prototype`, so we recognize it by one of its methods.
  const isLast = prototype === null || Object.hasOwn(prototype, "isPrototypeOf");
  const inherited = isLast ? [] : listKeys(prototype).filter((key) => key !== "constructor");
  return [...Reflect.ownKeys(object), ...inherited];
}
