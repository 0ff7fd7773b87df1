/** Asks small questions, and builds the variants and rows that several of these tests need. */

import type { VariantFile, VariantModule } from "#checker/api.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { parseVariantDocument } from "#checker/model-check/options/variant-files.ts";
import type { Plan } from "#checker/model-check/check/plan.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { formatHeadline } from "#checker/model-check/check/report/headline.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import {
  planFor,
  runPlan,
  scaleSamples,
  selectTasks,
  type AnyVariant,
} from "#test/support/plan.ts";

async function runAndState(plan: Plan) {
  const outcome = await runPlan(plan);
  return { ...outcome, line: `${outcome.verdict.toUpperCase()} ${formatHeadline(outcome)}` };
}

/** Checks one property or group. `line` is the first line of the screen. */
export const ask = async (
  variant: AnyVariant,
  property: string,
  options: CheckRequestOptions = {},
) => await runAndState(planFor(variant, { ...options, properties: [property] }));

/** Runs the first search with this name (see `selectTasks`), with a fraction of its random steps. */
export function searchPart(plan: Plan, name: string, fraction = 1) {
  const selected = selectTasks(plan, name);
  return runAndState(scaleSamples({ ...selected, tasks: selected.tasks.slice(0, 1) }, fraction));
}

/** Returns undefined if only a bound on the worst case is known. */
export const worstOf = ({ worstCase }: Result) =>
  worstCase?.bound === "exact" || worstCase?.value === "unbounded" ? worstCase.value : undefined;

/** Returns the worst case of each property, or else its verdict. */
export const listOutcomes = (results: readonly Result[]): Record<string, string | number> =>
  Object.fromEntries(results.map((result) => [result.property, worstOf(result) ?? result.verdict]));

export const defineChange = (base = "etcd-3.6", rules: VariantFile["rules"] = {}): VariantFile => ({
  format: "quorate-variant",
  version: 2,
  name: "mine",
  extends: base,
  rules,
});

/** By default, it behaves like etcd 3.6. */
export const defineModule = (fields: Partial<VariantModule> = {}): VariantModule => ({
  extends: "etcd-3.6",
  step: (node, input, rules, base) => base(node, input, rules),
  ...fields,
});

/** Returns a row about a change to etcd 3.6, for which the user has named these properties. */
export function buildRow(results: readonly Result[], ...named: string[]): Row {
  const request = createCheckRequest(parseVariantDocument(defineChange()));
  return { request: { ...request, named }, results, advisoryResults: [] };
}
