/**
 * Checks an explanation against the model, by searching for an execution that prints the same election
 * lines as the outage. If there is one, we can use the model to ask what would have helped.
 *
 * The search itself is in ../reproduction. This file selects the segment of the logs to reproduce. It
 * also tries several releases and timers in turn, if the logs do not state them.
 */

import type { Limits } from "#checker/core/explore/limits.ts";
import {
  beginBeforeRestart,
  listSegmentLines,
  minTraceMembers,
  truncateSegment,
  type LogSegment,
} from "#checker/analysis/incident/reproduction/segments.ts";
import { reproduceSegment } from "#checker/analysis/incident/reproduction/reproduce.ts";
import { splitIntoSegments } from "#checker/analysis/incident/reproduction/split-segments.ts";
import type { Trace } from "#traces/format/documents.ts";
import { maxClusterSize } from "#traces/format/model-schema.ts";
import type { LogLine } from "#checker/analysis/logs/history/history.ts";
import { identifyLocation, type SourceLocation } from "#traces/files/location.ts";
import { selectFacts } from "./facts.ts";
import type { Logs } from "./logs.ts";
import { listModels, type Model } from "./models.ts";
import type { Outage } from "./outage.ts";
import type { Settings } from "./settings.ts";

export interface Match {
  readonly kind: "found";
  readonly trace: Trace;
  readonly segment: LogSegment;
  readonly model: Model;
}

export type MatchResult =
  | Match
  | { readonly kind: "notSought" | "unsupportedSize" | "stopped" }
  /** How far the likeliest model came, and the first line that it could not print. */
  | {
      readonly kind: "notFound";
      readonly lines: number;
      readonly matchedLines: number;
      readonly blockingLine: LogLine | undefined;
    };

/** The first model fits the logs best, so it gets most of the states. */
const maxStates = { first: 20_000, others: 5000 };

export async function matchOutage(
  outage: Outage,
  settings: Settings,
  logs: Logs,
  limits: Limits,
): Promise<MatchResult> {
  const segment = selectSegment(outage, logs);
  if (segment === undefined) return { kind: "notSought" };
  const size = segment.members.length;
  if (size < minTraceMembers || size > maxClusterSize) return { kind: "unsupportedSize" };

  const [likeliest, ...others] = listModels(settings);
  const first = await reproduceSegment(segment, likeliest, limits.withinStates(maxStates.first));
  if (first.trace !== null) return { kind: "found", trace: first.trace, segment, model: likeliest };

  const attempts = others.map((model) => ({ lines: segment, model }));
  const longer = beginBeforeRestart(segment);
  if (longer) attempts.unshift({ lines: longer, model: likeliest });
  for (const { lines, model } of attempts) {
    const { trace } = await reproduceSegment(lines, model, limits.withinStates(maxStates.others));
    if (trace !== null) return { kind: "found", trace, segment, model };
  }
  if (limits.isReached()) return { kind: "stopped" };

  const { lines, matchedLines, blockingLine } = first.match;
  const blocking = listSegmentLines(segment).find(({ line }) => line.location === blockingLine);
  return { kind: "notFound", lines, matchedLines, blockingLine: blocking?.line };
}

/** Returns a function that gives the index of the step in which a trace prints a line, if it does. */
export function indexSteps({ history }: Trace): (line: SourceLocation) => number | undefined {
  const steps = new Map(history?.lines.map((line) => [identifyLocation(line), line.step - 1]));
  return (line) => steps.get(identifyLocation(line));
}

/** A longer outage only repeats itself, and would exhaust the search. */
const maxCampaigns = 30;

/** Returns the segment of an outage's last election, without what follows the recovery. */
function selectSegment(outage: Outage, logs: Logs): LogSegment | undefined {
  const { facts, timeoutMs } = outage;
  const elections = selectFacts(
    facts,
    "campaign",
    "preCampaign",
    "deposed",
    "lostQuorum",
    "enteredTerm",
  );
  const anchor = (elections[maxCampaigns] ?? elections.at(-1))?.source.line;
  const segment = splitIntoSegments({ ...logs, electionMs: timeoutMs }).find((each) =>
    listSegmentLines(each).some(({ line }) => line === anchor),
  );
  return segment && dropAftermath(segment, outage, logs);
}

/**
 * Drops the lines that follow the outage after a short silence. A partitioned former leader goes on
 * campaigning, which is not part of the outage and would make the search much harder.
 */
function dropAftermath(
  segment: LogSegment,
  { facts, last, timeoutMs }: Outage,
  logs: Logs,
): LogSegment {
  const lines = listSegmentLines(segment);
  const timeOf = ({ position }: { position: number }) => logs.order.all[position]!.timeMs;
  const isAfterPause = (i: number) =>
    i > 0 && timeOf(lines[i]!) - timeOf(lines[i - 1]!) > timeoutMs / 4;
  const end = selectFacts(facts, "campaign", "preCampaign")[maxCampaigns] ?? last;
  const endMs = end.timeMs + 2 * (end.source.line.timestamp?.resolutionMs ?? 0);
  const firstDropped = lines.find((line, i) => timeOf(line) > endMs && isAfterPause(i));
  return firstDropped === undefined ? segment : truncateSegment(segment, firstDropped.position);
}
