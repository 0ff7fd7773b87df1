/** The documents of a sweep: its plan, and the report with all answers. */

import Type from "typebox";
import type { TSchema } from "typebox";

import { clusterBudgets, readBudgets } from "../../model/cluster/config.ts";
import { comparison, odds, report } from "./documents.ts";
import type { Comparison, Odds, Report } from "./documents.ts";
import {
  amountOrNull,
  closed,
  count,
  document,
  eachOf,
  name,
  nameOrNull,
  run,
  text,
  textOrNull,
  whole,
  word,
} from "./shared-types.ts";
import type { Document } from "./shared-types.ts";

/** What a plan may set, under the names of the command line's options. */
const fields = {
  variant: name,
  scenario: name,
  ask: Type.String({
    description: '"compare", "odds", or names of properties with commas between',
    minLength: 1,
    maxLength: 1000,
  }),
  members: count,
  term: count,
  electionTick: count,
  tickMs: count,
  network: word("sync", "async"),
  delay: Type.Union([count, word("async", "sync")], { description: 'ticks, "sync" or "async"' }),
  order: word("fifo", "any"),
  loss: count,
  dup: count,
  skew: Type.Union([count, word("async")], { description: 'ticks from 1, or "async"' }),
  capacity: count,
  maxCampaigns: count,
  timeouts: word("lazy", "eager"),
  termNormalization: Type.Boolean(),
  por: Type.Boolean(),
  abstraction: Type.Boolean(),
  symmetry: Type.Boolean(),
  ...eachOf({ ...clusterBudgets, ...readBudgets }, count),
};

export type FieldName = keyof typeof fields;
export type FieldValue = string | number | boolean;

const cellFields = Type.Partial(Type.Object(fields), closed);
export type CellFields = Document<typeof cellFields>;

const range = Type.String({ pattern: "^\\d{1,9}\\.\\.\\d{1,9}$" });

/** A value of the field; for numbers also a range, with both ends. */
const valueOf = (field: TSchema): TSchema => {
  const isText = !("anyOf" in field) && !("minimum" in field);
  if (isText) return field;
  const { description = "a whole number from 0" } = field as { description?: string };
  return Type.Union([field, range], { description: `${description}, or a range such as "3..20"` });
};

const eachField = (schemaOf: (field: TSchema) => TSchema) =>
  Type.Partial(
    Type.Object(
      Object.fromEntries(Object.entries(fields).map(([key, field]) => [key, schemaOf(field)])),
    ),
    closed,
  );

const axes = Type.Unsafe<Partial<Record<FieldName, FieldValue[]>>>(
  eachField((field) =>
    Type.Array(valueOf(field), { description: "an array with one value or more", minItems: 1 }),
  ),
);

/** By field: one value or several, one of which a question must have. */
const match = Type.Unsafe<Partial<Record<FieldName, FieldValue | FieldValue[]>>>(
  eachField((field) =>
    Type.Union([valueOf(field), Type.Array(valueOf(field))], {
      description: "a value, or an array of values",
    }),
  ),
);
export type CellMatch = Document<typeof match>;

const limits = whole({
  maxStates: Type.Optional(
    Type.Integer({
      description: "a whole number from 1",
      minimum: 1,
      maximum: Number.MAX_SAFE_INTEGER,
    }),
  ),
  /** The answer then depends on the machine, so the next sweep computes it again. */
  maxSeconds: Type.Optional(
    Type.Number({ description: "seconds, more than 0", exclusiveMinimum: 0 }),
  ),
});

export const sweepPlan = document(
  "quorate-sweep-plan",
  "sweep-plan",
  "What quorate sweep is to ask: a matrix of questions.",
  {
    name,
    description: Type.Optional(text),
    /** Every combination is a question, except those that `exclude` matches. */
    matrix: axes,
    exclude: Type.Optional(Type.Array(match)),
    /** Further questions, also if `exclude` matches them. */
    include: Type.Optional(Type.Array(cellFields)),
    /** For the search of each question. */
    limits: Type.Optional(limits),
    /** Other limits for matching questions; the last match counts. */
    overrides: Type.Optional(Type.Array(whole({ match, limits }))),
  },
);
export type SweepPlan = Document<typeof sweepPlan>;

/** What the question's command prints with `--format json`, without its times. */
export type SweepAnswer = Comparison | Report | Odds;

const answer = Type.Unsafe<SweepAnswer>({
  description: "a comparison, a report or odds",
  anyOf: [comparison, report, odds],
});

export const sweep = document("quorate-sweep", "sweep", "The answers of a sweep.", {
  name,
  description: Type.Optional(text),
  /** The version of the sources that answered. */
  rules: text,
  cells: Type.Array(
    whole({
      /** A hash of the question. */
      id: name,
      /** What the plan sets for it. */
      fields: cellFields,
      /** The same question on the command line. */
      command: Type.String(),
      /** null: not answered, or see `failed`. */
      answer: Type.Union([answer, Type.Null()]),
      /** Why there is no answer. */
      failed: Type.Optional(Type.String()),
    }),
  ),
  run: Type.Optional(run),
});
export type Sweep = Document<typeof sweep>;
export type SweepCell = Sweep["cells"][number];

/* The document of `quorate drill`: what real servers did, and what the model says about the same. */

/** The results of `explain` and `validate` on the members' logs. */
const judgedLogs = Type.Object({
  /** The variant of the model, and the one found from the logs. */
  variant: name,
  variantTold: nameOrNull,
  verdict: word("explained", "unexplained", "unknown"),
  raftLines: count,
  unexplained: count,
  /** The first line that is impossible, or null. */
  first: textOrNull,
  /** Lines about raft that could not be parsed. */
  unparsed: count,
  episodes: count,
  withoutCause: count,
  /** Safety rules that the logs violate. */
  brokenChecks: Type.Array(name),
});
export type JudgedLogs = Document<typeof judgedLogs>;

/**
 * From the return of the member that was away, with its timer advanced and its peers connected; if none was,
 * from the fault on.
 */
const drillRun = Type.Object({
  campaigns: count,
  preCampaigns: count,
  elections: count,
  stepDowns: count,
  timeToStableMs: Type.Number({ description: "a number from 0", minimum: 0 }),
  /** While it was away: its campaigns, and whether the others accepted writes. */
  soloCampaigns: count,
  wroteMeanwhile: Type.Boolean(),
  /** The leader or the drill itself had to wait, for the processor or a disk: one more fault. */
  wasBusy: Type.Boolean(),
});
export type DrillRun = Document<typeof drillRun>;

const bound = Type.Union([count, Type.Literal("unbounded"), Type.Null()], {
  description: 'a whole number, "unbounded", or null where it is not known',
});

/** null: unknown, or no bound. */
const drillModel = Type.Object({
  scenario: name,
  /** Only for a member that restarts one term ahead. */
  odds: Type.Union([odds, Type.Null()]),
  campaignsMax: bound,
  /** 0: the leader may stay; 1: it is deposed in every execution. */
  electionsMin: amountOrNull,
  electionsMax: bound,
  maxStepDowns: bound,
  /** If messages arrive before the next tick of any member; the others: before their receiver's next tick. */
  maxStepDownsSync: bound,
  ticksMax: bound,
});
export type DrillModel = Document<typeof drillModel>;

const drillCheck = Type.Object({ description: text, holds: Type.Boolean() });
export type DrillCheck = Document<typeof drillCheck>;

/** Of linearizable or of serializable reads. */
const readsSeen = Type.Object({
  reads: count,
  /** Somebody had been told something newer before it was asked. */
  stale: count,
  /** For how long, at most. */
  behindMs: count,
});
export type ReadsSeen = Document<typeof readsSeen>;

/** One setting of the servers. */
const drillRow = Type.Object({
  /** The fault (`quorate drill --help`). */
  fault: word("rejoin", "link", "flapping", "pause", "short-pause"),
  variant: name,
  preVote: Type.Boolean(),
  tickAdvance: Type.Boolean(),
  logger: word("zap", "capnslog"),
  runs: Type.Array(drillRun),
  /** Only with `--clients`. */
  clients: Type.Optional(Type.Object({ linearizable: readsSeen, serializable: readsSeen })),
  /** Of each cluster that was started; it serves several runs. */
  logs: Type.Array(judgedLogs),
  model: drillModel,
  checks: Type.Array(drillCheck),
});
export type DrillRow = Document<typeof drillRow>;

export const drill = document(
  "quorate-drill",
  "drill",
  "What real servers did, beside what the model says of them.",
  {
    etcd: name,
    heartbeatMs: count,
    electionMs: count,
    /** Why relays stood between the members; null: each had a network namespace, a machine of its own. */
    relaysBecause: textOrNull,
    rows: Type.Array(drillRow),
    /** What was assumed to compare measured times with the model. */
    assumptions: Type.Array(text),
    /** When, and for how long: real servers never take the same time twice. */
    run: Type.Optional(run),
  },
);
export type Drill = Document<typeof drill>;
