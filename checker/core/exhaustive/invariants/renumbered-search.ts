/**
 * Shows that a user's invariant holds throughout a livelock, although the terms grow without end.
 *
 * Take "nobody follows a member of its own term that is not a leader". It only compares terms, so it
 * cannot tell the terms 151 and 152 from 161 and 162. A search that renumbers them
 * (model/reductions/renumbering.ts) is finite.
 *
 * ## Why this is sound
 *
 * No other reduction applies. So if the search reaches no bound, each reachable state and step has a
 * renumbered one in the graph. What the invariant sees of that differs in three ways:
 *
 * 1. Its terms and indexes have other values, but the same order. We assume that the invariant only
 *    compares them, as we do for a module, and the verdict says so. number-trials.ts tests that.
 * 2. Old terms may be merged, and their log segments joined. So each term that may stand for several
 *    is hidden, which means that we detect any read of it.
 * 3. At first, timers and messages are hidden too, so that one call of the invariant covers a hundred
 *    states.
 *
 * An invariant is pure, so it cannot depend on a value that it does not read. If it reads a hidden
 * one, the search begins again with more {@link Detail}. If no more detail is available, the invariant
 * stays undecided. That happens to one that iterates over the segments of a growing log. An invariant
 * that fails also stays undecided, because the failing state may not be a real one.
 */

import { cloneDeepWith } from "es-toolkit";

import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { toStatistics } from "#checker/core/exhaustive/search-snapshot.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { hideValue, type HiddenValue } from "#checker/core/properties/user-code/strict-view.ts";
import {
  changeMemberView,
  hideTimers,
  type MemberView,
} from "#checker/core/properties/user-code/views.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { termFieldNames } from "#model/cluster/keys/numbered-fields.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { mayCopyTerms } from "#model/cluster/variants/variant-modules.ts";
import type { LogEntryRun } from "#model/raft/node.ts";
import { isMergedTerm } from "#model/reductions/dead-terms.ts";
import { withNumberTrials } from "./number-trials.ts";
import { createModel, type InvariantRequest } from "./request.ts";

export interface RenumberedOutcome {
  /** The invariants that hold for any number of campaigns. */
  readonly proved: readonly ClusterInvariant[];
  /**
   * The invariants that never failed. Some may have read merged terms, or the search may be
   * incomplete.
   */
  readonly unrefuted: readonly ClusterInvariant[];
  readonly searches: MethodOutcome["searches"];
}

/**
 * A part of the state that stays hidden until an invariant reads it. Without "oldTerms", every term
 * below those of the members is hidden. With it, the search sets `copiesTerms`: it keeps apart each
 * term to which an index of the state points, and marks the merged ones. That takes up to six times
 * the states.
 */
type Detail = "oldTerms" | "timersAndMessages";

/**
 * Searches with ever more detail, until no invariant reads more. The request's setup must have no
 * reduction.
 */
export async function searchRenumberedStates(
  request: InvariantRequest,
): Promise<RenumberedOutcome> {
  const details = new Set<Detail>(mayCopyTerms(request.setup) ? ["oldTerms"] : []);
  for (;;) {
    try {
      const outcome = await searchWithDetails(request, details);
      if (typeof outcome !== "string") return outcome;
      details.add(outcome);
    } catch (error) {
      if (!(error instanceof TermNormalizationError)) throw error;
      // The module's steps do not commute with renumbering. The cause may be only that it copies old
      // terms, which the detail "oldTerms" allows for.
      if (details.has("oldTerms")) return { proved: [], unrefuted: [], searches: [] };
      details.add("oldTerms");
    }
  }
}

/** Returns the outcome, or a further detail as soon as an invariant reads it. */
async function searchWithDetails(
  request: InvariantRequest,
  details: ReadonlySet<Detail>,
): Promise<RenumberedOutcome | Detail> {
  let missing: Detail | undefined;
  // Reading a hidden value throws, but an invariant may catch that error, so we also count the reads.
  let hiddenReads = 0;
  const hide = (detail: Detail) =>
    hideValue(() => {
      hiddenReads += 1;
      if (!details.has(detail)) missing = detail;
    });

  const copiesTerms = details.has("oldTerms");
  const showsAll = details.has("timersAndMessages");
  const oldTerm = hide("oldTerms");
  const hideMerged = (view: MemberView, lowest: number) =>
    hideTerms(view, copiesTerms ? isMergedTerm : (term) => term > 0 && term < lowest, oldTerm);

  // A read of a hidden value keeps an invariant from being proved, but does not count as refuting it.
  const refuted = new Set<ClusterInvariant>();
  const properties = request.properties.map((invariant) =>
    withNumberTrials(showsAll ? invariant : withStuttering(invariant), {
      prepare: hideMerged,
      takesTurns: showsAll,
      runTrial(check) {
        const before = hiddenReads;
        const violation = check();
        if (hiddenReads > before) return "it reads a hidden value";
        if (violation !== null) refuted.add(invariant);
        return violation;
      },
    }),
  );

  // Explore the renumbered states without a bound on campaigns, until an invariant needs more detail.
  const overrides = { termNormalization: true, maxCampaigns: null };
  const searchConfig = overrideSearchConfig(request.setup.searchConfig, overrides);
  const setup = { ...request.setup, searchConfig, copiesTerms };
  const { cluster, tests, limits } = createModel({ ...request, setup, properties }, "states");
  const explored = await exploreStateSpace(
    showsAll ? cluster : hideTimersAndMessages(cluster, hide("timersAndMessages")),
    { properties: tests, limits, isDecided: () => missing !== undefined },
  );
  if (missing !== undefined) return missing;

  const isComplete = explainIncompleteSearch(explored).length === 0;
  return {
    proved: request.properties.filter((_, i) => isComplete && !explored.violations[i]),
    unrefuted: request.properties.filter((invariant) => !refuted.has(invariant)),
    searches: [toStatistics({ setup, cluster, explored })],
  };
}

/**
 * Also checks a step invariant on a step that changes nothing, in every state. The search skips any
 * step that changes only hidden values, and to the invariant such a step looks like this one.
 */
function withStuttering(invariant: ClusterInvariant): ClusterInvariant {
  const { checkState, checkTransition } = invariant;
  if (checkTransition === null) return invariant;
  return {
    ...invariant,
    checkState: (state) =>
      checkState?.(state) ??
      state.localStates.map((member) => checkTransition(member, member)).find(Boolean) ??
      null,
  };
}

const hideTimersAndMessages = (
  cluster: ClusterTransitionSystem,
  hidden: HiddenValue,
): ClusterTransitionSystem => ({
  ...cluster,
  observe: (processIndex, member) =>
    changeMemberView(cluster.observe(processIndex, member), (view) => ({
      ...hideTimers(view, hidden),
      inbox: hidden as never,
    })),
});

/**
 * Hides each term that may be merged. A log's segments are hidden together, as merging also joins
 * those.
 */
const hideTerms = (
  view: MemberView,
  mayBeMerged: (term: number) => boolean,
  hidden: HiddenValue,
): MemberView =>
  cloneDeepWith(view, (value: unknown, field) => {
    const isRuns = (field === "runs" || field === "entries") && Array.isArray(value);
    const isTerm = termFieldNames.has(String(field)) && typeof value === "number";
    if (isRuns && (value as LogEntryRun[]).some(({ term }) => mayBeMerged(term))) return hidden;
    return isTerm && mayBeMerged(value) ? hidden : undefined;
  });
