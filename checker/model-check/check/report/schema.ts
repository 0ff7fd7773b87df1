/**
 * Defines the JSON Schema of the report of `check`, and derives its types. checker/docs/reports.md
 * explains the fields to users.
 *
 * Scripts rely on every field but `results`, so you may add fields, but not rename or remove them.
 */

import Type from "typebox";

import { verdicts } from "#checker/verdict/result.ts";
import { searchKinds, type SearchKind } from "#checker/model-check/check/result.ts";
import { recoveryTimeEstimateSchema } from "#checker/core/findings/recovery-estimate.ts";
import { comparisonSchema } from "#checker/model-check/methods/comparison/figures.ts";
import { optionalFeatures } from "#model/cluster/variants/unsupported.ts";
import {
  countSchema,
  createDocumentSchema,
  nameSchema,
  partialObject,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

/** Reports call the comparison with the base "stories", and scripts rely on that name. */
export const toReportedKind = (kind: SearchKind) => (kind === "baseComparison" ? "stories" : kind);

const optional = Type.Optional;
const text = Type.String();
const amount = Type.Number({ minimum: 0 });

/** The main bounds of a scope. One that does not apply is left out. */
const boundsSchema = partialObject({
  /** Each size of cluster, in ascending order. */
  members: Type.Array(countSchema),
  heartbeatIntervalMs: amount,
  electionTimeoutMs: amount,
  /** "sync" means zero message delay, and "async" any delay. */
  delayTicks: Type.Union([countSchema, stringEnum("sync", "async")]),
  /** Whether each link keeps its messages in order, or may reorder them. */
  order: stringEnum("fifo", "any"),
  /** How far one clock may be ahead of another. */
  skewTicks: Type.Union([countSchema, stringEnum("async")]),
  /** The mean one-way latency of a simulation. */
  latencyMs: amount,
  /** The most faults and requests of each kind in one execution, as in `{ "crashes": 1 }`. */
  budgets: Type.Record(Type.String(), countSchema),
  /** Partitions or link failures may occur any number of times, besides the `budgets`. */
  unlimitedFaults: Type.Literal(true),
  maxCampaigns: countSchema,
  /** The length of the longest log. */
  maxEntries: countSchema,
  /** How many entries a log may have beyond the longest initial one. */
  maxNewEntries: countSchema,
});
export type ScopeBounds = InferReadonly<typeof boundsSchema>;

/** The fields of an estimate that appear in the summary. The others are needed only for plots. */
export const recoveryFields = [
  "meanMs",
  "medianMs",
  "p90Ms",
  "p99Ms",
  "p999Ms",
  "atLeast",
  "unrecovered",
  "horizonMs",
  "timeline",
] as const;

/** The measurements of a property that counts or times something. */
const measurementsSchema = partialObject({
  /** The exact worst case of a property such as `ElectionRounds`. */
  worst: Type.Union([countSchema, Type.Literal("unbounded")]),
  /** If that is unknown: the largest value that was found, or a bound that was proved. */
  lowerBound: countSchema,
  upperBound: countSchema,
  /** Whether `lowerBound` is the worst case among the executions in which no timeouts collide. */
  withoutCollisions: Type.Literal(true),
  /** The result of `RecoveryTime`. */
  recovery: Type.Pick(recoveryTimeEstimateSchema, [...recoveryFields]),
});
export type Figures = InferReadonly<typeof measurementsSchema>;

const outcomeFields = {
  /** "none found" means that no search found a violation, but that none has ruled it out. */
  verdict: stringEnum(...verdicts),
  /** Describes the violation, or says why the property was not decided. */
  reason: optional(text),
  /** The name of the counterexample's file in the check's directory, if it was saved. */
  counterexample: optional(nameSchema),
  ...measurementsSchema.properties,
};

const scopeSummarySchema = strictObject({
  kind: stringEnum(...searchKinds.map(toReportedKind)),
  /** Its name, for the kinds "scenario", "everydayFault" and "simulation". */
  scenario: optional(text),
  ...outcomeFields,
  /** It is absent if the search never began. */
  basis: optional(stringEnum("sample", "exhaustive", "proof")),
  /** The size of the search. Random executions count their steps, which may visit a state many times. */
  states: optional(countSchema),
  steps: optional(countSchema),
  bounds: boundsSchema,
  /** Every condition under which the verdict is valid, in words. */
  text,
  /** What "holds" assumes about a module. That was tested, but not proved. */
  assumptions: optional(Type.Array(text)),
  notes: optional(Type.Array(text)),
});
export type ScopeSummary = InferReadonly<typeof scopeSummarySchema>;

const propertySummarySchema = strictObject({
  ...outcomeFields,
  /** Where it was examined. The first of them has the property's own verdict. */
  scopes: Type.Array(scopeSummarySchema),
});
export type PropertySummary = InferReadonly<typeof propertySummarySchema>;

const overallVerdictSchema = stringEnum("pass", "fail", "unknown");

const rowSummarySchema = strictObject({
  /** The variant's name and, in a comparison, the options that differ, as in "etcd-3.4 / members=5". */
  label: text,
  variant: text,
  verdict: overallVerdictSchema,
  /** The property that best explains why the verdict is not "pass". */
  culprit: optional(nameSchema),
  /**
   * Experimental. The base of a change violates the same property, after the actions of the counterexample or in
   * some way from its initial state. If this is absent, that was not shown.
   */
  baseFailure: optional(
    strictObject({ base: text, when: stringEnum("sameActions", "sameInitialState") }),
  ),
  /** Experimental. What was not tried because a module declares that it lacks it. */
  unsupported: optional(Type.Array(stringEnum(...optionalFeatures))),
  /**
   * Experimental, with `--from`. `failsAlone` says whether the primary failure (`culprit`) is a
   * violation in the default check of the new variant. `needsNoUpgrade` says whether all members
   * keep the old version in its execution.
   */
  rollout: optional(
    strictObject({
      from: text,
      to: text,
      failsAlone: Type.Boolean(),
      needsNoUpgrade: Type.Boolean(),
    }),
  ),
  /** The number of states in the exhaustive searches on which the results rest. */
  states: countSchema,
  properties: Type.Record(Type.String(), propertySummarySchema),
});
export type RowSummary = InferReadonly<typeof rowSummarySchema>;

const searchResultSchema = strictObject({
  label: text,
  property: nameSchema,
  /** If it begins with "base/", the search is about the base of a change, and affects no verdict. */
  search: text,
  ...scopeSummarySchema.properties,
  recovery: optional(recoveryTimeEstimateSchema),
  comparison: optional(comparisonSchema),
});
export type ReportedResult = InferReadonly<typeof searchResultSchema>;

export const checkReportSchema = createDocumentSchema(
  "quorate-report",
  "The results of quorate check.",
  {
    /** The verdict of the whole check, for which the exit code is 0, 1 or 3. */
    verdict: overallVerdictSchema,
    /** One entry for each variant, or for each row of a comparison. */
    summary: Type.Array(rowSummarySchema),
    /** The check's directory. The report.json that lies in it leaves this out. */
    traceDirectory: optional(text),
    /** One entry for each property in each search. It is experimental, like the searches themselves. */
    results: Type.Array(searchResultSchema),
  },
  6,
);
export type CheckReport = InferReadonly<typeof checkReportSchema>;
