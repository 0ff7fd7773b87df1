/**
 * Makes it an error for a user's property to read a field that does not exist. Such a field would
 * be undefined in every state, and most properties would then hold by mistake.
 */

import { mapValues, union } from "es-toolkit";

import { budgetDefinitions } from "#model/cluster/budgets.ts";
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

type OptionalField<T> = {
  [Field in keyof T]-?: undefined extends T[Field] ? Field : never;
}[keyof T];

/** Omitting an optional field of `T` is a compile error. */
const listOptional = <T>(fields: Record<OptionalField<T>, 0>): string[] => Object.keys(fields);

/** The fields that an object may lack, by the name of the field that holds the object. */
const optionalFields: Readonly<Record<string, readonly string[]>> = {
  members: listOptional<TraceMemberState>({
    ...{
      applied: 0,
      isApplyPaused: 0,
      reads: 0,
      own: 0,
      maxTimeout: 0,
      undrawn: 0,
      serverReads: 0,
    },
    ...{ membership: 0, disk: 0, broken: 0, paused: 0, snapshotTicks: 0, isInStableCluster: 0 },
    isNew: 0,
  }),
  inbox: listOptional<Partial<Omit<Message, "type" | "from" | "to">>>({
    ...{ term: 0, logTerm: 0, index: 0, commit: 0, entries: 0 },
    ...{ reject: 0, rejectHint: 0, context: 0, membership: 0, own: 0 },
  }),
  synced: listOptional<StoredState>({ applied: 0, own: 0 }),
  torn: listOptional<StoredState>({ applied: 0, own: 0 }),
  progress: listOptional<PeerProgress>({ sentCommit: 0, pendingSnapshot: 0 }),
  base: listOptional<CompactionPoint>({ membership: 0 }),
  membership: listOptional<Membership>({ outgoing: 0 }),
  change: ["member", "changes", "autoLeave"],
  runs: listOptional<LogEntryRun>({ change: 0 }),
  entries: listOptional<LogEntryRun>({ change: 0 }),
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
      if (value !== undefined || typeof field === "symbol" || field === "toJSON") return value;
      if (Array.isArray(target)) {
        if (!/^[a-z]/.test(field) || field === "undefined") return value;
        throw new UnknownFieldError(`"${field}" of ${holder}, which is an array`);
      }
      const optional = optionalFields[holder] ?? [];
      if (optional.includes(field)) return value;
      const known = union(Object.keys(target), optional);
      throw new UnknownFieldError(
        `the unknown field "${field}" in ${holder}. The nearest name is "${findNearestName(etcdNames.get(field) ?? field, known)}"; expected one of ${known.join(", ")}`,
      );
    },
  });

/** Returns a frozen copy in which every object rejects unknown fields, except a module's own state. */
export function toStrictView<T>(value: T, holder: string): T {
  if (typeof value !== "object" || value === null || holder === "own") return value;
  const copy = Array.isArray(value)
    ? value.map((item: unknown) => toStrictView(item, holder))
    : mapValues(value, (inner, field) => toStrictView(inner, String(field)));
  return rejectUnknownFields(Object.freeze(copy), holder) as T;
}
