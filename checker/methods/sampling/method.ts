/** Searches for violations of safety with random executions. */

import type { MethodName } from "../../../traces/format/documents.ts";
import type { Budget } from "../../explore/budget.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { loadStepFunction } from "../../variants/load.ts";
import { stopDescriptions } from "../exhaustive/search-gaps.ts";
import { selectProperties } from "../method.ts";
import type { Finding, Method, MethodOutcome, Question } from "../method.ts";
import { searchRandomSchedules } from "./random-search.ts";

type SampledScope = "anyNetwork" | "sample";

const createRandomSearch = (
  name: MethodName,
  scope: SampledScope,
  executions: number,
): Method<ClusterInvariant, SampledScope> => ({
  name,
  kind: "sample",
  scopes: [scope],
  plan: (question) => [selectProperties(question, "safety", "reads")],
  run: (question, budget) => sample(question, executions, budget),
});

/** Runs in every check of safety on any network, independently of the proof. */
export const shortRandomSearch = createRandomSearch("random-schedules", "anyNetwork", 150);

/** Runs if the proof has failed, to turn its suspicion or broken assumption into a trace. */
export const longRandomSearch = createRandomSearch("long-random-schedules", "anyNetwork", 4000);

/** Searches executions that the proof does not cover. */
export const wideRandomSearch = createRandomSearch("wide-schedules", "sample", 400);

async function sample(
  { setup, scope, properties }: Question<ClusterInvariant, SampledScope>,
  executions: number,
  budget: Budget,
): Promise<MethodOutcome> {
  const step = loadStepFunction(setup.variant);
  const { counterexamples, ...search } = await searchRandomSchedules(
    { ...scope, setup, step, properties, maxExecutions: executions * scope.effort },
    budget,
  );
  const searches = [{ ...search, seed: scope.seed }];
  // On any network, the proof says more about a property that the sample does not violate.
  if (counterexamples.size === 0 && scope.kind === "anyNetwork") return { findings: [], searches };
  let gap = "a sample cannot show that a property holds";
  if (counterexamples.size > 0) gap = "another invariant is violated";
  else if (search.stopReason !== null) gap = `the search ${stopDescriptions[search.stopReason]}`;
  const findings = properties.map((property): Finding => {
    const trace = counterexamples.get(property);
    const violation = trace?.reason ?? null;
    return { property, violation, gaps: [gap], vacuity: null, ...(trace && { trace }) };
  });
  return { findings, searches };
}
