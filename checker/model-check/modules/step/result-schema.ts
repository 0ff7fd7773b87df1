/**
 * Validates the result of a module's `step` before it becomes part of a state. A malformed result,
 * such as a message to member 4 in a cluster of three, would otherwise fail much later and far from
 * its cause.
 *
 * JSON schemas check the shape of a result. `findStepResultProblem` then checks what a schema
 * cannot, such as that the indexes of a log ascend.
 */

import { inspect } from "node:util";

import { Ajv2020, type ErrorObject } from "ajv/dist/2020.js";
import { memoize, once, pick } from "es-toolkit";
import Type from "typebox";

import type { RaftEvent } from "#model/raft/events.ts";
import { noTerm } from "#model/raft/ids.ts";
import type { NodeInput, ReadIndexResult, RaftStepResult } from "#model/raft/inputs.ts";
import { hasAscendingIndexes } from "#model/raft/log.ts";
import { traitsOf, type Message } from "#model/raft/message.ts";
import type {
  ReceivedVote,
  CompactionPoint,
  JointChange,
  OutgoingVoters,
  SingleChange,
  LogEntryRun,
  RaftLog,
  Membership,
  NodeState,
  PendingRead,
  PeerProgress,
  ReadRequest,
  ReadIndexQueue,
  StalledDisk,
  StoredState,
} from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { formatRaftEventAsLogLine, raftLineTemplates } from "#traces/format/raft-lines.ts";
import { describeSchemaError } from "#traces/format/schema-errors.ts";
import { strictObject, createIntegerSchema } from "#traces/format/shared-types.ts";
import { HelperCallError } from "./helper-calls.ts";

/**
 * Builds the schema of an object that allows no additional properties. Omitting a field of `T` from
 * `properties` is a compile error.
 */
const closedObjectSchema = <T>(properties: Record<keyof T, object>) => strictObject(properties);
const optional = Type.Optional;

/**
 * Builds the schemas of a step's result and of its parts, for a cluster with this number of
 * members.
 */
export function createResultSchemas(members: number) {
  const array = (items: object) => ({ type: "array", items });
  const count = createIntegerSchema("a non-negative integer", 0);
  const id = createIntegerSchema(`a member ID from 1 to ${members}`, 1, members);
  const idOrNone = createIntegerSchema(
    `a member ID from 1 to ${members}, or 0 for none`,
    0,
    members,
  );
  const boolean = { type: "boolean" };
  const string = { type: "string" };
  const stringOrNull = { type: ["string", "null"], description: "a string or null" };

  const ids = { voters: array(id), learners: array(id) };
  const outgoing = closedObjectSchema<OutgoingVoters>({ ...ids, autoLeave: boolean });
  const membership = optional(
    closedObjectSchema<Membership>({ ...ids, outgoing: optional(outgoing) }),
  );
  const single = closedObjectSchema<SingleChange>({
    kind: { enum: ["addVoter", "addLearner", "remove"] },
    member: id,
  });
  const enter = closedObjectSchema<JointChange>({
    kind: { const: "enterJoint" },
    changes: array(single),
    autoLeave: boolean,
  });
  const leave = closedObjectSchema({ kind: { const: "leaveJoint" } });
  const change = { anyOf: [single, enter, leave] };
  const runs = array(
    closedObjectSchema<LogEntryRun>({ term: count, last: count, change: optional(change) }),
  );
  const base = closedObjectSchema<CompactionPoint>({ term: count, last: count, membership });
  const progress = closedObjectSchema<PeerProgress>({
    id,
    match: count,
    next: count,
    state: { enum: ["probe", "replicate", "snapshot"] },
    paused: boolean,
    recentActive: boolean,
    inflights: array(count),
    sentCommit: optional(count),
    pendingSnapshot: optional(count),
  });
  const request = { context: string, from: idOrNone };
  const reads = closedObjectSchema<ReadIndexQueue>({
    pending: array(
      closedObjectSchema<PendingRead>({ ...request, index: count, acks: array(id), number: count }),
    ),
    postponed: array(closedObjectSchema<ReadRequest>(request)),
    count,
  });
  const node = closedObjectSchema<Omit<NodeState, "maxTimeout" | "undrawn">>({
    id,
    term: count,
    vote: idOrNone,
    lead: idOrNone,
    role: { enum: ["follower", "preCandidate", "candidate", "leader"] },
    electionElapsed: count,
    heartbeatElapsed: count,
    timeout: count,
    timeoutOpen: optional({ const: false }),
    votes: array(closedObjectSchema<ReceivedVote>({ from: id, granted: boolean })),
    leadTransferee: idOrNone,
    pendingConfIndex: count,
    commit: count,
    applied: optional(count),
    membership,
    isApplyPaused: optional({ const: true }),
    disk: optional({}),
    log: closedObjectSchema<RaftLog>({ base, runs }),
    progress: array(progress),
    reads: optional(reads),
    own: optional({}),
  });
  const message = closedObjectSchema<Message>({
    type: string,
    from: id,
    to: id,
    term: count,
    logTerm: count,
    index: count,
    commit: count,
    reject: boolean,
    rejectHint: count,
    entries: runs,
    context: string,
    membership,
    own: optional({}),
  });
  const kind = {
    enum: Object.keys(raftLineTemplates),
    description: "one of the event kinds that base() emits",
  };
  const result = closedObjectSchema<RaftStepResult>({
    node,
    sent: array(message),
    events: array({ type: "object", properties: { kind }, required: ["kind"] }),
    drawn: optional(count),
    error: optional(stringOrNull),
    panic: optional(stringOrNull),
    readStates: optional(
      array(closedObjectSchema<ReadIndexResult>({ context: string, index: count })),
    ),
  });
  const stored = closedObjectSchema<StoredState>(
    pick(node.properties, ["term", "vote", "commit", "log", "applied", "own"]),
  );
  return { result, node, message, stored, id, count, change };
}

const getResultValidator = memoize((members: number) =>
  createAjv().compile<RaftStepResult>(createResultSchemas(members).result),
);
const getStoredValidator = memoize((members: number) =>
  createAjv().compile<StoredState>(createResultSchemas(members).stored),
);

export const createAjv = () =>
  new Ajv2020({
    verbose: true,
    allowUnionTypes: true,
    validateSchema: false,
    meta: false,
    code: { optimize: false },
  });

type FieldOfAny<Union> = Union extends unknown ? keyof Union : never;

/**
 * The fields that a step's input can have. They are listed as a record, so that omitting one is a
 * compile error. A step never sees `upgrades`, or `name`, which becomes the `kind` of a custom
 * input.
 */
export const inputFields = Object.keys({
  kind: true,
  draws: true,
  fires: true,
  message: true,
  change: true,
  to: true,
  context: true,
  advance: true,
  peer: true,
  value: true,
} satisfies Record<Exclude<FieldOfAny<NodeInput>, "name" | "upgrades">, true>);

const getArgumentFields = once(() => {
  const { node, message } = createResultSchemas(1);
  return {
    node: new Set(Object.keys(node.properties)),
    // An input may keep the details of another kind, as in `{ ...input, kind: "propose" }`.
    input: new Set([...inputFields, "name"]),
    message: new Set(Object.keys(message.properties)),
  };
});

/**
 * Rejects an argument of `base` with a field that would be ignored, as in `{ ...node, votedFor }`.
 *
 * @param given - The corresponding argument of the step itself. Its fields are always accepted.
 */
export function assertKnownFields(
  part: "node" | "input" | "message",
  value: object,
  given: object = {},
): void {
  if (value === given) return;
  const known = getArgumentFields()[part];
  for (const field in value)
    if (!known.has(field) && !(field in given))
      throw new HelperCallError(
        `base(node, input, rules): unknown field "${field}" in the ${part}`,
      );
}

/** Describes the first malformed value that a module's writes have put on a disk, or returns null. */
export function findWriteProblem(
  { synced, torn }: StalledDisk,
  { members: { length } }: RaftRules,
): string | null {
  for (const state of torn) {
    const validate = getStoredValidator(length);
    if (!validate(state)) return describeSchemaError(validate.errors![0]!, state);
    const { log, applied, own } = state;
    if (!hasAscendingIndexes(log.base.last, log.runs))
      return "log.runs: expected ascending indexes";
    if (
      [applied, log.base.membership].some(
        (each) => (each === undefined) !== (synced.applied === undefined),
      )
    )
      return "applied and log.base.membership: must be present if and only if the node has them";
    const ownProblem = findModuleCustomStateProblem(own);
    if (ownProblem !== null) return ownProblem;
  }
  return null;
}

/**
 * Describes the first problem in the result of a step, or returns null if the result is valid.
 * `before` is the node that was passed to the step.
 */
export function findStepResultProblem(
  result: unknown,
  before: NodeState,
  rules: RaftRules,
): string | null {
  if (result instanceof Promise) return "expected { node, sent, events }, got a promise";
  if (typeof result !== "object" || result === null) {
    return `expected { node, sent, events }, got ${String(result)}`;
  }
  const validate = getResultValidator(rules.members.length);
  if (!validate(result)) return describeInvalidResult(validate.errors![0]!, result);

  const { node, sent } = result;
  if (node.id !== before.id) return `node.id: expected ${before.id}, got ${node.id}`;
  if (!hasAscendingIndexes(node.log.base.last, node.log.runs))
    return "node.log.runs: expected ascending indexes";
  if (hasEntryWithoutTerm(node) && !hasEntryWithoutTerm(before))
    return "node.log.runs: an entry has the term 0; expected the term of the leader that has appended it";
  for (const field of ["applied", "membership"] as const) {
    if ((node[field] === undefined) !== (before[field] === undefined))
      return `node.${field}: must be present if and only if the input node has it`;
  }
  if (node.applied === undefined && node.log.runs.some(({ change }) => change !== undefined))
    return "node.log: this cluster would never apply a membership change. A module that proposes its own must declare variant.inputs, even as {}";
  if (node.disk !== undefined && before.disk === undefined)
    return "node.disk: only the checker may set it";
  for (const [i, { type, from, index, entries }] of sent.entries()) {
    // A forwarded message may keep its original sender.
    if (traitsOf(type).kind === "forwarded") continue;
    if (from !== node.id) return `sent[${i}].from: expected ${node.id}, got ${from}`;
    if (!hasAscendingIndexes(index, entries))
      return `sent[${i}].entries: expected ascending indexes after ${index}`;
  }
  const ownProblem = findModuleCustomStateProblem(node.own);
  return ownProblem === null ? null : `node.${ownProblem}`;
}

const hasEntryWithoutTerm = ({ log }: NodeState): boolean =>
  log.runs.some(({ term }) => term === noTerm);

function describeInvalidResult(error: ErrorObject, result: object): string {
  const isUnknownField = error.keyword === "additionalProperties" && error.instancePath === "";
  if (!isUnknownField) return describeSchemaError(error, result);
  // The likely mistake is a synonym, such as `messages` for `sent`. Suggesting a similarly spelled
  // name would not help, so list the fields.
  const field = JSON.stringify(error.params["additionalProperty"]);
  return `unknown field ${field}; expected the next state in "node" and the messages in "sent". A result may also have "events", "readStates", "panic" and "error".`;
}

/**
 * Describes the first problem in a module's custom state (`node.own`), or returns null if it is
 * valid. Values that JSON cannot represent, such as a Set, are rejected because different states
 * would get the same key.
 */
export function findModuleCustomStateProblem(own: unknown): string | null {
  if (own === undefined) return null;
  if (
    own === null ||
    Object.getPrototypeOf(own) !== Object.prototype ||
    Reflect.ownKeys(own).length > Object.keys(own).length
  ) {
    return "own: expected a plain object";
  }
  for (const [key, value] of Object.entries(own)) {
    if (Array.isArray(value) ? value.every(isScalar) : isScalar(value)) continue;
    return `own.${key}: expected a finite number, a boolean, a string or an array of them, got ${inspect(value, { depth: 0 })}`;
  }
  return null;
}

function isScalar(value: unknown): boolean {
  return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
}

/** Tests whether an event has all the fields that its log line prints. */
export function isRaftEventFormattable(event: RaftEvent, { wording }: RaftRules): boolean {
  try {
    return formatRaftEventAsLogLine(event, wording, String)?.text.includes("undefined") !== true;
  } catch {
    return false;
  }
}
