/**
 * Defines the schemas of a sweep's plan and report. A sweep runs the checker on a matrix of
 * configurations. Each combination of parameter values in the matrix is called a cell.
 */

import { mapValues } from "es-toolkit";
import Type, { type TSchema } from "typebox";

import {
  searchLimitOptionSchemas,
  type SearchLimitOptions,
} from "#checker/check/options/schema.ts";
import { checkReportSchema } from "#checker/reports/check-schema.ts";
import {
  partialObject,
  createDocumentSchema,
  nameSchema,
  runTimingsSchema,
  singleLineTextSchema,
  strictObject,
  type InferReadonly,
  withOptionalHeader,
} from "#traces/format/shared-types.ts";
import {
  isListOption,
  rangePattern,
  rowOptionSchemas,
  type ParameterName,
  type ParameterValue,
} from "#checker/plan/comparison.ts";

const listSchema = Type.String({
  description: "a comma-separated list",
  minLength: 1,
  maxLength: 1000,
});

/** The parameters that a plan may set, named after the command-line options. */
const parameterSchemas = {
  ...mapValues(rowOptionSchemas, (schema, name) => (isListOption(name) ? listSchema : schema)),
  variant: nameSchema,
  scenario: nameSchema,
};

const cellParameters = Type.Unsafe<
  Partial<
    Record<ParameterName, ParameterValue> & Record<"variant" | "scenario" | "property", string>
  >
>(partialObject(parameterSchemas));
export type SweepParameters = InferReadonly<typeof cellParameters>;

const range = Type.String({ pattern: rangePattern.source });

/** Extends a numeric schema to accept an inclusive range such as "3..20". */
const allowRanges = (field: TSchema): TSchema => {
  const isNumeric = "anyOf" in field || "minimum" in field;
  if (!isNumeric) return field;
  const { description = "a non-negative integer" } = field as { description?: string };
  return Type.Union([field, range], { description: `${description}, or a range such as "3..20"` });
};

const mapParameters = (schemaOf: (field: TSchema) => TSchema) =>
  partialObject(mapValues(parameterSchemas, (field) => schemaOf(field)));

const axes = Type.Unsafe<Partial<Record<ParameterName, ParameterValue[]>>>(
  mapParameters((field) =>
    Type.Array(allowRanges(field), { description: "a non-empty array", minItems: 1 }),
  ),
);

/** Matches the cells in which each listed parameter has one of the given values. */
const cellFilter = Type.Unsafe<Partial<Record<ParameterName, ParameterValue | ParameterValue[]>>>(
  mapParameters((field) =>
    Type.Union([allowRanges(field), Type.Array(allowRanges(field))], {
      description: "a value, or an array of values",
    }),
  ),
);
export type SweepCellFilter = InferReadonly<typeof cellFilter>;

const limits = Type.Unsafe<SearchLimitOptions>(partialObject(searchLimitOptionSchemas));

export const sweepPlanSchema = withOptionalHeader(
  createDocumentSchema(
    "quorate-sweep-plan",
    "The matrix of configurations that quorate sweep checks.",
    {
      name: Type.Optional(nameSchema),
      description: Type.Optional(singleLineTextSchema),
      /**
       * The values of each parameter. Every combination of these values becomes a cell, unless
       * `exclude` matches it.
       */
      matrix: axes,
      exclude: Type.Optional(Type.Array(cellFilter)),
      /** Additional cells, to which `exclude` does not apply. */
      include: Type.Optional(Type.Array(cellParameters)),
      /** The search limits of each cell. */
      limits: Type.Optional(limits),
      /**
       * The limits for the cells that match a filter. If several entries match, the last one takes
       * precedence.
       */
      overrides: Type.Optional(Type.Array(strictObject({ match: cellFilter, limits }))),
    },
  ),
);
export type SweepPlan = InferReadonly<typeof sweepPlanSchema>;

export const sweepReportSchema = createDocumentSchema("quorate-sweep", "The results of a sweep.", {
  name: nameSchema,
  description: Type.Optional(singleLineTextSchema),
  /** Identifies the version of the source code that computed the results. */
  sourceVersion: singleLineTextSchema,
  cells: Type.Array(
    strictObject({
      /** A hash that identifies the properties and configuration of this cell. */
      id: nameSchema,
      /** The parameters that the plan sets for this cell. */
      parameters: cellParameters,
      /** The equivalent command line. */
      command: Type.String(),
      /** What the command prints with `--json`, or null if the cell has not run or has failed. */
      result: Type.Union([checkReportSchema, Type.Null()]),
      /** The error message, if the cell failed. */
      error: Type.Optional(Type.String()),
    }),
  ),
  run: Type.Optional(runTimingsSchema),
});
export type SweepReport = InferReadonly<typeof sweepReportSchema>;
export type SweepCell = SweepReport["cells"][number];
