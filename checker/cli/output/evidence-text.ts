/**
 * Words what a verdict rests on. Each phrase continues the verdict that stands before it:
 *
 *     holds       in every interleaving of rejoin
 *     holds       proved from any state, once faults stop
 *     none found  in 80,000 random steps
 *     violated    in a random execution
 */

import { sumBy } from "es-toolkit";

import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { isOptional } from "#checker/plan/status.ts";
import { wasSearched, type SearchedResult, type TaskResult } from "#checker/plan/task-result.ts";
import type { sampleCounts } from "#checker/reports/check-schema.ts";
import {
  formatCountWithNoun,
  formatList,
  formatWithThousandsSeparators as formatCount,
} from "#traces/util/format.ts";
import { describeTail } from "./recovery-time.ts";

/** Returns the phrase for a result. If no search ran, it returns the reason for that instead. */
export function describeEvidence(result: TaskResult): string {
  if (!wasSearched(result)) return result.reason!;

  const scope = describeScope(result);
  return isCalledProved(result) ? `proved ${scope}` : scope;
}

function isCalledProved({ status, task, basis, assumes }: SearchedResult): boolean {
  if (status.kind !== "holds") return false;

  switch (task.kind) {
    case "anyState":
      return true;
    case "anyNetwork":
      // For a module, this proof rests on assumptions that were only tested.
      return assumes === undefined;
    case "scenario":
      return basis.kind !== "exhaustive";
    default:
      return false;
  }
}

/** Says which executions a result is about. Unlike {@link describeEvidence}, it never says "proved". */
export function describeScope(result: SearchedResult): string {
  const { verdict, status, basis, task, scope } = result;

  if (status.kind === "missedChange") {
    const places = { exhaustive: task.label, proof: "the proof", sample: "the random search" };
    return `the change never runs in ${places[basis.kind]}`;
  }
  if (followsFromLivelock(result)) return "by a livelock";
  if (result.start !== undefined) return "from a random initial state";

  switch (task.kind) {
    case "scenario":
      return describeScenario(result);
    case "everydayFault":
      // The scope of an everyday fault is a clause, such as "a member stays down".
      return `if ${scope}`;
    case "anyState":
      return verdict === "holds" ? "from any state, once faults stop" : "from any state";
    case "anyNetwork":
      if (verdict === "violated") return "on an unreliable network";
      // An optional proof that was inconclusive states nothing, so it needs no bound.
      if (isOptional(result)) return "on any network";
      return `on any network, while no log has more than ${countEntries(task.maxEntries!)}`;
    case "sample":
      return verdict === "violated" ? "in a random execution" : describeRandomSearches([result]);
    case "starts":
      if (status.kind === "suspected") return "from random initial states";
      return describeRandomSearches([result]);
    case "trace":
      return "with the actions of the trace";
    case "latency":
      if (verdict === "estimated") return `simulated; ${describeTail(result.recovery!)}`;
      return "in a simulation";
  }
}

const countEntries = (count: number): string => (count === 1 ? "1 entry" : `${count} entries`);

/**
 * A livelock violates several properties, and only the line of EventuallyStableLeader says where it
 * occurs. The everyday faults share a single line, which must therefore always name the fault.
 */
const followsFromLivelock = ({ cause, property, task }: SearchedResult): boolean =>
  cause === "livelock" && property !== eventuallyStableLeader.name && task.kind !== "everydayFault";

function describeScenario({ verdict, cause, task: { label } }: SearchedResult): string {
  if (cause === "noQuorum") return `without a quorum, in the scenario ${label}`;
  if (verdict !== "holds") return `in the scenario ${label}`;
  return `in every interleaving of ${label}`;
}

/**
 * Adds up the sizes of random searches, as in "in 80,000 random steps and from 20 random initial states".
 * One kind of search takes random steps. The other draws initial states, and searches exhaustively from each.
 */
export function describeRandomSearches(results: readonly TaskResult[]): string {
  const randomExecutions = results.filter(({ task }) => task?.kind === "sample");
  const steps = addUp(randomExecutions, "states");
  const finishedStarts = addUp(results, "starts");
  const unfinishedStarts = addUp(results, "undecidedStarts");
  const excludedStarts = addUp(results, "excludedStarts");

  const sizes: string[] = [];
  if (steps > 0) sizes.push(`in ${formatCount(steps)} random steps`);
  if (finishedStarts > 0)
    sizes.push(`from ${formatCountWithNoun(finishedStarts, "random initial state")}`);

  let text = sizes.length > 0 ? formatList(sizes) : "but the random search did not finish";
  if (sizes.length > 0 && unfinishedStarts > 0)
    text += `; the search of ${formatCount(unfinishedStarts)} more did not finish`;
  if (excludedStarts > 0) {
    const drawnStarts = addUp(results, "drawnStarts");
    text += `; the module excludes ${formatCount(excludedStarts)} of ${formatCount(drawnStarts)} initial states`;
  }
  return text;
}

const addUp = (results: readonly TaskResult[], field: "states" | (typeof sampleCounts)[number]) =>
  sumBy(results, ({ basis }) => basis?.[field] ?? 0);
