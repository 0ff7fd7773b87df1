/** The sequential specifications against which client histories are checked. */

import sortedIndex from "es-toolkit/compat/sortedIndex";

import type { ClientOperation, DataTypeName } from "#checker/reports/linearizability.ts";

/** A data type is an initial state and a step, as in Porcupine. A state is a text in EDN. */
export interface DataType {
  readonly createState: (initialValue: string) => string;
  /**
   * Returns the state after an operation takes effect, or null if its result is impossible in
   * `state`. Only an update may change the state.
   */
  readonly step: (state: string, operation: ClientOperation) => string | null;
  /** Optional: derives from the operations on one key what makes their search faster. */
  readonly createHints?: (operations: readonly ClientOperation[]) => SearchHints;
}

/**
 * What can become of a state. If it is "unreadable", no read succeeds until it is overwritten, so all
 * such states are equivalent. If it is "doomed", every order fails at the next read to complete, and
 * no order fails earlier.
 */
export type Prospect = "readable" | "unreadable" | "doomed";

/**
 * Knowledge that prunes a search without changing its result. Each hint receives the operations that
 * can be placed next, in the order of their completions.
 */
export interface SearchHints {
  readonly selectProspect?: (pending: readonly ClientOperation[]) => (state: string) => Prospect;
  /** Returns a test that fails only for a state that no indeterminate operation need create now. */
  readonly selectUseful?: (pending: readonly ClientOperation[]) => (state: string) => boolean;
}

export const isUpdate = ({ written, outcome }: ClientOperation): boolean =>
  written !== null && outcome !== "mismatch";

/** A register with read, write and compare-and-set. */
const register: DataType = {
  createState: (value) => value,
  step(value, { expected, written, outcome }) {
    if (outcome === "mismatch") return expected === value ? null : value;
    return expected === null || expected === value ? (written ?? value) : null;
  },
  // A value is useful if a pending operation expects it, or if compare-and-sets lead to such a value.
  createHints(operations) {
    const sources = new Map<string | null, Set<string | null>>();
    for (const { outcome, expected, written } of operations)
      if (outcome === "info" && written !== null && expected !== null)
        sources.set(written, (sources.get(written) ?? new Set<string | null>()).add(expected));
    const selectUseful = (pending: readonly ClientOperation[]) => {
      if (pending.some(({ outcome }) => outcome === "mismatch")) return () => true;
      const useful = new Set(pending.map(({ expected }) => expected));
      for (const value of useful) for (const source of sources.get(value) ?? []) useful.add(source);
      return (value: string) => useful.has(value);
    };
    return { selectUseful };
  },
};

const readVersion = (state: string): number => parseInt(state.slice(1), 10);

/**
 * A register whose version counts its updates, as in the `register` workload of jepsen-io/etcd. The
 * state is `[version value]`. An operation without a version is possible at any version.
 */
const versionedRegister: DataType = {
  createState: (value) => `[0 ${value}]`,
  step(state, operation) {
    const version = readVersion(state) + (isUpdate(operation) ? 1 : 0);
    if ((operation.version ?? version) !== version) return null;
    const value = register.step(state.slice(state.indexOf(" ") + 1, -1), operation);
    return value === null ? null : `[${version} ${value}]`;
  },
  // Versions only grow, and never beyond the number of updates that have been invoked.
  createHints(operations) {
    const updates = operations.filter(
      (operation) => isUpdate(operation) && operation.outcome !== "fail",
    );
    const invocations = updates.map(({ invokedAt }) => invokedAt);
    const selectUseful = ([next]: readonly ClientOperation[]) => {
      const { version, completedAt, f } = next!;
      const highest = sortedIndex(invocations, completedAt);
      const last = version === null ? highest : version - (f === "read" ? 0 : 1);
      return (state: string) => last <= highest && readVersion(state) <= last;
    };
    return { selectUseful };
  },
};

/** Tests whether appends can lead from one string to the result of a get. */
const leadsTo = (value: string, { expected }: ClientOperation): boolean =>
  expected!.slice(0, value.length - 1) === value.slice(0, -1);

/** A string with get, put and append, as in Porcupine's tests. */
const kv: DataType = {
  createState: (value) => value,
  step: (value, operation) =>
    operation.f === "append"
      ? value.slice(0, -1) + operation.written!.slice(1)
      : register.step(value, operation),
  // Without a put, a string can only be read by one of the next gets whose result begins with it.
  createHints(operations) {
    const definite = operations.filter(({ f, outcome }) => outcome === "ok" && f !== "append");
    const invocations = definite.map(({ invokedAt }) => invokedAt);
    const possiblePuts = operations.filter(({ f, outcome }) => outcome === "info" && f === "put");
    const selectProspect = (pending: readonly ClientOperation[]) => {
      const ahead = [...pending];
      let due = pending.find(({ f }) => f === "get");
      for (let i = sortedIndex(invocations, pending[0]!.completedAt); i < definite.length; i++) {
        const next = definite[i]!;
        if (next.invokedAt > (due?.completedAt ?? Infinity)) break;
        if (next.f === "get" && next.completedAt! < (due?.completedAt ?? Infinity)) due = next;
        ahead.push(next);
      }
      const isSource = (put: ClientOperation): boolean =>
        put.f === "put" && put.invokedAt < due!.completedAt! && leadsTo(put.written!, due!);
      const hasSource = due !== undefined && (ahead.some(isSource) || possiblePuts.some(isSource));
      return (value: string): Prospect => {
        if (due === undefined || (!hasSource && !leadsTo(value, due))) return "doomed";
        return ahead.some((get) => get.f === "get" && leadsTo(value, get))
          ? "readable"
          : "unreadable";
      };
    };
    return { selectProspect };
  },
};

export const dataTypes: Record<DataTypeName, DataType> = {
  register,
  "versioned-register": versionedRegister,
  kv,
};
