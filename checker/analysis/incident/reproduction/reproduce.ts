/**
 * Finds traces of the model that print the same lines as real etcd logs. Each trace covers one
 * segment, which is the period from a restart or disruption until the members agree on a leader
 * (see segments.ts). The steps are:
 *
 *     initial-state.ts      derives the state in which the segment begins
 *     guided-search.ts      searches for an execution from there that prints the lines
 *     record-execution.ts   replays it under the strictest bounds that allow it, and records it
 */

import { Limits, LimitReachedError } from "#checker/core/explore/limits.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { MemberRuleOverrides } from "#model/raft/rules.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import type { Timers } from "#checker/analysis/logs/history/timer-estimates.ts";
import {
  listSegmentLines,
  findMemberRestartedInSegment,
  toNodeId,
  type LogSegment,
} from "./segments.ts";
import { searchForExecution } from "./guided-search.ts";
import { deriveSegmentInitialState } from "./initial-state.ts";
import { minToleranceMs } from "./logged-messages.ts";
import { recordGuidedExecution } from "./record-execution.ts";

/** The cluster whose executions are searched. */
export interface SegmentModel {
  readonly variant: RaftVariant;
  readonly timers: Timers;
  /** How members differ from the variant and its timers, by their IDs. */
  readonly overrides?: ReadonlyMap<string, MemberRuleOverrides>;
  /** How late a server may tick or write a line. The default suits one that is not overloaded. */
  readonly toleranceMs?: number;
}

/** The result of searching for an execution that prints the lines of a segment. */
export interface SegmentReproduction {
  readonly match: {
    readonly lines: number;
    readonly matchedLines: number;
    /** The first line that the best execution does not print, or null if it prints all. */
    readonly blockingLine: SourceLocation | null;
  };
  /** An execution that prints all lines of the segment, or null if none was found. */
  readonly trace: Trace | null;
}

/** Searches for an execution of a model that prints a segment's lines at their timestamps. */
export async function reproduceSegment(
  segment: LogSegment,
  model: SegmentModel,
  limits: Limits,
): Promise<SegmentReproduction> {
  const { variant, timers } = model;
  const toleranceMs = model.toleranceMs ?? Math.max(minToleranceMs, Math.round(timers.tickMs / 6));
  const input = { segment, variant, scenario: deriveScenario(segment, model), toleranceMs };
  const best = await searchForExecution(input, limits);

  const lines = listSegmentLines(segment);
  const pending = segment.members.map((member, i) => member.lines?.[best.time.cursors[i]!]);
  const match = {
    lines: lines.length,
    matchedLines: best.matchedLines,
    blockingLine: lines.find((line) => pending.includes(line))?.line.location ?? null,
  };
  if (!best.isComplete) return { match, trace: null };

  try {
    // Recording may exceed the limits of the search, but must stop at Ctrl-C.
    const { isInterrupted } = limits.options;
    return {
      match,
      trace: await recordGuidedExecution(best, variant, new Limits({ isInterrupted })),
    };
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
    return { match, trace: null };
  }
}

/** Returns the scenario that starts where a segment does. */
export function deriveScenario(segment: LogSegment, { timers, overrides }: SegmentModel): Scenario {
  const { tickMs, electionTick } = timers;
  const members = segment.members.map((member, i) => ({ ...member, node: toNodeId(i) }));
  const differing = members.filter(({ id }) => overrides?.has(id));
  const memberOverrides = Object.fromEntries(
    differing.map(({ node, id }) => [node, overrides!.get(id)!]),
  );

  const cluster = deriveSegmentInitialState(segment, tickMs * electionTick);
  const voters = members.filter(({ isVoter }) => isVoter).map(({ node }) => node);
  const restarted = findMemberRestartedInSegment(segment);
  const when = restarted === undefined ? "before an election" : `after ${restarted.name} restarted`;
  return {
    name: "from-logs",
    start: "rejoin",
    description: `The state ${when}, derived from the logs.`,
    members: cluster.length,
    term: Math.max(...cluster.map(({ term }) => term)),
    electionTick,
    tickMs,
    budgets: zeroFaultBudgets,
    targets: [],
    oneEntryPerAppend: false,
    cluster,
    ...(voters.length < cluster.length && { voters }),
    ...(differing.length > 0 && { memberOverrides }),
    ...(segment.queuesWhileDown && { queuesWhileDown: true }),
  };
}
