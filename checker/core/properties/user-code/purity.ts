/**
 * Detects when a user's module uses clocks, randomness, files, the environment or mutable top-level
 * variables.
 *
 * A search caches each step, and a replay must give the same result again. A module that calls
 * `Math.random()`, for example, would break both. Comparing the results of repeated calls is not
 * enough, because such a dependency may affect the result only rarely. This guards against mistakes,
 * and is not a sandbox.
 */

import nodeCrypto from "node:crypto";

/** The top-level variables of a module, by name. */
export type ModuleTopLevelVariables = Readonly<Record<string, unknown>>;

export interface InspectableModule {
  /** Returns the current values of the module's top-level variables. */
  readonly readVariables: () => ModuleTopLevelVariables;
  /**
   * Returns " at FILE:LINE" for an error that the module threw, or "" if the location is unknown.
   */
  readonly locateError: (error: unknown) => string;
}

type Fields = Record<string, unknown>;
type Replacement = readonly [owner: object, key: string, substitute: unknown];

let replacements: readonly Replacement[] | undefined;
let areReplaced = false;

function listReplacements(): Replacement[] {
  const forbid = (name: string) =>
    function (): never {
      throw new Error(
        `${name} is nondeterministic. A step can use input.draws for random values, and count ticks to measure time`,
      );
    };
  const forbidAll = (owner: object, ownerName: string, ...keys: string[]) =>
    keys.map((key): Replacement => [owner, key, forbid(`${ownerName}.${key}()`)]);
  const dateWithoutClock = new Proxy(Date, {
    apply: forbid("Date()"),
    construct: (target, args) =>
      args.length === 0 ? forbid("new Date()")() : (Reflect.construct(target, args) as Date),
  });
  const hrtime = forbid("process.hrtime()");
  return [
    ...forbidAll(Math, "Math", "random"),
    ...forbidAll(Date, "Date", "now"),
    ...forbidAll(performance, "performance", "now"),
    ...forbidAll(process, "process", "uptime"),
    ...forbidAll(crypto, "crypto", "getRandomValues", "randomUUID"),
    ...forbidAll(nodeCrypto, "crypto", "randomBytes", "randomFillSync", "randomInt", "randomUUID"),
    [globalThis, "Date", dateWithoutClock],
    [process, "hrtime", Object.assign(hrtime, { bigint: hrtime })],
  ];
}

/**
 * Calls `run` with Node's clocks and random number generators replaced by functions that throw. That
 * takes longer than a step of Raft, but a nested call is free.
 */
export function runWithoutClocksOrRandomness<T>(run: () => T): T {
  if (areReplaced) return run();
  replacements ??= listReplacements();
  const originals = replacements.map(([owner, key]) => (owner as Fields)[key]);
  for (const [owner, key, substitute] of replacements) (owner as Fields)[key] = substitute;
  areReplaced = true;
  try {
    return run();
  } finally {
    areReplaced = false;
    replacements.forEach(([owner, key], i) => ((owner as Fields)[key] = originals[i]));
  }
}

/** Node's modules that only compute. The functions for randomness are replaced above. */
const pureModule = /^(assert|assert\/strict|buffer|crypto|events|path|url|util)$/;
/**
 * What a module may still use: output cannot change its behavior, and the clocks already throw a
 * clearer error.
 */
const harmlessMember =
  /^(fs\.(write|append)\w*|process\.(stdout|stderr|exit|hrtime|uptime)|.*\.__esModule)$/;
const guardedViews = new WeakSet<object>();

/**
 * Wraps an import that was not bundled, such as `fs`, so that a variant cannot read anything through
 * it. Threads, traces and caches identify a variant by the hash of its sources, so its behavior must
 * depend only on those.
 *
 * @param refuse - Receives the name of what the variant tried to use, such as "fs.readFileSync".
 */
export function hideOutsideInputs(
  name: string,
  imported: object,
  refuse: (input: string) => never,
): object {
  if (pureModule.test(name)) return imported;
  const read = (target: object, key: string | symbol): unknown => {
    const member = `${name}.${String(key)}`;
    // Packages such as immer read this variable.
    if (member === "process.env.NODE_ENV") return undefined;
    if (member === "process.env") return hideOutsideInputs(member, process.env, refuse);
    return harmlessMember.test(member) ? Reflect.get(target, key) : refuse(member);
  };
  const view = new Proxy(imported, { get: read, has: (own, key) => read(own, key) !== undefined });
  guardedViews.add(view);
  return view;
}

/** Lists a value and everything reachable from it through enumerable fields, maps and sets. */
export function listNestedObjectValues(root: unknown): unknown[] {
  const values = [root];
  const visited = new Set<unknown>();
  // The loop also visits the values that it appends.
  for (const value of values) {
    if (!isOpenObject(value) || visited.has(value)) continue;
    visited.add(value);
    for (const child of listChildren(value)) values.push(child);
  }
  return values;
}

/** Tests whether a value is an object whose contents belong to the module. */
const isOpenObject = (value: unknown): value is object =>
  Object(value) === value &&
  value !== globalThis &&
  value !== process &&
  !guardedViews.has(value as object);

function listChildren(value: object): unknown[] {
  if (value instanceof Map) return [...value].flat();
  return value instanceof Set ? [...value] : Object.values(value);
}

function hasChildren(value: object, expected: readonly unknown[]): boolean {
  const now = listChildren(value);
  return now.length === expected.length && now.every((child, i) => Object.is(child, expected[i]));
}

/**
 * Takes a snapshot of a module's variables.
 *
 * @returns A function that returns the name of a variable that has changed since the snapshot, or
 *   null if none has.
 */
export function watchModuleVariables(
  readVariables: () => ModuleTopLevelVariables,
): () => string | null {
  const snapshots = Object.entries(readVariables()).map(([name, value]) => {
    const objects = [...new Set(listNestedObjectValues(value))].filter(isOpenObject);
    return { name, value, parts: objects.map((each) => [each, listChildren(each)] as const) };
  });
  return () => {
    const variables = readVariables();
    for (const { name, value, parts } of snapshots) {
      if (!Object.is(variables[name], value)) return name;
      for (const [part, children] of parts) if (!hasChildren(part, children)) return name;
    }
    return null;
  };
}
