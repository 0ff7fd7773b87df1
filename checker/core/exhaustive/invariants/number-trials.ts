/**
 * Tests that a user's invariant only compares terms and indexes, as renumbered-search.ts assumes.
 *
 * The invariant sees each renumbered state several times: with the shortest and with huge distances wherever the
 * true ones are lost, and with its own constants there. So "no term exceeds 1,000" does not pass, and nor does "no
 * term is 1,000 ahead of its log".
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

type Objection = ReturnType<NonNullable<ClusterInvariant["checkState"]>>;

interface TrialOptions {
  /** Changes a view before it gets other numbers. `lowest` is the lowest term of the members that are shown. */
  readonly prepare: (view: MemberView, lowest: number) => MemberView;
  /** Whether the states are so many that each gets only one of the trials at a constant or an overflow. */
  readonly takesTurns: boolean;
  readonly runTrial: (check: () => Objection) => Objection;
}

/** One choice of the numbers that renumbering has lost. */
interface Trial {
  /** The length of each large gap, and the distance between two dead terms. */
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

/** Returns an invariant of renumbered states, which is violated if the user's objects to any trial. */
export function withNumberTrials(
  invariant: ClusterInvariant,
  { prepare, takesTurns, runTrial }: TrialOptions,
): ClusterInvariant {
  const { checkState, checkTransition } = invariant;
  const boundaryTrials = [...overflowTrials, ...listConstantTrials(invariant)];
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
    check: (concrete: ObservableMemberState[]) => Objection,
  ): Objection {
    const lowest = Math.min(...members.map(({ term }) => term));
    const count = takesTurns ? 1 : maxBoundaryTrials;
    const first = count * (calls++ % Math.ceil(boundaryTrials.length / count));
    for (const trial of [...trialsOfEveryState, ...boundaryTrials.slice(first, first + count)]) {
      const concrete = members.map(getConverter(trial)(lowest));
      const objection = runTrial(() => catchObjection(() => check(concrete)));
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

/** Enough for the overflows and two constants. If an invariant has more constants, the trials always take turns. */
const maxBoundaryTrials = 14;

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

/** An invariant may read a hidden value, or throw on numbers that no real state has. */
function catchObjection(check: () => Objection): Objection {
  try {
    return check();
  } catch (error) {
    if (error instanceof UsageError) return error.message;
    throw error;
  }
}

const numberedFields = new Set([...termFieldNames, ...logIndexFieldNames]);

function undoRenumbering(view: MemberView, { gap, lowestTerm }: Trial, lowest: number): MemberView {
  const deadTerms = splitNumber(lowest).small;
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

/** The block of a term is only its mark. */
const splitNumber = (number: number) => splitIntoGaps(number % termBlock);
