/** Says what a search of real code has shown, and what the replay of a saved run has. Neither ever says "holds". */

import type { StopReason } from "#checker/core/explore/limits.ts";
import type { Verdict } from "./result.ts";

// A failure

/** How often the steps of a failing run were repeated, and how often that showed the failure again. */
interface ReplayCounts {
  readonly count: number;
  readonly reproduced: number;
}

interface ReplayedFailure {
  readonly replays: ReplayCounts;
}

export const isConfirmed = ({ replays }: ReplayedFailure): boolean => replays.reproduced > 0;

/** A failure that came back only now and then may well stay away ten times. */
export const isFlaky = ({ replays }: ReplayedFailure): boolean =>
  2 * replays.reproduced < replays.count;

export const decideFailure = (failure: ReplayedFailure): "violated" | "unknown" =>
  isConfirmed(failure) ? "violated" : "unknown";

// A search

/** All that these rules know about a search. */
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

/** Why a search that has found nothing has not shown enough either. */
type Doubt =
  "notBegun" | "endedEarly" | "unreachedGoal" | "noWrite" | "idleRestarts" | "cutRecovery";

export function findReasonForUnknown(search: SearchSummary): Doubt | null {
  const { failures, runs, earlyEnd, exercised } = search;
  if (failures.length > 0) return null;
  if (runs === 0) return "notBegun";
  // A search that the user's own time limit has ended is a smaller sample, but as valid as any other.
  if (earlyEnd !== undefined && earlyEnd !== "time") return "endedEarly";
  if (search.unreachedGoals?.length) return "unreachedGoal";
  if (exercised.writes === 0) return "noWrite";
  if (search.hasIdleRestarts) return "idleRestarts";
  return search.hasCutRecovery ? "cutRecovery" : null;
}

/** Returns the verdict on a search as a whole. Each of its failures has one of its own. */
export const decideSearch = (search: SearchSummary): Verdict =>
  findReasonForUnknown(search) === null ? "none found" : "unknown";

// A saved run

/** All that these rules know about a saved failure that its own steps have not shown again. */
interface Absence {
  /** The replays from the time when it was found. */
  readonly replays: ReplayCounts;
  /** Whether the cluster is still stuck, in a way that the user or the adapter excuses. */
  readonly isExcused: boolean;
  /** Whether a replay has ended without a judgment of its recovery. */
  readonly isAbandoned: boolean;
  /** What the search near the saved run has found. */
  readonly nearby: readonly ReplayedFailure[];
  /** Whether that search was ended early, or has left a recovery unfinished. */
  readonly isCutShort: boolean;
  /** Whether it has put the property to the test. */
  readonly isChecked: boolean;
  /** The first step of the replay that went another way, if any did. */
  readonly detour: Detour | null;
}

interface Detour {
  /** Whether a member has reacted differently, and the run has not merely begun in another way. */
  readonly isReaction: boolean;
  /** Whether it is the violating step, so that all that led up to it has happened again. */
  readonly isLastStep: boolean;
  /** A fix of what a restart forgets changes every restart. */
  readonly isRestart: boolean;
  /** Whether members still react as before in other situations, so that the library now tells this one apart. */
  readonly isSelective: boolean;
}

/** A failure is gone only if the replay has reached the situation in which the library used to go wrong. */
export function judgeNonReproduction(absence: Absence): ReplayOutcome {
  const { nearby, detour } = absence;
  if (nearby.length > 0) return nearby.some(isConfirmed) ? "failedNearby" : "suspectedNearby";
  if (absence.isExcused) return "excused";
  if (absence.isAbandoned) return "abandoned";
  if (absence.isCutShort) return "stopped";
  if (detour !== null && !mayBeTheFix(detour)) return "strayed";
  if (!absence.isChecked) return "notChecked";
  return isFlaky(absence) ? "rare" : "gone";
}

const mayBeTheFix = ({ isReaction, isLastStep, isRestart, isSelective }: Detour): boolean =>
  isReaction && (isLastStep || isRestart || isSelective);

export type ReplayOutcome = keyof typeof replayVerdicts;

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
  abandoned: "unknown",
  notChecked: "unknown",
  skipped: "unknown",
} as const satisfies Record<string, Verdict>;
