/** The documents of a sweep: its plan, and the report with all answers. */

import Type from "typebox";
import type { TSchema } from "typebox";

import { limitOptionSchemas, scalarOptionSchemas } from "./options.ts";
import { comparisonSchema, oddsSchema, reportSchema } from "./documents.ts";
import type { Comparison, Odds, CheckReport } from "./documents.ts";
import {
  noAdditionalProperties,
  documentSchema,
  nameSchema,
  runTimingsSchema,
  textSchema,
  strictObject,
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
