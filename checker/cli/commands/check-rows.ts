/**
 * Turns the arguments of `quorate check` into rows, each of which is one check with a plan of its own.
 * For example, `check etcd-3.4 etcd-3.5 --members 3,5` has four, from "etcd-3.4 / members=3" on.
 */

import { attempt } from "es-toolkit";

import type { TraceRequest } from "#checker/cli/output/trace-naming.ts";
import {
  expandMatrix,
  isListOption,
  labelRows,
  planQuestion,
  rowOptionSchemas,
  toQuestion,
  type ParameterValue,
} from "#checker/plan/comparison.ts";
import type { Plan } from "#checker/plan/planned-task.ts";
import { rejectUnusedSkips } from "#checker/plan/skip.ts";
import { labelSeparator } from "#checker/reports/check-schema.ts";
import { assertDistinctVariantNames } from "#checker/variants/load.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export interface PlannedRow {
  readonly label: string;
  readonly plan: Plan;
  /** Determines the names of the row's trace files. */
  readonly request: TraceRequest;
}

/** The variant and the option values of each row. */
type Matrix = ReturnType<typeof expandMatrix>;
type Question = ReturnType<typeof toQuestion>;

/**
 * Plans a check for each combination of the variants and the values of the options.
 *
 * @param options - As Commander has parsed them. Only those in `rowOptionSchemas` are read.
 * @throws UsageError if any row is invalid.
 */
export function planRows(
  variants: readonly string[],
  options: { readonly skip?: readonly string[] },
): PlannedRow[] {
  const matrix = expandMatrix({ variant: variants, ...listAxes(options) });
  const questions = matrix.map(toQuestion);
  const plans = questions.map((_, i) => planRow(i, questions, matrix));
  rejectUnusedSkips(plans, options.skip ?? []);

  const resolved = plans.map(([first]) => first!.setup.variant);
  const firstRows = variants.map((name) => matrix.findIndex(({ variant }) => variant === name));
  assertDistinctVariantNames(firstRows.map((i) => resolved[i]!));

  const names = resolved.map(({ name }) => name);
  const variesOptions = matrix.length > variants.length;
  return labelRows(matrix, names).map((label, i) => {
    const plan = plans[i]!;
    const { variant, properties: _, maxRounds, skip, ...modelOptions } = questions[i]!;
    const properties = plan.flatMap((task) => task.properties);
    const row = variesOptions ? toFileNamePart(label) : undefined;
    return { label, plan, request: { variant, row, properties, modelOptions } };
  });
}

/** Returns the values of each option. A list such as `--property a,b` is one value, and makes no rows. */
function listAxes(options: object): Record<string, ParameterValue[]> {
  const axes: Record<string, ParameterValue[]> = {};
  for (const [name, value] of Object.entries(options)) {
    if (!(name in rowOptionSchemas) || value === undefined) continue;
    axes[name] = isListOption(name) ? [String(value)] : [value as ParameterValue].flat();
  }
  return axes;
}

/** Plans one row. An error names that row, unless every row is invalid. */
function planRow(index: number, questions: readonly Question[], matrix: Matrix): Plan {
  const isComparison = matrix.length > 1;
  try {
    return planQuestion(questions[index]!, isComparison);
  } catch (error) {
    if (!isComparison || !(error instanceof UsageError)) throw error;

    const hasValidRow = questions.some((other) => attempt(() => planQuestion(other))[0] === null);
    const variants = questions.map(({ variant }) => variant);
    if (hasValidRow)
      error.message += ` That is in the row "${labelRows(matrix, variants)[index]}".`;
    throw error;
  }
}

/** Turns "etcd-3.4 / members=5 / loss=1" into "members-5.loss-1". */
const toFileNamePart = (label: string): string =>
  label.split(labelSeparator).slice(1).join(".").replaceAll("=", "-");
