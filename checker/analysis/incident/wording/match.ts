/**
 * Describes whether the model could reproduce an outage, and lists the guesses that the report rests
 * on:
 *
 *     Checked  The model reproduces all 111 election log lines from 10:41:09 to 10:41:32.
 *     Assumed  The election timeout is 1.5 s (estimated from the logs).
 */

import { compact, uniq } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Match, MatchResult } from "#checker/analysis/incident/explain/match.ts";
import { listStatedVersions, type Settings } from "#checker/analysis/incident/explain/settings.ts";
import {
  listSegmentLines,
  minTraceMembers,
} from "#checker/analysis/incident/reproduction/segments.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import type { Trace } from "#traces/format/documents.ts";
import { maxClusterSize } from "#traces/format/model-schema.ts";
import type { ResolvedTimers } from "#checker/analysis/logs/history/timers.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatDuration, formatList } from "#traces/util/format.ts";
import { citeLines, formatTime } from "./statement.ts";

export function describeMatch(result: MatchResult, logs: Logs): Statement {
  switch (result.kind) {
    case "found":
      return citeLines(describeMatchedLines(result, logs), []);
    case "notSought":
      return citeLines(
        "The model was not searched for a matching trace. That needs an election, and earlier lines that show the members agreeing on a leader.",
        [],
      );
    case "unsupportedSize":
      return citeLines(`A trace needs ${minTraceMembers} to ${maxClusterSize} members.`, []);
    case "stopped":
      return citeLines("The search for a trace reached its limit of time or memory.", []);
    case "notFound": {
      const text = `The model did not reproduce the outage. Its best trace matches ${result.matchedLines} of ${result.lines} election log lines.`;
      return citeLines(text, compact([result.blockingLine]));
    }
  }
}

/** Of a long outage, only a part is matched, so the sentence names both ends. */
function describeMatchedLines({ trace, segment }: Match, { order }: Logs): string {
  const count = formatCountWithNoun(trace.history!.matchedLines, "election log line");
  const times = compact(
    listSegmentLines(segment).map(({ position }) => formatTime({ source: order.all[position]! })),
  );
  const [first, last] = [times[0], times.at(-1)];
  if (first === undefined) return `The model reproduces ${count}.`;
  return `The model reproduces all ${count} ${first === last ? `at ${first}` : `from ${first} to ${last}`}.`;
}

export function listAssumptions(
  { logs, outage, settings }: Analysis,
  match: Match | null,
): string[] {
  if (outage === null) return [];
  const { voters, isStated } = logs.clusterSize;
  const sentences = [
    !isStated && `The cluster has ${voters} voters (a guess).`,
    describeTimers(match?.model.timers ?? settings.timers),
    match && describeRelease(match, settings),
    match && describeFaults(match.trace),
  ];
  return compact(sentences).map(toPlainLine);
}

const timerSources: Readonly<Record<ResolvedTimers["source"], string | null>> = {
  logs: null,
  options: null,
  estimate: "estimated from the logs",
  guess: "a guess that fits the logs",
  defaults: "a guess based on etcd's defaults",
};

function describeTimers({ source, tickMs, electionTick }: ResolvedTimers): string | null {
  const origin = timerSources[source];
  return origin && `The election timeout is ${formatDuration(tickMs * electionTick)} (${origin}).`;
}

function describeRelease({ model }: Match, { processes }: Settings): string | null {
  const stated = listStatedVersions(processes);
  if (stated.length === 1) return null;
  const reason =
    stated.length === 0 ? "a guess that fits the logs" : `they ran ${formatList(stated)}`;
  return `All members behave like etcd ${model.server.version} (${reason}).`;
}

/** A trace has to choose between a crash, a pause and a partition, but the lines seldom show which. */
function describeFaults({ steps }: Trace): string | null {
  const faults = steps.filter(({ action }) => ["crash", "pause", "isolate"].includes(action.kind));
  const members = uniq(faults.map(({ member }) => member)).sort();
  const losses = steps.filter(({ action }) => action.kind === "lose").length;
  const assumptions = compact([
    members.length > 0 && `a period in which ${formatList(members)} could not be reached`,
    losses > 0 && formatCountWithNoun(losses, "lost message"),
  ]);
  if (assumptions.length === 0) return null;
  return `The matching trace includes ${formatList(assumptions)}. Other faults could produce the same log lines.`;
}
