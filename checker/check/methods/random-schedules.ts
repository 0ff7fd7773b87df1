/** Searches for violations of safety on any network with random schedules. */

import type { MethodName } from "../../../traces/format/documents.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { termByTermInvariants } from "../../properties/properties.ts";
import { searchRandomSchedules } from "../../schedules/random-search.ts";
import { loadStepFunction } from "../../variants/load.ts";
import type { Finding, Method, Question } from "./method.ts";

/** Returns the invariants that a question asks about any network, as a single group. */
export const selectAnyNetworkInvariants = ({
  anyNetwork,
  properties,
}: Question): ClusterInvariant[][] =>
  anyNetwork === null
    ? []
    : [termByTermInvariants.filter((invariant) => properties.includes(invariant))];

/** Creates a method that has findings only if it has found a violation. */
const createRandomSearch = (name: MethodName, executions: number): Method<ClusterInvariant> => ({
  name,
  plan: selectAnyNetworkInvariants,

  async run({ setup, anyNetwork, properties }, budget) {
    const step = loadStepFunction(setup.variant);
    const maxExecutions = executions * anyNetwork!.effort;
    const { counterexamples, ...search } = await searchRandomSchedules(
      { ...anyNetwork!, setup, step, properties, maxExecutions },
      budget,
    );
    const findings = properties.map((property): Finding => {
      const trace = counterexamples.get(property);
      return {
        property,
        violation: trace?.reason ?? null,
        gaps: ["another invariant is violated"],
        vacuity: null,
        ...(trace && { trace }),
      };
    });
    return {
      findings: counterexamples.size > 0 ? findings : [],
      searches: [{ ...search, seed: anyNetwork!.seed }],
    };
  },
});

/** Runs in every check of safety on any network, independently of the proof. */
export const shortRandomSearch = createRandomSearch("random-schedules", 150);

/** Runs if the proof has failed, to turn its suspicion or broken assumption into a trace. */
export const longRandomSearch = createRandomSearch("long-random-schedules", 4000);
