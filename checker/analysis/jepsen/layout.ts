/**
 * Works out how the values of a Jepsen history are laid out. A history does not say what a pair means, but
 * the invocation of a read mostly shows it:
 *
 *     :value nil              a register, even if its values are pairs
 *     :value [nil nil]        a versioned register
 *     :value [7 nil]          a register with the key 7
 *     :value [7 [nil nil]]    a versioned register with the key 7
 */

import type { ClientOperation, DataTypeName } from "./schema.ts";
import type { EdnValue } from "./edn.ts";
import type { ClientEvent } from "./validate-event.ts";

export interface Layout {
  readonly dataType: DataTypeName;
  /** Whether values are `[key value]` tuples, as jepsen.independent writes them. */
  readonly independent: boolean;
}

export const functionsByDataType: Record<DataTypeName, readonly ClientOperation["f"][]> = {
  register: ["read", "write", "cas"],
  "versioned-register": ["read", "write", "cas"],
  kv: ["get", "put", "append"],
};

export const isPair = (value: EdnValue | undefined): value is [EdnValue, EdnValue] =>
  Array.isArray(value) && value.length === 2;

export const isRead = (f: string): boolean => f === "read" || f === "get";

/** Completes what the user has said about the layout, and adds a note for each guess about pairs. */
export function inferLayout(
  events: readonly ClientEvent[],
  options: Partial<Layout>,
  notes: Set<string>,
): Layout {
  const invocations = events.filter((event) => event.type === "invoke" && event.isClient);
  const independent = options.independent ?? inferIndependent(invocations, options.dataType);
  const dataType = options.dataType ?? inferDataType(invocations, independent);

  if (options.independent === undefined) {
    const hasPairs = invocations.some(({ f, value }) => f !== "cas" && isPair(value));
    if (independent)
      notes.add("pairs were read as [key value]; --no-independent reads them as values");
    else if (hasPairs && dataType === "register")
      notes.add("pairs were read as values; --independent reads them as [key value]");
  }
  if (options.dataType === undefined && dataType === "versioned-register")
    notes.add("values were read as [version value]; --data-type register reads them whole");
  return { dataType, independent };
}

function inferIndependent(invocations: readonly ClientEvent[], givenType?: DataTypeName): boolean {
  if (!usesKeyTuples(invocations)) return false;
  if (givenType !== "versioned-register") return true;
  // The pairs may also be [version value]. With a key, a write has the form [key [version value]].
  const writes = invocations.filter(({ f }) => f === "write");
  return writes.every(({ value }) => isPair(value) && isPair(value[1]));
}

function inferDataType(invocations: readonly ClientEvent[], independent: boolean): DataTypeName {
  if (functionsByDataType.kv.some((f) => f === invocations[0]?.f)) return "kv";
  return usesVersions(invocations, independent) ? "versioned-register" : "register";
}

/** Tests whether every operation is invoked with `[nil value]`, since its version is not yet known. */
function usesVersions(invocations: readonly ClientEvent[], independent: boolean): boolean {
  const hasVersion = ({ f, value }: ClientEvent): boolean => {
    const pair = independent && isPair(value) ? value[1] : value;
    return isPair(pair) && pair[0] === "nil" && (f !== "cas" || isPair(pair[1]));
  };
  return invocations.length > 0 && invocations.every(hasVersion);
}

/**
 * Tests whether values are `[key value]` tuples. A read is then invoked with `[key nil]` instead of
 * `nil`, and a compare-and-set with `[key [old new]]`.
 */
function usesKeyTuples(invocations: readonly ClientEvent[]): boolean {
  if (invocations.length === 0 || invocations.some(({ key }) => key !== undefined)) return false;
  if (usesVersions(invocations, false)) return false;
  const read = invocations.find(({ f }) => isRead(f));
  if (isPair(read?.value)) return true;

  // No read shows a key, so the updates must decide.
  const updates = invocations.filter(({ f }) => !isRead(f));
  if (!updates.every(({ f, value }) => isPair(value) && (f !== "cas" || isPair(value[1]))))
    return false;
  // In a register of pairs, the first argument of a compare-and-set would be a pair or nil.
  const startsWithKey = ({ f, value }: ClientEvent): boolean =>
    f === "cas" && isPair(value) && value[0] !== "nil" && !isPair(value[0]);
  return read === undefined || updates.some(startsWithKey);
}
