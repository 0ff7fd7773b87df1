/** Words the result of the search for a trace, and every guess on which the answer rests. */

import { compact, uniq } from "es-toolkit";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Match, MatchResult } from "#checker/analysis/incident/explain/match.ts";
import { listStatedVersions, type Settings } from "#checker/analysis/incident/explain/settings.ts";
import {
  listEpisodeLines,
  minTraceMembers,
} from "#checker/analysis/incident/reproduction/episodes.ts";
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
        "No trace was sought. The search needs an election, and earlier lines that show the members agreeing on a leader.",
        [],
      );
    case "unsupportedSize":
      return citeLines(`A trace needs ${minTraceMembers} to ${maxClusterSize} members.`, []);
    case "stopped":
      return citeLines("The search for a trace reached its limit of time or memory.", []);
    case "notFound": {
      const text = `No trace was found. The best matches ${result.matchedLines} of ${result.lines} election log lines.`;
      return citeLines(text, compact([result.blockingLine]));
    }
  }
}

/** Of a long outage, only a part is matched, so the sentence names both ends. */
function describeMatchedLines({ trace, episode }: Match, { order }: Logs): string {
  const count = formatCountWithNoun(trace.history!.matchedLines, "election log line");
  const times = compact(
    listEpisodeLines(episode).map(({ position }) => formatTime({ source: order.all[position]! })),
  );
  const [first, last] = [times[0], times.at(-1)];
  if (first === undefined) return `A trace matches ${count}.`;
  return `A trace matches all ${count} ${first === last ? `at ${first}` : `from ${first} to ${last}`}.`;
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
    members.length > 0 && `a time in which ${formatList(members)} cannot be reached`,
    losses > 0 && formatCountWithNoun(losses, "lost message"),
  ]);
  if (assumptions.length === 0) return null;
  return `The trace has ${formatList(assumptions)}. Other faults may print the same lines.`;
}
