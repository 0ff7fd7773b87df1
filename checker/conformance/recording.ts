/** Defines and parses the JSON Lines format of recordings of etcd's Raft library. */

import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import type { Readable } from "node:stream";
import { createGunzip } from "node:zlib";

import { Ajv2020 } from "ajv/dist/2020.js";
import type { ValidateFunction } from "ajv/dist/2020.js";
import Type from "typebox";
import type { TProperties, TSchema } from "typebox";

import {
  etcd3_1_4RaftRules,
  etcd3_4RaftRules,
  etcd3_5RaftRules,
  etcd3_6RaftRules,
} from "../../model/cluster/variants.ts";
import { messageTypes } from "../../model/raft/message.ts";
import type { LogIndex, NodeId, Term } from "../../model/raft/ids.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { parseJson } from "../../traces/schema/parse-json.ts";
import { describeSystemError } from "../../traces/schema/write.ts";
import { listFilesRecursively } from "../../traces/logs/ingest/read-files.ts";
import { describeSchemaError, formatValueForError } from "../../traces/schema/read.ts";
import { stringEnum } from "../../traces/schema/shared-types.ts";
import type { InferReadonly } from "../../traces/schema/shared-types.ts";
import { UsageError } from "../usage-error.ts";

export type JsonValue = null | boolean | number | string | readonly JsonValue[] | JsonObject;
export interface JsonObject {
  readonly [field: string]: JsonValue;
}

const nonNegative = Type.Integer({ minimum: 0, description: "a non-negative integer" });
const positive = Type.Integer({ minimum: 1, description: "a positive integer" });
const term = Type.Unsafe<Term>(nonNegative);
const index = Type.Unsafe<LogIndex>(nonNegative);
const node = Type.Unsafe<NodeId>(positive);
const nodeOrNone = Type.Unsafe<NodeId>(nonNegative);
const boolean = Type.Boolean();
const text = Type.String();
/** Accepts any object. It is used for fields that are only compared with the model's values. */
const unvalidatedObject = Type.Unsafe<unknown>({ type: "object" });

const changeTypes = [
  "ConfChangeAddNode",
  "ConfChangeAddLearnerNode",
  "ConfChangeRemoveNode",
] as const;
const change = Type.Object({ type: stringEnum(...changeTypes), node });
export type RecordedConfChange = InferReadonly<typeof change>;

/** A log entry as a tuple of its term, its index and an optional configuration change. */
export type RecordedLogEntry = readonly [Term, LogIndex, RecordedConfChange?];
const entry = Type.Unsafe<RecordedLogEntry>({
  type: "array",
  prefixItems: [term, index, change],
  minItems: 2,
  maxItems: 3,
});

const conf = Type.Object({ voters: Type.Array(node), learners: Type.Array(node) });

const progress = Type.Object({
  match: index,
  next: index,
  state: text,
  paused: boolean,
  recentActive: boolean,
  inflights: Type.Array(index),
  /** The highest commit index sent to the peer. Only version 3.6 and later record it. */
  sentCommit: Type.Optional(index),
  pendingSnapshot: Type.Optional(index),
});
export type RecordedPeerProgress = InferReadonly<typeof progress>;

/** The fields of a ReadIndex request. */
const request = { context: text, from: nodeOrNone };
const reads = Type.Object({
  pending: Type.Array(Type.Object({ ...request, index, acks: Type.Array(node) })),
  postponed: Type.Array(Type.Object(request)),
});

const stateFields = {
  term,
  vote: nodeOrNone,
  commit: index,
  applied: index,
  lead: nodeOrNone,
  state: text,
  electionElapsed: nonNegative,
  heartbeatElapsed: nonNegative,
  randomizedElectionTimeout: nonNegative,
  votes: Type.Record(Type.String(), boolean),
  leadTransferee: nodeOrNone,
  base: entry,
  log: Type.Array(entry),
  /** The index of the latest pending configuration change. Only version 3.4 and later record it. */
  pendingConfIndex: Type.Optional(index),
  /** The applied configuration. It is present only if membership can change. */
  conf: Type.Optional(conf),
  /** The configuration stored in the snapshot. */
  baseConf: Type.Optional(conf),
  /** The progress of each member, present only on a leader. */
  prs: Type.Optional(Type.Record(Type.String(), progress)),
  /** The pending and postponed ReadIndex requests. It is omitted if there are none. */
  reads: Type.Optional(reads),
};
const state = Type.Object(stateFields);
export type RecordedNodeState = InferReadonly<typeof state>;

const initial = Type.Object({ id: node, ...stateFields });
export type RecordedInitialState = InferReadonly<typeof initial>;

const message = Type.Object({
  id: positive,
  type: stringEnum(...messageTypes),
  from: nodeOrNone,
  to: nodeOrNone,
  term,
  logTerm: term,
  index,
  commit: index,
  reject: boolean,
  rejectHint: index,
  entries: Type.Array(entry),
  /**
   * The message context. For ReadIndex messages, it holds the request ID, which the library stores
   * as an entry.
   */
  context: text,
  /** The snapshot metadata of a MsgSnap. */
  snapshot: Type.Optional(Type.Object({ term, index, conf })),
});
export type RecordedMessage = InferReadonly<typeof message>;

const header = Type.Object({
  /**
   * The library version, such as "3.1.4" or "3.6.0". Before 3.6 this is the version of etcd, and
   * since 3.6 it is the version of the separate raft module.
   */
  raft: text,
  trace: text,
  config: Type.Object({
    ids: Type.Array(node, { minItems: 1, uniqueItems: true }),
    electionTick: positive,
    heartbeatTick: positive,
    checkQuorum: boolean,
    preVote: boolean,
    maxInflight: positive,
    /** The size limit of a MsgApp: null for no limit, or 0 for at most one entry. */
    maxSizePerMsg: Type.Unsafe<0 | null>({ type: ["integer", "null"] }),
    /** The library's ReadOnlyOption. It defaults to "safe". */
    readOnly: Type.Optional(stringEnum("safe", "leaseBased")),
  }),
  initial: Type.Array(initial),
  /** The messages that are initially in flight, numbered from 1. */
  inFlight: Type.Optional(Type.Array(message)),
});
/** The first line of each trace in a recording: the configuration and the initial states. */
export type RecordingHeader = InferReadonly<typeof header>;

/** The result of an action on a node. After a panic, `after` and `sent` are absent. */
const outcome = {
  step: positive,
  node: positive,
  after: Type.Optional(state),
  sent: Type.Optional(Type.Array(unvalidatedObject)),
  readStates: Type.Optional(Type.Array(unvalidatedObject)),
  log: Type.Optional(Type.Array(Type.Array(text))),
  nodeLog: Type.Optional(Type.Array(text)),
  err: Type.Optional(text),
  panic: Type.Optional(text),
};

const nodeActionSchema = <const Name extends string, Fields extends TProperties>(
  type: Name,
  fields: Fields,
) =>
  Type.Object({
    ...outcome,
    action: Type.Object({
      type: Type.Literal(type),
      node: positive,
      draws: Type.Optional(Type.Array(nonNegative)),
      /** Whether the node defers applying committed entries to a later step. */
      hold: Type.Optional(boolean),
      ...fields,
    }),
  });

/** Builds the schema of a network action, which changes no node. */
const networkActionSchema = <const Name extends string, Fields extends TProperties>(
  type: Name,
  fields: Fields,
) => Type.Object({ step: positive, action: Type.Object({ type: Type.Literal(type), ...fields }) });

const nodeActionSchemas = {
  tick: nodeActionSchema("tick", {}),
  deliver: nodeActionSchema("deliver", { msgId: positive, msg: unvalidatedObject }),
  propose: nodeActionSchema("propose", {}),
  transferLeader: nodeActionSchema("transferLeader", { to: positive }),
  restart: nodeActionSchema("restart", { advance: nonNegative }),
  readIndex: nodeActionSchema("readIndex", { context: text }),
  proposeChange: nodeActionSchema("proposeChange", { change }),
  /** Compacts the log up to this index. */
  compact: nodeActionSchema("compact", { index: positive }),
  /** Reports to the leader whether a snapshot transfer succeeded. */
  reportSnapshot: nodeActionSchema("reportSnapshot", {
    of: positive,
    reject: Type.Optional(boolean),
  }),
};
const networkActionSchemas = {
  drop: networkActionSchema("drop", { msgIds: Type.Array(positive) }),
  duplicate: networkActionSchema("duplicate", { msgId: positive, newId: positive }),
  partition: networkActionSchema("partition", { node: positive }),
  heal: networkActionSchema("heal", { node: positive }),
};

export type RecordedNodeAction = InferReadonly<
  (typeof nodeActionSchemas)[keyof typeof nodeActionSchemas]
>;
export type RecordedNetworkAction = InferReadonly<
  (typeof networkActionSchemas)[keyof typeof networkActionSchemas]
>;
export type RecordedAction = RecordedNodeAction | RecordedNetworkAction;

export const isRecordedNodeAction = (line: RecordedAction): line is RecordedNodeAction =>
  line.action.type in nodeActionSchemas;

type RecordingLine =
  | { readonly kind: "header"; readonly header: RecordingHeader }
  | { readonly kind: "action"; readonly line: RecordedAction };

const schemas: Readonly<Record<string, TSchema>> = {
  header,
  ...nodeActionSchemas,
  ...networkActionSchemas,
};
let ajv: Ajv2020 | undefined;

/**
 * Returns the validator for a kind of line, or undefined if the kind is unknown. Schemas are
 * compiled on first use and cached by ajv.
 */
function findValidator(kind: string): ValidateFunction | undefined {
  ajv ??= new Ajv2020({ strict: false, verbose: true });
  return Object.hasOwn(schemas, kind) ? ajv.compile(schemas[kind]!) : undefined;
}

/**
 * Parses and validates one line of a recording.
 *
 * @param where - The file and line number, for error messages.
 * @throws UsageError if the line is malformed or uses settings that are not modeled.
 */
export function parseRecordingLine(line: string, where: string): RecordingLine {
  const createError = (problem: string): UsageError => new UsageError(`${where}: ${problem}`);
  const parsed = parseJson(line);
  if (!parsed.ok) throw createError(parsed.error);
  const value = parsed.value as {
    readonly config?: unknown;
    readonly action?: { readonly type?: unknown };
  };
  const kind = value?.config === undefined ? value?.action?.type : "header";
  if (kind === undefined) {
    throw createError(
      'expected a header with the field "config" or an action with the field "action".',
    );
  }
  const validate = typeof kind === "string" ? findValidator(kind) : undefined;
  if (validate === undefined) {
    const known = Object.keys({ ...nodeActionSchemas, ...networkActionSchemas }).join(", ");
    throw createError(
      `unknown action type ${formatValueForError(kind)}; expected one of ${known}.`,
    );
  }
  if (!validate(value)) throw createError(describeSchemaError(validate.errors![0]!, value));
  if (kind !== "header")
    return { kind: "action", line: validateAction(value as RecordedAction, createError) };
  return { kind, header: validateHeader(value as unknown as RecordingHeader, createError) };
}

function validateAction(
  line: RecordedAction,
  createError: (problem: string) => UsageError,
): RecordedAction {
  const hasOutcome =
    !isRecordedNodeAction(line) || line.after !== undefined || line.panic !== undefined;
  if (!hasOutcome)
    throw createError('missing required field "after"; only an action that panics may omit it.');
  return line;
}

/**
 * Returns the rules of a version of etcd's Raft library, or null if that version is not modeled.
 */
export function findRaftRulesForLibraryVersion(version: string): VersionRules | null {
  const known = [
    [/^3\.1\.4$/, etcd3_1_4RaftRules],
    [/^3\.4\.\d+$/, etcd3_4RaftRules],
    [/^3\.5\.\d+$/, etcd3_5RaftRules],
    [/^3\.6\.\d+$/, etcd3_6RaftRules],
  ] as const;
  return known.find(([pattern]) => pattern.test(version))?.[1] ?? null;
}

/** Checks the constraints on a header that the schema cannot express. */
function validateHeader(
  recorded: RecordingHeader,
  createError: (problem: string) => UsageError,
): RecordingHeader {
  const { raft, config, initial: members } = recorded;
  if (findRaftRulesForLibraryVersion(raft) === null) {
    throw createError(
      `raft version ${formatValueForError(raft)} is not modeled; expected 3.1.4, 3.4.x, 3.5.x or 3.6.x.`,
    );
  }
  const size: number | null = config.maxSizePerMsg;
  if (size !== null && size !== 0) {
    throw createError(
      `config.maxSizePerMsg ${size} is not modeled; ` +
        "expected null (no limit) or 0 (one entry per MsgApp).",
    );
  }
  const ids = config.ids.join();
  const isAscending = config.ids.toSorted((a, b) => a - b).join() === ids;
  if (!isAscending || members.map(({ id }) => id).join() !== ids) {
    throw createError(
      `config.ids (${ids}): the IDs must be in ascending order, and "initial" must contain one state for each ID, in the same order.`,
    );
  }
  for (const { id, base, log } of members) {
    const gap = log.findIndex(([, index], i) => index !== base[1] + i + 1);
    if (gap >= 0) {
      throw createError(
        `the initial log of member ${id} has a gap before entry ${gap + 1}; expected consecutive indexes after "base".`,
      );
    }
  }
  return recorded;
}

const recordingExtensions = [".jsonl", ".jsonl.gz"] as const;

/**
 * Lists the recordings at the given paths. Directories are searched recursively, in name order.
 *
 * @throws UsageError if a path is unreadable or contains no recording.
 */
export function findRecordingFiles(paths: readonly string[]): readonly string[] {
  const files = paths.flatMap(listRecordings);
  if (files.length > 0) return files;
  throw createNoRecordingError(paths.join(", "));
}

function listRecordings(path: string): readonly string[] {
  const found = listFiles(path).filter((file) =>
    recordingExtensions.some((extension) => file.endsWith(extension)),
  );
  if (found.length > 0 || path.endsWith(".txt")) return found;
  throw createNoRecordingError(path);
}

const createNoRecordingError = (where: string): UsageError =>
  new UsageError(
    `${where}: no recording found; expected ${recordingExtensions.join(" or ")} files, or a directory that contains such files.`,
  );

function listFiles(path: string): readonly string[] {
  try {
    return listFilesRecursively(path);
  } catch (error) {
    throw createReadError(path, error, "Check the path and its permissions.");
  }
}

interface NumberedLine {
  readonly text: string;
  /** The location, as `FILE:LINE`. */
  readonly where: string;
}

/** Streams the non-blank lines of a file, decompressing it if its name ends in `.gz`. */
export async function* readNonBlankLines(path: string): AsyncGenerator<NumberedLine> {
  let rest = "";
  let lineNumber = 0;
  const numberLine = (text: string): NumberedLine => {
    lineNumber += 1;
    return { text, where: `${path}:${lineNumber}` };
  };
  try {
    for await (const chunk of openTextStream(path)) {
      const lines = `${rest}${String(chunk)}`.split("\n");
      rest = lines.pop()!;
      for (const line of lines.map(numberLine)) if (line.text.trim() !== "") yield line;
    }
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw createReadError(`${path}:${lineNumber + 1}`, error, "The file may be truncated.");
  }
  if (rest.trim() !== "") yield numberLine(rest);
}

function openTextStream(path: string): Readable {
  const file = createReadStream(path);
  if (!path.endsWith(".gz")) return file.setEncoding("utf8");
  const unzipped = createGunzip();
  // A read error propagates to the decompressing stream, whose consumer reports it.
  pipeline(file, unzipped, () => undefined);
  return unzipped.setEncoding("utf8");
}

const createReadError = (where: string, error: unknown, advice: string): UsageError =>
  new UsageError(`${where}: cannot be read (${describeSystemError(error)}). ${advice}`);
