/**
 * Chooses which of a property's results a report cites.
 *
 * Several tasks examine each property. Suppose that a random sample finds no violation of
 * ElectionSafety, a complete search shows that it holds in the scenario rejoin, and a proof shows that
 * it holds on any network for short logs. We cite the search and the proof, because neither implies the
 * other, and omit the sample. Had any of the three found a violation, we would cite only that.
 *
 * An "obstacle" is a result that keeps the check from passing: a violation, or a required answer that
 * is missing (see verdict.ts).
 */

import { sortBy } from "es-toolkit";

import { isSampledScope } from "#checker/methods/scopes.ts";
import { groupToMap } from "#traces/util/group.ts";
import { wasLeftOut } from "./status.ts";
import {
  isFromEverydayFault,
  isSameTask,
  isTimedSample,
  wasSearched,
  type SearchedResult,
  type TaskResult,
} from "./task-result.ts";
import { sortByImportance } from "./verdict.ts";

/** Selects the results to cite for one property, or one group of them. The best comes first. */
export function selectEvidence(results: readonly TaskResult[]): SearchedResult[] {
  const obstacle = findMainObstacle(results);
  if (obstacle === undefined) return selectSupport(results);

  // Beside a violation, it does not matter where the property holds. Likewise, each everyday fault is a
  // separate question, so the faults that were survived are no evidence about an undecided one.
  const cited = [obstacle].filter(isInformative);
  if (obstacle.status.kind === "violated" || isFromEverydayFault(obstacle)) return cited;

  // The question is open. We say how far the undecided task got, and then what the others have shown.
  const fromOtherTasks = selectSupport(results).filter((result) => !isSameTask(result, obstacle));
  return [...cited, ...fromOtherTasks];
}

export function findMainObstacle(results: readonly TaskResult[]): TaskResult | undefined {
  return sortByImportance(results.filter(({ preventsPass }) => preventsPass))[0];
}

/** Selects the results that speak for a property which no task has found violated. */
function selectSupport(results: readonly TaskResult[]): SearchedResult[] {
  const byTask = groupToMap(results, ({ taskId }) => taskId);
  const candidates = [...byTask.values()].map(pickRepresentative).filter(isInformative);

  const holding = candidates.filter(({ status }) => status.kind === "holds");
  const needed = candidates.filter((result) => !holding.some((other) => supersedes(other, result)));

  return sortForDisplay(needed);
}

/**
 * In a group such as safety, a task has one result for each invariant. A single unknown one leaves the
 * task undecided. A vacuous one does not, since few scenarios exercise every invariant.
 */
function pickRepresentative(resultsOfTask: readonly TaskResult[]): TaskResult {
  return (
    resultsOfTask.find(({ verdict }) => verdict === "unknown") ??
    resultsOfTask.find(({ verdict }) => verdict === "holds") ??
    resultsOfTask[0]!
  );
}

function isInformative(result: TaskResult): result is SearchedResult {
  if (result.isStopped || !wasSearched(result)) return false;

  switch (result.status.kind) {
    case "missedChange":
      // The user's change never ran, so the task has tested only the built-in variant that it modifies.
      return false;
    case "undecided":
    case "noneFound":
    case "gaveUp":
      // A sample that was ended before its first step has looked nowhere.
      return result.basis.kind !== "sample" || result.basis.states > 0;
    default:
      return true;
  }
}

/** Tests whether a result with the verdict "holds" makes it pointless to cite another result. */
function supersedes(holding: SearchedResult, other: SearchedResult): boolean {
  if (isSample(other)) {
    // A random search adds nothing to "holds", unless it tried power losses or a module's declared timing.
    const addsPowerLosses = hasPowerLosses(other) && !hasPowerLosses(holding);
    return !addsPowerLosses && !isTimedSample(other);
  }

  // A search without the requested faults is only a fallback for the search with them.
  if (isMilderThanAsked(other)) return holding.role === "asked";

  // A proof from any state covers the start of the default scenario. A proof on any network does not,
  // because it is limited to short logs.
  return other.role === "default" && holding.task.kind === "anyState";
}

/** Puts the best result first, which is all that a comparison shows. Earlier criteria take precedence. */
function sortForDisplay(results: readonly SearchedResult[]): SearchedResult[] {
  type Test = (result: SearchedResult) => boolean;
  const first = (test: Test) => (result: SearchedResult) => (test(result) ? 0 : 1);
  const last = (test: Test) => (result: SearchedResult) => (test(result) ? 1 : 0);

  return sortBy(results, [
    // A result without power losses says nothing about how a variant stores its data.
    first(hasPowerLosses),
    // "Holds" without a fault must not hide that the search with that fault was left undecided.
    last(isMilderThanAsked),
    first(({ status }) => status.kind === "holds"),
    // "None found" says more than "not proved".
    first(isSample),
    // This proof is limited to short logs.
    last(({ task }) => task.kind === "anyNetwork"),
  ]);
}

/**
 * Returns the one result whose verdict can stand alone, as in the cell of a table, if there is one.
 *
 * Suppose that the user asks for `--delay 1`, and only a search without delays was feasible. A bare
 * "holds" would then claim too much. A violation without delays is also one with them, so it can stand.
 */
export function findVerdict(topic: {
  readonly evidence: readonly SearchedResult[];
  readonly results: readonly TaskResult[];
}): SearchedResult | undefined {
  const [best] = topic.evidence;
  if (best === undefined || best.status.kind === "violated") return best;

  const wasInfeasible = topic.results.some((result) => wasLeftOut(result, "untimed", "tooLarge"));
  return wasInfeasible || isMilderThanAsked(best) ? undefined : best;
}

/** Tests whether a task left out the delays or the faults that the options ask for. */
const isMilderThanAsked = ({ task }: SearchedResult): boolean => task.without !== undefined;

const isSample = ({ task }: SearchedResult): boolean => isSampledScope(task);

const hasPowerLosses = ({ task }: SearchedResult): boolean =>
  task.assumptions.hasPowerLosses === true;
