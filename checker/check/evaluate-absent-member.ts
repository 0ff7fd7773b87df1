/**
 * Derives verdicts from the proof that a partitioned or restarting ("absent") member cannot disrupt
 * the leader. The proof itself is in proofs/absent-member.ts.
 */

import { zeroFaultBudgets } from "../../model/cluster/config.ts";
import type { PropertyResult } from "../../traces/format/documents.ts";
import { verifyAbsentMemberCannotDisrupt } from "../proofs/absent-member.ts";
import { withZeroCounts } from "../explore/counters.ts";
import { metricUnitNames, worstCaseMetrics } from "../properties/properties.ts";
import { buildCheckConfigurationSummary, describeAssumptions } from "../report/assumptions.ts";
import type { CheckResultsForConfiguration } from "../report/check.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { withoutStateSpaceReductions } from "./plan.ts";
import type { SearchContext } from "../explore/search-context.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

const method = "absent-member";

const faultsOfAbsentMember = [
  "crashes",
  "partitions",
  "pauses",
  "message loss",
  "duplication",
  "reordering",
];

/**
 * Tries to prove that the leader never changes. If the proof succeeds, the requested properties
 * that follow from it need no further search.
 *
 * @returns A report section that lists those properties with the verdict "holds", or null if the
 *   proof does not apply or does not succeed.
 */
export async function evaluateWithAbsentMemberProof(
  requestedSetup: ModelSetup,
  requested: RequestedProperties,
  context: SearchContext,
): Promise<CheckResultsForConfiguration | null> {
  const consequences = listConsequences(requested);
  const isDisabled = requestedSetup.searchConfig.reductions.abstraction === "none";
  if (consequences.length === 0 || isDisabled) return null;
  const searchConfig = withoutStateSpaceReductions(requestedSetup.searchConfig);
  const setup = { ...requestedSetup, searchConfig };
  const proof = await verifyAbsentMemberCannotDisrupt(setup, context);
  if (proof === null) return null;

  const { variant, scenario } = setup;
  const subject = { variant: variant.name, scenario: scenario.name };
  const { states, transitions, depth, frontier, stopReason } = proof.explored;
  const boundHits = withZeroCounts(proof.automaton.cluster.bounds, proof.explored.boundHits);
  const explorations = [
    { ...subject, states, transitions, depth, boundHits, frontier, stopReason, actions: {} },
  ];
  const budgets = { ...zeroFaultBudgets, proposals: scenario.budgets.proposals };
  const { pauseTicks: _pause, unlimitedFaults: _unlimited, ...baseScenario } = scenario;
  const remainingAssumptions = describeAssumptions(
    { ...setup, scenario: { ...baseScenario, budgets, targets: [] } },
    false,
  );
  const assumptions = {
    ...remainingAssumptions,
    faults: [
      `${proof.memberName}: any number of partitions, pauses and restarts, any clock drift, and any ` +
        "delay, loss, duplication and reordering on its links",
      ...remainingAssumptions.faults,
    ],
    excludedFaults: remainingAssumptions.excludedFaults.map((name) =>
      faultsOfAbsentMember.includes(name) ? `other ${name}` : name,
    ),
  };
  return {
    summary: {
      ...buildCheckConfigurationSummary(setup, requested, explorations),
      method,
      assumptions,
    },
    results: consequences.map((result) => ({
      ...subject,
      ...searchConfig,
      method,
      ...result,
      verdict: "holds",
    })),
    explorations,
    counterexamples: [],
  };
}

type Consequence = Pick<PropertyResult, "property" | "worst" | "reason">;

/** Returns a result for each requested property that holds if the leader never changes. */
function listConsequences({ properties, progress }: RequestedProperties): Consequence[] {
  const consequences: Consequence[] = [];
  for (const { name, analysis } of progress) {
    const metric = worstCaseMetrics.find((known) => known === analysis);
    if (metric !== undefined) {
      consequences.push({
        property: name,
        worst: 0,
        reason: `at most 0 ${metricUnitNames[metric]}s`,
      });
    } else if (analysis === "EventuallyStableLeader" || analysis === "StableLeaderReachable") {
      consequences.push({ property: name, reason: "the leader never changes" });
    }
  }
  for (const { name, kind } of properties) {
    if (kind === "counter") consequences.push({ property: name });
  }
  return consequences;
}
