/**
 * Types and helpers for the cause detectors in `causes/`. Each detector searches the analyzed logs
 * for one kind of problem, and `ranking.ts` orders the resulting findings.
 */

import type { CauseKind } from "../../schema/explanation.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import type { DiagnosisCertainty, MemberFaultPeriod } from "../history/fault-period.ts";
import { isIntervalOngoing, intervalsOverlap } from "../history/intervals.ts";
import type { TimeInterval } from "../history/intervals.ts";
import type { LeaderOutage } from "../history/leadership.ts";
import type { OperatorAdvice } from "./advice.ts";

/** One occurrence of a cause. A detector may extend this type with additional fields. */
export interface CauseDetection extends TimeInterval {
  /** The IDs of the members at fault. Members that were only affected are not included. */
  readonly members: readonly string[];
  readonly certainty: DiagnosisCertainty;
  readonly evidence: readonly HistoryEvent[];
  /** The start time of the latest fault, if several are combined. Defaults to `startMs`. */
  readonly latestStartMs?: number;
  /** A more specific reason, such as the kind of exit or of network error. */
  readonly reason?: string | null;
  /** The outages that this occurrence caused or prolonged. */
  readonly outages?: readonly LeaderOutage[];
  /**
   * How serious the occurrence is. A `warning` has not affected the cluster, and `routine` means
   * normal operation. Defaults to `fault`.
   */
  readonly severity?: "fault" | "planned" | "warning" | "routine";
}

/** The context for describing a cause. `who` holds the formatted names of the members at fault. */
export type CauseTextContext = LogAnalysis & { readonly who: string };

/**
 * The categories of causes, from root cause to symptom. If several findings share an outage, the
 * finding in the earliest category is treated as the root cause of that outage.
 */
export const causeCategoriesByPriority = [
  "configuration",
  "data",
  "error",
  "trigger",
  "process",
  "network",
  "election",
  "symptom",
  "unexplained",
] as const;

interface CauseDefinition<Found extends CauseDetection> {
  readonly kind: CauseKind | ((found: Found) => CauseKind);
  readonly priority: (typeof causeCategoriesByPriority)[number];
  readonly detect: (analysis: LogAnalysis) => readonly Found[];
  readonly describe: (found: Found, context: CauseTextContext) => string;
  /** Returns the recommended actions, most useful first. `false` elements are ignored. */
  readonly advise: (found: Found, context: CauseTextContext) => readonly (OperatorAdvice | false)[];
}

/**
 * A detection together with its cause kind and priority. The description and advice are computed
 * lazily, because a long log can have many findings.
 */
export interface CauseFinding extends Required<CauseDetection> {
  readonly kind: CauseKind;
  readonly priority: number;
  readonly describe: () => string;
  readonly advise: () => OperatorAdvice[];
}

/** A function that returns all findings of one cause. */
export type CauseDetector = (analysis: LogAnalysis) => CauseFinding[];

/**
 * Creates a detector from a cause definition. `describe` and `advise` receive the result type of
 * `detect`, including its extra fields.
 */
export function defineCauseDetector<Found extends CauseDetection>({
  kind,
  priority,
  detect,
  describe,
  advise,
}: CauseDefinition<Found>): CauseDetector {
  return (analysis) =>
    detect(analysis).map((found) => {
      const members = sortMemberIdsByName(found.members, analysis);
      const getContext = (): CauseTextContext => ({
        ...analysis,
        who: analysis.formatNames(members),
      });
      return {
        latestStartMs: found.startMs,
        reason: null,
        outages: [],
        severity: "fault",
        ...found,
        members,
        kind: typeof kind === "string" ? kind : kind(found),
        priority: causeCategoriesByPriority.indexOf(priority),
        describe: () => describe(found, getContext()),
        advise: () => advise(found, getContext()).filter((entry) => entry !== false),
      };
    });
}

export const sortMemberIdsByName = (
  ids: readonly string[],
  { formatNames }: LogAnalysis,
): string[] => [...new Set(ids)].sort((a, b) => (formatNames([a]) < formatNames([b]) ? -1 : 1));

/**
 * Returns an array with one detection that spans the given lines, or an empty array if there are no
 * lines.
 */
export function createDetectionFromLines(
  members: readonly string[],
  evidence: readonly HistoryEvent[],
  certainty: DiagnosisCertainty = "confirmed",
): CauseDetection[] {
  if (evidence[0] === undefined) return [];
  return [
    {
      members: [...new Set(members)],
      evidence,
      certainty,
      startMs: evidence[0].timeMs,
      endMs: evidence.at(-1)!.timeMs,
    },
  ];
}

/** Like `createDetectionFromLines`, but the detection lasts until `outage` ends. */
export const createCauseDetectionForOutage = (
  outage: LeaderOutage,
  ...lines: Parameters<typeof createDetectionFromLines>
): CauseDetection[] =>
  createDetectionFromLines(...lines).map((found) => ({
    ...found,
    endMs: outage.endMs,
    outages: [outage],
  }));

/**
 * Returns the first time after `afterMs` at which the member had a leader again, or Infinity.
 * Processes that later crashed do not count, because a member in a crash loop may reach its leader
 * briefly at each start.
 */
export function findTimeMemberRegainedLeader(
  member: string,
  afterMs: number,
  { summaries, lastMs, electionMs }: LogAnalysis,
): number {
  const summary = summaries.get(member);
  const hasCrashed = (process: number): boolean =>
    summary?.member.processes[process]?.end === "panic";
  const recovery = summary?.leaderless.find(
    ({
      next,
      endMs,
      first: {
        line: { process },
      },
    }) => {
      if (next === null || endMs <= afterMs || hasCrashed(process)) return false;
      const isInCrashLoop = hasCrashed(process - 1) && hasCrashed(process - 2);
      return !isInCrashLoop || lastMs - endMs > 3 * electionMs;
    },
  );
  return recovery?.endMs ?? Infinity;
}

/**
 * Extends a detection until each of its members has a leader again, and attributes to it the
 * overlapping outages that involve those members or are still ongoing.
 */
export function extendCauseDetectionUntilRecovery<Found extends CauseDetection>(
  found: Found,
  analysis: LogAnalysis,
): Found {
  const recoveries = found.members.map((id) =>
    findTimeMemberRegainedLeader(id, found.endMs, analysis),
  );
  const extended = { ...found, endMs: Math.max(...recoveries) };
  const outages = analysis.outages.filter(
    (outage) =>
      intervalsOverlap(outage, extended) &&
      (isIntervalOngoing(outage) ||
        outage.faults.some(({ member }) => found.members.includes(member))),
  );
  return { ...extended, outages };
}

/** A detection that combines one or more member fault periods. */
export interface FaultPeriodGroup<Period> extends CauseDetection {
  readonly periods: readonly Period[];
}

/**
 * Groups related faults, and returns one detection for each group. Two faults are related if they
 * both last until the end of the logs, or if they overlap and either start or end at about the same
 * time.
 */
export function groupConcurrentFaultPeriods<Period extends MemberFaultPeriod>(
  periods: readonly Period[],
  analysis: LogAnalysis,
): FaultPeriodGroup<Period>[] {
  const slackMs = 3 * analysis.electionMs;
  const groups: Period[][] = [];
  for (const period of periods) {
    const isRelated = (other: Period): boolean =>
      (other.certainty === "unknown") === (period.certainty === "unknown") &&
      ((isIntervalOngoing(other) && isIntervalOngoing(period)) ||
        (intervalsOverlap(other, period, analysis.electionMs) &&
          (period.startMs - other.startMs < slackMs ||
            Math.abs(period.endMs - other.endMs) < slackMs)));
    const group = groups.findLast((candidate) => candidate.some(isRelated));
    if (group === undefined) groups.push([period]);
    else group.push(period);
  }
  return groups.map((group) => combineFaultPeriods(group, analysis));
}

/** Merges fault periods, which must be sorted by start time, into a single detection. */
export function combineFaultPeriods<Period extends MemberFaultPeriod>(
  periods: readonly Period[],
  { outages }: LogAnalysis,
): FaultPeriodGroup<Period> {
  return {
    periods,
    members: [...new Set(periods.map(({ member }) => member))],
    certainty: periods.find(({ certainty }) => certainty !== "confirmed")?.certainty ?? "confirmed",
    evidence: periods.flatMap(({ evidence }) => evidence.slice(0, 4)),
    startMs: periods[0]!.startMs,
    latestStartMs: periods.at(-1)!.startMs,
    endMs: Math.max(...periods.map(({ endMs }) => endMs)),
    outages: outages.filter(({ faults }) => periods.some((period) => faults.includes(period))),
  };
}

/** Returns `plural` if there are several members, and `singular` otherwise. */
export const chooseSingularOrPlural = (
  members: readonly unknown[],
  singular: string,
  plural: string,
): string => (members.length > 1 ? plural : singular);

/** Shortens an error message for use inside a sentence. */
export const shortenErrorMessage = (text: string): string =>
  text
    .replace(/ \{ID:.*/s, "")
    .slice(0, 200)
    .replace(/[.\s]+$/, "");
