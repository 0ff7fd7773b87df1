/**
 * Decides the safety invariants on any network with the term-by-term search, which explores an
 * over-approximation of the protocol one term at a time (see proofs/async-safety.ts).
 */

import type { RaftVariant } from "../../../model/cluster/variants.ts";
import { stepNodeUnfrozen } from "../../../model/raft/step.ts";
import { listSearchGaps } from "../../analysis/search-gaps.ts";
import { termByTermAssumptions } from "../../proofs/assumptions.ts";
import { checkAsyncSafety } from "../../proofs/async-safety.ts";
import type { AsyncSafetyOutcome, AsyncSafetyRequest } from "../../proofs/async-safety.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { termByTermInvariants } from "../../properties/properties.ts";
import { ensureVariantModuleLoaded } from "../../variants/load.ts";
import type { Finding, Method } from "./method.ts";

export const termByTermProof: Method<ClusterInvariant> = {
  name: "term-by-term",

  plan: ({ anyNetwork, properties }) =>
    anyNetwork === null
      ? []
      : [termByTermInvariants.filter((invariant) => properties.includes(invariant))],

  async run({ setup, anyNetwork, properties }, context) {
    const request = { setup, properties, ...anyNetwork!, step: selectStep(setup.variant) };
    const outcome = await checkAsyncSafety(request, context);
    const findings = properties.map((property): Finding => {
      const trace = outcome.counterexamples.get(property);
      return {
        property,
        violation: trace?.reason ?? null,
        gaps: listGaps(setup.variant, property, outcome),
        vacuity: outcome.vacuous.includes(property)
          ? "no reachable state exercises the property"
          : null,
        ...(trace && { trace }),
      };
    });
    const { states, transitions, depth, frontier, stopReason } = outcome;
    return { findings, searches: [{ states, transitions, depth, frontier, stopReason }] };
  },
};

/**
 * Returns the variant's step function. A variant module needs concrete timeouts, so it is always
 * given the minimum election timeout. This excludes no executions, because clock drift is
 * unbounded.
 */
function selectStep(variant: RaftVariant): AsyncSafetyRequest["step"] {
  const moduleStep = ensureVariantModuleLoaded(variant);
  if (moduleStep === null) return stepNodeUnfrozen;
  return (node, input, rules) =>
    moduleStep(
      { ...node, timeoutOpen: false },
      { ...input, draws: Array<number>(4).fill(rules.electionTick) },
      rules,
    );
}

/** Returns the main reason why the search does not prove an invariant, or nothing if it does. */
function listGaps(
  variant: RaftVariant,
  property: ClusterInvariant,
  outcome: AsyncSafetyOutcome,
): string[] {
  const { counterexamples, suspected, brokenAssumption } = outcome;
  if (counterexamples.size > 0) return ["another invariant is violated"];
  if (suspected.includes(property))
    return ["violated in the abstraction, but no concrete counterexample was found"];
  if (suspected.length > 0) {
    const names = suspected.map(({ name }) => name).join(", ");
    return [`depends on invariants that may be violated: ${names}`];
  }
  const hint = "add --scenario to check only a scenario";
  if (brokenAssumption !== null) {
    const assumption = termByTermAssumptions[brokenAssumption];
    return [`the rules violate the assumption that ${assumption}; ${hint}`];
  }
  const searchGaps = listSearchGaps(outcome);
  if (searchGaps.length > 0 || variant.rules.module === undefined) return searchGaps;
  return [
    `no violation was found, but the abstraction is known to be sound only for built-in rules; ${hint}`,
  ];
}
