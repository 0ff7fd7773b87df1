/**
 * Makes the keys of members cheap. A search sees the same few nodes and messages in millions of
 * members. So it serializes each only once, and gives it a small number, from which the key of a member
 * is built.
 */

import type { SearchConfig } from "#model/cluster/config.ts";
import type { InFlightMessage, Member } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { EveryField } from "#model/raft/update.ts";
import {
  computeMessageKey,
  createMemberKeyFunction,
  nodeStateKey,
  readStateKey,
} from "./state-keys.ts";

const createStateInterners = () => ({
  nodes: createInterner(nodeStateKey),
  messages: createInterner(computeMessageKey),
});
export type StateInterners = ReturnType<typeof createStateInterners>;

/** Returns the interners of one search, which are garbage collected with its `SearchConfig`. */
export const getStateInterners = memoizeByObject<SearchConfig, StateInterners>(
  createStateInterners,
);

/**
 * Returns two functions. `share` maps equal values to one object, so that results which are memoized
 * by object are computed once. `idOf` maps them to one small number.
 */
function createInterner<Value extends object>(keyOf: (value: Value) => string) {
  const byKey = new Map<string, Value>();
  /**
   * Holds only the shared objects, which `byKey` keeps alive anyway. A WeakMap would slow the garbage
   * collector.
   */
  const ids = new Map<Value, number>();
  function share(value: Value): Value {
    if (ids.has(value)) return value;
    const key = keyOf(value);
    const known = byKey.get(key);
    if (known !== undefined) return known;
    byKey.set(key, value);
    ids.set(value, byKey.size);
    return value;
  }
  const idOfCopy = memoizeByObject((value: Value): number => ids.get(share(value))!);
  return { idOf: (value: Value): number => ids.get(value) ?? idOfCopy(value), share };
}

/** The fields of a member that a packed key holds. */
type PackedField =
  "node" | "up" | "isolated" | "advancing" | "isInStableCluster" | "inbox" | "serverReads";

/** The fields that nearly always have their initial values. A packed key requires that. */
type RareField =
  | "panic"
  | "isNew"
  | "broken"
  | "paused"
  | "snapshotTicks"
  | "pendingAdvanceTicks"
  | "peerWaitTicks";

/**
 * Returns a faster equivalent of `memberKey`. Two of its keys are comparable only if they were
 * built with the same interners.
 */
export function createInternedMemberKeyFunction(
  interners: StateInterners,
): (member: Member) => string {
  const generalKey = createMemberKeyFunction(
    (node) => String(interners.nodes.idOf(node)),
    (message) => String(interners.messages.idOf(message)),
  );
  return (member: EveryField<Member, PackedField | RareField>) =>
    usesRareField(member) ? generalKey(member) : packKey(member, interners);
}

const usesRareField = (member: Pick<Member, RareField>): boolean =>
  member.panic !== null ||
  member.isNew === true ||
  member.broken !== undefined ||
  member.paused !== undefined ||
  member.snapshotTicks !== undefined ||
  member.pendingAdvanceTicks > 0 ||
  member.peerWaitTicks > 0;

/**
 * Packs a member into a string of 16-bit code units, with two for each 32-bit number. The first unit is
 * below 16, so the string cannot equal a general key, which starts with a digit.
 */
function packKey(member: Pick<Member, PackedField>, { nodes, messages }: StateInterners): string {
  const { up, isolated, advancing, serverReads, isInStableCluster = false } = member;
  const inbox: readonly EveryField<InFlightMessage, "message" | "age">[] = member.inbox;
  const flags =
    Number(up) + 2 * Number(isolated) + 4 * Number(advancing) + 8 * Number(isInStableCluster);

  const nodeId = nodes.idOf(member.node);
  const codes = [flags, nodeId >>> 16, nodeId, inbox.length];
  for (const { message, age } of inbox) {
    const messageId = messages.idOf(message);
    codes.push(age >>> 16, age, messageId >>> 16, messageId);
  }
  const key = String.fromCharCode(...codes);
  return serverReads === undefined ? key : key + readStateKey(serverReads);
}
