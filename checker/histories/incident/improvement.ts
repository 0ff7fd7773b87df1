/**
 * Answers "could it be improved?" for an outage: checks the model from the state at its start, with
 * the cluster's own version, size and timers, as it was and with PreVote. The table of results is
 * given only if the logs leave the question open, show that state, and agree with the results.
 */

import { sumBy } from "es-toolkit";

import { quorumSize } from "../../../model/raft/node.ts";
import type {
  PropertyResult,
  RecoveryTimeEstimate,
  ScenarioFile,
  Trace,
} from "../../../traces/format/documents.ts";
import type {
  ComparisonCell,
  IncidentImprovement,
  LoggedOutage,
} from "../../../traces/format/incident.ts";
import type { ModelOptions } from "../../../traces/format/options.ts";
import { formatChance, formatEstimatedTime } from "../../../traces/render/estimate.ts";
import { formatDuration, formatWithThousandsSeparators } from "../../../traces/util/format.ts";
import type { Question } from "../../methods/method.ts";
import { check, type QuestionRunner } from "../../check/check.ts";
import { defaultLatencyMs, resolveQuestions } from "../../check/questions.ts";
import type { CheckResult } from "../../check/results.ts";
import { buildModel, resolveVariant } from "../../check/options/setup.ts";
import { resolveProperties } from "../../check/options/user-files.ts";
import { stopDescriptions } from "../../methods/exhaustive/search-gaps.ts";
import { computeMaxCoveredDelay } from "../../methods/proofs/any-state/applicability.ts";
import { safetyProperties } from "../../properties/properties.ts";
import type { Budget } from "../../explore/budget.ts";

export interface ImprovementRequest {
  readonly outage: LoggedOutage;
  /** The number of campaigns until the next stable leader, or null if the logs do not show it. */
  readonly rounds: number | null;
  /** Whether the logs show the state in `scenario`. Otherwise it is only one that fits them. */
  readonly isStateKnown: boolean;
  readonly scenario: ScenarioFile;
  /** The variant that matches the logs, and its name for display, such as "etcd 3.1.12". */
  readonly variant: string;
  readonly release: string;
  /** Each runner is given one check at a time. */
  readonly runners: readonly QuestionRunner[];
  /** The budget of all checks together. */
  readonly budget: Budget;
}

export interface ImprovementResult {
  readonly improvement: IncidentImprovement;
  /** An execution of the cluster as it was that never reaches a stable leader. */
  readonly livelock?: Trace | undefined;
  /** The slowest recovery with PreVote, if messages take no time. */
  readonly worstWithPreVote?: Trace | undefined;
}

const liveness = "EventuallyStableLeader";

/**
 * The conditions under which a fix is checked again, each as a row label and the options for the
 * check. The options are null if the condition does not apply to the scenario.
 */
const harderConditions: readonly {
  readonly label: string;
  readonly getOptions: (scenario: ScenarioFile) => ModelOptions | null;
}[] = [
  {
    label: "  with five members",
    getOptions: (scenario) =>
      scenario.cluster!.length < 5 ? { scenario: addFollowers(scenario, 5) } : null,
  },
  { label: "  with one lost message", getOptions: (scenario) => ({ scenario, loss: 1 }) },
  {
    label: "  with delayed messages",
    getOptions: (scenario) =>
      selectDelay(scenario) > 0 ? { scenario, delay: selectDelay(scenario) } : null,
  },
];

/** Returns the largest delay, in ticks, under which liveness with PreVote can be proved. */
const selectDelay = ({ electionTick }: ScenarioFile): number =>
  computeMaxCoveredDelay(electionTick!, 1);

/** The slowest recovery needs the exact search, which takes minutes for more running members. */
const maxMembersForWorstTime = 3;

/** The share of the time for the checks on which the conclusion depends. */
const firstShare = 0.7;

/** Runs the checks, and states whether PreVote would have helped. */
export async function checkImprovement(request: ImprovementRequest): Promise<ImprovementResult> {
  const { outage, scenario } = request;
  const columns = listColumns(request);
  const withoutTable = (conclusion: Conclusion): ImprovementResult => ({
    improvement: { ...conclusion, columns, rows: [], bounds: describeBounds(scenario) },
  });
  const settled = columns.length === 1 ? alreadyOn : concludeFromLogs(request);
  if (settled !== null) return withoutTable(settled);
  const ask = (variant: string, options: ModelOptions, names: readonly string[]) =>
    resolveQuestions(variant, options, resolveProperties(names));
  const askEachColumn = (options: ModelOptions, names: readonly string[]) =>
    columns.map(({ variant }) => ask(variant, options, names));

  const hasWorstTime = countRunning(scenario) <= maxMembersForWorstTime;
  const first = (request.isStateKnown ? columns : []).map(({ variant }, i) => {
    const properties = [liveness, "ElectionRounds"];
    // The lasso of StepDowns shows a livelock best, because leaders keep stepping down in it.
    if (i === 0) properties.push("StepDowns");
    // The worst time is compared with the real outage, and drawn for PreVote.
    if (hasWorstTime && (i === 0 || i === columns.length - 1))
      properties.push("TimeToStableLeader");
    return ask(variant, { scenario }, properties);
  });
  // Nothing prevents an outage if one of two members is away.
  const isRejoin = outage.cause.kind === "higherTerm" && scenario.cluster!.length > 2;
  if (isRejoin)
    first.push(
      ask(columns.at(-1)!.variant, createPreventionOptions(scenario), preventionProperties),
    );
  const progress = await runChecks(first, firstShare, request);
  const prevention = isRejoin ? progress.pop()! : null;
  const [asItWas, withPreVote] = [progress[0], progress.at(-1)];
  if (asItWas === undefined || withPreVote === undefined || isContradicted(asItWas, request)) {
    if (isPrevented(prevention)) return withoutTable(recommendPreVote(columns, [], prevention));
    const reason = request.isStateKnown
      ? "the outage lasted longer than the model allows without further faults"
      : "the logs do not show the state at the start of the outage";
    return withoutTable({ preVote: "unknown", conclusion: `Unknown: ${reason}.` });
  }

  const isFixed = verdictOf(asItWas) === "violated" && verdictOf(withPreVote) === "holds";
  const conditions = (isFixed ? harderConditions : []).flatMap(({ label, getOptions }) => {
    const options = getOptions(scenario);
    return options === null ? [] : [{ label, options }];
  });
  const seconds = Math.max(1, Math.round(outage.durationMs / 100)) / 10;
  const further = await runChecks(
    [
      ...askEachColumn({ scenario }, [`RecoveryTime:${seconds}s`]).map(halveSamples),
      ...askEachColumn({ scenario }, ["safety"]),
      ...conditions.flatMap(({ options }) => askEachColumn(options, [liveness])),
    ],
    1,
    request,
  );
  const mergeNext = (result: CheckResult) => mergeResults(result, further.shift()!);
  const checked = progress.map(mergeNext).map(mergeNext);
  const fillRow = ({ label, format }: Row) => ({ label, cells: checked.map(format) });
  const harderRows = conditions.map(({ label }) => ({
    label,
    cells: further.splice(0, columns.length).map((result) => formatVerdicts(result, [liveness])),
  }));

  const livelock = asItWas.traces["StepDowns"]?.claim.kind === "lasso" ? "StepDowns" : liveness;
  return {
    improvement: {
      ...drawConclusion(columns, checked, prevention),
      columns,
      rows: [
        ...[safetyRow, livenessRow].map(fillRow),
        ...harderRows,
        ...listRecoveryRows(seconds).map(fillRow),
      ],
      bounds: describeBounds(scenario, isFixed ? selectDelay(scenario) : 0),
    },
    livelock: asItWas.traces[livelock],
    worstWithPreVote:
      verdictOf(withPreVote) === "holds" ? withPreVote.traces["TimeToStableLeader"] : undefined,
  };
}

/**
 * Returns the variants to compare. No etcd server before 3.4 can enable PreVote, and the PreVote of
 * the 3.1 library can deadlock (etcd#9586), so the fix for those versions includes an upgrade.
 */
function listColumns({ variant, release }: ImprovementRequest): IncidentImprovement["columns"] {
  const asItWas = { title: release, variant };
  const { rules } = resolveVariant(variant);
  if (rules.preVote) return [asItWas];
  if (rules.wording !== "3.1") {
    const withPreVote = buildModel(variant, { preVote: true }).variant.name;
    return [asItWas, { title: "with PreVote", variant: withPreVote }];
  }
  return [
    asItWas,
    { title: "etcd 3.4", variant: "etcd-3.4" },
    { title: "3.4 + PreVote", variant: "etcd-3.4+prevote" },
  ];
}

/** The table shows at most two digits, so it makes do with half of the usual sample. */
const halveSamples = (questions: readonly Question[]): Question[] =>
  questions.map(({ scope, ...question }) => ({
    ...question,
    scope: scope.kind === "latency" ? { ...scope, effort: scope.effort / 2 } : scope,
  }));

const mergeResults = (first: CheckResult, second: CheckResult): CheckResult => ({
  ...first,
  results: [...first.results, ...second.results],
  explorations: [...first.explorations, ...second.explorations],
});

/**
 * Runs checks in order, on all runners, within `share` of the remaining time. Most checks end long
 * before their limit, so each may use half of that time, and the last on a runner all of it.
 */
async function runChecks(
  checks: readonly (readonly Question[])[],
  share: number,
  { runners, budget }: ImprovementRequest,
): Promise<CheckResult[]> {
  const shared = budget.share(share);
  const results: CheckResult[] = [];
  let next = 0;
  await Promise.all(
    runners.map(async (run) => {
      while (next < checks.length) {
        const i = next++;
        const isLast = checks.length - i <= runners.length;
        results[i] = await check(checks[i]!, shared.share(isLast ? 1 : 1 / 2), [run]);
      }
    }),
  );
  return results;
}

/** Enlarges a cluster with copies of its most up-to-date running member, as followers. */
function addFollowers(scenario: ScenarioFile, size: number): ScenarioFile {
  const cluster = [...scenario.cluster!];
  const running = cluster.filter(({ condition }) => condition !== "down");
  const model = running.find(({ role }) => role === "leader") ?? running[0]!;
  const { id, progress, ...state } = model;
  while (cluster.length < size)
    cluster.push({ ...state, name: `(added member ${cluster.length + 1})`, role: "follower" });
  return { ...scenario, cluster };
}

const countRunning = ({ cluster = [] }: ScenarioFile): number =>
  cluster.filter(({ condition }) => condition !== "down").length;

/* The table. */

interface Row {
  readonly label: string;
  readonly format: (checked: CheckResult) => ComparisonCell;
}

const safety = safetyProperties.map(({ name }) => name);

const safetyRow: Row = {
  label: `Safety (${safety.length} invariants)`,
  format: (checked) => formatVerdicts(checked, safety),
};

const livenessRow: Row = {
  label: "Liveness (a stable leader)",
  format: (checked) => formatVerdicts(checked, [liveness]),
};

/** @param seconds - The length of the real outage. */
const listRecoveryRows = (seconds: number): Row[] => [
  {
    label: "Election rounds, worst case",
    format: (checked) => formatWorstCase(findResult(checked, "ElectionRounds")),
  },
  {
    label: "Recovery time, mean",
    format: formatIfEstimated(({ meanMs }) => formatEstimatedTime(meanMs, 2)),
  },
  {
    label: "  99th percentile",
    format: formatIfEstimated(({ p99Ms }) => formatEstimatedTime(p99Ms, 2)),
  },
  {
    label: `Chance of ${seconds} s or more`,
    format: formatIfEstimated(({ atLeast }) => formatChance(atLeast[0]!.chance)),
  },
];

const unknown: ComparisonCell = { text: "unknown", status: "unknown" };

const formatIfEstimated =
  (format: (estimate: RecoveryTimeEstimate) => string) =>
  (checked: CheckResult): ComparisonCell => {
    const estimate = findEstimate(checked);
    return estimate === undefined ? unknown : { text: format(estimate) };
  };

function findResult({ results }: CheckResult, property: string): PropertyResult {
  const result = results.find((candidate) => candidate.property === property);
  if (result === undefined) throw new Error(`${property} was not checked`);
  return result;
}

const verdictOf = (checked: CheckResult) => findResult(checked, liveness).verdict;

/** Returns the recovery time, unless its simulation was stopped or some runs did not recover. */
const findEstimate = ({ results }: CheckResult): RecoveryTimeEstimate | undefined =>
  results.find(({ verdict }) => verdict === "estimated")?.recovery;

function formatVerdicts(checked: CheckResult, properties: readonly string[]): ComparisonCell {
  const verdicts = properties.map((property) => findResult(checked, property).verdict);
  if (verdicts.includes("violated"))
    return { text: properties.includes(liveness) ? "FAIL (livelock)" : "FAIL", status: "fail" };
  // An invariant is vacuous if the scenario never exercises it, such as one about writes.
  return verdicts.includes("holds") && !verdicts.includes("unknown")
    ? { text: "pass", status: "pass" }
    : unknown;
}

function formatWorstCase({ worst, upperBound, verdict }: PropertyResult): ComparisonCell {
  if (upperBound !== undefined) return { text: `at most ${upperBound}`, status: "pass" };
  if (worst === undefined || verdict === "unknown") return unknown;
  return { text: String(worst), status: worst === "unbounded" ? "fail" : "pass" };
}

/** @param delay - The delay of the row for delayed messages, in ticks, or 0 if there is none. */
function describeBounds(scenario: ScenarioFile, delay = 0): string {
  const { cluster = [], tickMs, electionTick } = scenario;
  const down = cluster.length - countRunning(scenario);
  const delayed =
    delay <= 0 ? "" : ` or delays up to ${delay * tickMs!} ms (votes split finitely often)`;
  return (
    `${cluster.length} members${down > 0 ? `, ${down} of them down` : ""}, ` +
    `no further faults or writes, ` +
    `synchronous network (worst cases assume no split vote)${delayed}, ` +
    `times simulated at ${defaultLatencyMs} ms latency, ` +
    `heartbeat ${tickMs} ms, election timeout ${formatDuration(tickMs! * electionTick!)}`
  );
}

/* The conclusion. */

type Conclusion = Pick<IncidentImprovement, "preVote" | "conclusion">;

const alreadyOn: Conclusion = { preVote: "alreadyOn", conclusion: "PreVote is already on." };

const doesNotHelp = (reason: string): Conclusion => ({
  preVote: "doesNotHelp",
  conclusion: `PreVote would not have helped: ${reason}`,
});

/** Returns the conclusion if it needs no search, and otherwise null. */
function concludeFromLogs({ scenario, outage, rounds, isStateKnown }: ImprovementRequest) {
  const { kind } = outage.cause;
  const [size, running] = [scenario.cluster!.length, countRunning(scenario)];
  if (running < quorumSize(size) && (isStateKnown || kind === "quorumDown"))
    return doesNotHelp(
      `no leader can be elected while ${size - running} of ${size} members are down or cut off.`,
    );
  if (kind === "transfer") return doesNotHelp("a leadership transfer skips the pre-vote.");
  if (rounds === 1 && outage.clusterWide && kind !== "higherTerm" && kind !== "unknown")
    return doesNotHelp("the cluster needed an election, and the first one succeeded.");
  return null;
}

/** Tests whether the real outage exceeded a worst case of the model of the cluster as it was. */
function isContradicted({ results }: CheckResult, request: ImprovementRequest): boolean {
  const observed: Readonly<Record<string, number>> = {
    ElectionRounds: request.rounds ?? 0,
    TimeToStableLeader: request.outage.durationMs / request.scenario.tickMs!,
  };
  return results.some(({ property, verdict, worst, upperBound }) => {
    const bound = upperBound ?? (verdict === "unknown" ? undefined : worst);
    return typeof bound === "number" && bound < (observed[property] ?? 0);
  });
}

const preventionProperties = [liveness, "ElectionRounds", "StepDowns"];

/**
 * Returns the options for a healthy cluster in which one member is cut off, may reboot, and returns.
 * A write that it misses and delayed messages are affordable only with three members.
 */
function createPreventionOptions({ cluster, tickMs, electionTick }: ScenarioFile): ModelOptions {
  const options = {
    scenario: "partition",
    heartbeatInterval: tickMs!,
    electionTick: electionTick!,
  };
  return cluster!.length >= 5 ? { ...options, members: 5 } : { ...options, proposals: 1, delay: 1 };
}

/** PreVote counts as shortening a recovery if it cuts the mean time to at most this fraction. */
const helpfulFraction = 0.8;

/**
 * @param checked - The results of the columns.
 * @param prevention - The result with PreVote enabled before a rejoin, or null if none caused the
 *   outage.
 */
function drawConclusion(
  columns: IncidentImprovement["columns"],
  checked: readonly CheckResult[],
  prevention: CheckResult | null,
): Conclusion {
  const [asItWas, withPreVote] = [checked[0]!, checked.at(-1)!];
  const [before, after] = [verdictOf(asItWas), verdictOf(withPreVote)];
  if (isPrevented(prevention) || (before === "violated" && after === "holds"))
    return recommendPreVote(columns, checked, prevention);
  if (after === "violated") return doesNotHelp("with it, a stable leader may never be elected.");
  if (after !== "holds" || prevention !== null) {
    const searches = (prevention ?? withPreVote).explorations;
    const stop = searches.findLast(({ stopReason }) => stopReason !== null)?.stopReason;
    const reason = stop == null ? "the checks leave it open" : `a search ${stopDescriptions[stop]}`;
    return { preVote: "unknown", conclusion: `Unknown: ${reason}.` };
  }
  // The recovery times are compared only if both were estimated.
  const [slow, fast] = [findEstimate(asItWas)?.meanMs, findEstimate(withPreVote)?.meanMs];
  const isFaster = slow != null && fast != null && fast.value <= helpfulFraction * slow.value;
  if (before === "holds" && !isFaster)
    return doesNotHelp(
      "with or without it, the cluster needs an election and always ends up with a stable leader.",
    );
  const effect = isFaster
    ? ", but it shortens the recovery"
    : ". Its effect on the recovery is unknown";
  const conclusion = `PreVote would not have prevented this outage${effect}.`;
  return { preVote: "doesNotPrevent", conclusion };
}

const isPrevented = (prevention: CheckResult | null): boolean =>
  prevention?.results.every(({ verdict, worst = 0 }) => verdict === "holds" && worst === 0) ===
  true;

function recommendPreVote(
  columns: IncidentImprovement["columns"],
  [, upgraded]: readonly CheckResult[],
  prevention: CheckResult | null,
): Conclusion {
  const needsUpgrade = columns.length === 3;
  let conclusion = needsUpgrade
    ? "Yes. Run etcd 3.4 or later with --pre-vote"
    : "Yes. Enable --pre-vote";
  const isUpgradeFutile =
    needsUpgrade && upgraded !== undefined && verdictOf(upgraded) === "violated";
  conclusion += isUpgradeFutile ? "; the upgrade alone does not help." : ".";
  if (isPrevented(prevention)) conclusion += ` ${describePrevention(prevention!)}`;
  return { preVote: "helps", conclusion };
}

function describePrevention(prevention: CheckResult): string {
  const { scenarioSettings, network } = prevention.checks[0]!;
  const { partitions, restarts, proposals } = scenarioSettings.budgets;
  const faults = prevention.results.every(({ method }) => method === "absent-member")
    ? "any number of partitions and reboots of one member"
    : `${partitions} partition, ${restarts} reboot`;
  const states = sumBy(prevention.explorations, (search) => search.states);
  const conditions =
    network.delay === "sync"
      ? "synchronous network"
      : `${proposals} write, delays up to ${network.delay} tick`;
  return (
    "If PreVote is on beforehand, a rejoin causes no election and no step-down " +
    `(${scenarioSettings.members} members, ${faults}, ${conditions}; ${formatWithThousandsSeparators(states)} states).`
  );
}
