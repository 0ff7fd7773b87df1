/**
 * Words the rows of the table "What would have helped", and those of the experiments. For example:
 *
 *                                         worst case   mean outage   99% within
 *     etcd 3.1.4, as it was               livelock           3.6 s         10 s
 *     PreVote, added as the outage began  1 round            2.1 s          3 s
 *
 * If files were written, each row also gets the command that verifies it, and its counterexample.
 */

import { join } from "node:path";

import {
  findBound,
  findEstimate,
  findResult,
  livelocks,
  liveness,
  recovers,
  type OutageCheck,
} from "#checker/incident/diagnosis/checks.ts";
import type { Improvement } from "#checker/incident/diagnosis/improvement.ts";
import {
  findDecisiveCheck,
  isFix,
  isPrevented,
  progressProperties,
  type Experiment,
  type Row,
} from "#checker/incident/diagnosis/remedy-checks.ts";
import { formatCommandHint } from "#checker/check/options/command-hint.ts";
import { toCliArguments } from "#checker/check/options/flags.ts";
import { formatEstimatedTime, formatPercentile } from "#checker/check/report/estimate.ts";
import type { CheckedRow, RemedyId, RemedyRow, ResultCell } from "#checker/reports/incident.ts";
import type { ProlongingRule } from "#traces/logs/findings.ts";
import { formatCountWithNoun, formatList, quoteForShell } from "#traces/util/format.ts";
import { identifyRow, nameLivelock, nameLoop, nameScenario } from "./file-names.ts";

/** A clause on what each remedy makes worse, outside the model. */
export const risks: Partial<Record<RemedyId, string>> = {
  timers: "a slow disk or network then deposes a healthy leader sooner",
};

/** @param directory - Where the files were written, or null if they were not. */
export function describeRows(model: Improvement, directory: string | null): RemedyRow[] {
  const means = formatTimeCells(model.rows, "meanMs");
  const percentiles = formatTimeCells(model.rows, "p99Ms");
  return model.rows.map((row, i) => {
    const { id, needs, progress, recovery } = row;
    const properties = [...progressProperties, recovery ? "RecoveryTime" : "StepDowns"];
    const described: Draft<RemedyRow> = {
      ...describeCheck(row, properties, model, directory),
      id,
      label: nameRemedy(row),
      needs,
      isFix: isFix(row),
      ...describeFigures(row, directory !== null),
    };
    const risk = risks[id];
    if (risk !== undefined) described.risk = risk;
    if (recovery !== null) return { ...described, mean: means[i]!, p99: percentiles[i]! };
    if (!isPrevented(progress)) return described;
    const worstCase = { text: "no outage", status: "pass" } as const;
    return { ...described, worstCase, details: describePrevention(progress) };
  });
}

/** An object whose optional fields can still be added. */
export type Draft<Fields> = { -readonly [Name in keyof Fields]: Fields[Name] };

export function describeExperiments(model: Improvement, directory: string | null): CheckedRow[] {
  return model.experiments.map((experiment) => ({
    ...describeCheck(experiment, progressProperties, model, directory),
    label: `Without ${formatRules(experiment.omitted)}`,
  }));
}

export function nameRemedy({ id, version }: Row): string {
  const release = version === null ? "This release" : `etcd ${version}`;
  const names: Record<RemedyId, string> = {
    none: `${release}, as it was`,
    timers: `${release} with default timers`,
    "no-tick-advance": `${release} without the tick advance`,
    upgrade: `${release} without PreVote`,
    prevote: "PreVote, added as the outage began",
    prevention: "PreVote, enabled all along",
  };
  return names[id];
}

const ruleNames: Readonly<Record<ProlongingRule, string>> = {
  lease: "the lease",
  mistakenLeader: "the bug of the mistaken leader",
  timerReset: "the timer reset",
  tickAdvance: "the tick advance",
};

export const formatRules = (rules: readonly ProlongingRule[]): string =>
  formatList(rules.map((rule) => ruleNames[rule]));

/** @param properties - What the row's command checks, unless a harder condition decided the row. */
function describeCheck(
  row: Row | Experiment,
  properties: readonly string[],
  model: Improvement,
  directory: string | null,
): Omit<CheckedRow, "label"> {
  const check = findDecisiveCheck(row);
  const { variant } = row;
  const described = { id: identifyRow(row), variant, worstCase: formatWorstCase(check) };
  if (directory === null) return described;

  const { scenario } = check.options;
  const scenarioArgument =
    typeof scenario === "string" ? scenario : join(directory, nameScenario(scenario!, model));
  // Rows with the same rules share a check, which has the name of only the first of them.
  const command = formatCheckCommand(
    { ...check, variant },
    scenarioArgument,
    check === row.progress ? properties : [liveness],
  );
  if (!livelocks(check)) return { ...described, command };
  const trace = join(directory, `${nameLivelock(check, model)}.trace.json`);
  return { ...described, command, trace };
}

/** @param scenario - The name of a built-in scenario, or the path of a file. */
export function formatCheckCommand(
  { variant, options }: OutageCheck,
  scenario: string,
  properties: readonly string[],
): string {
  const args = toCliArguments({ ...options, scenario, property: properties.join(",") });
  return formatCommandHint(`check ${[variant, ...args].map(quoteForShell).join(" ")}`);
}

const unknownCell: ResultCell = { text: "unknown", status: "unknown" };

function formatWorstCase(check: OutageCheck): ResultCell {
  if (livelocks(check)) return { text: "livelock", status: "fail" };
  if (!recovers(check)) return unknownCell;
  const result = findResult(check, "ElectionRounds");
  const rounds = findBound(result);
  if (rounds === null) return { text: "recovers", status: "pass" };
  if (rounds === 0) return { text: "no election", status: "pass" };
  const count = formatCountWithNoun(rounds, "round");
  return { text: result.upperBound ? `at most ${count}` : count, status: "pass" };
}

function formatTimeCells(rows: readonly Row[], statistic: "meanMs" | "p99Ms"): ResultCell[] {
  const estimates = rows.map(({ recovery }) => findEstimate(recovery)?.[statistic] ?? null);
  const format = statistic === "meanMs" ? formatEstimatedTime : formatPercentile;
  return estimates.map((ms) => (ms === null ? unknownCell : { text: format(ms) }));
}

/** Returns the data of the report's plot of recovery times, and of its picture of the states. */
function describeFigures(row: Row, hasFiles: boolean): Pick<RemedyRow, "recovery" | "stateSpace"> {
  const recovery = findEstimate(row.recovery);
  const figures = recovery ? { recovery } : {};
  // If only a harder condition shows a livelock, a picture without a loop would contradict the row.
  const { stateSpace } = findResult(findDecisiveCheck(row), liveness);
  if (stateSpace === undefined) return figures;
  const loops = stateSpace.loops.map((loop, i) => {
    const name = nameLoop(row, i);
    return hasFiles ? { ...loop, trace: `${name}.trace.json`, html: `${name}.html` } : loop;
  });
  return { ...figures, stateSpace: { ...stateSpace, loops } };
}

/** States that PreVote prevents the outage, with the bounds of the check that shows it. */
export function describePrevention({ result }: OutageCheck): string {
  const { scenarioSettings, network } = result.tasks[0]!;
  const { partitions, restarts, proposals } = scenarioSettings.budgets;
  // That proof does not count faults, so it covers more than the scenario asked for.
  const isUnbounded = result.results.every(({ method }) => method === "absent-member");
  const faults = isUnbounded
    ? "any partitions and reboots of one follower"
    : `${partitions} partition, ${restarts} reboot`;
  const conditions =
    network.delay === "sync"
      ? "synchronous network"
      : `${proposals} write, delays up to ${network.delay} tick`;
  return (
    "If PreVote is on beforehand, a rejoin causes no election and no step-down " +
    `(${scenarioSettings.members} members, ${faults}, ${conditions}).`
  );
}
