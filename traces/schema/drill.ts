/**
 * Defines the schema of the report that `quorate drill` writes. A drill injects a fault into a
 * cluster of real etcd servers and compares the recovery with the model's predictions.
 */

import Type from "typebox";
import { recoveryTimeOddsSchema } from "./documents.ts";
import {
  nullableNumberSchema,
  countSchema,
  createDocumentSchema,
  nameSchema,
  nullableNameSchema,
  runTimingsSchema,
  singleLineTextSchema,
  nullableTextSchema,
  stringEnum,
} from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";

/** The results of `explain` and `validate` on the members' logs. */
const logAnalysis = Type.Object({
  /** The variant that models the servers. */
  variant: nameSchema,
  /** The variant that was inferred from the logs, or null if none could be inferred. */
  inferredVariant: nullableNameSchema,
  verdict: stringEnum("conforming", "nonconforming", "unknown"),
  raftLines: countSchema,
  unmatchedLines: countSchema,
  /** The first log line that no execution of the model can produce, or null if there is none. */
  firstImpossibleLine: nullableTextSchema,
  /** The number of Raft lines that could not be parsed. */
  unparsed: countSchema,
  episodes: countSchema,
  /**
   * The number of reasons why the diagnosis is incomplete. Besides episodes without a cause, these
   * include missing logs and unparsed lines.
   */
  episodesWithoutCause: countSchema,
  /** The safety invariants that the logs violate. */
  violatedInvariants: Type.Array(nameSchema),
});
export type DrillLogAnalysis = InferReadonly<typeof logAnalysis>;

/**
 * The measurements of one run, which consists of one fault and the recovery from it. For the
 * "rejoin" fault, measurement starts when the partitioned member has restarted and fast-forwarded
 * its election timer. For "flapping", it starts when the link heals. For the other faults, it
 * starts when the fault is injected.
 */
const drillRun = Type.Object({
  campaigns: countSchema,
  preCampaigns: countSchema,
  elections: countSchema,
  stepDowns: countSchema,
  timeToStableMs: Type.Number({ description: "a non-negative number", minimum: 0 }),
  /** The number of campaigns that the member started while it was partitioned. */
  soloCampaigns: countSchema,
  /** True if the rest of the cluster accepted writes during the partition. */
  wroteDuringPartition: Type.Boolean(),
  /**
   * True if CPU or disk contention delayed the leader or the drill process. Such a delay is an
   * unintended fault that the model's predictions do not cover.
   */
  hostOverloaded: Type.Boolean(),
});
export type DrillRunMeasurements = InferReadonly<typeof drillRun>;

const predictedBound = Type.Union([countSchema, Type.Literal("unbounded"), Type.Null()], {
  description: 'an integer, "unbounded", or null if unknown',
});

/** The model's predictions. A value is null if it is unknown. */
const drillPrediction = Type.Object({
  scenario: nameSchema,
  /**
   * The distribution of the recovery time. It is computed only for the "rejoin" fault without
   * PreVote, and is null otherwise.
   */
  odds: Type.Union([recoveryTimeOddsSchema, Type.Null()]),
  maxCampaigns: predictedBound,
  /**
   * The minimum number of elections: 0 if the leader may keep its role, or 1 if it is deposed in
   * every execution.
   */
  minElections: nullableNumberSchema,
  maxElections: predictedBound,
  maxStepDowns: predictedBound,
  /**
   * The maximum number of step-downs on a synchronous network. The other upper bounds assume only
   * that a message is delivered before the receiver's next tick.
   */
  maxStepDownsSync: predictedBound,
  maxTicks: predictedBound,
});
export type DrillPrediction = InferReadonly<typeof drillPrediction>;

const drillCheck = Type.Object({ description: singleLineTextSchema, holds: Type.Boolean() });
export type DrillCheckResult = InferReadonly<typeof drillCheck>;

/** Statistics on either linearizable or serializable reads. */
const readStatistics = Type.Object({
  reads: countSchema,
  /** The number of reads that began after some client had already seen a newer value. */
  stale: countSchema,
  /** The maximum staleness of a read. */
  maxStalenessMs: countSchema,
});
export type StaleReadStatistics = InferReadonly<typeof readStatistics>;

/** The results for one server configuration. */
const configurationResult = Type.Object({
  /** The injected fault, as described by `quorate drill --help`. */
  fault: stringEnum("rejoin", "link", "flapping", "pause", "short-pause"),
  variant: nameSchema,
  preVote: Type.Boolean(),
  tickAdvance: Type.Boolean(),
  logger: stringEnum("zap", "capnslog"),
  runs: Type.Array(drillRun),
  /** Statistics on client operations. They are present only with `--clients`. */
  clients: Type.Optional(
    Type.Object({
      linearizable: readStatistics,
      serializable: readStatistics,
      /** The number of acknowledged writes. */
      writes: countSchema,
      /** The numbers of writes and reads that were rejected or timed out. */
      failedWrites: countSchema,
      failedReads: countSchema,
    }),
  ),
  /** The log analysis of each cluster that was started. One cluster is used for several runs. */
  logs: Type.Array(logAnalysis),
  model: drillPrediction,
  checks: Type.Array(drillCheck),
});
export type DrillConfigurationResult = InferReadonly<typeof configurationResult>;

export const drillReportSchema = createDocumentSchema(
  "quorate-drill",
  "drill",
  "Measurements of real servers, compared with the model's predictions.",
  {
    etcd: nameSchema,
    heartbeatMs: countSchema,
    electionMs: countSchema,
    /**
     * The reason why the members were connected through TCP proxies, or null if each had its own
     * network namespace.
     */
    relayReason: nullableTextSchema,
    rows: Type.Array(configurationResult),
    /** The assumptions under which measured times were compared with the model. */
    assumptions: Type.Array(singleLineTextSchema),
    run: Type.Optional(runTimingsSchema),
  },
);
export type DrillReport = InferReadonly<typeof drillReportSchema>;
