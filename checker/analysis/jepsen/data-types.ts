/**
 * The sequential specifications against which client histories are checked.
 *
 * A state is a text in EDN, so that equal states are equal strings: `3` or `nil` for a register, `[2 "a"]`
 * for a versioned one, and `"ab"`, with its quotes, for kv. Each data type also has hints, which make
 * its search faster and never change the result.
 */

import sortedIndex from "es-toolkit/compat/sortedIndex";

import type { ClientOperation, DataTypeName } from "./schema.ts";

/** A data type is an initial state and a step, as in Porcupine. */
export interface DataType {
  readonly createState: (initialValue: string) => string;
  /**
   * Returns the state after an operation takes effect, or null if its result is impossible in
   * `state`. Only an update may change the state.
   */
  readonly step: (state: string, operation: ClientOperation) => string | null;
  /** Optional: derives from the operations on one key what makes their search faster. */
  readonly createHints?: (operations: Operations) => SearchHints;
}

type Operations = readonly ClientOperation[];

export type StateTest = (state: string) => boolean;

/** Whether a later read can still see a state. The search merges the states that none can see. */
export type Readability =
  /** A read may yet see it. */
  | "readable"
  /** No read succeeds until it is overwritten, so all such states are equivalent. */
  | "unreadable"
  /**
   * The order of the remaining operations makes no difference. Either no read is left, or every order
   * fails at the next read to complete, and none fails earlier.
   */
  | "settled";

/** Each hint receives the operations that can be placed next, in the order of their completions. */
export interface SearchHints {
  readonly selectReadability?: (pending: Operations) => (state: string) => Readability;
  /** Returns a test that fails only for a state that no indeterminate operation need create now. */
  readonly selectUseful?: (pending: Operations) => StateTest;
}

export const isUpdate = ({ written, outcome }: ClientOperation): boolean =>
  written !== null && outcome !== "mismatch";

/** A register with read, write and compare-and-set. */
const register: DataType = {
  createState: (value) => value,
  step(value, { expected, written, outcome }) {
    if (outcome === "mismatch") return expected === value ? null : value;
    if (expected !== null && expected !== value) return null;
    return written ?? value;
  },
  createHints: createRegisterHints,
};

/**
 * A value is useful if a pending operation expects it, or if indeterminate compare-and-sets lead from it
 * to such a value. If a read of 3 is pending and `cas [2 3]` has timed out, 2 and 3 are useful.
 */
function createRegisterHints(operations: Operations): SearchHints {
  /** For each value, those from which an indeterminate compare-and-set leads to it. */
  const sources = new Map<string | null, Set<string>>();
  for (const { outcome, expected, written } of operations) {
    if (outcome !== "info" || written === null || expected === null) continue;
    sources.set(written, (sources.get(written) ?? new Set<string>()).add(expected));
  }

  function selectUseful(pending: Operations): StateTest {
    // A compare-and-set that found a mismatch accepts any value but one.
    if (pending.some(({ outcome }) => outcome === "mismatch")) return () => true;
    const useful = new Set(pending.map(({ expected }) => expected));
    // The loop also visits the values that it adds.
    for (const value of useful) for (const source of sources.get(value) ?? []) useful.add(source);
    return (value) => useful.has(value);
  }
  return { selectUseful };
}

const formatVersioned = (version: number, value: string): string => `[${version} ${value}]`;
const readVersion = (state: string): number => parseInt(state.slice("[".length), 10);
const readValue = (state: string): string => state.slice(state.indexOf(" ") + 1, -"]".length);

/**
 * A register whose version counts its updates, as in the `register` workload of jepsen-io/etcd. An
 * operation without a version is possible at any version.
 */
const versionedRegister: DataType = {
  createState: (value) => formatVersioned(0, value),
  step(state, operation) {
    const version = readVersion(state) + (isUpdate(operation) ? 1 : 0);
    if (operation.version !== null && operation.version !== version) return null;
    const value = register.step(readValue(state), operation);
    return value === null ? null : formatVersioned(version, value);
  },
  createHints: createVersionHints,
};

/**
 * Versions only grow, so a state is useless if it is beyond the version that the next operation to
 * complete starts from. No state is useful if too few updates have been invoked to reach that version.
 */
function createVersionHints(operations: Operations): SearchHints {
  const updateTimes = operations
    .filter((operation) => isUpdate(operation) && operation.outcome !== "fail")
    .map(({ invokedAt }) => invokedAt);

  function selectUseful(pending: Operations): StateTest {
    const { f, version, completedAt } = pending[0]!;
    const reachable = sortedIndex(updateTimes, completedAt);
    if (version === null) return (state) => readVersion(state) <= reachable;
    // An update reports the version that it creates.
    const needed = f === "read" ? version : version - 1;
    return (state) => needed <= reachable && readVersion(state) <= needed;
  }
  return { selectUseful };
}

const dropOpeningQuote = (text: string): string => text.slice(1);
const dropClosingQuote = (text: string): string => text.slice(0, -1);

/** A string with get, put and append, as in Porcupine's tests. */
const kv: DataType = {
  createState: (value) => value,
  step(value, operation) {
    if (operation.f !== "append") return register.step(value, operation);
    return dropClosingQuote(value) + dropOpeningQuote(operation.written!);
  },
  createHints: createKvHints,
};

/**
 * Appends only lengthen a string. So until a put replaces it, "ab" can be read only by a get whose result
 * begins with "ab". Without this hint, each order of n concurrent appends would be a state of its own.
 */
function createKvHints(operations: Operations): SearchHints {
  const getsAndPuts = operations.filter(({ f, outcome }) => outcome === "ok" && f !== "append");
  const invocationTimes = getsAndPuts.map(({ invokedAt }) => invokedAt);
  const indeterminatePuts = operations.filter(
    ({ f, outcome }) => outcome === "info" && f === "put",
  );

  function selectReadability(pending: Operations): (value: string) => Readability {
    const firstUnstarted = sortedIndex(invocationTimes, pending[0]!.completedAt);
    const { nextGet, candidates } = lookAheadToGet(pending, getsAndPuts, firstUnstarted);
    if (nextGet === undefined) return () => "settled";

    const canServeGet = ({ f, invokedAt, written }: ClientOperation): boolean =>
      f === "put" && invokedAt < nextGet.completedAt! && canGrowInto(written!, nextGet);
    const isServedByPut = candidates.some(canServeGet) || indeterminatePuts.some(canServeGet);

    return (value) => {
      if (!isServedByPut && !canGrowInto(value, nextGet)) return "settled";
      const isRead = candidates.some(
        (candidate) => candidate.f === "get" && canGrowInto(value, candidate),
      );
      return isRead ? "readable" : "unreadable";
    };
  }
  return { selectReadability };
}

/**
 * Finds the unplaced get that completes first, and the candidates that may be placed up to and
 * including it: the pending operations, and the gets and puts that are invoked before it completes.
 *
 * @param firstUnstarted - The index in `getsAndPuts` of the first that is neither placed nor pending.
 */
function lookAheadToGet(pending: Operations, getsAndPuts: Operations, firstUnstarted: number) {
  const candidates = [...pending];
  let nextGet = pending.find(({ f }) => f === "get");
  for (let i = firstUnstarted; i < getsAndPuts.length; i += 1) {
    const operation = getsAndPuts[i]!;
    const deadline = nextGet?.completedAt ?? Infinity;
    if (operation.invokedAt > deadline) break;
    candidates.push(operation);
    // A get that begins later may still complete earlier.
    if (operation.f === "get" && operation.completedAt! < deadline) nextGet = operation;
  }
  return { nextGet, candidates };
}

/** Tests whether appends can lead from a string to the result of a get. */
function canGrowInto(value: string, get: ClientOperation): boolean {
  const prefix = dropClosingQuote(value);
  return get.expected!.slice(0, prefix.length) === prefix;
}

export const dataTypes: Record<DataTypeName, DataType> = {
  register,
  "versioned-register": versionedRegister,
  kv,
};
