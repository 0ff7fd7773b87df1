/**
 * Finds out from logs alone why a cluster had no leader:
 *
 *     read-facts.ts          lines → facts
 *     outages.ts             facts → outages
 *     around-gaps.ts         outage → the part that no missing line could refute
 *     choose-outage.ts       outages → the one that cost the most
 *     cause.ts, settings.ts  outage → its cause, and the settings that had a part in it
 *
 * The result has no words. ../wording/ turns it into statements.
 */

import { difference } from "es-toolkit";

import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { resolveTimers, type TimerOptions } from "#checker/analysis/logs/history/timers.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { joinAcrossGaps, keepCertainPart } from "./around-gaps.ts";
import { chooseOutage } from "./choose-outage.ts";
import { findPendingDisruptions, type PendingDisruption } from "./disruption.ts";
import type { FactOf } from "./facts.ts";
import { hasGapsEverywhere } from "./log-gaps.ts";
import { prepareLogs, type Logs } from "./logs.ts";
import { findLongerStalls } from "./longer-stall.ts";
import { findOutages, type ExplainedOutage } from "./outages.ts";
import {
  findDifferences,
  resolveSettings,
  type SettingDifference,
  type Settings,
} from "./settings.ts";

export interface AnalysisOptions extends TimerOptions {
  /** The one-based number of the outage to explain. The default is an ongoing one, or the one that cost the most. */
  readonly outage?: number;
}

export interface Analysis {
  readonly logs: Logs;
  /** Whether the logs have gaps everywhere, as after grep. Nothing is then concluded from a line's absence. */
  readonly isFiltered: boolean;
  readonly outages: readonly ExplainedOutage[];
  /** The outages that are not among those, since a gap could refute all of them. */
  readonly withheld: readonly ExplainedOutage[];
  /** The chosen outage, or null if there is none. */
  readonly outage: ExplainedOutage | null;
  /** The settings at the end of that outage, or else of the logs. */
  readonly settings: Settings;
  readonly differences: readonly SettingDifference[];
  readonly pending: readonly PendingDisruption[];
  /** The stalls that stopped the cluster for longer than the chosen outage, but caused no election. */
  readonly longerStalls: readonly FactOf<"stalled">[];
}

/** @throws UsageError if the selected outage does not exist, or an option contradicts the logs. */
export function analyzeLogs(history: LogHistory, options: AnalysisOptions = {}): Analysis {
  const logs = prepareLogs(history, options);
  // An outage is the absence of lines that name a leader, and a filter may have removed just those.
  const isFiltered = hasGapsEverywhere(history);
  const apparent = isFiltered ? [] : joinAcrossGaps(findOutages(logs), logs);
  const parts = new Map(apparent.map((each) => [each, keepCertainPart(each, apparent, logs)]));
  const certain = apparent.filter((each) => parts.get(each) !== null);
  const kept = wouldMislead(certain, apparent, logs) ? [] : certain;
  const withheld = difference(apparent, kept);
  const outages = kept.map((each) => parts.get(each)!);

  const isIncomplete = isFiltered || logs.logGaps.length > 0;
  if (isIncomplete && outages.length === 0 && options.outage !== undefined)
    throw new UsageError(
      `--outage ${options.outage}: the logs are too incomplete to list outages. Omit the option to see what is missing.`,
    );
  // Compare the outages at their full length. Otherwise, a long outage that a gap cuts short would lose
  // to a short one.
  const chosen = selectOutage(kept, options.outage, logs);
  const outage = chosen && parts.get(chosen)!;

  const settings = resolveSettings(outage?.last.timeMs ?? Infinity, logs);
  rejectContradictingTimers(options, settings);
  const differences = outage === null ? [] : findDifferences(outage.cause, outage, settings);

  // A warning about a member with a higher term makes sense only if there may be a leader for it to
  // disrupt.
  const mayHaveLeader = history.reset === null && !isFiltered && !apparent.some(leavesNoLeader);
  const pending = mayHaveLeader ? findPendingDisruptions(logs) : [];
  const longerStalls = chosen === null ? [] : findLongerStalls(chosen, apparent, logs);
  return {
    logs,
    isFiltered,
    outages,
    withheld,
    outage,
    settings,
    differences,
    pending,
    longerStalls,
  };
}

/**
 * Tests whether the worst outage is cluster-wide, but gaps leave only outages of single members
 * certain. Reporting just those would suggest that the cluster stayed up, so we then report none.
 */
const wouldMislead = (
  certain: readonly ExplainedOutage[],
  apparent: readonly ExplainedOutage[],
  logs: Logs,
): boolean =>
  !certain.some(({ isClusterWide }) => isClusterWide) &&
  chooseOutage(apparent, logs)?.isClusterWide === true;

const leavesNoLeader = ({ isOngoing, isClusterWide, cause }: ExplainedOutage): boolean =>
  isOngoing && (isClusterWide || cause.kind === "noQuorum");

function selectOutage(
  outages: readonly ExplainedOutage[],
  number: number | undefined,
  logs: Logs,
): ExplainedOutage | null {
  if (number === undefined) return chooseOutage(outages, logs) ?? null;
  if (number <= outages.length) return outages[number - 1]!;
  throw new UsageError(
    `--outage ${number}: the logs contain ${formatCountWithNoun(outages.length, "outage")}. Omit the option to list them.`,
  );
}

function rejectContradictingTimers(
  { heartbeatInterval, electionTick }: TimerOptions,
  { processes }: Settings,
): void {
  const { source, tickMs, electionTick: ticks } = resolveTimers(processes, [], {});
  if (
    source !== "logs" ||
    ((heartbeatInterval ?? tickMs) === tickMs && (electionTick ?? ticks) === ticks)
  )
    return;
  throw new UsageError(
    `the logs state a heartbeat interval of ${tickMs} ms and an election timeout of ${ticks} ticks. Omit --heartbeat-interval and --election-tick.`,
  );
}
