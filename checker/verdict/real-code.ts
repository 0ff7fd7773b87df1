/**
 * Decides the verdict of a search of real code (`quorate test`), and of the replay of a saved run.
 *
 * Both rest on random testing, so neither ever says "holds". And finding nothing is not always a pass. For
 * example, a search in which no write was ever applied has tested almost nothing, so its verdict is UNKNOWN.
 */

import type { StopReason } from "#checker/core/explore/limits.ts";
import type { Verdict } from "./result.ts";

// A failure

/** How often a failing run was replayed, and how many of the replays failed in the same way. */
interface ReplayCounts {
  readonly count: number;
  readonly reproduced: number;
}

interface ReplayedFailure {
  readonly replays: ReplayCounts;
}

export const isConfirmed = ({ replays }: ReplayedFailure): boolean => replays.reproduced > 0;

/** A failure that reproduced in under half of its replays could pass ten more by chance. */
export const isFlaky = ({ replays }: ReplayedFailure): boolean =>
  2 * replays.reproduced < replays.count;

export const decideFailure = (failure: ReplayedFailure): "violated" | "unknown" =>
  isConfirmed(failure) ? "violated" : "unknown";

// A search

/** The fields of the report that the verdict depends on. */
interface SearchSummary {
  readonly failures: readonly unknown[];
  readonly runs: number;
  readonly earlyEnd?: StopReason | "first" | "hang" | "deaths";
  readonly exercised: { readonly writes: number };
  readonly hasIdleRestarts?: boolean;
  readonly hasCutRecovery?: boolean;
  /** Present if the search ran scenario scripts of the user. */
  readonly unreachedGoals?: readonly unknown[];
}

/** Why a search that has found no violation still cannot pass. */
type ReasonForUnknown =
  "notBegun" | "endedEarly" | "unreachedGoal" | "noWrite" | "idleRestarts" | "cutRecovery";

export function findReasonForUnknown(search: SearchSummary): ReasonForUnknown | null {
  const { failures, runs, earlyEnd, exercised } = search;
  if (failures.length > 0) return null;
  if (runs === 0) return "notBegun";
  // Reaching the user's own time limit makes a search shorter, but no less valid.
  if (earlyEnd !== undefined && earlyEnd !== "time") return "endedEarly";
  if (search.unreachedGoals?.length) return "unreachedGoal";
  if (exercised.writes === 0) return "noWrite";
  if (search.hasIdleRestarts) return "idleRestarts";
  return search.hasCutRecovery ? "cutRecovery" : null;
}

/** Returns the verdict on a search as a whole. Each of its failures gets a separate verdict. */
export const decideSearch = (search: SearchSummary): Verdict =>
  findReasonForUnknown(search) === null ? "none found" : "unknown";

// A saved run

/** The evidence about a saved failure whose own steps no longer fail. */
interface NonReproduction {
  /** The replays from the time when it was found. */
  readonly replays: ReplayCounts;
  /** True if the cluster is still stuck, in a way that `--skip` or the adapter's `limits` allow. */
  readonly isExempt: boolean;
  /** True if a replay gave up its liveness check, because the running members may lack a quorum. */
  readonly isAbandoned: boolean;
  /** What the search of the run's variations has found. */
  readonly nearbyFailures: readonly ReplayedFailure[];
  /** True if that search was stopped early, or left a liveness check unfinished. */
  readonly isIncomplete: boolean;
  /** True if that search exercised the property. */
  readonly isChecked: boolean;
  /** The first step of the replay that took a different course, if any did. */
  readonly divergence: Divergence | null;
}

interface Divergence {
  /** True if a member responded differently. False if it started differently, or the step was impossible. */
  readonly isInResponse: boolean;
  /** True at the step that used to fail. Everything that led up to the bug has then happened again. */
  readonly isAtLastStep: boolean;
  /** True at a restart. A fix that stores more state changes every restart, and not just this one. */
  readonly isAtRestart: boolean;
  /** True if members still respond as before in other situations, so the library now recognizes this one. */
  readonly isSelective: boolean;
}

/** A failure counts as fixed only if the replay reached the situation in which the library used to go wrong. */
export function judgeNonReproduction(evidence: NonReproduction): ReplayOutcome {
  const { nearbyFailures, divergence } = evidence;
  if (nearbyFailures.some(isConfirmed)) return "failedNearby";
  if (nearbyFailures.length > 0) return "suspectedNearby";
  if (evidence.isExempt) return "exempt";
  if (evidence.isAbandoned) return "abandoned";
  if (evidence.isIncomplete) return "stopped";
  if (divergence !== null && !mayBeTheFix(divergence)) return "diverged";
  if (!evidence.isChecked) return "notChecked";
  return isFlaky(evidence) ? "flaky" : "fixed";
}

const mayBeTheFix = ({
  isInResponse,
  isAtLastStep,
  isAtRestart,
  isSelective,
}: Divergence): boolean => isInResponse && (isAtLastStep || isAtRestart || isSelective);

export type ReplayOutcome = keyof typeof replayVerdicts;

export const replayVerdicts = {
  failed: "violated",
  failedNearby: "violated",
  fixed: "none found",
  suspectedNearby: "unknown",
  diverged: "unknown",
  flaky: "unknown",
  stopped: "unknown",
  exempt: "unknown",
  abandoned: "unknown",
  notChecked: "unknown",
  skipped: "unknown",
} as const satisfies Record<string, Verdict>;
