/**
 * Answers "could it be improved?" for an outage: checks the model from the state at its start, with
 * the cluster's own version, size and timers, as it was and with PreVote. The table of results is
 * given only if the logs leave the question open, show that state, and agree with the results.
 */

import { compact, difference, sortBy, uniq } from "es-toolkit";

import { quorumSize } from "../../../../model/raft/quorum.ts";
import type {
  PropertyResult,
  RecoveryTimeEstimate,
  ScenarioFile,
  Trace,
} from "../../../../traces/format/documents.ts";
import type {
  ComparisonCell,
  IncidentImprovement,
  LoggedOutage,
} from "../../../../traces/format/incident.ts";
import { toCliArguments, type ModelOptions } from "../../../../traces/format/options.ts";
import { formatChance, formatEstimatedTime } from "../../../../traces/render/estimate.ts";
import type { Plan } from "../../../plan/planned-task.ts";
import { buildUnstartedResult, type TaskRunner } from "../../../plan/check-state.ts";
import { Scheduler } from "../../../plan/scheduler.ts";
import { defaultLatencyMs } from "../../../plan/tasks.ts";
import { resolvePlan } from "../../../plan/plan.ts";
import type { CheckResult } from "../../../plan/results.ts";
import { buildModel, resolveVariant } from "../../../plan/options/setup.ts";
import { resolveProperties } from "../../../plan/options/user-files.ts";
import { stopDescriptions } from "../../../methods/reasons.ts";
import { computeMaxCoveredDelay } from "../../../methods/proofs/any-state/applicability.ts";
import { safetyProperties } from "../../../properties/properties.ts";
import type { Limits } from "../../../explore/limits.ts";
import { formatCommandHint } from "../../../../traces/util/command-hint.ts";
import { formatWithThousandsSeparators } from "../../../../traces/util/format.ts";
import { upgradeAdvice } from "./advice.ts";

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
  readonly runners: readonly TaskRunner[];
  /** The limits of all checks together. */
  readonly limits: Limits;
  /** Receives the result after each check. What is still to be checked is unknown in it. */
  readonly onPartial?: (result: ImprovementResult) => void;
}

export interface ImprovementResult {
  readonly improvement: IncidentImprovement;
  /** An execution of the cluster as it was that never reaches a stable leader. */
  readonly livelock?: Trace | undefined;
  /** The slowest recovery with PreVote, if messages take no time. */
  readonly worstWithPreVote?: Trace | undefined;
  /** The check behind each cell that fails. */
  readonly failures?: ReadonlyMap<ComparisonCell, FailedCheck>;
}

interface FailedCheck {
  readonly variant: string;
  readonly options: ModelOptions;
  readonly property: string;
  /** Whether `livelock` is a counterexample for the cell. */
  readonly isShownByLivelock: boolean;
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

/** A check, whose result is unknown until `runChecks` replaces it. */
interface PlannedCheck {
  readonly options: ModelOptions;
  readonly tasks: Plan;
  result: CheckResult;
}

/** One variant, and its checks from the start of the outage. */
interface Column {
  readonly title: string;
  readonly variant: string;
  readonly progress: PlannedCheck;
  readonly recovery: PlannedCheck;
  readonly safety: PlannedCheck;
}

type Heading = Pick<Column, "title" | "variant">;

interface Columns<Content = Column> {
  readonly asItWas: Content;
  /** It is null unless PreVote needs an upgrade. */
  readonly upgraded: Content | null;
  readonly withPreVote: Content;
}

interface Comparison extends Columns {
  /** PreVote is enabled before the rejoin. It is null if no rejoin caused the outage. */
  readonly prevention: PlannedCheck | null;
  /** Liveness under harder conditions, with a check for each column. */
  harderRows: readonly { readonly label: string; readonly checks: readonly PlannedCheck[] }[];
}

const listColumns = <Content>({ asItWas, upgraded, withPreVote }: Columns<Content>): Content[] =>
  compact([asItWas, upgraded, withPreVote]);

/** Runs the checks, and states whether PreVote would have helped. */
export async function checkImprovement(request: ImprovementRequest): Promise<ImprovementResult> {
  const { scenario, variant, release: title, limits } = request;
  if (resolveVariant(variant).rules.preVote)
    return omitTable(alreadyOn, [{ title, variant }], scenario);
  const headings = selectVariants({ title, variant });
  const settled = concludeFromLogs(request);
  if (settled !== null) return omitTable(settled, listColumns(headings), scenario);
  const scheduler = new Scheduler(request.runners);
  const prevention = planPrevention(headings.withPreVote, request);
  const concludeWithoutState = (reason: string): ImprovementResult => {
    const conclusion: Conclusion = isPrevented(prevention)
      ? recommendPreVote(headings, prevention)
      : { preVote: "unknown", conclusion: `Unknown: ${reason}.` };
    return omitTable(conclusion, listColumns(headings), scenario);
  };
  if (!request.isStateKnown) {
    await Promise.all(runChecks(compact([prevention]), scheduler, limits));
    return concludeWithoutState("the logs do not show the state at the start of the outage");
  }

  const comparison: Comparison = { ...planColumns(headings, request), prevention, harderRows: [] };
  const columns = listColumns(comparison);
  const fitsLogs = () => !isContradicted(comparison.asItWas.progress.result, request);
  const summarize = (): ImprovementResult =>
    fitsLogs()
      ? buildTable(comparison, request)
      : concludeWithoutState(
          "the outage lasted longer than the model allows without further faults",
        );
  const report = async (done: Promise<unknown>) =>
    done.then(() => request.onPartial?.(summarize()));
  const progress = columns.map((column) => column.progress);
  const decisive = runChecks(
    compact([...progress, prevention]),
    scheduler,
    limits.share(firstShare),
  );
  // No row is printed before liveness is known, because that decides which rows there are.
  async function checkFurther(): Promise<void> {
    await Promise.all(decisive.slice(0, progress.length));
    if (!fitsLogs()) return;
    if (isFixed(comparison)) comparison.harderRows = planHarderRows(columns, scenario);
    const further = [
      ...columns.map(({ safety }) => safety),
      ...comparison.harderRows.flatMap(({ checks }) => checks),
      ...columns.map(({ recovery }) => recovery),
    ];
    await Promise.all(runChecks(difference(further, progress), scheduler, limits).map(report));
  }
  await Promise.all([...decisive.map(report), checkFurther()]);
  return summarize();
}

/**
 * Returns the variants to compare. No etcd server before 3.4 can enable PreVote, and the PreVote of
 * the 3.1 library can deadlock (etcd#9586), so the fix for those versions includes an upgrade.
 */
function selectVariants(asItWas: Heading): Columns<Heading> {
  if (resolveVariant(asItWas.variant).rules.wording !== "3.1") {
    const variant = buildModel(asItWas.variant, { preVote: true }).variant.name;
    return { asItWas, upgraded: null, withPreVote: { title: "with PreVote", variant } };
  }
  return {
    asItWas,
    upgraded: { title: "etcd 3.4", variant: "etcd-3.4" },
    withPreVote: { title: "3.4 + PreVote", variant: "etcd-3.4+prevote" },
  };
}

function planCheck({ variant }: Heading, options: ModelOptions, names: string[]): PlannedCheck {
  const tasks = halveSamples(resolvePlan(variant, options, resolveProperties(names)));
  return { options, tasks, result: buildUnstartedResult(tasks) };
}

const withoutTraces = (planned: PlannedCheck): PlannedCheck => ({
  ...planned,
  tasks: planned.tasks.map((task) => ({ ...task, needsOnlyVerdicts: true })),
});

function planColumns(
  headings: Columns<Heading>,
  { scenario, outage }: ImprovementRequest,
): Columns {
  const plan = (heading: Heading, ...further: string[]): Column => ({
    ...heading,
    progress: planCheck(heading, { scenario }, [liveness, "ElectionRounds", ...further]),
    recovery: planCheck(heading, { scenario }, [
      heading === headings.asItWas ? `RecoveryTime:${roundToSeconds(outage)}s` : "RecoveryTime",
    ]),
    safety: withoutTraces(planCheck(heading, { scenario }, ["safety"])),
  });
  // The worst time is compared with the real outage, and drawn for PreVote.
  const worstTime = countRunning(scenario) <= maxMembersForWorstTime ? ["TimeToStableLeader"] : [];
  return {
    // The lasso of StepDowns shows a livelock best, because leaders keep stepping down in it.
    asItWas: plan(headings.asItWas, "StepDowns", ...worstTime),
    upgraded: headings.upgraded && plan(headings.upgraded),
    withPreVote: plan(headings.withPreVote, ...worstTime),
  };
}

const roundToSeconds = ({ durationMs }: LoggedOutage): number =>
  Math.max(1, Math.round(durationMs / 100)) / 10;

function planPrevention(withPreVote: Heading, { outage, scenario }: ImprovementRequest) {
  // Nothing prevents an outage if one of two members is away.
  if (outage.cause.kind !== "higherTerm" || scenario.cluster!.length <= 2) return null;
  return planCheck(withPreVote, createPreventionOptions(scenario), preventionProperties);
}

const planHarderRows = (columns: readonly Column[], scenario: ScenarioFile) =>
  harderConditions.flatMap(({ label, getOptions }) => {
    const options = getOptions(scenario);
    if (options === null) return [];
    // A livelock of the same cluster remains one if messages may also be lost or delayed.
    const checks = columns.map((column) =>
      options.scenario === scenario && verdictOf(column) === "violated"
        ? column.progress
        : withoutTraces(planCheck(column, options, [liveness])),
    );
    return { label, checks };
  });

/** The table shows at most two digits, so it makes do with half of the usual sample. */
const halveSamples = (tasks: Plan): Plan =>
  tasks.map(({ scope, ...task }) => ({
    ...task,
    scope: scope.kind === "latency" ? { ...scope, effort: scope.effort / 2 } : scope,
  }));

/** Runs checks that share `limits`, and stores their results. Returns a promise for each. */
const runChecks = (checks: readonly PlannedCheck[], scheduler: Scheduler, limits: Limits) =>
  scheduler
    .add(
      checks.map(({ tasks }) => tasks),
      limits,
    )
    .map(async (result, i) => (checks[i]!.result = await result));

/** Enlarges a cluster with copies of its most up-to-date running member, as followers. */
function addFollowers(scenario: ScenarioFile, size: number): ScenarioFile {
  const cluster = [...scenario.cluster!];
  const running = cluster.filter(({ condition }) => condition !== "down");
  const model =
    running.find(({ role }) => role === "leader") ??
    sortBy(running, [
      ({ log }) => log.at(-1)?.term ?? 0,
      ({ log }) => log.at(-1)?.last ?? 0,
      "name",
    ]).at(-1)!;
  const { id, progress, ...state } = model;
  while (cluster.length < size)
    cluster.push({ ...state, name: `(added member ${cluster.length + 1})`, role: "follower" });
  return { ...scenario, cluster };
}

const countRunning = ({ cluster = [] }: ScenarioFile): number =>
  cluster.filter(({ condition }) => condition !== "down").length;

/* The table. */

const omitTable = (conclusion: Conclusion, columns: Heading[], scenario: ScenarioFile) => ({
  improvement: { ...conclusion, columns, rows: [], bounds: describeBounds(scenario) },
});

const invariantNames = safetyProperties.map(({ name }) => name);

function buildTable(comparison: Comparison, request: ImprovementRequest): ImprovementResult {
  const { asItWas, withPreVote, harderRows } = comparison;
  const { scenario } = request;
  const columns = listColumns(comparison);
  const fill = (label: string, format: (column: Column) => ComparisonCell) => ({
    label,
    cells: columns.map(format),
  });
  const fillEstimate = (label: string, format: (estimate: RecoveryTimeEstimate) => string) =>
    fill(label, (column) => {
      const estimate = findEstimate(column);
      return estimate === undefined ? unknown : { text: format(estimate) };
    });
  const failures = new Map<ComparisonCell, FailedCheck>();
  function fillCell(checked: PlannedCheck, property: string): ComparisonCell {
    const cell =
      property === "ElectionRounds"
        ? formatWorstCase(findResult(checked, property))
        : formatVerdicts(checked, property === "safety" ? invariantNames : [property]);
    const { variant } = checked.result.results[0]!;
    const isShownByLivelock = checked === asItWas.progress && property === liveness;
    if (cell.status === "fail")
      failures.set(cell, { variant, options: checked.options, property, isShownByLivelock });
    return cell;
  }
  const rows = [
    fill("States explored", ({ progress }) => formatStates(progress)),
    fill(`Safety (${invariantNames.length} invariants)`, ({ safety }) =>
      fillCell(safety, "safety"),
    ),
    fill("Liveness (a stable leader)", ({ progress }) => fillCell(progress, liveness)),
    ...harderRows.map(({ label, checks }) => ({
      label,
      cells: checks.map((each) => fillCell(each, liveness)),
    })),
    fill("Election rounds, worst case if no vote splits", ({ progress }) =>
      fillCell(progress, "ElectionRounds"),
    ),
    fillEstimate("Sampled recovery time, mean", ({ meanMs }) => formatEstimatedTime(meanMs, 2)),
    fillEstimate("  99th / 99.9th percentile", ({ p99Ms, p999Ms }) =>
      [p99Ms, p999Ms].map((time) => formatEstimatedTime(time, 2)).join(" / "),
    ),
  ];
  const hasUnknown = rows.some(({ cells }) => cells.includes(unknown));
  const [before, after] = [asItWas.progress.result.traces, withPreVote.progress.result.traces];
  return {
    improvement: {
      ...drawConclusion(comparison),
      columns: columns.map(({ title, variant }) => ({ title, variant })),
      rows,
      ...(columns.some(({ progress }) => isExhausted(progress)) && {
        search: '"All" is an exhaustive search of every interleaving of messages and timeouts.',
      }),
      ...(hasUnknown && { undecided: explainUnknownCells(comparison) }),
      bounds: describeBounds(scenario, harderRows.length > 0 ? selectDelay(scenario) : 0),
    },
    failures,
    livelock: before[before["StepDowns"]?.claim.kind === "lasso" ? "StepDowns" : liveness],
    worstWithPreVote: verdictOf(withPreVote) === "holds" ? after["TimeToStableLeader"] : undefined,
  };
}

const unknown: ComparisonCell = { text: "unknown", status: "unknown" };

function explainUnknownCells(comparison: Comparison): string {
  const checks = [
    ...listColumns(comparison).flatMap(({ safety, progress, recovery }) => [
      safety,
      progress,
      recovery,
    ]),
    ...comparison.harderRows.flatMap((row) => row.checks),
  ];
  const reasons = checks.map(({ result: { results, explorations } }) => {
    const open = results.find(({ verdict }) => verdict === "unknown");
    const stop = explorations.at(-1)?.stopReason;
    return open && (stop == null ? open.reason : `a search ${stopDescriptions[stop]}`);
  });
  return `Some cells are unknown: ${uniq(compact(reasons)).join("; ") || "the checks leave them open"}.`;
}

function findResult({ result: { results } }: PlannedCheck, property: string): PropertyResult {
  const result = results.find((candidate) => candidate.property === property);
  if (result === undefined) throw new Error(`${property} was not checked`);
  return result;
}

const verdictOf = ({ progress }: Column) => findResult(progress, liveness).verdict;

const isFixed = ({ asItWas, withPreVote }: Columns): boolean =>
  verdictOf(asItWas) === "violated" && verdictOf(withPreVote) === "holds";

/** Returns the recovery time, unless its simulation was stopped or some runs did not recover. */
const findEstimate = ({ recovery }: Column): RecoveryTimeEstimate | undefined =>
  recovery.result.results.find(({ verdict }) => verdict === "estimated")?.recovery;

/** Returns the search behind a check's verdicts, preferably an exhaustive one. */
function findBasis({ result: { results } }: PlannedCheck): PropertyResult["basis"] {
  const bases = compact(results.map(({ verdict, basis }) => verdict !== "unknown" && basis));
  return bases.find(({ kind }) => kind === "exhaustive") ?? bases[0];
}

const isExhausted = (checked: PlannedCheck): boolean =>
  findBasis(checked)?.kind === "exhaustive" && checked.result.checks[0]!.complete;

function formatStates(checked: PlannedCheck): ComparisonCell {
  const basis = findBasis(checked);
  if (basis === undefined) return unknown;
  const states = formatWithThousandsSeparators(basis.states);
  if (isExhausted(checked)) return { text: `all ${states}` };
  return { text: `${states} (${basis.kind === "exhaustive" ? "partial" : basis.kind})` };
}

function formatVerdicts(checked: PlannedCheck, properties: readonly string[]): ComparisonCell {
  const results = properties.map((property) => findResult(checked, property));
  const verdicts = results.map(({ verdict }) => verdict);
  if (verdicts.includes("violated"))
    return { text: properties.includes(liveness) ? "FAIL (livelock)" : "FAIL", status: "fail" };
  // An invariant is vacuous if the scenario never exercises it, such as one about writes.
  if (!verdicts.includes("holds") || verdicts.includes("unknown")) return unknown;
  const isProved = results.some(({ basis }) => basis?.kind === "proof");
  return { text: isProved ? "pass (proved)" : "pass", status: "pass" };
}

function formatWorstCase({ worst, upperBound, verdict }: PropertyResult): ComparisonCell {
  if (upperBound !== undefined) return { text: `at most ${upperBound}`, status: "pass" };
  if (worst === undefined && verdict === "violated")
    return { text: "FAIL (livelock)", status: "fail" };
  if (worst === undefined || verdict === "unknown") return unknown;
  return { text: String(worst), status: worst === "unbounded" ? "fail" : "pass" };
}

/** @param delay - The delay of the row for delayed messages, in ticks, or 0 if there is none. */
function describeBounds(scenario: ScenarioFile, delay = 0): string {
  const { cluster = [], tickMs, electionTick } = scenario;
  const down = cluster.length - countRunning(scenario);
  const delayed =
    delay <= 0
      ? ""
      : `, unless a row differs (delays: up to ${delay * tickMs!} ms, if split votes end)`;
  return (
    `${cluster.length} members${down > 0 ? ` (${down} down or silent)` : ""}, ` +
    `instant messages and no further faults or writes${delayed}; ` +
    `times simulated at ${defaultLatencyMs} ms latency; ` +
    `election timeout ${electionTick} × ${tickMs} ms`
  );
}

/* The conclusion. */

type Conclusion = Pick<
  IncidentImprovement,
  "preVote" | "conclusion" | "answer" | "details" | "command"
>;

const alreadyOn: Conclusion = { preVote: "alreadyOn", conclusion: "PreVote is already on." };

const doesNotHelp = (reason: string, when = ""): Conclusion => ({
  preVote: "doesNotHelp",
  conclusion: `PreVote would not have helped${when}: ${reason}`,
});

/** Returns the conclusion if it needs no search, and otherwise null. */
function concludeFromLogs({ scenario, outage, rounds, isStateKnown }: ImprovementRequest) {
  const { kind } = outage.cause;
  const [size, running] = [scenario.cluster!.length, countRunning(scenario)];
  // The elections that follow the return of a quorum are not checked.
  const when = " before a quorum was back";
  if (running < quorumSize(size) && (isStateKnown || kind === "quorumDown"))
    return doesNotHelp(
      `no leader can be elected while ${size - running} of ${size} members are down or cut off.`,
      when,
    );
  if (kind === "quorumUnreachable" || (kind === "peersUnreachable" && outage.clusterWide))
    return doesNotHelp("the members were not in contact.", when);
  if (kind === "transfer") return doesNotHelp("a leadership transfer skips the pre-vote.");
  if (
    rounds === 1 &&
    outage.clusterWide &&
    !["higherTerm", "peersUnreachable", "unknown"].includes(kind)
  )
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
function createPreventionOptions({ cluster, electionTick }: ScenarioFile): ModelOptions {
  const conditions = cluster!.length >= 5 ? { members: 5 } : { delay: 1, proposals: 1 };
  return { scenario: "partition", ...conditions, electionTick: electionTick! };
}

/** PreVote counts as shortening a recovery if it cuts the mean time to at most this fraction. */
const helpfulFraction = 0.8;

function drawConclusion(comparison: Comparison): Conclusion {
  const { asItWas, withPreVote, prevention } = comparison;
  const [before, after] = [verdictOf(asItWas), verdictOf(withPreVote)];
  if (isPrevented(prevention) || isFixed(comparison))
    return recommendPreVote(comparison, prevention, describeLivelock(comparison));
  if (after === "violated") return doesNotHelp("with it, a stable leader may never be elected.");
  if (after !== "holds" || prevention !== null) {
    const searches = (prevention ?? withPreVote.progress).result.explorations;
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

const isPrevented = (prevention: PlannedCheck | null): boolean =>
  prevention?.result.results.every(
    ({ verdict, worst = 0 }) => verdict === "holds" && worst === 0,
  ) === true;

/** Says how rarely the livelock lasts as long as it did. */
function describeLivelock({ asItWas }: Columns): string[] {
  if (verdictOf(asItWas) !== "violated") return [];
  // There is an estimate only if every simulated run recovered.
  const tail = findEstimate(asItWas)?.atLeast[0];
  if (tail === undefined) return [];
  return [
    `Without it, only luck ends the livelock: the chance that it lasts ${tail.ms / 1000} s or more is ${formatChance(tail.chance)}.`,
  ];
}

function recommendPreVote(
  { upgraded, withPreVote }: Columns<Heading>,
  prevention: PlannedCheck | null,
  remarks: readonly string[] = [],
): Conclusion {
  const answer = `Yes. ${upgraded === null ? "Enable --pre-vote." : upgradeAdvice}`;
  const conclusion = [answer, ...remarks].join(" ");
  if (prevention === null || !isPrevented(prevention))
    return { preVote: "helps", conclusion, answer, details: remarks.join(" ") };
  const args = toCliArguments({ ...prevention.options, property: "ElectionRounds,StepDowns" });
  return {
    preVote: "helps",
    conclusion: `${conclusion} ${describePrevention(prevention.result)}`,
    answer,
    details: [...remarks, describePrevention(prevention.result)].join(" "),
    command: formatCommandHint(`check ${withPreVote.variant} ${args.join(" ")}`),
  };
}

function describePrevention(prevention: CheckResult): string {
  const { scenarioSettings, network } = prevention.checks[0]!;
  const { partitions, restarts, proposals } = scenarioSettings.budgets;
  const faults = prevention.results.every(({ method }) => method === "absent-member")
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
