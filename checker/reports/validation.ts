/** Defines the JSON Schema of the report of `validate` on logs. */

import Type from "typebox";

import {
  countSchema,
  createDocumentSchema,
  nameSchema,
  nullableCountSchema,
  runTimingsSchema,
  singleLineTextSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

const citedLineSchema = strictObject({
  member: nameSchema,
  file: singleLineTextSchema,
  line: countSchema,
  text: singleLineTextSchema,
});

export const logValidationReportSchema = createDocumentSchema(
  "quorate-validation",
  "The results of quorate validate: whether logs conform to a variant.",
  {
    variant: nameSchema,
    /** "unsupported" means that the logs use a feature of the library that the model lacks. */
    verdict: stringEnum("conforming", "nonconforming", "unknown", "unsupported"),
    /** The invariants of Raft that the logs violate, each with the lines that prove it. */
    violations: Type.Array(
      strictObject({
        invariant: nameSchema,
        message: singleLineTextSchema,
        lines: Type.Array(citedLineSchema),
      }),
    ),
    /** The election timeout, in ticks. */
    electionTick: countSchema,
    /**
     * The number of log lines in each category. `raft` counts the lines about terms, votes, leaders
     * and membership, and `matched` counts how many of them conform to the model. `missing` counts
     * the lines that etcd must have printed but that are absent from the logs. `ignored` counts all
     * other Raft lines.
     */
    lines: strictObject({
      raft: countSchema,
      matched: countSchema,
      missing: countSchema,
      ignored: countSchema,
    }),
    /**
     * The conforming prefix of each member's server log. `lastLine` is the line number at which the
     * prefix ends.
     */
    longestPrefix: Type.Array(
      strictObject({
        member: nameSchema,
        matchedLines: countSchema,
        totalLines: countSchema,
        lastLine: nullableCountSchema,
      }),
    ),
    /** The first log line that the model cannot produce, or null if none was found. */
    firstImpossibleLine: Type.Union([citedLineSchema, Type.Null()]),
    nearMisses: Type.Array(
      strictObject({ action: singleLineTextSchema, guard: singleLineTextSchema }),
    ),
    /** The other variants to which the logs conform. */
    otherConformingVariants: Type.Array(nameSchema),
    /** The number of candidate steps tried for this variant. */
    steps: countSchema,
    notes: Type.Optional(Type.Array(singleLineTextSchema)),
    run: Type.Optional(runTimingsSchema),
  },
);
export type LogValidationReport = InferReadonly<typeof logValidationReportSchema>;
