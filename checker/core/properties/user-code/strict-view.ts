/**
 * Makes it an error for a user's property to read a field that does not exist. Such a field would
 * be undefined in every state, and most properties would then hold by mistake. For example,
 * `member.state === "leader"` would never be true, because the field is called `role`.
 */

import { mapValues, union } from "es-toolkit";

import { budgetDefinitions } from "#model/cluster/scenarios/budgets.ts";
import type { Message } from "#model/raft/message.ts";
import type {
  CompactionPoint,
  Membership,
  LogEntryRun,
  PeerProgress,
  StoredState,
} from "#model/raft/node.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";
import { findNearestName } from "#traces/util/suggest.ts";

export class UnknownFieldError extends Error {}

/**
 * A placeholder for a field's value. When the field is read, a strict view calls it with the field's
 * name.
 */
export type HiddenValue = (field: string) => never;

/** Stands for the value of a timer that the search does not track. */
export const untrackedTimer: HiddenValue = (field) => {
  throw new UnknownFieldError(
    `"${field}", which has no value in this scenario, because a timer may expire at any time. Check a scenario that counts ticks, such as rejoin`,
  );
};

/**
 * Returns a placeholder for a value that a search omits. `onRead` tells the search that a property
 * needs it.
 */
export const hideValue =
  (onRead: () => void): HiddenValue =>
  (field) => {
    onRead();
    throw new UnknownFieldError(`"${field}", which this search leaves out`);
  };

type OptionalField<T> = {
  [Field in keyof T]-?: undefined extends T[Field] ? Field : never;
}[keyof T];

/** Omitting an optional field of `T` is a compile error. */
const listOptional = <T>(fields: Record<OptionalField<T>, true>): string[] => Object.keys(fields);

/** The fields that an object may lack, by the name of the field that holds the object or its array. */
const optionalFields: Readonly<Record<string, readonly string[]>> = {
  members: listOptional<TraceMemberState>({
    applied: true,
    isApplyPaused: true,
    reads: true,
    own: true,
    maxTimeout: true,
    undrawn: true,
    serverReads: true,
    membership: true,
    disk: true,
    broken: true,
    paused: true,
    snapshotTicks: true,
    isInStableCluster: true,
    isNew: true,
  }),
  inbox: listOptional<Message>({ membership: true, own: true }),
  synced: listOptional<StoredState>({ applied: true, own: true }),
  torn: listOptional<StoredState>({ applied: true, own: true }),
  progress: listOptional<PeerProgress>({ sentCommit: true, pendingSnapshot: true }),
  base: listOptional<CompactionPoint>({ membership: true }),
  membership: listOptional<Membership>({ outgoing: true }),
  change: ["member", "changes", "autoLeave"],
  runs: listOptional<LogEntryRun>({ change: true }),
  entries: listOptional<LogEntryRun>({ change: true }),
  remainingBudget: budgetDefinitions.map(({ name }) => name),
};

/** The fields of etcd's `raft` struct that a view calls something else. */
const etcdNames = new Map([
  ["state", "role"],
  ["id", "name"],
]);

/**
 * Returns a view of `object` that throws an {@link UnknownFieldError} when an unknown field is read.
 *
 * @param holder - The name of the field that holds the object, or the array that it is in.
 */
export const rejectUnknownFields = <T extends object>(object: T, holder: string): T =>
  new Proxy(object, {
    get(target, field) {
      const value: unknown = target[field as keyof T];
      // A function stored in a field is a HiddenValue. An inherited one is a method of an array or an
      // object.
      if (typeof value === "function" && Object.hasOwn(target, field))
        return (value as HiddenValue)(String(field));
      if (value !== undefined || typeof field === "symbol" || field === "toJSON") return value;
      if (Array.isArray(target)) {
        // `members[7]`, and `members[i]` with an undefined `i`, are failed lookups rather than
        // misspelled fields.
        const isLookup = !/^[a-z]/.test(field) || field === "undefined";
        if (isLookup) return value;
        throw new UnknownFieldError(`"${field}" of ${holder}, which is an array`);
      }
      if (holder === "own" && Object.hasOwn(target, field))
        throw new UnknownFieldError(
          `own.${field}, which the module's step has dropped; expected every step to return all declared fields, as in { ...node.own, … }`,
        );
      const optional = optionalFields[holder] ?? [];
      if (optional.includes(field)) return value;
      const known = union(Object.keys(target), optional);
      throw new UnknownFieldError(
        `the unknown field "${field}" in ${holder}. The nearest name is "${findNearestName(etcdNames.get(field) ?? field, known)}"; expected one of ${known.join(", ")}`,
      );
    },
  });

/** Returns a frozen copy in which every object rejects unknown fields, except the `own` of a message or a disk. */
export function toStrictView<T>(value: T, holder: string): T {
  if (typeof value !== "object" || value === null) return value;
  // Unlike a member's `own`, that of a message or a disk need not have every declared field.
  const mayLackFields = (field: PropertyKey) => field === "own" && holder !== "members";
  const copy = Array.isArray(value)
    ? value.map((item: unknown) => toStrictView(item, holder))
    : mapValues(value, (inner, field) =>
        mayLackFields(field) ? inner : toStrictView(inner, String(field)),
      );
  return rejectUnknownFields(Object.freeze(copy), holder) as T;
}
