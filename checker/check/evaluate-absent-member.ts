/** Converts the proof that an absent member cannot disrupt the leader into verdicts with their bounds. */

import { zeroFaultBudgets } from "../../model/cluster/config.ts";
import type { PropertyResult } from "../../traces/schema/documents.ts";
import { verifyAbsentMemberCannotDisrupt } from "../abstraction/absent-member.ts";
import { metricUnitNames, worstCaseMetrics } from "../properties/properties.ts";
import { buildCheckConfigurationSummary, describeAssumptions } from "../report/assumptions.ts";
import type { CheckReportSection } from "../report/check.ts";
import { omitsRealExecutions } from "./omitted-executions.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { withoutStateSpaceReductions } from "./plan.ts";
import type { SearchContext } from "./search-context.ts";
import type { ModelSetup } from "./setup.ts";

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
 * Tries to prove that the leader never changes, which decides some of the requested properties.
 *
 * @returns A report section in which those properties hold, or null if the exact search has to
 *   decide them.
 */
export async function evaluateWithAbsentMemberProof(
  requestedSetup: ModelSetup,
  requested: RequestedProperties,
  context: SearchContext,
): Promise<CheckReportSection | null> {
  const consequences = listConsequences(requested);
  const isDisabled =
    requestedSetup.searchConfig.reductions.abstraction === "none" ||
    omitsRealExecutions(requestedSetup);
  if (consequences.length === 0 || isDisabled) return null;
  const searchConfig = withoutStateSpaceReductions(requestedSetup.searchConfig);
  const setup = { ...requestedSetup, searchConfig };
  const proof = await verifyAbsentMemberCannotDisrupt(setup, context);
  if (proof === null) return null;

  const { variant, scenario } = setup;
  const subject = { variant: variant.name, scenario: scenario.name };
  const { states, transitions, depth, boundHits, frontier, stopReason } = proof.explored;
  const explorations = [
    { ...subject, states, transitions, depth, boundHits, frontier, stopReason, actions: {} },
  ];
  const budgets = { ...zeroFaultBudgets, proposals: scenario.budgets.proposals };
  const { pauseTicks: _pause, unlimitedFaults: _unlimited, ...faultless } = scenario;
  const others = describeAssumptions(
    { ...setup, scenario: { ...faultless, budgets, targets: [] } },
    false,
  );
  const assumptions = {
    ...others,
    faults: [
      `${proof.memberName}: any number of partitions, pauses and restarts, any clock drift, and any ` +
        "delay, loss, duplication and reordering on its links",
      ...others.faults,
    ],
    excludedFaults: others.excludedFaults.map((name) =>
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
