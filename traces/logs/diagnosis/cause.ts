/** The interface between the cause definitions in `causes/` and the ranking. */

import type { CauseKind } from "../../schema/explanation.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import type { Certainty, FaultPeriod } from "../history/fault-period.ts";
import { isOngoing, overlaps } from "../history/intervals.ts";
import type { Interval } from "../history/intervals.ts";
import type { Outage } from "../history/leadership.ts";
import type { Advice } from "./advice.ts";

/** One occurrence of a cause. Definitions extend it with typed details. */
export interface Detection extends Interval {
  /** The IDs of the members at fault, not of those affected. */
  readonly members: readonly string[];
  readonly certainty: Certainty;
  readonly evidence: readonly HistoryEvent[];
  /** When the last of several faults began. The default is `startMs`. */
  readonly latestStartMs?: number;
  readonly reason?: string | null;
  /** The outages that it caused or prolonged. */
  readonly outages?: readonly Outage[];
  /** The default is `fault`. A `warning` has not affected the cluster; `routine` is normal operation. */
  readonly severity?: "fault" | "planned" | "warning" | "routine";
}

/** The analysis, with the names of a detection's members. */
export type CauseContext = LogAnalysis & { readonly who: string };

/** Of two findings with the same impact, the one with the earlier priority explains the other. */
export const causePriorities = [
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

interface CauseDefinition<Found extends Detection> {
  readonly kind: CauseKind | ((found: Found) => CauseKind);
  readonly priority: (typeof causePriorities)[number];
  readonly detect: (analysis: LogAnalysis) => readonly Found[];
  readonly describe: (found: Found, context: CauseContext) => string;
  /** Returns the most useful action first. Entries that are `false` do not apply. */
  readonly advise: (found: Found, context: CauseContext) => readonly (Advice | false)[];
}

/** A detection with its kind. Texts are produced on demand, as a long log has many findings. */
export interface CauseFinding extends Required<Detection> {
  readonly kind: CauseKind;
  readonly priority: number;
  readonly describe: () => string;
  readonly advise: () => Advice[];
}

export type CauseDetector = (analysis: LogAnalysis) => CauseFinding[];

/** Binds a cause's detector to its texts, which receive the detector's own result type. */
export function defineCause<Found extends Detection>({
  kind,
  priority,
  detect,
  describe,
  advise,
}: CauseDefinition<Found>): CauseDetector {
  return (analysis) =>
    detect(analysis).map((found) => {
      const members = sortByName(found.members, analysis);
      const getContext = (): CauseContext => ({ ...analysis, who: analysis.formatNames(members) });
      return {
        latestStartMs: found.startMs,
        reason: null,
        outages: [],
        severity: "fault",
        ...found,
        members,
        kind: typeof kind === "string" ? kind : kind(found),
        priority: causePriorities.indexOf(priority),
        describe: () => describe(found, getContext()),
        advise: () => advise(found, getContext()).filter((entry) => entry !== false),
      };
    });
}

export const sortByName = (ids: readonly string[], { formatNames }: LogAnalysis): string[] =>
  [...new Set(ids)].sort((a, b) => (formatNames([a]) < formatNames([b]) ? -1 : 1));

/** Returns a detection that spans the given lines, or none if there are no lines. */
export function detectFromLines(
  members: readonly string[],
  evidence: readonly HistoryEvent[],
  certainty: Certainty = "confirmed",
): Detection[] {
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

/** Like `detectFromLines`, for a cause that lasts as long as an outage. */
export const detectInOutage = (
  outage: Outage,
  ...lines: Parameters<typeof detectFromLines>
): Detection[] =>
  detectFromLines(...lines).map((found) => ({ ...found, endMs: outage.endMs, outages: [outage] }));

/** Extends a detection until each of its members has a leader again, and adds the outages of that time. */
export function extendUntilRecovery<Found extends Detection>(
  found: Found,
  analysis: LogAnalysis,
): Found {
  const recoveries = found.members.map(
    (id) =>
      analysis.summaries
        .get(id)
        ?.leaderless.find(({ next, endMs }) => next !== null && endMs > found.endMs)?.endMs ??
      Infinity,
  );
  const extended = { ...found, endMs: Math.max(...recoveries) };
  const outages = analysis.outages.filter(
    (outage) =>
      overlaps(outage, extended) &&
      (isOngoing(outage) || outage.faults.some(({ member }) => found.members.includes(member))),
  );
  return { ...extended, outages };
}

export interface FaultDetection<Period> extends Detection {
  readonly periods: readonly Period[];
}

/** Groups faults that began together, or that all last to the end of the logs, into detections. */
export function detectFromFaults<Period extends FaultPeriod>(
  periods: readonly Period[],
  analysis: LogAnalysis,
): FaultDetection<Period>[] {
  const slackMs = 3 * analysis.electionMs;
  const groups: Period[][] = [];
  for (const period of periods) {
    const isRelated = (other: Period): boolean =>
      (other.certainty === "unknown") === (period.certainty === "unknown") &&
      ((isOngoing(other) && isOngoing(period)) ||
        (overlaps(other, period, analysis.electionMs) &&
          (period.startMs - other.startMs < slackMs ||
            Math.abs(period.endMs - other.endMs) < slackMs)));
    const group = groups.findLast((candidate) => candidate.some(isRelated));
    if (group === undefined) groups.push([period]);
    else group.push(period);
  }
  return groups.map((group) => combineFaults(group, analysis));
}

export function combineFaults<Period extends FaultPeriod>(
  periods: readonly Period[],
  { outages }: LogAnalysis,
): FaultDetection<Period> {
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

/** Chooses the verb form that agrees with a list of members. */
export const conjugate = (members: readonly unknown[], singular: string, plural: string): string =>
  members.length > 1 ? plural : singular;

/** Shortens an error message for use inside a sentence. */
export const quoteError = (text: string): string =>
  text
    .replace(/ \{ID:.*/s, "")
    .slice(0, 200)
    .replace(/[.\s]+$/, "");
