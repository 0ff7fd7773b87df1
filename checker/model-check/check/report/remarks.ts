/**
 * Writes the text below the results of a check, for the terminal and for the HTML report. It has
 * three parts:
 *
 * - `describeScenarioBounds` says what the table covers, as in "Every interleaving of rejoin: 3
 *   members, …".
 * - `listNotes` gives the caveats and findings that fit neither the headline nor the table.
 * - `listDetails` lists every search with all of its bounds, for `--verbose`.
 */

import { compact, isEqual, isNumber, maxBy, omit, partition, pickBy, sum, uniq } from "es-toolkit";

import { isAboutSafety, isViolation, type Verdict } from "#checker/verdict/result.ts";
import { formatBounds, formatTicks, type Bounds } from "#checker/model-check/check/bounds.ts";
import {
  findPrimaryFailure,
  listPrimaryFailures,
} from "#checker/model-check/check/primary-failure.ts";
import {
  boundsNewEntries,
  hasOwnBound,
  hasSuspectedRun,
  hasUnrecoveredRuns,
  isInTable,
  isLivelock,
  listScenarioResults,
  type Result,
  type Row,
} from "#checker/model-check/check/result.ts";
import {
  buildAskedSetup,
  zeroDelaySuffix,
  setsTimers,
  shortRejoinName,
} from "#checker/model-check/check/suite/searches.ts";
import { methodTitles } from "#checker/core/findings/reasons.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import { listUncheckedExports } from "#checker/model-check/modules/loading/registry.ts";
import { hasUserModule } from "#checker/model-check/modules/mutants.ts";
import {
  endSentence,
  formatDuration,
  formatList,
  formatWithThousandsSeparators,
} from "#traces/util/format.ts";
import { stateProblem } from "./headline.ts";
import { describeChangedRecords } from "./changed-records.ts";
import { listComparisonDetails } from "./comparison.ts";
import { formatPercentage } from "./estimate.ts";
import { describeKnownBug, findShownBug } from "./known-bugs.ts";
import { listRolloutNotes } from "#checker/model-check/check/rollout/rollout-lines.ts";
import { missesChange } from "./search-lines.ts";
import { coversOneScenario, describeCell, isWorstTime, selectWeakest } from "./table.ts";

/** Says what the table of a scenario covers, in a few lines. What sets its rows apart is in their labels. */
export function describeScenarioBounds(rows: readonly Row[]): string[] {
  const results = rows
    .flatMap(listScenarioResults)
    .filter(({ bounds, verdict }) => bounds && verdict !== "not checked")
    // Ignore the extra search with zero delay. A violation there is also one with a delay, and it
    // limits nothing that holds.
    .filter(({ search }) => !search.id.endsWith(zeroDelaySuffix));
  const searched = results.filter(({ method }) => method !== "simulation");
  if (results.length === 0) return [];

  // A user who asks about one scenario or property may quote the numbers, so give all of their
  // conditions.
  const isAsked = rows.every(coversOneScenario);
  // If the user has set the timers, the headline already states them.
  const namesTimeout =
    isAsked && !setsTimers(rows[0]!.request) && results.some(dependsOnTimeoutLength);
  if (searched.length === 0)
    return compact([
      `Simulated with ${formatSharedBounds(results, namesTimeout)}.`,
      describeUnobservedOutage(rows),
    ]);

  const ids = uniq(searched.map(({ search }) => search.id));
  // Match by prefix, because the name has a suffix if the members were rearranged for a module.
  const names = ids.length === 1 ? ids : ids.filter((id) => !id.startsWith(shortRejoinName));
  const lag = names.length < ids.length ? describeShortLag(searched) : "";
  const scenario = names.length === 1 ? names[0]! : "each row's scenario";
  const claim = compact([
    describeExtent(searched, scenario),
    formatSharedBounds(searched, namesTimeout),
  ]);
  const text = `${claim.join(": ")}.${describeNewEntries(searched)}${lag}${describeLongerTimeouts(rows)}`;
  return compact([
    ...withMessageTimes(text, results, isAsked),
    describeHorizon(rows),
    describeUnobservedOutage(rows),
  ]);
}

/**
 * Says which properties were searched in a smaller form of rejoin, in which the follower is only 2
 * entries behind.
 */
function describeShortLag(results: readonly Result[]): string {
  const shortened = results.filter(({ search }) => search.id.startsWith(shortRejoinName));
  const [writes, repeated] = partition(
    shortened,
    ({ property }) => property === "EventuallyCommitted",
  );
  const write =
    writes.length > 0
      ? " For your own variant, EventuallyCommitted starts with the returning member only 2 entries behind."
      : "";
  if (repeated.length === 0) return write;
  const names = uniq(
    repeated.map((result) => (isAboutSafety(result) ? "safety" : result.property)),
  );
  return `${write} The whole of rejoin was too large for a search of ${formatList(names)}, so the returning member was put only 2 entries behind.`;
}

/** Tests whether a result is about a time or a stall, in a cluster whose members all have the same settings. */
function dependsOnTimeoutLength(result: Result): boolean {
  const { overrides = [], pauseTicks, latencyMs } = result.bounds!;
  const isTimed = isWorstTime(result) || latencyMs !== undefined || pauseTicks !== undefined;
  return isTimed && overrides.length === 0;
}

/** Adds the latency of a simulation to a text, and a line for each thing that a worst case leaves out. */
function withMessageTimes(text: string, results: readonly Result[], isAsked: boolean): string[] {
  const latencies = uniq(results.flatMap(({ bounds }) => bounds?.latencyMs ?? []));
  const latency = `a latency of ${formatList(latencies.map(String), "or")} ms`;
  const worst = results.filter((each) => isNumber(each.worstCase?.value) && !isLivelock(each));
  const lines = [text];
  if (worst.some((each) => isWorstTime(each) && each.bounds!.pauseTicks))
    lines.push("The time counts a stalled leader as a leader, although it serves no client.");

  if (worst.some((each) => each.bounds!.delay === "sync" && (isAsked || isWorstTime(each)))) {
    const simulation = ` The simulation has ${latencies.includes(0) ? "" : "both, with "}${latency}.`;
    const omission = "Zero message delay leaves out travel time and split votes.";
    lines.push(latencies.length === 0 ? omission : omission + simulation);
  } else if (latencies.length > 0) lines[0] += ` Times are simulated, with ${latency}.`;
  return lines;
}

/** Explains the cell "no run recovered". */
function describeHorizon(rows: readonly Row[]): string | null {
  const stuck = rows.flatMap(listScenarioResults).filter(hasUnrecoveredRuns);
  const horizons = uniq(stuck.map(({ recovery }) => formatDuration(recovery!.horizonMs)));
  return stuck.length === 0 ? null : `A simulated run is given up after ${horizons.join(" or ")}.`;
}

/** Explains the cell "no run took 13 s". Its bound can exceed the estimate of a worse row, so it is no cell. */
function describeUnobservedOutage(rows: readonly Row[]): string | null {
  const chances = rows
    .flatMap(listScenarioResults)
    .flatMap(
      ({ verdict, recovery }) => (verdict === "estimated" && recovery?.atLeast[0]?.chance) || [],
    );
  const unseen = maxBy(
    chances.filter(({ value }) => value === 0),
    ({ high }) => high,
  );
  if (unseen === undefined) return null;
  return `Where no run took that long, the number of runs shows only that the chance is ${formatPercentage(unseen)}.`;
}

/** Explains the cell "holds up to 2 new entries". */
function describeNewEntries(results: readonly Result[]): string {
  if (!results.some(boundsNewEntries)) return "";
  return ' "New entries" are those beyond the end of the longest initial log. The proof of safety covers no execution with more of them, unless you raise --max-entries.';
}

/** A built-in scenario's timeout may have been lengthened for progress (see `scenarioForProgress`). */
function describeLongerTimeouts(rows: readonly Row[]): string {
  const longer = rows.flatMap((row) => {
    const asked = buildAskedSetup(row.request).scenario.electionTick;
    return listScenarioResults(row)
      .flatMap(({ bounds }) => bounds?.timeout ?? [])
      .filter(({ electionTick }) => electionTick > asked)
      .map(({ electionTick, tickMs }) => formatTicks(electionTick, tickMs));
  });
  if (longer.length === 0) return "";
  return ` For liveness, the election timeout was raised to ${uniq(longer).join(" or ")}.`;
}

/** A search stops at a violation, so only one that ends otherwise has seen every interleaving. */
function describeExtent(results: readonly Result[], scenario: string): string {
  const select = (...verdicts: Verdict[]) =>
    results.filter(({ verdict }) => verdicts.includes(verdict));
  if (select("holds", "vacuous").length === 0 || results.some(hasOwnBound)) return `In ${scenario}`;
  const open = uniq(select("unknown", "none found").map((each) => `"${describeCell(each)}"`));
  const exception =
    open.length === 0 ? "" : `, except where the table says ${formatList(open, "or")}`;
  return `Every interleaving of ${scenario}${exception}`;
}

/** Says what rejoin is, unless the user has changed it. */
export function introduceDefaultScenario(rows: readonly Row[]): string | null {
  const isDefault = rows.every(
    ({ request }) => !request.options.set && buildAskedSetup(request).scenario.name === "rejoin",
  );
  return isDefault
    ? `In rejoin, ${formatBounds({ scenario: resolveScenario("rejoin").description })}.`
    : null;
}

function formatSharedBounds(results: readonly Result[], namesTimeout: boolean): string {
  const all = results.map(({ bounds }): Bounds =>
    omit(bounds!, [
      "scenario",
      "overrides",
      "maxNewEntries",
      "searchedCampaigns",
      "release",
      "conditions",
    ]),
  );
  const shared = pickBy(all[0]!, (value, name) => all.every((each) => isEqual(each[name], value)));
  // A delay is given with its time, unless the ticks of the rows differ.
  const [tickMs, ...others] = uniq(results.map(({ bounds }) => bounds!.timeout?.tickMs));
  // The headline already states the length of a stall.
  const shown = omit(shared, namesTimeout ? ["pauseTicks"] : ["pauseTicks", "timeout"]);
  return formatBounds(shown, ", ", others.length === 0 ? tickMs : undefined);
}

/**
 * Returns the footnote for the "*" in "holds*", which names what was assumed. Returns null if no
 * result has assumptions.
 */
export function explainAssumptionMarker(results: readonly Result[]): string | null {
  const assumptions = uniq(results.flatMap(({ assumes = [] }) => assumes));
  if (assumptions.length === 0) return null;
  const sentences = assumptions.map(
    (each, i) => `${i === 0 ? "Assumes" : "Also assumes"} that ${each}.`,
  );
  return `* ${sentences.join(" ")} That was tested on a sample of steps, which can miss a rare value.`;
}

/** Returns the sentences about one row that neither the first line nor the table has. */
export function listNotes(row: Row): string[] {
  const { label, isCompared } = row.request;
  const failure = findPrimaryFailure(row);
  const problems = listUnexplained(row).map((result) => stateProblem(label, result));

  // Notes such as "a member can panic" are shown from every search. But beside a violation, show
  // only its own notes.
  const noted =
    failure && isViolation(failure) ? [failure] : row.results.filter(hasSelfContainedNotes);
  const clauses = [
    ...noted.flatMap((result) => listNotesOn(result, failure)),
    ...describeChangedRecords(row.request),
    ...listScenarioGaps(row),
    ...listRejectedEstimates(row),
    ...listOmittedScenarios(row),
    ...listOmittedProperties(row),
    ...listRolloutNotes(row),
  ];
  const notes = clauses.map((clause) => endSentence(`${isCompared ? label : "Note"}: ${clause}`));
  // In a comparison of suites, the row's own line has already named the bug.
  const isNamed = isCompared && !coversOneScenario(row) && findShownBug(row) !== undefined;
  return uniq(compact([...problems, !isNamed && describeKnownBug(row), ...notes]));
}

/**
 * Returns a result's notes. If a suspected run is printed below them, a note about a different run
 * says so, or it would seem to describe that one.
 */
function listNotesOn(result: Result, failure: Result | undefined): readonly string[] {
  const { notes = [], trace } = result;
  const isOtherRun = trace?.claim.kind === "walk" && trace !== failure?.trace;
  if (!isOtherRun || failure === undefined || !hasSuspectedRun(failure)) return notes;
  return notes.map((note) => `apart from the suspected run, ${note}`);
}

/**
 * Tests whether a result's notes make sense out of context. Those of the absent-member proof hold
 * only in its scenario, which the output shows only for the table.
 */
const hasSelfContainedNotes = ({ method, search }: Result): boolean =>
  method !== "absent-member" || isInTable(search);

/** Lists the problems whose reason the first line does not give. */
function listUnexplained(row: Row): Result[] {
  const [failure, ...others] = listPrimaryFailures(row);
  if (failure === undefined) return [];
  const undecided = others.filter(
    (each) => isInTable(each.search) && !isViolation(each) && each.reason !== failure.reason,
  );
  const isInComparison = row.request.isCompared && coversOneScenario(row);
  const isExplained = isLivelock(failure) && !failure.lacksQuorum;
  return isInComparison && !isExplained ? [failure, ...undecided] : undecided;
}

/** Says what the table of a scenario leaves out. */
function listScenarioGaps(row: Row): string[] {
  const searches = listScenarioResults(row).filter(
    ({ search, cause }) => search.id !== "simulation" && cause === undefined,
  );
  if (searches.length === 0) return [];
  const { verdict, search, reason } = selectWeakest(searches);
  if (searches.every((each) => each.verdict === verdict) && verdict === "not checked")
    return [`${search.id} was not checked, because ${reason}`];
  return searches.every(missesChange) && findPrimaryFailure(row) === undefined
    ? [`the change never ran ${search.where}`]
    : [];
}

/**
 * Explains the simulated times that were withheld because they would mislead, as when a member
 * never gets a leader. Beside a counterexample, such a note would seem to contradict it, so there
 * is none.
 */
function listRejectedEstimates(row: Row): string[] {
  if (row.results.some(isViolation)) return [];
  return listScenarioResults(row)
    .filter((each) => each.verdict === "not checked" && each.recovery && !hasUnrecoveredRuns(each))
    .map(({ reason }) => reason!);
}

/**
 * Names the scenarios that were skipped. The line "Other scenarios" normally does, but a
 * counterexample replaces that line.
 */
function listOmittedScenarios({ results }: Row): string[] {
  if (!results.some(isViolation)) return [];
  return results
    .filter(({ search, verdict }) => search.aside === "otherScenario" && verdict === "not checked")
    .filter(({ cause }) => cause === undefined)
    .map(({ search, reason }) => `the scenario ${search.id} was left out, because ${reason}`);
}

/**
 * Warns of properties that a module's file exports but that were not checked. Only `--property`
 * asks for those.
 */
function listOmittedProperties({ request: { variant, named } }: Row): string[] {
  return (named.length > 0 ? [] : listUncheckedExports(variant)).map(
    (name) =>
      `the module's export "${name}" was not checked. Pass its file to --property, or add it to variant.invariants`,
  );
}

/** Returns the size of the searches behind some results. One that decides several properties counts once. */
export function countStates(results: readonly Result[]): number {
  // The proof from any state is the same in every scenario.
  const searches = Map.groupBy(results, ({ search, method }) =>
    method === "any-state" ? method : `${search.id} ${method}`,
  );
  return sum(
    [...searches.values()].map((alike) => Math.max(...alike.map(({ states = 0 }) => states))),
  );
}

/** Lists every search of a row, with all of its bounds and results. */
export function listDetails({
  request,
  results,
  advisoryResults,
}: Row): { title: string; items: string[] }[] {
  const shown = [...results, ...advisoryResults].filter(({ cause }) => cause !== "ended");
  const searches = Map.groupBy(shown, ({ search, bounds }) => JSON.stringify([search.id, bounds]));
  return [...searches.values()].map((searchResults) => {
    const { search, bounds, comparison } = searchResults[0]!;
    // The `base` of a rolling upgrade is its new variant.
    const isOfBase = search.aside === "base" || search.kind === "alone";
    const subject = isOfBase ? request.variant.base!.name : request.label;
    const outcomes = [...Map.groupBy(searchResults, describeOutcome)].map(
      ([outcome, alike]) => `${alike.map(({ property }) => property).join(", ")}: ${outcome}`,
    );
    const items = [
      bounds && `Bounds: ${formatBounds(bounds)}`,
      ...outcomes,
      ...(comparison === undefined ? [] : listComparisonDetails(comparison)),
    ];
    return { title: `${subject} ${search.where}`, items: compact(items) };
  });
}

function describeOutcome(result: Result): string {
  const { method, states = 0, reason } = result;
  const plural = result.basis === "proof" ? "abstract states" : nameUnit(result);
  const unit = states === 1 ? plural.slice(0, -1) : plural;
  const effort =
    method && `${methodTitles[method]} (${formatWithThousandsSeparators(states)} ${unit})`;
  return compact([
    describeCell(result),
    effort,
    reason,
    missesChange(result) && "the change never ran",
  ]).join("; ");
}

/** Says what the `states` of a result count. */
export function nameUnit({
  method,
  basis,
  search,
}: Result): "simulated steps" | "steps" | "states" {
  if (method === "simulation") return "simulated steps";
  if (method === "random-search" || method === "trap-search" || method === "catch-up")
    return "steps";
  // A task that was abandoned has a count, but no method or basis.
  if (basis === undefined && search.kind === "baseComparison") return "simulated steps";
  return (basis ?? "sample") === "sample" && search.kind === "randomFaults" ? "steps" : "states";
}

/**
 * Recommends the default check if a comparison has searched only one scenario of a modified
 * variant. Returns null otherwise.
 */
export function recommendDefaultCheck(rows: readonly Row[]): string | null {
  const changes = rows
    .map(({ request }) => request.variant)
    .filter(({ base }) => base !== undefined)
    // A mutant has no file, and is known to be wrong.
    .filter(({ rules }) => rules.module === undefined || hasUserModule(rules));
  if (changes.length === 0 || !rows.every(coversOneScenario)) return null;
  const names = formatList(uniq(changes.map(({ name }) => name)), "or");
  return `This was one scenario. For the whole suite, run "quorate check" on the file of ${names}, without options.`;
}
