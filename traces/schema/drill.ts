/** The schema of the report that `quorate drill` writes. */

import Type from "typebox";
import { oddsSchema } from "./documents.ts";
import {
  nullableAmountSchema,
  countSchema,
  documentSchema,
  nameSchema,
  nullableNameSchema,
  runTimingsSchema,
  textSchema,
  nullableTextSchema,
  stringEnum,
} from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";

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
