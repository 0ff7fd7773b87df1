/**
 * Words the grounds of the model's results: what was checked, and what was assumed.
 *
 * Both come in two lengths. The screen's *summary* covers the table alone:
 *
 *     Checked  Every interleaving of etcd 3.1.4 after mn-1 restarted (30,261 states). Safety holds. …
 *     Assumed  Messages are instant, and there are no new faults or writes. …
 *
 * The report adds that a remedy has passed the harder conditions. That statement and its bound on delays
 * always appear together.
 */

import { compact, upperFirst } from "es-toolkit";

import { safetyProperties } from "#checker/core/properties/properties.ts";
import {
  countAllStates,
  findResult,
  livelocks,
  liveness,
  recovers,
  type OutageCheck,
} from "#checker/incident/diagnosis/checks.ts";
import type { ModelResults } from "#checker/incident/diagnosis/incident.ts";
import { listRestarted } from "#checker/incident/diagnosis/remedies.ts";
import {
  countRunning,
  findDecisiveCheck,
  isPrevented,
  passesHarderChecks,
  type Row,
} from "#checker/incident/diagnosis/remedy-checks.ts";
import { defaultLatencyMs } from "#checker/plan/suites/simulations.ts";
import type { IncidentImprovement } from "#checker/reports/incident.ts";
import type { ResolvedTimers } from "#traces/logs/history/timers.ts";
import { formatCountWithNoun, formatDuration, formatList } from "#traces/util/format.ts";
import { isUndecided } from "./open-results.ts";
import { describePrevention, formatCheckCommand, nameRemedy } from "./remedy-table.ts";

type Grounds = Pick<IncidentImprovement, "checked" | "assumed" | "summary" | "command">;

/** @param endlessLoops - What can repeat forever if the cluster livelocks, such as "each loop". */
export function describeGrounds(model: ModelResults, endlessLoops: string): Grounds {
  const { rows, prevention } = model;
  if (rows.length > 0) return describeGroundsOfTable(model, endlessLoops);
  if (isPrevented(prevention)) return describeGroundsOfPrevention(prevention, model);
  return { checked: [], assumed: describeAssumptions(model, describeDelays(model)) };
}

function describeGroundsOfTable(model: ModelResults, endlessLoops: string): Grounds {
  const { rows } = model;
  const search = describeSearch(model);
  const safety = describeSafety(model.safety);
  const harder = compact(rows.map(describeHarderChecks));
  // The screen must still explain why a remedy that ends the livelock is not called a fix.
  const setbacks = compact(
    rows.filter((row) => !passesHarderChecks(row)).map(describeHarderChecks),
  );
  return {
    checked: compact([search, safety.whole, ...harder]),
    assumed: describeAssumptions(model, describeDelays(model)),
    summary: {
      checked: compact([
        search,
        safety.short,
        describeLivelock(rows, endlessLoops),
        ...setbacks,
      ]).join(" "),
      assumed: describeAssumptions(model, null),
    },
  };
}

/** Without a table, the only results come from built-in scenarios. The screen then shows all of them. */
function describeGroundsOfPrevention(prevention: OutageCheck, model: ModelResults): Grounds {
  const checked = compact([describePrevention(prevention), describeHarderChecks(model.prevote!)]);
  const start = `The checks start from built-in states, not from the logs. Their election timeout is ${model.scenario.electionTick} heartbeats.`;
  const assumed = compact([start, describeDelays(model)]).join(" ");
  return {
    command: formatCheckCommand(prevention, "partition", ["ElectionRounds", "StepDowns"]),
    checked,
    assumed,
    summary: { checked: checked.join(" "), assumed },
  };
}

/** Describes the search of the cluster as it was, or returns null unless it was exhaustive. */
function describeSearch({ rows, scenario }: ModelResults): string | null {
  const { progress, version } = rows[0]!;
  const states = countAllStates(progress);
  if (states === null) return null;
  const subject = version === null ? "the cluster as it was" : `etcd ${version}`;
  const restarted = listRestarted(scenario);
  const start =
    restarted.length > 0 ? `after ${formatList(restarted)} restarted` : "from the outage's start";
  return `Every interleaving of ${subject} ${start} (${states.toLocaleString("en")} states).`;
}

function describeSafety(checks: readonly OutageCheck[]): { whole: string; short: string } {
  const results = checks.flatMap(({ result }) => result.results);
  const violation = results.find(({ verdict }) => verdict === "violated");
  if (violation) {
    const sentence = `Safety fails: ${violation.variant} violates ${violation.property}.`;
    return { whole: sentence, short: sentence };
  }
  const invariants = `${safetyProperties.length} safety invariants`;
  if (checks.some(isUndecided))
    return { whole: `${invariants} are undecided.`, short: "Safety is undecided." };
  // This includes the invariants that the scenario never exercises, such as those about writes.
  const scope = checks.length > 1 ? ", with and without PreVote" : "";
  return { whole: `${invariants} hold${scope}.`, short: "Safety holds." };
}

/** Explains the word "livelock", if the table has it. */
function describeLivelock(rows: readonly Row[], endlessLoops: string): string | null {
  if (livelocks(rows[0]!.progress))
    return `${upperFirst(endlessLoops)} can repeat forever, which is a livelock.`;
  const hasLivelock = rows.map(findDecisiveCheck).some(livelocks);
  return hasLivelock ? "In a livelock, elections repeat forever." : null;
}

/** Says how a remedy fared under the harder conditions, or returns null if it was not tried. */
function describeHarderChecks(row: Row): string | null {
  const { harder } = row;
  if (harder.length === 0) return null;
  const name = row.id === "prevote" ? "PreVote" : nameRemedy(row);

  const failed = harder.filter(livelocks);
  if (failed.length > 0)
    return `${name} is no fix: it can still livelock with ${formatConditions(failed)}.`;
  const undecided = harder.filter((check) => !recovers(check));
  if (undecided.length > 0) return `${name} is undecided for ${formatConditions(undecided)}.`;
  const isProved = harder.every((check) => findResult(check, liveness).basis?.kind === "proof");
  const statement = `${name} also recovers with ${formatConditions(harder)}`;
  return isProved ? `${statement}, as a proof shows.` : `${statement}.`;
}

function formatConditions(checks: readonly OutageCheck[]): string {
  const names = checks.map(({ options: { loss, delay } }) => {
    if (loss !== undefined) return "a lost message";
    return delay === undefined ? "five members" : "delays";
  });
  return formatList(names);
}

/** States the bounds of the harder condition with delays, or returns null if it was not tried. */
function describeDelays({ prevote, rows }: ModelResults): string | null {
  const harder = [prevote, ...rows].flatMap((row) => row?.harder ?? []);
  const delay = harder.find(({ options }) => options.delay)?.options.delay;
  if (delay === undefined) return null;
  return `A delay is at most ${formatCountWithNoun(Number(delay), "heartbeat")}, and randomized timeouts eventually stop colliding.`;
}

function describeAssumptions(model: ModelResults, delays: string | null): string {
  const { scenario, rows, variant, timers } = model;
  const { cluster = [], tickMs, electionTick, memberOverrides } = scenario;
  const timeout = formatDuration(electionTick! * tickMs!);
  const sentences = [
    "Messages are instant, and there are no new faults or writes.",
    `The election timeout is ${timeout} (${describeTimerSource(timers)}).`,
    `Outage times come from a simulation with ${defaultLatencyMs} ms latency.`,
  ];
  if (delays !== null) sentences.push(delays);

  const down = cluster.length - countRunning(scenario);
  if (down > 0) sentences.push(`The model keeps ${down} of the ${cluster.length} members down.`);
  if (memberOverrides)
    sentences.push(`The settings differ at ${formatList(Object.keys(memberOverrides))}.`);
  if (model.isReleaseGuessed)
    sentences.push(`The logs do not state the version; ${variant} is one that they allow.`);
  // The tick advance is a guess only if this release has the flag, and so needs nothing else to end it.
  const hasFlag = rows.some(
    ({ id, version }) => id === "no-tick-advance" && version === rows[0]!.version,
  );
  if (hasFlag && model.isTickAdvanceGuessed)
    sentences.push("The tick advance is on, which is the default.");
  return sentences.join(" ");
}

const timerSources: Readonly<Record<ResolvedTimers["source"], string>> = {
  logs: "from the logs",
  options: "set or overridden by options",
  estimate: "estimated from the logs",
  guess: "guessed from the intervals between campaigns",
  defaults: "assumed to be etcd's defaults",
};

export const describeTimerSource = ({ source, isPartlyStated }: ResolvedTimers): string =>
  (isPartlyStated ? "partly " : "") + timerSources[source];
