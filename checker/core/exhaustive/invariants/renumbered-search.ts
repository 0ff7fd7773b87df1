/**
 * Shows that a user's invariant holds throughout a livelock, although the terms grow without end.
 *
 * Take "nobody follows a member of its own term that is no leader". It only compares terms, so it cannot tell the
 * terms 151 and 152 from 161 and 162. A search that renumbers them (model/reductions/renumbering.ts) is finite.
 *
 * ## Why this is sound
 *
 * No other reduction applies. So if the search reaches no bound, each reachable state and step has a renumbered
 * one in the graph, which differs from it in two ways:
 *
 * 1. Its terms and indexes have other values, but the same order. We assume that the invariant only compares them,
 *    as we do for a module, and the verdict says so. To test that, the invariant also sees each state with the
 *    shortest and with huge distances wherever the true ones are lost, and some states with its own constants
 *    there. So "no term exceeds 1,000" does not pass, and nor does "no term is 1,000 ahead of its log".
 * 2. Old terms may be merged, and their runs joined. With `copiesTerms`, that spares each term at which an index
 *    of the state points, and the others are marked. An invariant that reads entries with a mark is left undecided.
 *
 * A violation here may be one of no real state, so it only leaves the invariant undecided too.
 */

import { cloneDeepWith, memoize } from "es-toolkit";

import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { toStatistics } from "#checker/core/exhaustive/search-snapshot.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { mergedEntries } from "#checker/core/properties/user-code/strict-view.ts";
import { isUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { changeMemberView, type MemberView } from "#checker/core/properties/user-code/views.ts";
import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import {
  logIndexFieldNames,
  mapNumericFields,
  termFieldNames,
} from "#model/cluster/keys/numbered-fields.ts";
import type { ObservableMemberState } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { LogEntryRun } from "#model/raft/node.ts";
import { isMergedTerm, termBlock } from "#model/reductions/dead-terms.ts";
import { splitIntoGaps } from "#model/reductions/gaps.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { createModel, type InvariantRequest } from "./request.ts";

/** Returns a finding for each invariant that holds. The request's setup must have no reduction. */
export async function searchRenumberedStates(request: InvariantRequest): Promise<MethodOutcome> {
  const overrides = { termNormalization: true, maxCampaigns: null };
  const searchConfig = overrideSearchConfig(request.setup.searchConfig, overrides);
  const setup = { ...request.setup, searchConfig, copiesTerms: true };
  const properties = request.properties.map(withTrials);
  const { cluster, tests, limits } = createModel({ ...request, setup, properties }, "states");

  try {
    const explored = await exploreStateSpace(cluster, { properties: tests, limits });
    const isComplete = explainIncompleteSearch(explored).length === 0;
    const held = request.properties.filter((_, i) => isComplete && !explored.violations[i]);
    return {
      findings: held.map((property) => ({ property, verdict: "holds" })),
      searches: [toStatistics({ setup, cluster, explored })],
    };
  } catch (error) {
    if (error instanceof TermNormalizationError) return { findings: [], searches: [] };
    throw error;
  }
}

type Objection = ReturnType<NonNullable<ClusterInvariant["checkState"]>>;

/** One choice of the numbers that renumbering has lost. */
interface Trial {
  /** The length of each large gap, and the distance between two dead terms. */
  readonly gap: number;
  /** The lowest term of a member, unless the dead terms need more room. */
  readonly lowestTerm: number;
}

const trialsOfEveryState: readonly Trial[] = [
  { gap: 1, lowestTerm: 0 },
  { gap: 2 ** 40, lowestTerm: 0 },
];

/** Returns an invariant of renumbered states, which is violated if the user's objects to any trial. */
function withTrials(invariant: ClusterInvariant): ClusterInvariant {
  const { checkState, checkTransition } = invariant;
  const constants = isUserProperty(invariant) ? invariant.listConstants() : [];
  const ofConstants = constants
    .filter((constant) => constant >= 2 && constant < 2 ** 40)
    .flatMap((constant) => [constant - 1, constant, constant + 1])
    .flatMap((value) => [
      { gap: value, lowestTerm: 0 },
      { gap: 1, lowestTerm: value },
    ]);
  const getConverter = memoize((trial: Trial) =>
    memoize((lowest: number) =>
      memoizeByObject((member: ObservableMemberState) =>
        changeMemberView(member, (view) => undoRenumbering(view, trial, lowest)),
      ),
    ),
  );

  let calls = 0;
  function tryAll(
    members: readonly ObservableMemberState[],
    check: (concrete: ObservableMemberState[]) => Objection,
  ): Objection {
    calls += 1;
    const lowest = Math.min(...members.map(({ term }) => term));
    const turn = calls % Math.max(1, ofConstants.length);
    for (const trial of [...trialsOfEveryState, ...ofConstants.slice(turn, turn + 1)]) {
      const objection = catchObjection(() => check(members.map(getConverter(trial)(lowest))));
      if (objection !== null) return objection;
    }
    return null;
  }

  return {
    ...invariant,
    checkState:
      checkState &&
      ((state) =>
        tryAll(state.localStates, (localStates) => checkState({ ...state, localStates }))),
    checkTransition:
      checkTransition &&
      ((...step) => tryAll(step, ([before, after]) => checkTransition(before!, after!))),
    // The exact search has shown that already.
    relevant: () => true,
  };
}

/** An invariant may read merged entries, or throw on numbers that no real state has. */
function catchObjection(check: () => Objection): Objection {
  try {
    return check();
  } catch (error) {
    if (error instanceof UsageError) return error.message;
    throw error;
  }
}

const numberedFields = new Set([...termFieldNames, ...logIndexFieldNames]);

/** @param lowest - The lowest term of the members that the invariant is shown. */
function undoRenumbering(view: MemberView, { gap, lowestTerm }: Trial, lowest: number): MemberView {
  const deadTerms = splitNumber(lowest).small;
  function spreadTerm(term: number): number {
    const { small, largeGaps } = splitNumber(term);
    return small + Math.min(small, deadTerms) * (gap - 1) + largeGaps * Math.max(gap, 3);
  }
  const shift = Math.max(0, lowestTerm - spreadTerm(lowest));

  return mapNumericFields(hideMergedEntries(view), numberedFields, (number, field) => {
    if (number === 0) return 0;
    if (termFieldNames.has(field)) return spreadTerm(number) + shift;
    const { small, largeGaps } = splitNumber(number);
    return small + largeGaps * Math.max(gap, 2);
  });
}

/** The block of a term is only its mark. */
const splitNumber = (number: number) => splitIntoGaps(number % termBlock);

const hideMergedEntries = (view: MemberView): MemberView =>
  cloneDeepWith(view, (value: unknown, field) => {
    const isRuns = (field === "runs" || field === "entries") && Array.isArray(value);
    const isTerm = termFieldNames.has(String(field)) && typeof value === "number";
    if (isRuns && (value as LogEntryRun[]).some(({ term }) => isMergedTerm(term)))
      return mergedEntries;
    return isTerm && isMergedTerm(value) ? mergedEntries : undefined;
  });
