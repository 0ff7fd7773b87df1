/**
 * Plans the checks behind the table "What would have helped", and reads their results.
 *
 * A *row* is a remedy, such as `--pre-vote`, with its checks. An *experiment* is the cluster as it was,
 * but with a rule of Raft switched off that no server can switch off, such as the lease. A row tells
 * an operator what to do, and an experiment tells why the outage was long.
 *
 * A remedy that ends a livelock in the outage's scenario may only have been lucky. It is called a fix
 * only if it also recovers under three *harder conditions*: a lost message, delays, and five members.
 */

import { isEqual, minBy, sortBy, uniq } from "es-toolkit";

import { computeMaxCoveredDelay } from "#checker/methods/proofs/any-state/applicability.ts";
import type { ModelOptions } from "#checker/check/options/schema.ts";
import type { RemedyId } from "#checker/reports/incident.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import type { ProlongingRule } from "#traces/logs/findings.ts";
import {
  findEstimate,
  livelocks,
  liveness,
  recovers,
  type OutageCheck,
  type OutageChecks,
} from "./checks.ts";
import type { Outage } from "./outages.ts";
import { listRestarted, type Remedy } from "./remedies.ts";

export interface Row extends Remedy {
  /** The search for a livelock, and for the worst case. */
  readonly progress: OutageCheck;
  /** The simulation. It is null for a row that starts before the fault, which may have no outage. */
  readonly recovery: OutageCheck | null;
  /** The checks under the harder conditions. They are added once the remedy may be a fix. */
  harder: readonly OutageCheck[];
}

export interface Experiment {
  readonly omitted: readonly ProlongingRule[];
  readonly variant: string;
  readonly progress: OutageCheck;
}

/** An outage, and the state in which it began. */
export interface OutageStart {
  readonly outage: Outage;
  readonly scenario: ScenarioFile;
}

export const progressProperties = [liveness, "ElectionRounds"];

/** The slowest recovery needs the exact search, which takes minutes for more running members. */
const maxMembersForWorstTime = 3;

export function planRow(remedy: Remedy, start: OutageStart, checks: OutageChecks): Row {
  const { id, variant, options } = remedy;
  const progress = checks.plan(variant, options, listProperties(id, start.scenario));
  if (id === "prevention") return { ...remedy, progress, recovery: null, harder: [] };

  // For the cluster as it was, the simulation also gives the chance of an outage as long as this one.
  const seconds = Math.max(1, Math.round(start.outage.durationMs / 100)) / 10;
  const time = id === "none" ? `RecoveryTime:${seconds}s` : "RecoveryTime";
  return { ...remedy, progress, recovery: checks.plan(variant, options, [time]), harder: [] };
}

function listProperties(id: RemedyId, scenario: ScenarioFile): string[] {
  // The worst time is compared with the real outage, and drawn for PreVote.
  const worstTime = countRunning(scenario) <= maxMembersForWorstTime ? ["TimeToStableLeader"] : [];
  switch (id) {
    case "none":
      // The lasso of StepDowns shows a livelock best, because leaders keep stepping down in it.
      return ["StepDowns", ...progressProperties, ...worstTime];
    case "prevote":
      return [...progressProperties, ...worstTime];
    case "prevention":
      return [...progressProperties, "StepDowns"];
    default:
      return progressProperties;
  }
}

export const countRunning = ({ cluster = [] }: ScenarioFile): number =>
  cluster.filter(({ condition }) => condition !== "down").length;

/** The suffix that switches each rule off in the model. */
export const ruleSuffixes: Readonly<Record<ProlongingRule, string>> = {
  lease: "+no-lease",
  mistakenLeader: "+lead-fix",
  timerReset: "+paper-timer",
  tickAdvance: "+no-tick-advance",
};

/** Plans to omit each rule that the logs show at work in an outage. */
export function planExperiments(
  variant: string,
  { outage, scenario }: OutageStart,
  checks: OutageChecks,
): Experiment[] {
  const shown = uniq(outage.phases.flatMap(({ rules = [] }) => rules));
  if (shown.length === 0) return [];

  // The timer reset can sustain a livelock by itself, which would hide what the loop of step-downs
  // needs. So each rule of that loop is also omitted together with it.
  const omissions: ProlongingRule[][] = [["timerReset"]];
  for (const rule of shown)
    if (rule === "lease" || rule === "mistakenLeader") omissions.push([rule], [rule, "timerReset"]);
  // The tick advance makes no difference to a scenario that begins after it.
  if (shown.includes("tickAdvance") && listRestarted(scenario).length > 0)
    omissions.push(["tickAdvance"]);

  return omissions.map((omitted) => {
    const changed = variant + omitted.map((rule) => ruleSuffixes[rule]).join("");
    const progress = checks.plan(changed, { scenario }, progressProperties);
    return { omitted, variant: changed, progress };
  });
}

const largerClusterSize = 5;

/**
 * Plans the checks of a remedy under the harder conditions.
 *
 * @param start - Whether they begin in the state of the outage or, if the logs do not show that, in
 *   the built-in scenario `rejoin`.
 */
export function planHarderChecks(
  row: Row,
  start: "outage" | "rejoin",
  checks: OutageChecks,
): OutageCheck[] {
  const scenario = row.options.scenario as ScenarioFile;
  const electionTick = scenario.electionTick!;
  const conditions: ModelOptions[] = [{ loss: 1 }];
  // This is the largest delay, in ticks, under which liveness with PreVote can be proved.
  const delay = computeMaxCoveredDelay(electionTick, 1);
  if (delay > 0) conditions.push({ delay });
  if (start === "rejoin") conditions.push({ members: largerClusterSize });
  else if (scenario.cluster!.length < largerClusterSize)
    conditions.push({ scenario: addFollowers(scenario, largerClusterSize) });

  const options = start === "outage" ? row.options : { scenario: "rejoin", electionTick };
  return conditions.map((condition) =>
    checks.plan(row.variant, { ...options, ...condition }, [liveness]),
  );
}

/** Enlarges a cluster with copies of its most up-to-date running member, as followers. */
function addFollowers(scenario: ScenarioFile, size: number): ScenarioFile {
  const cluster = [...scenario.cluster!];
  const running = cluster.filter(({ condition }) => condition !== "down");
  const byLog = sortBy(running, [
    ({ log }) => log.at(-1)?.term ?? 0,
    ({ log }) => log.at(-1)?.last ?? 0,
    "name",
  ]);
  const original = running.find(({ role }) => role === "leader") ?? byLog.at(-1)!;
  // An ID must be unique, and only a leader tracks the progress of others.
  const { id, progress, ...state } = original;
  while (cluster.length < size)
    cluster.push({ ...state, name: `(added member ${cluster.length + 1})`, role: "follower" });
  return { ...scenario, cluster };
}

export const passesHarderChecks = ({ harder }: Row): boolean =>
  harder.length > 0 && harder.every(recovers);

export const isFix = (row: Row): boolean => passesHarderChecks(row) && recovers(row.progress);

/** Returns the check that gives a row its worst case, which may be one under a harder condition. */
export function findDecisiveCheck(row: Row | Experiment): OutageCheck {
  const harder = "harder" in row ? row.harder : [];
  return [row.progress, ...harder].find(livelocks) ?? row.progress;
}

/** Tests whether, with PreVote on beforehand, a rejoin causes no election and no step-down. */
export function isPrevented(prevention: OutageCheck | undefined): prevention is OutageCheck {
  if (prevention === undefined) return false;
  const { results } = prevention.result;
  return results.every(({ verdict, worst = 0 }) => verdict === "holds" && worst === 0);
}

/** Tests whether a livelock needs a rule: some variant has one, and recovers without just that rule. */
export function isRuleNeeded(
  rule: ProlongingRule,
  { rows, experiments }: { rows: readonly Row[]; experiments: readonly Experiment[] },
): boolean {
  const tried = [{ omitted: [], progress: rows[0]!.progress }, ...experiments];
  return experiments.some(({ omitted, progress }) => {
    const otherRules = omitted.filter((other) => other !== rule);
    const control = tried.find((other) => isEqual(other.omitted, otherRules))!;
    return recovers(progress) && livelocks(control.progress);
  });
}

/** A change counts as shortening a recovery if it cuts the mean time to at most this fraction. */
const helpfulFraction = 0.8;

const findMeanMs = (recovery: OutageCheck | null) => findEstimate(recovery)?.meanMs?.value;

/** Compares two simulations. It is false unless both have given a mean. */
export function isFaster(changed: OutageCheck | null, asItWas: OutageCheck | null): boolean {
  const [changedMs, originalMs] = [findMeanMs(changed), findMeanMs(asItWas)];
  if (changedMs === undefined || originalMs === undefined) return false;
  return changedMs <= helpfulFraction * originalMs;
}

/** Returns the remedy other than PreVote that shortens the recovery most, if any does. */
export function findFastest(rows: readonly Row[]): Row | undefined {
  const faster = rows.filter(
    ({ id, recovery }) => id !== "prevote" && isFaster(recovery, rows[0]!.recovery),
  );
  return minBy(faster, ({ recovery }) => findMeanMs(recovery)!);
}
