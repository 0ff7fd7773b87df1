/**
 * Decides the safety invariants on any network with the term-by-term search, which explores an
 * over-approximation of the protocol one term at a time (see methods/proofs/any-network/).
 */

import { featureGroups } from "../../../../model/cluster/features.ts";
import { explainIncompleteSearch } from "../../exhaustive/incompleteness.ts";
import { describeBrokenAssumption, summarizeBrokenAssumption } from "./assumptions.ts";
import { checkAsyncSafety, type AsyncSafetyOutcome } from "./async-safety.ts";
import type { ClusterInvariant } from "../../../properties/invariants.ts";
import { loadStepFunction } from "../../../variants/load.ts";
import { assertCovered, ProofFailure, selectProperties, type Method } from "../../method.ts";
import type { Finding } from "../../finding.ts";

const { memberFaults, messageFaults, asynchrony } = featureGroups;

/** The invariants whose histories step 5 of the argument in term-search.ts covers. */
const coveredHistories = [
  "ElectionSafety",
  "LeaderAppendOnly",
  "LogMatching",
  "LeaderCompleteness",
  "StateMachineSafety",
  "VoteOncePerTerm",
  "CommittedEntriesSurvive",
];

export const termByTermProof: Method<ClusterInvariant, "anyNetwork"> = {
  name: "term-by-term",
  kind: "proof",
  scopes: ["anyNetwork"],
  plan: (task) => [selectProperties(task, "safety")],

  async run({ setup, scope, properties }, limits) {
    assertCovered(setup, [...memberFaults, ...messageFaults, ...asynchrony, "proposals", "module"]);
    const request = { ...scope, setup, properties, step: loadStepFunction(setup.variant) };
    const limit = Math.min(scope.maxProofStates ?? Infinity, limits.portable.maxStates);
    const outcome = await checkAsyncSafety(request, limits.with({ maxStates: limit }));
    if (
      outcome.stopReason === "states" &&
      limit < limits.portable.maxStates &&
      outcome.suspected.length === 0
    )
      throw new ProofFailure(
        `it needs more than ${limit} states; ask for it with --property safety`,
      );
    const { states, transitions, depth, frontier, stopReason, testedSteps } = outcome;
    const { brokenAssumption, suspected, counterexamples } = outcome;
    const isOnlyObstacle =
      brokenAssumption !== null && suspected.length + counterexamples.size === 0;
    const obstacle = isOnlyObstacle && summarizeBrokenAssumption(brokenAssumption);
    const findings = properties.map((property): Finding => {
      const trace = outcome.counterexamples.get(property);
      const incompleteBecause = explainIncompleteProof(property, outcome);
      const isSuspected =
        outcome.counterexamples.size === 0 && outcome.suspected.includes(property);
      return {
        property,
        violation: trace?.reason ?? null,
        incompleteBecause,
        vacuity: outcome.vacuous.includes(property)
          ? "no execution on any network exercises the property"
          : null,
        ...(obstacle && { obstacle }),
        ...(isSuspected && { suspected: true }),
        ...(trace && { trace }),
      };
    });
    const search = { states, transitions, depth, frontier, stopReason, testedSteps };
    return { findings, searches: [search] };
  },
};

/** Returns the main reason why the search does not prove an invariant, or nothing if it does. */
function explainIncompleteProof(property: ClusterInvariant, outcome: AsyncSafetyOutcome): string[] {
  const { counterexamples, suspected, brokenAssumption, unexercised, vacuous } = outcome;
  if (counterexamples.size > 0) return ["another invariant is violated"];
  if (suspected.includes(property))
    return [`the proof cannot rule out that ${property.hazard}; no such execution was found`];
  if (suspected.length > 0) {
    const names = suspected.map(({ name }) => name).join(", ");
    return [`depends on invariants that may be violated: ${names}`];
  }
  if (property.history !== undefined && !coveredHistories.includes(property.name))
    return ["the proof does not cover its history"];
  if (brokenAssumption !== null) return [describeBrokenAssumption(brokenAssumption)];
  const searchShortfalls = explainIncompleteSearch(outcome);
  if (outcome.stopReason !== null && outcome.frontier === 0)
    return searchShortfalls.map((gap) => `${gap} while it tested its assumptions`);
  if (searchShortfalls.length === 0 && outcome.unsearchedChanges.length > 0) {
    const kinds = outcome.unsearchedChanges.join(", ");
    return [
      `the module was seen to change a step (${kinds}) only for longer logs than the proof searched; raise --max-entries`,
    ];
  }
  if (
    searchShortfalls.length === 0 &&
    unexercised.includes(property) &&
    !vacuous.includes(property)
  )
    return [
      "no violation exists, but no random execution exercises the property, so it may be vacuous",
    ];
  return searchShortfalls;
}
