/**
 * Plans and runs a check. Two over-approximating searches run first, if they apply: the
 * term-by-term search for safety on any network (evaluate-async-safety.ts) and the proof that an
 * absent member cannot disrupt the leader (evaluate-absent-member.ts). The remaining properties are
 * checked by the exact search, an explicit-state search of the scenario (evaluate.ts).
 */

import type { Trace } from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { buildCheckConfigurationSummary } from "../report/assumptions.ts";
import { UsageError } from "../usage-error.ts";
import { evaluateWithAbsentMemberProof } from "./evaluate-absent-member.ts";
import { createAsyncNetworkSetup, evaluateAsyncSafety } from "./evaluate-async-safety.ts";
import { evaluateProperties } from "./evaluate.ts";
import type { SearchRunner } from "./evaluate.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { allowsTermByTermSearch } from "./plan.ts";
import { resolveCheckRequests } from "./resolve.ts";
import type { CheckRequest } from "./resolve.ts";
import { allocateTimeShare, startSearchClock } from "../explore/search-context.ts";
import type { TraceWriter } from "./search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import type { CheckResultsForConfiguration } from "../report/check.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

/** A check request, together with the searches that were selected for it. */
export interface PlannedCheck extends CheckRequest {
  /** The settings of the term-by-term search, if it is to run before the exact search. */
  readonly asyncSafety?: {
    readonly setup: ModelSetup;
    readonly maxEntries: number;
    /**
     * Whether the term-by-term search replaces the exact search for safety invariants. If it turns
     * out not to apply to the variant's rules, the exact search still checks them.
     */
    readonly replacesExact: boolean;
    /**
     * Whether a violation ends the whole check. It is true if the user did not select any
     * properties.
     */
    readonly stopsOnViolation: boolean;
  };
}

/**
 * The default maximum length of a Raft log in the term-by-term search. Two entries are enough to
 * expose the bug in every mutant, including the one in Figure 8 of the Raft paper.
 */
const defaultMaxEntries = 2;

const timingOptions = ["tickMs", "electionTick", "electionTimeout"];

/**
 * The term-by-term search can replace the exact search only if all given options are in this list.
 * Any other option sets faults, bounds or reductions, which only the exact search supports.
 */
const asyncSafetyOptions = ["network", "delay", "members", "preVote", ...timingOptions];

const listTermByTermInvariants = ({ properties }: RequestedProperties): ClusterInvariant[] =>
  properties.filter((invariant) => invariant.supportsTermByTermSearch);

/**
 * Resolves the options of `check` and selects the searches to run. If no scenario is given, the
 * plan includes the term-by-term search for safety on any network.
 *
 * @param properties - The properties to check, or null for the default properties.
 * @throws UsageError if an option is invalid or has no effect.
 */
export function planCheck(
  variant: Parameters<typeof resolveCheckRequests>[0],
  { maxEntries, ...options }: ModelOptions & { readonly maxEntries?: number | undefined },
  properties: RequestedProperties | null,
): PlannedCheck[] {
  const given = Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [name],
  );
  const isEnabled = options.scenario === undefined && allowsTermByTermSearch(options);
  const checks = resolveCheckRequests(variant, options, properties).map((request): PlannedCheck => {
    const { setup, requested } = request;
    if (!isEnabled || listTermByTermInvariants(requested).length === 0) return request;
    const { members, tickMs, electionTick } = setup.scenario;
    const timing = given.some((name) => timingOptions.includes(name))
      ? { tickMs, electionTick }
      : {};
    const asyncSafety = {
      setup: createAsyncNetworkSetup(setup.variant, { members, ...timing }),
      maxEntries: maxEntries ?? defaultMaxEntries,
      replacesExact:
        setup.searchConfig.network.delay === "async" &&
        given.every((name) => asyncSafetyOptions.includes(name)),
      stopsOnViolation: properties === null,
    };
    return { ...request, asyncSafety };
  });
  if (maxEntries !== undefined && checks.every(({ asyncSafety }) => asyncSafety === undefined)) {
    throw new UsageError(
      "--max-entries has no effect: it is only used to check safety on an asynchronous network. That check requires a safety " +
        "property and is disabled by --scenario, --no-abstraction, --no-symmetry and --no-term-normalization.",
    );
  }
  return checks;
}

/** Runs a check, and returns one report section for each search method that was used. */
export async function runCheck(
  { setup, requested, asyncSafety }: PlannedCheck,
  parentContext: SearchContext,
  write: TraceWriter,
  pool?: SearchRunner,
): Promise<CheckResultsForConfiguration[]> {
  const context = startSearchClock(parentContext);
  const sections: CheckResultsForConfiguration[] = [];
  let remaining = requested;
  const removeDecided = ({ results }: CheckResultsForConfiguration): void => {
    const decided = new Set(results.map(({ property }) => property));
    remaining = {
      properties: remaining.properties.filter(({ name }) => !decided.has(name)),
      progress: remaining.progress.filter(({ name }) => !decided.has(name)),
    };
  };

  if (asyncSafety !== undefined) {
    const properties = listTermByTermInvariants(requested);
    const share = allocateTimeShare(asyncSafety.replacesExact ? 1 : 2, context);
    const { section, isApplicable } = await evaluateAsyncSafety(
      { ...asyncSafety, properties },
      share,
      write,
    );
    // After a violation, skip the exact search for safety. That search might not terminate on an
    // unsafe protocol, and could not change the verdict.
    const isViolated = section.counterexamples.length > 0;
    if (isViolated && !asyncSafety.replacesExact) {
      const { name } = setup.scenario;
      const subject = asyncSafety.stopsOnViolation ? "scenario" : "the safety checks of scenario";
      const notes = [
        `Skipped ${subject} ${name} because a violation was found. To check that scenario, add --scenario ${name}.`,
      ];
      sections.push({ ...section, summary: { ...section.summary, notes } });
    } else {
      sections.push(section);
    }
    if (isViolated && asyncSafety.stopsOnViolation) return sections;
    // If the term-by-term search does not apply to these rules, leave the invariants to the exact
    // search, which may still find a violation.
    if (isViolated || (asyncSafety.replacesExact && isApplicable)) removeDecided(section);
  }

  const absentMemberSection = await evaluateWithAbsentMemberProof(
    setup,
    remaining,
    allocateTimeShare(2, context),
  );
  if (absentMemberSection !== null) {
    sections.push(absentMemberSection);
    removeDecided(absentMemberSection);
  }

  if (remaining.properties.length + remaining.progress.length > 0) {
    const counterexamples: Trace[] = [];
    const saveTrace: TraceWriter = (trace, verdict) => {
      if (verdict === "violated") counterexamples.push(trace);
      return write(trace, verdict);
    };
    const found = await evaluateProperties(setup, remaining, context, saveTrace, pool);
    // Parallel searches finish in any order, so sort the counterexamples to match the results.
    const order = found.results.map(({ property }) => property);
    counterexamples.sort((a, b) => order.indexOf(a.property) - order.indexOf(b.property));
    sections.push({
      ...found,
      summary: buildCheckConfigurationSummary(setup, remaining, found.explorations),
      counterexamples,
    });
  }
  return sections;
}
