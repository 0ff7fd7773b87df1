/**
 * Defines the methods that prove the safety invariants on any network. They run the term-by-term search
 * (term-search.ts), and turn its outcome into one finding for each invariant.
 *
 * One method starts from empty logs, and the other from the initial state of a scenario
 * (scenario-start.ts). The search over-approximates the protocol, so it never reports a violation. If
 * it sees two leaders in a term, for example, ElectionSafety is left undecided, with the reason that it
 * could not be ruled out.
 */

import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { leaveUndecided, type Finding } from "#checker/core/findings/finding.ts";
import { ofKind, assertCovered, ProofFailure, type Method } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { AnyNetworkScope, ScenarioScope } from "#checker/model-check/methods/scopes.ts";
import { comparesOnly, hasNoRareRule } from "#checker/model-check/methods/tested-assumptions.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { featureGroups, type Feature } from "#model/cluster/features.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { maxVariedValues } from "./abstract-protocol.ts";
import { describeBrokenAssumption } from "./assumptions.ts";
import { checkAsyncSafety, type AsyncSafetyOutcome } from "./async-safety.ts";
import { createScenarioStart } from "./scenario-start.ts";

const { memberFaults, linkFaults, messageFaults, asynchrony } = featureGroups;

/** The proof erases all timers, so it covers any rule that only reads or resets them. */
export const termByTermFeatures: readonly Feature[] = [
  ...memberFaults,
  ...linkFaults,
  ...messageFaults,
  ...asynchrony,
  "pauseTicks",
  "unlimitedFaults",
  "proposals",
  "module",
  "noLease",
  "paperTimer",
];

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

const common = {
  name: "term-by-term",
  kind: "proof",
  moduleAssumptions: [comparesOnly, hasNoRareRule],
  accepts: ofKind("safety"),
} as const;

export const termByTermProof: Method<ClusterInvariant, AnyNetworkScope> = {
  ...common,

  async run({ setup, scope, properties, moduleCode }, limits) {
    assertCovered(setup, termByTermFeatures);
    if (scope.maxProofStates === 0)
      throw new ProofFailure(
        "it covers no reads, and is slow for a module with timing",
        "inapplicable",
      );
    const step = loadVariantSteps(setup.variant).checked;
    const request = { ...scope, setup, properties, moduleCode, step };
    const limit = Math.min(scope.maxProofStates ?? Infinity, limits.options.maxStates);
    const outcome = await checkAsyncSafety(request, limits.with({ maxStates: limit }));
    rejectSuspicionByDuplicates(setup, outcome);
    if (
      outcome.stopReason === "states" &&
      limit < limits.options.maxStates &&
      outcome.suspected.length === 0
    )
      throw new ProofFailure(
        `it needs more than ${limit} states; ask for it with --property safety`,
        "tooLarge",
      );
    const findings = properties.map((property): Finding => {
      const reason = explainIncompleteProof(property, outcome);
      if (reason !== null) return leaveUndecided(property, reason);
      return outcome.vacuous.includes(property)
        ? { property, verdict: "vacuous", vacuity: "onAnyNetwork" }
        : { property, verdict: "holds" };
    });
    const { states, stopReason } = outcome;
    return { findings, searches: [{ states, stopReason }] };
  },
};

/**
 * The same proof, from the initial state of a scenario. Its "holds" applies only while no log grows by
 * more than `maxNewEntries`.
 */
export const termByTermProofInScenario: Method<ClusterInvariant, ScenarioScope> = {
  ...common,

  async run({ setup, scope, properties, moduleCode }, limits) {
    assertCovered(setup, termByTermFeatures);
    const { maxNewEntries = chooseMaxNewEntries(setup.scenario) } = scope;
    const request = {
      setup,
      properties,
      moduleCode,
      start: createScenarioStart(setup, maxNewEntries),
      maxEntries: maxNewEntries,
      step: loadVariantSteps(setup.variant).checked,
      ...({ keepsScenario: true, electionTicks: [], seed: 1, effort: 1 } as const),
    };
    const outcome = await checkAsyncSafety(request, limits);
    rejectSuspicionByDuplicates(setup, outcome);

    // The scenario may have fewer faults than a violation needs, so the exact search has to confirm
    // one.
    const findings = properties.flatMap((property): Finding | [] => {
      const reason = explainIncompleteProof(property, outcome);
      if (reason !== null) return leaveUndecided(property, reason);
      // Longer logs might exercise the invariant, so we cannot call it vacuous.
      if (outcome.vacuous.includes(property)) return [];
      return { property, verdict: "holds", maxNewEntries };
    });
    const { states, stopReason } = outcome;
    return { findings, searches: [{ states, stopReason }] };
  },
};

/**
 * Gives up if the search has found a violation in a variant whose network never duplicates messages.
 * The abstraction can deliver every message any number of times. What holds there also holds without
 * duplicates, but a violation may need them.
 */
function rejectSuspicionByDuplicates({ variant }: ModelSetup, outcome: AsyncSafetyOutcome): void {
  if (supports(variant.rules, "duplicates")) return;
  if (outcome.suspected.length > 0 && !outcome.isSeenInExecution)
    throw new ProofFailure("it cannot leave out duplicated messages", "inapplicable");
}

/**
 * Chooses a bound that leaves room for every write of the scenario, and for a new leader's entry. Small
 * clusters get at least two entries, so that a log can mix two new terms. With five members that would
 * take over 100,000 states, whereas one entry takes 463.
 */
const chooseMaxNewEntries = ({ members, budgets }: Scenario): number =>
  Math.max(members <= 3 ? 2 : 1, budgets.proposals + 1);

/** Returns the main reason why the search does not prove an invariant, or null if it does. */
function explainIncompleteProof(
  property: ClusterInvariant,
  outcome: AsyncSafetyOutcome,
): Reason | null {
  const { suspected, brokenAssumption, unexercised, vacuous } = outcome;
  // A possible violation comes first, because every other reason lets a check pass.
  if (suspected.includes(property)) {
    const kind = outcome.isSeenInExecution ? "seenWithMoreFaults" : "notRuledOut";
    return { kind, hazard: property.hazard! };
  }
  if (suspected.length > 0)
    return { kind: "dependsOnSuspected", names: suspected.map(({ name }) => name) };
  if (property.history !== undefined && !coveredHistories.includes(property.name))
    return { kind: "uncoveredHistory" };
  if (brokenAssumption !== null)
    return { kind: "brokenAssumption", details: describeBrokenAssumption(brokenAssumption) };
  const [stop] = explainIncompleteSearch(outcome);
  if (stop?.kind === "searchStopped" && stop.frontier === 0)
    return { ...stop, kind: "auditStopped" };
  if (stop !== undefined) return stop;
  if (outcome.hasTooManyOwnValues) return { kind: "sampledOwnState", limit: maxVariedValues };
  if (outcome.unsearchedChanges.length > 0)
    return { kind: "changesLongerLogs", steps: outcome.unsearchedChanges };
  return unexercised.includes(property) && !vacuous.includes(property)
    ? { kind: "mayBeVacuous" }
    : null;
}
