/** The documents of a sweep: its plan, and the report with all answers. */

import Type from "typebox";
import type { TSchema } from "typebox";

import { limitOptionSchemas, scalarOptionSchemas } from "./options.ts";
import { comparisonSchema, oddsSchema, reportSchema } from "./documents.ts";
import type { Comparison, Odds, CheckReport } from "./documents.ts";
import {
  nullableAmountSchema,
  noAdditionalProperties,
  countSchema,
  documentSchema,
  nameSchema,
  nullableNameSchema,
  runTimingsSchema,
  textSchema,
  nullableTextSchema,
  strictObject,
  stringEnum,
} from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";

/** What a plan may set, under the names of the command line's options. */
const fields = {
  ...scalarOptionSchemas,
  variant: nameSchema,
  scenario: nameSchema,
  ask: Type.String({
    description: '"compare", "odds", or names of properties with commas between',
    minLength: 1,
    maxLength: 1000,
  }),
};

export type SweepParameterName = keyof typeof fields;
export type SweepParameterValue = string | number | boolean;

const cellFields = Type.Unsafe<
  Partial<
    Record<SweepParameterName, SweepParameterValue> & Record<"variant" | "scenario" | "ask", string>
  >
>(Type.Partial(Type.Object(fields), noAdditionalProperties));
export type SweepParameters = InferReadonly<typeof cellFields>;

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
    noAdditionalProperties,
  );

const axes = Type.Unsafe<Partial<Record<SweepParameterName, SweepParameterValue[]>>>(
  eachField((field) =>
    Type.Array(valueOf(field), { description: "an array with one value or more", minItems: 1 }),
  ),
);

/** By field: one value or several, one of which a question must have. */
const match = Type.Unsafe<
  Partial<Record<SweepParameterName, SweepParameterValue | SweepParameterValue[]>>
>(
  eachField((field) =>
    Type.Union([valueOf(field), Type.Array(valueOf(field))], {
      description: "a value, or an array of values",
    }),
  ),
);
export type SweepCellFilter = InferReadonly<typeof match>;

const limits = Type.Partial(Type.Object(limitOptionSchemas), noAdditionalProperties);

export const sweepPlanSchema = documentSchema(
  "quorate-sweep-plan",
  "sweep-plan",
  "What quorate sweep is to ask: a matrix of questions.",
  {
    name: nameSchema,
    description: Type.Optional(textSchema),
    /** Every combination is a question, except those that `exclude` matches. */
    matrix: axes,
    exclude: Type.Optional(Type.Array(match)),
    /** Further questions, also if `exclude` matches them. */
    include: Type.Optional(Type.Array(cellFields)),
    /** For the search of each question. */
    limits: Type.Optional(limits),
    /** Other limits for matching questions; the last match counts. */
    overrides: Type.Optional(Type.Array(strictObject({ match, limits }))),
  },
);
export type SweepPlan = InferReadonly<typeof sweepPlanSchema>;

/** What the question's command prints with `--format json`, without its times. */
export type JobResult = Comparison | CheckReport | Odds;

const answer = Type.Unsafe<JobResult>({
  description: "a comparison, a report or odds",
  anyOf: [comparisonSchema, reportSchema, oddsSchema],
});

export const sweepSchema = documentSchema("quorate-sweep", "sweep", "The answers of a sweep.", {
  name: nameSchema,
  description: Type.Optional(textSchema),
  /** The version of the sources that answered. */
  rules: textSchema,
  cells: Type.Array(
    strictObject({
      /** A hash of the question. */
      id: nameSchema,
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
  run: Type.Optional(runTimingsSchema),
});
export type SweepReport = InferReadonly<typeof sweepSchema>;
export type SweepCell = SweepReport["cells"][number];

/* The document of `quorate drill`: what real servers did, and what the model says about the same. */

/** The results of `explain` and `validate` on the members' logs. */
const judgedLogs = Type.Object({
  /** The variant of the model, and the one found from the logs. */
  variant: nameSchema,
  variantTold: nullableNameSchema,
  verdict: stringEnum("explained", "unexplained", "unknown"),
  raftLines: countSchema,
  unexplained: countSchema,
  /** The first line that is impossible, or null. */
  first: nullableTextSchema,
  /** Lines about raft that could not be parsed. */
  unparsed: countSchema,
  episodes: countSchema,
  withoutCause: countSchema,
  /** Safety rules that the logs violate. */
  brokenChecks: Type.Array(nameSchema),
});
export type DrillLogAnalysis = InferReadonly<typeof judgedLogs>;

/**
 * From the return of the member that was away, with its timer advanced and its peers connected; if none was,
 * from the fault on.
 */
const drillRun = Type.Object({
  campaigns: countSchema,
  preCampaigns: countSchema,
  elections: countSchema,
  stepDowns: countSchema,
  timeToStableMs: Type.Number({ description: "a number from 0", minimum: 0 }),
  /** While it was away: its campaigns, and whether the others accepted writes. */
  soloCampaigns: countSchema,
  wroteMeanwhile: Type.Boolean(),
  /** The leader or the drill itself had to wait, for the processor or a disk: one more fault. */
  wasBusy: Type.Boolean(),
});
export type DrillRun = InferReadonly<typeof drillRun>;

const bound = Type.Union([countSchema, Type.Literal("unbounded"), Type.Null()], {
  description: 'a whole number, "unbounded", or null where it is not known',
});

/** null: unknown, or no bound. */
const drillModel = Type.Object({
  scenario: nameSchema,
  /** Only for a member that restarts one term ahead. */
  odds: Type.Union([oddsSchema, Type.Null()]),
  campaignsMax: bound,
  /** 0: the leader may stay; 1: it is deposed in every execution. */
  electionsMin: nullableAmountSchema,
  electionsMax: bound,
  maxStepDowns: bound,
  /** If messages arrive before the next tick of any member; the others: before their receiver's next tick. */
  maxStepDownsSync: bound,
  ticksMax: bound,
});
export type DrillPrediction = InferReadonly<typeof drillModel>;

const drillCheck = Type.Object({ description: textSchema, holds: Type.Boolean() });
export type DrillCheck = InferReadonly<typeof drillCheck>;

/** Of linearizable or of serializable reads. */
const readsSeen = Type.Object({
  reads: countSchema,
  /** Somebody had been told something newer before it was asked. */
  stale: countSchema,
  /** For how long, at most. */
  behindMs: countSchema,
});
export type ReadStatistics = InferReadonly<typeof readsSeen>;

/** One setting of the servers. */
const drillRow = Type.Object({
  /** The fault (`quorate drill --help`). */
  fault: stringEnum("rejoin", "link", "flapping", "pause", "short-pause"),
  variant: nameSchema,
  preVote: Type.Boolean(),
  tickAdvance: Type.Boolean(),
  logger: stringEnum("zap", "capnslog"),
  runs: Type.Array(drillRun),
  /** Only with `--clients`. */
  clients: Type.Optional(
    Type.Object({
      linearizable: readsSeen,
      serializable: readsSeen,
      /** Acknowledged writes. */
      writes: countSchema,
      /** Operations that were refused or timed out. */
      failedWrites: countSchema,
      failedReads: countSchema,
    }),
  ),
  /** Of each cluster that was started; it serves several runs. */
  logs: Type.Array(judgedLogs),
  model: drillModel,
  checks: Type.Array(drillCheck),
});
export type DrillRow = InferReadonly<typeof drillRow>;

export const drillSchema = documentSchema(
  "quorate-drill",
  "drill",
  "What real servers did, beside what the model says of them.",
  {
    etcd: nameSchema,
    heartbeatMs: countSchema,
    electionMs: countSchema,
    /** Why relays stood between the members; null: each had a network namespace, a machine of its own. */
    relaysBecause: nullableTextSchema,
    rows: Type.Array(drillRow),
    /** What was assumed to compare measured times with the model. */
    assumptions: Type.Array(textSchema),
    /** When, and for how long: real servers never take the same time twice. */
    run: Type.Optional(runTimingsSchema),
  },
);
export type DrillReport = InferReadonly<typeof drillSchema>;
