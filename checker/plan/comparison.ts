/**
 * Turns options into the rows of a comparison, and each row into a plan. A *row* is one combination of
 * values, and gets a check of its own. `check etcd-3.4 etcd-3.6 --members 3,5` has four, of which the
 * second has the label "etcd-3.4 / members=5".
 *
 * The command, scripts and sweeps all come through here, so an option means the same in each.
 */

import { basename } from "node:path";

import { cartesianProduct, difference, intersection, mapValues, range, uniq } from "es-toolkit";
import Type, { type TSchema } from "typebox";

import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import type { UserProperty } from "#checker/core/properties/user-property.ts";
import { labelSeparator, type CheckReport } from "#checker/reports/check-schema.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import { toPlainLine } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { toFlagName } from "#checker/check/options/flags.ts";
import {
  modelOptionSchemas,
  selectionSchemas,
  type ModelOptions,
} from "#checker/check/options/schema.ts";
import { loadProperties } from "#checker/check/options/property-files.ts";
import { resolvePlan } from "./plan.ts";
import type { Plan } from "./planned-task.ts";

/** What one check asks, apart from its limits. */
export interface Question extends ModelOptions {
  readonly variant: string | RaftVariant;
  readonly properties?: readonly (string | UserProperty)[];
  readonly maxRounds?: number;
  readonly skip?: readonly string[];
}

/** @throws UsageError as `resolvePlan` does. */
export function planQuestion(question: Question, isCompared = false): Plan {
  const { variant, properties = [], maxRounds, skip, ...model } = question;
  return resolvePlan(variant, model, loadProperties(properties, maxRounds), skip, isCompared);
}

/** Lets the search of a plan's scenario fold its graph, if it decides the property that a picture shows. */
export const askForPicture = (plan: Plan): Plan =>
  plan.map((task) =>
    task.id === "scenario" && task.properties.includes(eventuallyStableLeader)
      ? { ...task, foldsStates: true }
      : task,
  );

const { properties: property, ...otherSelections } = selectionSchemas;

/** The options in which rows can differ, besides the variant. They are named after their flags. */
export const rowOptionSchemas = { ...modelOptionSchemas, ...otherSelections, property };

export type ParameterName = keyof typeof rowOptionSchemas | "variant";
export type ParameterValue = string | number | boolean;

/** The options of one row. As on the command line, commas separate the items of a list. */
export type RowParameters = Readonly<Partial<Record<ParameterName, ParameterValue>>>;

export const isListOption = (name: string): boolean =>
  Type.IsArray(Reflect.get(rowOptionSchemas, name) as TSchema);

/**
 * Converts a row to the form that scripts use: `{ property: "safety,NoPanic" }` becomes
 * `{ properties: ["safety", "NoPanic"] }`. A row keeps its lists as text, so that rows can be compared.
 */
export function toQuestion(parameters: RowParameters): Question & { readonly variant: string } {
  const { property: properties = [], ...rest } = mapValues(parameters, (value, name) =>
    isListOption(name) ? String(value).split(",") : value,
  );
  // The values have not been validated yet. `planQuestion` does that, as it does for a script's.
  const unvalidated: unknown = { ...rest, properties };
  return unvalidated as Question & { readonly variant: string };
}

/** All rows are planned in advance, so this limit bounds memory use. */
const maxRows = 100_000;

function assertAffordable(count: number, where: string): void {
  if (count <= maxRows) return;
  const [asked, limit] = [count, maxRows].map((each) => each.toLocaleString("en"));
  throw new UsageError(`${where}: ${asked} cells exceed the limit of ${limit}. Use fewer values.`);
}

/** Returns every combination of the values, of which the first parameter's vary slowest. */
export function expandMatrix(
  matrix: Readonly<Partial<Record<ParameterName, readonly ParameterValue[]>>>,
): RowParameters[] {
  const axes = Object.entries(matrix).map(([name, values]) =>
    uniq(values.flatMap(name === "set" ? expandChanges : expandRange)).map(
      (value) => [name, value] as const,
    ),
  );
  return combine(axes, "matrix").map((entries) => Object.fromEntries(entries));
}

function combine<Value>(axes: readonly Value[][], where: string): Value[][] {
  assertAffordable(
    axes.reduce((product, { length }) => product * length, 1),
    where,
  );
  return cartesianProduct(...axes);
}

export const rangePattern = /^(\d{1,9})\.\.(\d{1,9})$/;

/** Expands a range such as "3..20". Any other value is returned as a one-element list. */
export function expandRange(value: ParameterValue): ParameterValue[] {
  const [, from, to] = rangePattern.exec(String(value))?.map(Number) ?? [];
  if (from === undefined || to === undefined) return [value];
  if (to < from)
    throw new UsageError(`"${value}": the end of a range must not be less than its start.`);
  assertAffordable(to - from + 1, `"${value}"`);
  return range(from, to + 1);
}

/** Expands "a.term=1,2,b.index=5" into "a.term=1,b.index=5" and "a.term=2,b.index=5". */
function expandChanges(text: ParameterValue): string[] {
  const byField = new Map<string, string[]>();
  let field = "";
  for (const item of String(text).split(",")) {
    const valueStart = item.indexOf("=") + 1;
    if (valueStart > 0) field = item.slice(0, valueStart);
    const changes = expandRange(item.slice(valueStart)).map((value) => `${field}${value}`);
    byField.set(field, [...(byField.get(field) ?? []), ...changes]);
  }
  return combine([...byField.values()], "--set").map((changes) => changes.join());
}

/** Lists the parameters whose values differ between some rows. */
export const listVariedParameters = (rows: readonly RowParameters[]): ParameterName[] =>
  uniq(rows.flatMap((row) => Object.keys(row) as ParameterName[])).filter((name) =>
    rows.some((row) => row[name] !== rows[0]![name]),
  );

/**
 * Names each row by its variant and what else sets it apart, as in "etcd-3.4 / members=5".
 *
 * @param variants - The name of each row's variant, once the options are applied.
 */
export function labelRows(rows: readonly RowParameters[], variants: readonly string[]): string[] {
  const varied = listVariedParameters(rows);
  const options = omitSharedOptions(
    rows.map((row) => varied.flatMap((name) => describeParameter(name, row[name]))),
  );
  const label = (i: number, parts: readonly string[]) =>
    [variants[i], ...parts].join(labelSeparator);

  const short = options.map((own, i) =>
    label(
      i,
      own.map((option) => basename(option)),
    ),
  );
  const withPaths = options.map((own, i) => label(i, own));
  const withArguments = options.map((own, i) => label(i, [...own, `from ${rows[i]!.variant}`]));

  // A longer form is used only if it tells more rows apart.
  let labels = short;
  for (const longer of [withPaths, withArguments]) {
    if (uniq(longer).length > uniq(labels).length) labels = longer;
  }
  return labels.map((each) => toPlainLine(each));
}

/** Drops the options that all rows have, unless a row would be left without any, and look like the default. */
function omitSharedOptions(optionsByRow: readonly string[][]): readonly string[][] {
  const shared = optionsByRow.reduce(intersection);
  if (optionsByRow.some(({ length }) => length === shared.length)) return optionsByRow;
  return optionsByRow.map((own) => difference(own, shared));
}

function describeParameter(name: ParameterName, value: ParameterValue | undefined): string[] {
  // Each property has a column of its own.
  if (value === undefined || name === "variant" || name === "property") return [];
  if (name === "set") return String(value).split(",");
  if (name === "scenario") return [String(value)];
  if (name === "electionTimeout") return [`timeout=${Number(value) / 1000}s`];
  if (name === "heartbeatInterval") return [`heartbeat=${value}ms`];
  return [`${toFlagName(name)}=${value}${name === "latency" ? "ms" : ""}`];
}

/** Puts a row's label in the `variant` field, by which a report joins its results, tasks and searches. */
export function applyLabel<
  Checked extends Pick<CheckReport, "results" | "tasks" | "explorations" | "baseComparisons">,
>(checked: Checked, variant: string): Checked {
  const label = <Entry>(entries: readonly Entry[]) => entries.map((each) => ({ ...each, variant }));
  const { results, tasks, explorations, baseComparisons } = checked;
  return {
    ...checked,
    results: label(results),
    tasks: label(tasks),
    explorations: label(explorations),
    ...(baseComparisons && { baseComparisons: label(baseComparisons) }),
  };
}
