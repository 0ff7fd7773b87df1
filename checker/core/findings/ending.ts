/**
 * Says how a run has ended. That is all that the rest of a check knows about its limits.
 *
 * A search that has reached its size would do so on any machine, so a task that may give up can still pass.
 * One that has run out of time might have found a violation on a faster machine, so it cannot.
 */

import type { BreadthFirstStopReason, ResourceLimit } from "#checker/core/explore/limits.ts";

export type Ending = "finished" | "size" | ResourceLimit;

export const isResourceLimit = (ending: Ending): ending is ResourceLimit =>
  ending !== "finished" && ending !== "size";

/** Returns the ending of several pieces of work together. A lack of resources outweighs any other. */
export function mergeEndings(endings: readonly Ending[]): Ending {
  const gravestFirst = ["memory", "time", "interrupted", "size"] as const;
  return gravestFirst.find((ending) => endings.includes(ending)) ?? "finished";
}

export function toEnding(stopReason: BreadthFirstStopReason | null): Ending {
  return stopReason === "states" || stopReason === "frontier" ? "size" : (stopReason ?? "finished");
}
