/**
 * Decides which methods run on a question, and in which order. A method itself states only what it
 * can decide. README.md lists, for each method, a question that no other one decides.
 */

import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { Property } from "../properties/properties.ts";
import { absentMemberProof } from "../methods/proofs/absent-member/method.ts";
import { anyStateProof } from "../methods/proofs/any-state/method.ts";
import { faultFreeLassoSearch, faultyLassoSearch } from "../methods/exhaustive/lasso-search.ts";
import { invariantSearch } from "../methods/exhaustive/invariant-search.ts";
import { selectScenarioProperties } from "../methods/method.ts";
import type { Method, Question } from "../methods/method.ts";
import { progressSearch, stricterNetworkSearch } from "../methods/exhaustive/progress-search.ts";
import {
  longRandomSearch,
  shortRandomSearch,
  wideRandomSearch,
} from "../methods/sampling/method.ts";
import { markovChainAnalysis } from "../methods/probability/method.ts";
import { countFaults, estimateExactSearch } from "../methods/exhaustive/reductions.ts";
import { termByTermProof } from "../methods/proofs/any-network/method.ts";
import { untimedProof } from "../methods/proofs/untimed/method.ts";
import { userLivenessSearch } from "../methods/exhaustive/user-liveness.ts";

/** The methods, cheapest first. A method without `isWanted` is tried wherever it applies. */
export const methodOrder: readonly {
  readonly method: Method;
  readonly isWanted?: (question: Question, property: Property) => boolean;
}[] = [
  { method: shortRandomSearch },
  { method: termByTermProof },
  { method: longRandomSearch },
  { method: wideRandomSearch },
  { method: absentMemberProof, isWanted: allowsAbstraction },
  { method: anyStateProof, isWanted: (asked) => asked.isFromAnyState ?? needsShortcut(asked) },
  { method: faultFreeLassoSearch, isWanted: needsShortcut },
  // Without PreVote, a livelock is likelier than a proof, and much cheaper to find.
  { method: faultyLassoSearch, isWanted: (asked) => needsShortcut(asked) && !hasPreVote(asked) },
  { method: untimedProof, isWanted: needsUntimedProof },
  { method: faultyLassoSearch, isWanted: (asked) => needsShortcut(asked) && hasPreVote(asked) },
  { method: stricterNetworkSearch },
  { method: invariantSearch },
  { method: progressSearch },
  { method: userLivenessSearch },
  { method: markovChainAnalysis },
];

/** One run of a method, which is skipped if earlier runs decide all of its properties. */
export interface PlannedRun {
  readonly method: Method;
  readonly properties: readonly Property[];
}

/** Lists the runs that may answer a question, in order. */
export const planRuns = (question: Question): PlannedRun[] =>
  methodOrder.flatMap(({ method, isWanted = () => true }) => {
    const wanted = question.properties.filter((property) => isWanted(question, property));
    const groups = method.plan({ ...question, properties: wanted });
    return groups.filter(({ length }) => length > 0).map((properties) => ({ method, properties }));
  });

const hasPreVote = ({ setup }: Question): boolean => setup.variant.rules.preVote;

function allowsAbstraction({ setup }: Question): boolean {
  return setup.searchConfig.reductions.abstraction !== "none";
}

/** A small model is left to the exact search, which finds exact values and shorter lassos. */
function needsShortcut({ setup }: Question): boolean {
  return estimateExactSearch(setup) !== "instant" && hasDefaultReductions(setup);
}

/** The proof yields only upper bounds, so it gives way to an exact search that is affordable. */
function needsUntimedProof(question: Question, property: Property): boolean {
  if (!needsShortcut(question)) return false;
  if (property.kind !== "progress") return true;
  const { setup } = question;
  const progress = selectScenarioProperties(question, "progress");
  // If an exact worst case is affordable, the search for it decides liveness as well.
  if (estimateExactSearch(setup) === "seconds" && progress.some((asked) => !("goal" in asked)))
    return false;
  // Times need the exact search, which then yields exact counts as well, if it can finish.
  const hasExactCounts =
    setup.scenario.members <= 3 &&
    countFaults(setup) === 0 &&
    progress.some(({ expectation }) => expectation === "boundedTime");
  return "goal" in property || !hasExactCounts;
}

/**
 * Tests whether the user left the reductions and the limit on campaigns as they are. Those options
 * configure the exact search, so changing one of them selects that search.
 */
function hasDefaultReductions({ searchConfig }: ModelSetup): boolean {
  const { timeouts, termNormalization, por, symmetry, abstraction } = searchConfig.reductions;
  return (
    timeouts === "lazy" &&
    termNormalization &&
    por &&
    symmetry !== false &&
    abstraction !== "none" &&
    searchConfig.bounds.maxCampaigns === null
  );
}
