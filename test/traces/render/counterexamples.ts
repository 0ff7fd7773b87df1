/** Finds small counterexamples to each kind of invariant, for the tests of their pages. */

import type { UserProperty } from "#checker/api.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";

/** `model` is a variant and a scenario. Each is built in, or a case of the properties' tests. */
export async function findViolation(
  model: string,
  property: string | UserProperty,
  options: ModelOptions = {},
): Promise<Trace> {
  const locate = (name: string) => (/\.(mjs|json)$/.test(name) ? findCase(name) : name);
  const [variant, scenario] = model.split(" ").map(locate) as [string, string];
  const { traces } = await check({ variant, scenario, ...options }, { properties: [property] });
  const trace = traces[typeof property === "string" ? property : property.name];
  if (trace === undefined) throw new Error(`${model} has no such violation`);
  return trace;
}
