/** Says what a search of real code has shown, and what the replay of a saved run has. Neither ever says "holds". */

import type { StopReason } from "#checker/core/explore/limits.ts";
import type { Verdict } from "./result.ts";

/** All that these rules know about a search. */
interface SearchSummary {
  readonly failures: readonly unknown[];
  readonly runs: number;
  readonly earlyEnd?: StopReason | "first" | "hang" | "deaths";
  readonly exercised: { readonly writes: number };
  readonly hasIdleRestarts?: boolean;
  readonly hasCutRecovery?: boolean;
}

/** Why a search that has found nothing has not shown enough either. */
type Doubt = "notBegun" | "endedEarly" | "noWrite" | "idleRestarts" | "cutRecovery";

export function findDoubt(search: SearchSummary): Doubt | null {
  const { failures, runs, earlyEnd, exercised } = search;
  if (failures.length > 0) return null;
  if (runs === 0) return "notBegun";
  // A search that the user's own time limit has ended is a smaller sample, but as valid as any other.
  if (earlyEnd !== undefined && earlyEnd !== "time") return "endedEarly";
  if (exercised.writes === 0) return "noWrite";
  if (search.hasIdleRestarts) return "idleRestarts";
  return search.hasCutRecovery ? "cutRecovery" : null;
}

/** Returns the verdict on a search as a whole. Each of its failures has one of its own. */
export const decideSearch = (search: SearchSummary): Verdict =>
  findDoubt(search) === null ? "none found" : "unknown";

/** The verdict for each thing that can become of a saved run. */
export const replayVerdicts = {
  failed: "violated",
  failedNearby: "violated",
  gone: "none found",
  suspectedNearby: "unknown",
  strayed: "unknown",
  rare: "unknown",
  stopped: "unknown",
  excused: "unknown",
  notChecked: "unknown",
  skipped: "unknown",
} as const satisfies Record<string, Verdict>;
