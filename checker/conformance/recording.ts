/** The lines of a recording of etcd's raft library, each with its type and schema from one definition. */

import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import type { Readable } from "node:stream";
import { createGunzip } from "node:zlib";

import { Ajv2020 } from "ajv/dist/2020.js";
import type { ValidateFunction } from "ajv/dist/2020.js";
import Type from "typebox";
import type { TProperties, TSchema } from "typebox";

import {
  etcd314Rules,
  etcd34Rules,
  etcd35Rules,
  etcd36Rules,
} from "../../model/cluster/variants.ts";
import { messageTypes } from "../../model/raft/message.ts";
import type { Index, NodeId, Term } from "../../model/raft/ids.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { parseJson } from "../../traces/schema/parse-json.ts";
import { describeSystemError } from "../../traces/schema/write.ts";
import { listFilesRecursively } from "../../traces/logs/ingest/read-files.ts";
import { describeSchemaError, formatValueForError } from "../../traces/schema/read.ts";
import { stringEnum } from "../../traces/schema/shared-types.ts";
import type { InferReadonly } from "../../traces/schema/shared-types.ts";
import { UsageError } from "../usage-error.ts";

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [field: string]: Json;
}

const whole = Type.Integer({ minimum: 0, description: "a whole number from 0" });
const positive = Type.Integer({ minimum: 1, description: "a whole number from 1" });
const term = Type.Unsafe<Term>(whole);
const index = Type.Unsafe<Index>(whole);
const node = Type.Unsafe<NodeId>(positive);
const nodeOrNone = Type.Unsafe<NodeId>(whole);
const flag = Type.Boolean();
const text = Type.String();
/** Fields that are only compared need no schema. */
const compared = Type.Unsafe<unknown>({ type: "object" });

const changeTypes = [
  "ConfChangeAddNode",
  "ConfChangeAddLearnerNode",
  "ConfChangeRemoveNode",
] as const;
const change = Type.Object({ type: stringEnum(...changeTypes), node });
export type RecordedChange = InferReadonly<typeof change>;

/** [term, index], and a third value if the entry changes the membership. */
export type RecordedEntry = readonly [Term, Index, RecordedChange?];
const entry = Type.Unsafe<RecordedEntry>({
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
  paused: flag,
  recentActive: flag,
  inflights: Type.Array(index),
  /** From 3.6 on. */
  sentCommit: Type.Optional(index),
  pendingSnapshot: Type.Optional(index),
});
export type RecordedProgress = InferReadonly<typeof progress>;

/** Only of recordings with reads. */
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
  electionElapsed: whole,
  heartbeatElapsed: whole,
  randomizedElectionTimeout: whole,
  votes: Type.Record(Type.String(), flag),
  leadTransferee: nodeOrNone,
  base: entry,
  log: Type.Array(entry),
  /** From 3.4 on. */
  pendingConfIndex: Type.Optional(index),
  /** Where the membership can change: as applied, and at the log's base. */
  conf: Type.Optional(conf),
  baseConf: Type.Optional(conf),
  /** While it leads. */
  prs: Type.Optional(Type.Record(Type.String(), progress)),
  /** Absent: it has none to answer. */
  reads: Type.Optional(reads),
};
const state = Type.Object(stateFields);
export type RecordedState = InferReadonly<typeof state>;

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
  reject: flag,
  rejectHint: index,
  entries: Type.Array(entry),
  /** Of a MsgReadIndex and its answer it is the request's id, which the library has as an entry. */
  context: text,
  /** Of a MsgSnap. */
  snapshot: Type.Optional(Type.Object({ term, index, conf })),
});
export type RecordedMessage = InferReadonly<typeof message>;

const header = Type.Object({
  /** The version of etcd, or of the library if it has its own: "3.1.4", "3.6.0". */
  raft: text,
  trace: text,
  config: Type.Object({
    ids: Type.Array(node, { minItems: 1, uniqueItems: true }),
    electionTick: positive,
    heartbeatTick: positive,
    checkQuorum: flag,
    preVote: flag,
    maxInflight: positive,
    /** null: no limit; 0: at most one entry per MsgApp. */
    maxSizePerMsg: Type.Unsafe<0 | null>({ type: ["integer", "null"] }),
    /** Absent: "safe". */
    readOnly: Type.Optional(stringEnum("safe", "leaseBased")),
  }),
  initial: Type.Array(initial),
  /** Messages in flight at the start, numbered from 1; the oracle's recordings have none. */
  inFlight: Type.Optional(Type.Array(message)),
});
/** The first line of a trace. */
export type RecordingHeader = InferReadonly<typeof header>;

/** What an action did to a node. After a panic there is no state, and nothing was sent. */
const outcome = {
  step: positive,
  node: positive,
  after: Type.Optional(state),
  sent: Type.Optional(Type.Array(compared)),
  readStates: Type.Optional(Type.Array(compared)),
  log: Type.Optional(Type.Array(Type.Array(text))),
  nodeLog: Type.Optional(Type.Array(text)),
  err: Type.Optional(text),
  panic: Type.Optional(text),
};

const onNode = <const Name extends string, Fields extends TProperties>(
  type: Name,
  fields: Fields,
) =>
  Type.Object({
    ...outcome,
    action: Type.Object({
      type: Type.Literal(type),
      node: positive,
      draws: Type.Optional(Type.Array(whole)),
      /** Committed entries stay unapplied. */
      hold: Type.Optional(flag),
      ...fields,
    }),
  });

/** These change no node. */
const onBag = <const Name extends string, Fields extends TProperties>(type: Name, fields: Fields) =>
  Type.Object({ step: positive, action: Type.Object({ type: Type.Literal(type), ...fields }) });

const nodeLines = {
  tick: onNode("tick", {}),
  deliver: onNode("deliver", { msgId: positive, msg: compared }),
  propose: onNode("propose", {}),
  transferLeader: onNode("transferLeader", { to: positive }),
  restart: onNode("restart", { advance: whole }),
  readIndex: onNode("readIndex", { context: text }),
  proposeChange: onNode("proposeChange", { change }),
  /** Compacts the log up to this index. */
  compact: onNode("compact", { index: positive }),
  /** Tells a leader whether a snapshot was sent. */
  reportSnapshot: onNode("reportSnapshot", { of: positive, reject: Type.Optional(flag) }),
};
const bagLines = {
  drop: onBag("drop", { msgIds: Type.Array(positive) }),
  duplicate: onBag("duplicate", { msgId: positive, newId: positive }),
  partition: onBag("partition", { node: positive }),
  heal: onBag("heal", { node: positive }),
};

export type RecordedNodeAction = InferReadonly<(typeof nodeLines)[keyof typeof nodeLines]>;
export type RecordedNetworkAction = InferReadonly<(typeof bagLines)[keyof typeof bagLines]>;
export type RecordedAction = RecordedNodeAction | RecordedNetworkAction;

export const isNodeAction = (line: RecordedAction): line is RecordedNodeAction =>
  line.action.type in nodeLines;

export type RecordingLine =
  | { readonly kind: "header"; readonly header: RecordingHeader }
  | { readonly kind: "action"; readonly line: RecordedAction };

const schemas: Readonly<Record<string, TSchema>> = { header, ...nodeLines, ...bagLines };
let ajv: Ajv2020 | undefined;

/** Compiles a schema on first use; ajv caches the result. */
function findValidator(kind: string): ValidateFunction | undefined {
  ajv ??= new Ajv2020({ strict: false, verbose: true });
  return Object.hasOwn(schemas, kind) ? ajv.compile(schemas[kind]!) : undefined;
}

/** Reads one line, or says what is wrong with it and how to fix it; `where` is its file and number. */
export function parseRecordingLine(line: string, where: string): RecordingLine {
  const wrong = (why: string): UsageError => new UsageError(`${where}: ${why}`);
  const parsed = parseJson(line);
  if (!parsed.ok) throw wrong(parsed.error);
  const value = parsed.value as {
    readonly config?: unknown;
    readonly action?: { readonly type?: unknown };
  };
  const kind = value?.config === undefined ? value?.action?.type : "header";
  if (kind === undefined) {
    throw wrong("neither a header (with config) nor an action (with action). Is this a recording?");
  }
  const validate = findValidator(String(kind));
  if (validate === undefined) {
    const known = Object.keys({ ...nodeLines, ...bagLines }).join(", ");
    throw wrong(`action type ${formatValueForError(kind)} is not known. Known: ${known}.`);
  }
  if (!validate(value)) {
    const [error] = validate.errors ?? [];
    if (error === undefined) throw new Error("ajv refused a line and gave no error");
    throw wrong(`${describeSchemaError(error, value)} Restore the line, or record again.`);
  }
  if (kind !== "header")
    return { kind: "action", line: wholeAction(value as RecordedAction, wrong) };
  return { kind, header: modelled(value as unknown as RecordingHeader, wrong) };
}

function wholeAction(line: RecordedAction, wrong: (why: string) => UsageError): RecordedAction {
  const hasOutcome = !isNodeAction(line) || line.after !== undefined || line.panic !== undefined;
  if (!hasOutcome)
    throw wrong("it lacks after, the member's state. Restore the line, or record again.");
  return line;
}

/** The variant with the rules of a library's version; null: unknown. */
export function rulesForLibraryVersion(version: string): VersionRules | null {
  const known = [
    [/^3\.1\.4$/, etcd314Rules],
    [/^3\.4\.\d+$/, etcd34Rules],
    [/^3\.5\.\d+$/, etcd35Rules],
    [/^3\.6\.\d+$/, etcd36Rules],
  ] as const;
  return known.find(([pattern]) => pattern.test(version))?.[1] ?? null;
}

/** What a schema cannot check in a header. */
function modelled(given: RecordingHeader, wrong: (why: string) => UsageError): RecordingHeader {
  const { raft, config, initial: members } = given;
  if (rulesForLibraryVersion(raft) === null) {
    throw wrong(
      `raft version ${formatValueForError(raft)} is not modelled. Known: 3.1.4, and every 3.4, 3.5 and 3.6.`,
    );
  }
  const size: number | null = config.maxSizePerMsg;
  if (size !== null && size !== 0) {
    throw wrong(
      `config.maxSizePerMsg ${size} is not modelled. ` +
        "Record with null (no limit) or 0 (one entry per MsgApp).",
    );
  }
  const ids = config.ids.join();
  const isAscending = config.ids.toSorted((a, b) => a - b).join() === ids;
  if (!isAscending || members.map(({ id }) => id).join() !== ids) {
    throw wrong(`config.ids (${ids}) must ascend, and initial must hold a state for each in turn.`);
  }
  for (const { id, base, log } of members) {
    const gap = log.findIndex(([, index], at) => index !== base[1] + at + 1);
    if (gap >= 0) {
      throw wrong(
        `the initial log of ${id} has a gap before its entry ${gap + 1}. ` +
          "Its indexes must follow base one by one.",
      );
    }
  }
  return given;
}

/* Finds recordings, and reads them line by line, so that memory stays small. */

const endings = [".jsonl", ".jsonl.gz"] as const;

/** The recordings at these paths: files, and everything in folders, in the order of their names. */
export function findRecordingFiles(paths: readonly string[]): readonly string[] {
  const files = paths.flatMap(recordingsAt);
  if (files.length > 0) return files;
  throw new UsageError(
    `${paths.join(", ")}: no recordings. ` +
      `Give files that end in ${endings.join(" or ")}, or a folder of them.`,
  );
}

function recordingsAt(path: string): readonly string[] {
  const found = filesAt(path).filter((file) => endings.some((ending) => file.endsWith(ending)));
  if (found.length > 0 || path.endsWith(".txt")) return found;
  throw new UsageError(
    `${path}: not a recording, nor a folder of them. Give one that ends in ${endings.join(" or ")}.`,
  );
}

function filesAt(path: string): readonly string[] {
  try {
    return listFilesRecursively(path);
  } catch (error) {
    throw unreadable(path, error, "Give the path of a file or folder that you may read.");
  }
}

export interface NumberedLine {
  readonly text: string;
  /** The file and the number of the line in it, from 1. */
  readonly where: string;
}

/** The lines of a file that are not blank. */
export async function* readNonBlankLines(path: string): AsyncGenerator<NumberedLine> {
  let rest = "";
  let number = 0;
  const numbered = (text: string): NumberedLine => {
    number += 1;
    return { text, where: `${path}:${number}` };
  };
  try {
    for await (const chunk of textOf(path)) {
      const lines = `${rest}${String(chunk)}`.split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines.map(numbered)) if (line.text.trim() !== "") yield line;
    }
  } catch (error) {
    if (error instanceof UsageError) throw error;
    throw unreadable(`${path}:${number + 1}`, error, "Is it whole? Fetch or record it again.");
  }
  if (rest.trim() !== "") yield numbered(rest);
}

function textOf(path: string): Readable {
  const file = createReadStream(path);
  if (!path.endsWith(".gz")) return file.setEncoding("utf8");
  const unzipped = createGunzip();
  /** An error of the file also ends the stream that unzips it, where it is caught. */
  pipeline(file, unzipped, () => undefined);
  return unzipped.setEncoding("utf8");
}

const unreadable = (where: string, error: unknown, mend: string): UsageError =>
  new UsageError(`${where}: cannot be read (${describeSystemError(error)}). ${mend}`);
