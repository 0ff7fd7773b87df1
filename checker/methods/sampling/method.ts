/** Searches for violations of safety on any network with random schedules. */

import type { MethodName } from "../../../traces/format/documents.ts";
import { stopDescriptions } from "../exhaustive/search-gaps.ts";
import { completeEvidence } from "../../properties/evidence.ts";
import { linearizableReadsInvariant } from "../../properties/invariants.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { safetyProperties } from "../../properties/properties.ts";
import { searchRandomSchedules } from "./random-search.ts";
import { loadStepFunction } from "../../variants/load.ts";
import { isWideQuestion } from "../method.ts";
import type { Finding, Method, Question } from "../method.ts";

/** Returns the invariants that a question asks about any network, as a single group. */
export const selectAnyNetworkInvariants = ({
  anyNetwork,
  properties,
}: Question): ClusterInvariant[][] =>
  anyNetwork === null || anyNetwork.wideSizes !== undefined
    ? []
    : [safetyProperties.filter((invariant) => properties.includes(invariant))];

export const wideInvariants = [...safetyProperties, linearizableReadsInvariant];

/** The number of wide executions in a check of a module. */
const wideExecutions = 400;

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

/**
 * Searches executions that the proof does not cover. They decide nothing by passing, so there are
 * findings only for violations, or if a limit has cut the sample short.
 */
export const wideRandomSearch: Method<ClusterInvariant> = {
  name: "wide-schedules",
  plan: (question) =>
    isWideQuestion(question)
      ? [wideInvariants.filter((own) => question.properties.includes(own))]
      : [],

  async run(question, budget) {
    const { findings, searches } = await createRandomSearch(this.name, wideExecutions).run(
      question,
      budget,
    );
    const { stopReason } = searches[0]!;
    if (findings.length > 0 || stopReason === null)
      return { findings: findings.filter(({ violation }) => violation !== null), searches };
    const gaps = [`the search ${stopDescriptions[stopReason]}`];
    const stopped = question.properties.map((property) => ({
      ...completeEvidence,
      property,
      gaps,
    }));
    return { findings: stopped, searches };
  },
};
