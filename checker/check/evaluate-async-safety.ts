/**
 * Checks a variant's safety on the asynchronous network and converts the outcome into verdicts. The
 * check uses the term-by-term search (see proofs/async-safety.ts), which explores an
 * over-approximation of the protocol one term at a time.
 */

import type { RaftVariant } from "../../model/cluster/variants.ts";
import { stepNodeUnfrozen } from "../../model/raft/step.ts";
import type {
  CheckAssumptions,
  PropertyResult,
  SearchStatistics,
} from "../../traces/format/documents.ts";
import { termByTermAssumptions } from "../proofs/assumptions.ts";
import { checkAsyncSafety } from "../proofs/async-safety.ts";
import type { AsyncSafetyOutcome, AsyncSafetyRequest } from "../proofs/async-safety.ts";
import { ensureVariantModuleLoaded } from "../variants/load.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { buildCheckConfigurationSummary } from "../report/assumptions.ts";
import type { CheckResultsForConfiguration } from "../report/check.ts";
import { withoutStateSpaceReductions } from "./plan.ts";
import type { TraceWriter } from "./search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { buildModelSetup } from "./setup.ts";
import type { ModelSetupOptions } from "./setup.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

const method = "term-by-term";

/**
 * Returns the concrete, unreduced model in which the counterexamples of the term-by-term search are
 * recorded.
 */
export function createAsyncNetworkSetup(
  variant: RaftVariant | string,
  options: Pick<ModelSetupOptions, "members" | "tickMs" | "electionTick"> = {},
): ModelSetup {
  const setup = buildModelSetup(variant, {
    ...options,
    scenario: "bootstrap",
    searchConfig: { delay: "async", skew: "async", order: "any" },
  });
  return { ...setup, searchConfig: withoutStateSpaceReductions(setup.searchConfig) };
}

/**
 * Checks the safety invariants under arbitrary message delay, loss, duplication and reordering. If
 * the rules violate an assumption of the search, the verdict of every invariant is unknown. For a
 * variant module, the search can find violations but cannot prove that there are none. No verdicts
 * are therefore reported for a module if the search completes without a violation.
 *
 * @returns The report section, and whether the search's soundness argument applies to the variant.
 */
export async function evaluateAsyncSafety(
  request: Omit<AsyncSafetyRequest, "step">,
  context: SearchContext,
  write: TraceWriter,
): Promise<{ section: CheckResultsForConfiguration; isApplicable: boolean }> {
  const { setup, properties, maxEntries } = request;
  const outcome = await checkAsyncSafety({ ...request, step: selectStep(setup.variant) }, context);
  const { states, transitions, depth, frontier, stopReason, counterexamples } = outcome;
  const subject = { variant: setup.variant.name, scenario: setup.scenario.name };
  const exploration: SearchStatistics = {
    ...subject,
    states,
    transitions,
    depth,
    frontier,
    stopReason,
    endedEarly: counterexamples.size > 0 && frontier > 0,
    boundHits: {},
    actions: {},
  };

  const obstacle = describeObstacle(setup.variant, outcome);
  const hasVerdicts = obstacle === null || outcome.brokenAssumption !== null;
  const results = (hasVerdicts ? properties : []).map((property) => {
    const result: PropertyResult = {
      ...subject,
      ...setup.searchConfig,
      method,
      property: property.name,
      ...decideVerdict(property, outcome),
    };
    const trace = counterexamples.get(property);
    const file = trace === undefined ? null : write(trace, "violated");
    return file === null ? result : { ...result, trace: file };
  });
  const summary = buildCheckConfigurationSummary(setup, { properties, progress: [] }, [
    exploration,
  ]);
  const section: CheckResultsForConfiguration = {
    summary: {
      ...summary,
      method,
      maxEntries,
      assumptions: { ...summary.assumptions, ...describeCoverage(maxEntries) },
      complete: frontier === 0 && obstacle === null,
      notes:
        obstacle === null
          ? []
          : [
              `Not verified: safety of ${subject.variant} on any network. ${obstacle} To skip this check and check only a scenario, add --scenario.`,
            ],
    },
    results,
    explorations: [exploration],
    counterexamples: [...counterexamples.values()],
  };
  return { section, isApplicable: obstacle === null };
}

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

/**
 * Returns the reason why the search cannot prove safety for this variant: its rules violate an
 * assumption of the search, or it is a variant module. Returns null if neither applies. Also
 * returns null if the search found a possible violation, or if the variant is a module and the
 * search stopped early, because the verdicts already report those outcomes.
 */
function describeObstacle(variant: RaftVariant, outcome: AsyncSafetyOutcome): string | null {
  const { suspected, brokenAssumption, stopReason, states } = outcome;
  if (suspected.length > 0) return null;
  if (brokenAssumption !== null)
    return `Its rules violate the assumption that ${termByTermAssumptions[brokenAssumption]}.`;
  if (variant.rules.module === undefined || stopReason !== null) return null;
  return (
    `No violation was found in ${states.toLocaleString("en")} abstract states, but the abstraction is ` +
    "known to be sound only for built-in rules."
  );
}

function decideVerdict(
  property: ClusterInvariant,
  { counterexamples, suspected, vacuous, isVerified, brokenAssumption }: AsyncSafetyOutcome,
): Pick<PropertyResult, "verdict" | "reason" | "depth"> {
  const trace = counterexamples.get(property);
  if (trace !== undefined)
    return { verdict: "violated", reason: trace.reason, depth: trace.steps.length };
  if (isVerified && vacuous.includes(property))
    return { verdict: "vacuous", reason: "no reachable state exercises the property" };
  if (isVerified) return { verdict: "holds" };
  if (counterexamples.size > 0)
    return { verdict: "unknown", reason: "another invariant is violated" };
  if (suspected.includes(property))
    return {
      verdict: "unknown",
      reason: "violated in the abstraction, but no concrete counterexample was found",
    };
  if (suspected.length === 0 && brokenAssumption !== null)
    return { verdict: "unknown", reason: "the variant violates an assumption of the abstraction" };
  if (suspected.length === 0) return { verdict: "unknown" };
  const names = suspected.map(({ name }) => name).join(", ");
  return {
    verdict: "unknown",
    reason: `depends on invariants that may be violated: ${names}`,
  };
}

function describeCoverage(maxEntries: number): Partial<CheckAssumptions> {
  return {
    scenario: "bootstrap: empty logs, searched one term at a time",
    network: "asynchronous: any delay, loss, duplication and reordering",
    clocks: "any timer may expire at any time",
    bounds: [
      `${maxEntries} ${maxEntries === 1 ? "entry" : "entries"} per log (--max-entries)`,
      "any number of terms",
    ],
    faults: ["any number of crashes, restarts, pauses and partitions; client writes"],
    excludedFaults: [
      "membership changes (--scenario replace-member)",
      "snapshots (--scenario rejoin-far-behind)",
      "leader transfers (--transfers 1)",
      "reads (--property LinearizableReads)",
    ],
  };
}
