/**
 * Tests that a user's invariant only compares terms and indexes, as renumbered-search.ts assumes.
 *
 * Renumbering keeps the order of the numbers, but loses their size. "No term exceeds 1,000" would hold
 * in every renumbered state, although a livelock violates it. So we call the invariant several times
 * on each state, with different numbers in place of the lost ones. Each choice is a _trial_: the
 * smallest possible distances, huge ones, and values around the constants of the invariant itself.
 * That also catches "no term is 1,000 ahead of its log".
 */

import { memoize } from "es-toolkit";

import { createHugeNumber } from "#checker/core/properties/huge-number.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { isUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { changeMemberView, type MemberView } from "#checker/core/properties/user-code/views.ts";
import {
  logIndexFieldNames,
  mapNumericFields,
  termFieldNames,
} from "#model/cluster/keys/numbered-fields.ts";
import type { ObservableMemberState } from "#model/cluster/member.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { termBlock } from "#model/reductions/dead-terms.ts";
import { splitIntoGaps } from "#model/reductions/gaps.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** The message of a violation, or null if the invariant holds. */
type CheckResult = ReturnType<NonNullable<ClusterInvariant["checkState"]>>;

interface TrialOptions {
  /**
   * Adjusts a view before its numbers are replaced. `lowest` is the lowest term of the members in the
   * call.
   */
  readonly prepare: (view: MemberView, lowest: number) => MemberView;
  /** Set this if there are many states. Each then gets only one of the boundary trials, in rotation. */
  readonly takesTurns: boolean;
  /** Runs one trial, and may replace its result. */
  readonly runTrial: (check: () => CheckResult) => CheckResult;
}

/** One choice of the numbers that renumbering has lost. */
interface Trial {
  /**
   * The length of each large gap, and the distance between two dead terms (those below every member's).
   * model/reductions/renumbering.ts defines both.
   */
  readonly gap: number;
  /** The lowest term of a member, unless the dead terms need more room. */
  readonly lowestTerm: number;
}

const trialsOfEveryState: readonly Trial[] = [
  { gap: 1, lowestTerm: 0 },
  { gap: createHugeNumber(40), lowestTerm: 0 },
];

/** These put the members' terms on both sides of the points at which a 32-bit integer overflows. */
const overflowTrials: readonly Trial[] = [
  { gap: 1, lowestTerm: 2 ** 31 - 1 },
  { gap: 1, lowestTerm: 2 ** 32 - 1 },
];

/** Returns an invariant for renumbered states, which is violated if the user's fails in any trial. */
export function withNumberTrials(
  invariant: ClusterInvariant,
  { prepare, takesTurns, runTrial }: TrialOptions,
): ClusterInvariant {
  const { checkState, checkTransition } = invariant;
  const boundaryTrials = [...overflowTrials, ...listConstantTrials(invariant)];

  // A view depends on the trial, the lowest term and the member, so it is cached by all three.
  const getConverter = memoize((trial: Trial) =>
    memoize((lowest: number) =>
      memoizeByObject((member: ObservableMemberState) =>
        changeMemberView(member, (view) => undoRenumbering(prepare(view, lowest), trial, lowest)),
      ),
    ),
  );

  let calls = 0;
  function tryAll(
    members: readonly ObservableMemberState[],
    check: (concrete: ObservableMemberState[]) => CheckResult,
  ): CheckResult {
    const lowest = Math.min(...members.map(({ term }) => term));

    // Each call gets the next slice of the boundary trials, so that together the states cover them all.
    const sliceSize = takesTurns ? 1 : maxBoundaryTrials;
    const sliceCount = Math.ceil(boundaryTrials.length / sliceSize);
    const first = sliceSize * (calls % sliceCount);
    calls += 1;

    const trials = [...trialsOfEveryState, ...boundaryTrials.slice(first, first + sliceSize)];
    for (const trial of trials) {
      const concrete = members.map(getConverter(trial)(lowest));
      const violation = runTrial(() => treatErrorAsViolation(() => check(concrete)));
      if (violation !== null) return violation;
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
    // The search with real terms has already tested whether the invariant is vacuous.
    relevant: () => true,
  };
}

/**
 * Enough for the overflows and two constants. With more constants, the states share the trials in
 * rotation.
 */
const maxBoundaryTrials = 14;

/**
 * Lists trials that set a gap or a term to just below, at, and just above each constant of the
 * invariant.
 */
function listConstantTrials(invariant: ClusterInvariant): Trial[] {
  const constants = isUserProperty(invariant) ? invariant.listConstants() : [];
  return constants
    .filter((constant) => constant >= 2 && constant < 2 ** 40)
    .flatMap((constant) => [constant - 1, constant, constant + 1])
    .flatMap((value) => [
      { gap: value, lowestTerm: 0 },
      { gap: 1, lowestTerm: value },
    ]);
}

/**
 * Runs a check, and counts a UsageError as a failed trial. The invariant may have read a hidden value,
 * or thrown on numbers that no real state has, and neither should end the whole check.
 */
function treatErrorAsViolation(check: () => CheckResult): CheckResult {
  try {
    return check();
  } catch (error) {
    if (error instanceof UsageError) return error.message;
    throw error;
  }
}

const numberedFields = new Set([...termFieldNames, ...logIndexFieldNames]);

/** Replaces the renumbered terms and indexes of a view by the numbers that a trial chooses. */
function undoRenumbering(view: MemberView, { gap, lowestTerm }: Trial, lowest: number): MemberView {
  const deadTerms = splitNumber(lowest).small;

  // The dead terms were numbered 1, 2, 3 and so on, and now lie `gap` apart. A large gap also gets that
  // length, but at least the shortest that counts as large: 3 between terms, and 2 between indexes.
  function spreadTerm(term: number): number {
    const { small, largeGaps } = splitNumber(term);
    return small + Math.min(small, deadTerms) * (gap - 1) + largeGaps * Math.max(gap, 3);
  }
  const shift = Math.max(0, lowestTerm - spreadTerm(lowest));

  return mapNumericFields(view, numberedFields, (number, field) => {
    if (number === 0) return 0;
    if (termFieldNames.has(field)) return spreadTerm(number) + shift;
    const { small, largeGaps } = splitNumber(number);
    return small + largeGaps * Math.max(gap, 2);
  });
}

/**
 * Splits a number into its small part and its large gaps. Multiples of `termBlock` only mark a term.
 */
const splitNumber = (number: number) => splitIntoGaps(number % termBlock);
