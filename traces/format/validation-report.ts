/** Defines the JSON Schema of the report of `validate` on logs. */

import Type from "typebox";

import {
  countSchema,
  createDocumentSchema,
  nameSchema,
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
  /** How many entries precede this one in its line, if any do. */
  entry: Type.Optional(countSchema),
  text: singleLineTextSchema,
});

export const logValidationReportSchema = createDocumentSchema(
  "quorate-validation",
  "The results of quorate validate: whether logs violate an invariant of Raft.",
  {
    /** "consistent" means that the given lines violate none of `invariants`. */
    verdict: stringEnum("consistent", "violated", "unknown"),
    /** The invariants that were checked. */
    invariants: Type.Array(nameSchema),
    /** The number of Raft's lines on which they were checked. */
    lines: countSchema,
    /** The invariants of Raft that the logs violate, each with the lines that prove it. */
    violations: Type.Array(
      strictObject({
        invariant: nameSchema,
        message: singleLineTextSchema,
        lines: Type.Array(citedLineSchema),
      }),
    ),
    notes: Type.Array(singleLineTextSchema),
    run: Type.Optional(runTimingsSchema),
  },
  3,
);
export type LogValidationReport = InferReadonly<typeof logValidationReportSchema>;
