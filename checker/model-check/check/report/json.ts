/**
 * Builds the JSON report. Its `summary` gives each property one verdict, and lists the *scopes* in which it
 * was examined. So a script can tell a proof from any state from a search of one scenario:
 *
 *     "EventuallyStableLeader": { "verdict": "holds", "scopes": [
 *       { "kind": "anyState", "verdict": "holds", "bounds": { "members": [3], "delayTicks": 1 }, … },
 *       { "kind": "scenario", "scenario": "rejoin", "verdict": "holds", … } ] }
 */

import { compact, omit, pick, sortBy, sumBy, uniq } from "es-toolkit";

import { isViolation, verdicts } from "#checker/verdict/result.ts";
import { formatBounds, type Bounds } from "#checker/model-check/check/bounds.ts";
import {
  decideOverallVerdict,
  findPrimaryFailure,
  selectForEachProperty,
} from "#checker/model-check/check/primary-failure.ts";
import {
  isInTable,
  isLivelock,
  searchKinds,
  sortResults,
  type Result,
  type Row,
  type SearchName,
} from "#checker/model-check/check/result.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import { listUnsupported } from "#model/cluster/variants/unsupported.ts";
import type { Writable } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { countStates, nameUnit } from "./remarks.ts";
import type { SavedTraceFiles } from "./saved-files.ts";
import {
  recoveryFields,
  type CheckReport,
  type Figures,
  toReportedKind,
  type PropertySummary,
  type RowSummary,
  type ScopeBounds,
  type ScopeSummary,
  type ReportedResult,
} from "./schema.ts";
import { missesChange } from "./search-lines.ts";

export function buildReport(rows: readonly Row[], saved?: SavedTraceFiles): CheckReport {
  return {
    format: "quorate-report",
    version: 6,
    verdict: decideOverallVerdict(...rows),
    summary: rows.map((row) => summarizeRow(row, saved)),
    ...(saved && { traceDirectory: saved.directory }),
    results: rows.flatMap((row) => listSearchResults(row, saved)),
  };
}

export function summarizeRow(row: Row, saved?: SavedTraceFiles): RowSummary {
  const failure = findPrimaryFailure(row);
  const properties = selectForEachProperty(row.results).map(
    (result) => [result.property, summarizeProperty(result, row, saved)] as const,
  );
  const { rollout, rules } = row.request.variant;
  const unsupported = listUnsupported(rules);
  return {
    label: row.request.label,
    variant: row.request.variant.name,
    verdict: decideOverallVerdict(row),
    ...(failure && { culprit: failure.property }),
    ...pickDefined(row, ["baseFailure"]),
    ...(unsupported.length > 0 && { unsupported }),
    ...(rollout && {
      rollout: {
        from: rollout.from.name,
        to: rollout.to.name,
        failsAlone: failure?.search.kind === "alone" && isViolation(failure),
        needsNoUpgrade: failure?.needsNoUpgrade === true,
      },
    }),
    states: countStates(row.results.filter(({ basis }) => basis === "exhaustive")),
    properties: Object.fromEntries(properties),
  };
}

export const listSearchResults = (row: Row, saved?: SavedTraceFiles): ReportedResult[] =>
  [...row.results, ...row.advisoryResults].map((result) => ({
    label: row.request.label,
    property: result.property,
    search: result.search.id,
    kind: toReportedKind(result.search.kind),
    ...omit(summarizeResult(result, saved), ["recovery"]),
    ...pickDefined(result, ["recovery", "comparison"]),
  }));

// A property

/** Summarizes one property over all scopes. `prevailing` is the result that gives it its verdict. */
function summarizeProperty(prevailing: Result, row: Row, saved?: SavedTraceFiles): PropertySummary {
  const examined = row.results.filter(
    ({ property, cause }) =>
      property === prevailing.property && cause !== "skipped" && cause !== "ended",
  );
  const scopes = sortResults(examined).map((result) => ({
    ...nameScope(result.search),
    ...nameAskedScenario(result, row),
    ...summarizeResult(result, saved),
  }));

  // A worst case is valid only in its own scope. Copy it to the property only if no other scope has
  // measured one.
  const measured = examined.filter(({ worstCase, recovery }) => worstCase ?? recovery);
  const isOnlyMeasurement = measured.length === 1 && measured[0] === prevailing;
  return {
    ...summarizeOutcome(prevailing, saved),
    ...(isOnlyMeasurement && listMeasurements(prevailing)),
    scopes: sortBy(mergeParts(scopes), [
      ({ verdict }) => verdicts.indexOf(verdict),
      // A proof has the widest scope.
      ({ kind }) => Number(kind !== "anyState" && kind !== "anyNetwork"),
      ({ kind }) => searchKinds.map(toReportedKind).indexOf(kind),
    ]),
  };
}

function nameScope({ kind, id, scenario }: SearchName): Pick<ScopeSummary, "kind" | "scenario"> {
  if (kind === "scenario" || kind === "everydayFault" || kind === "oneUpgrade")
    return { kind, scenario: id };
  return { kind: toReportedKind(kind), ...(scenario !== undefined && { scenario }) };
}

/**
 * Returns the scenario's name as the user gave it. `--set` appends to the name internally, but a
 * script looks for the original.
 */
function nameAskedScenario({ search }: Result, { request: { options } }: Row) {
  if (options.set === undefined || !isInTable(search)) return {};
  return { scenario: resolveScenario(options.scenario ?? "rejoin").name };
}

/**
 * Merges the parts of a random search into one scope. It was split into tasks only so that threads
 * could share it.
 */
function mergeParts(scopes: readonly ScopeSummary[]): ScopeSummary[] {
  const groups = Map.groupBy(scopes, (scope) =>
    scope.basis === "sample" || scope.basis === undefined
      ? JSON.stringify(omit(scope, ["states", "steps"]))
      : scope,
  );
  return [...groups.values()].map((parts) => {
    const first = parts[0]!;
    if (parts.length === 1 || first.basis === undefined) return first;
    const unit = first.steps === undefined ? "states" : "steps";
    return { ...first, [unit]: sumBy(parts, (part) => part[unit] ?? 0) };
  });
}

// A result

export function summarizeResult(
  result: Result,
  saved?: SavedTraceFiles,
): Omit<ScopeSummary, "kind" | "scenario"> {
  const { states, bounds = {}, assumes, notes = [] } = result;
  const unit = nameUnit(result) === "states" ? "states" : "steps";
  return {
    ...summarizeOutcome(result, saved),
    ...listMeasurements(result),
    ...pickDefined(result, ["basis"]),
    ...(states !== undefined && { [unit]: states }),
    bounds: selectMainBounds(bounds),
    text: describeConditions(result),
    ...(assumes && { assumptions: assumes }),
    ...(notes.length > 0 && { notes }),
  };
}

function summarizeOutcome(result: Result, saved: SavedTraceFiles | undefined) {
  const counterexample = isViolation(result) ? saved?.traces.get(result.trace) : undefined;
  return {
    verdict: result.verdict,
    ...pickDefined(result, ["reason"]),
    ...(counterexample !== undefined && { counterexample }),
  };
}

const worstCaseFields = { exact: "worst", atMost: "upperBound", atLeast: "lowerBound" } as const;

function listMeasurements(result: Result): Figures {
  const { worstCase, recovery } = result;
  if (recovery !== undefined) return { recovery: pick(recovery, recoveryFields) };
  if (worstCase?.value === "unbounded") return { worst: worstCase.value };
  // A finite count is not a worst case if the cluster can livelock.
  if (worstCase === undefined || isLivelock(result)) return {};

  const { value, bound, withoutCollisions } = worstCase;
  if (!withoutCollisions) return { [worstCaseFields[bound]]: value };
  // Concurrent elections could raise the count, so a script must not find it under `worst` or
  // `upperBound`.
  return bound === "atMost" ? {} : { lowerBound: value, withoutCollisions };
}

function selectMainBounds(bounds: Bounds): ScopeBounds {
  const { members, timeout, delay, order, skew, recurring } = bounds;
  // A scenario always reports `budgets`, even if its bounds omit an empty list (see
  // `listScenarioBounds`).
  const events = bounds.events ?? (bounds.scenario === undefined ? undefined : []);
  const main: Writable<ScopeBounds> = {};
  if (members !== undefined) main.members = uniq(members).sort((a, b) => a - b);
  if (timeout !== undefined) {
    main.heartbeatIntervalMs = timeout.tickMs;
    main.electionTimeoutMs = timeout.electionTick * timeout.tickMs;
  }
  if (delay !== undefined) main.delayTicks = delay;
  if (order !== undefined) main.order = order;
  if (skew !== undefined) main.skewTicks = skew;
  if (events !== undefined)
    main.budgets = Object.fromEntries(events.map(({ name, count }) => [name, count]));
  if (recurring) main.unlimitedFaults = true;
  for (const name of ["latencyMs", "maxCampaigns", "maxEntries", "maxNewEntries"] as const)
    if (bounds[name] !== undefined) main[name] = bounds[name];
  if (bounds.searchedCampaigns !== undefined) main.maxCampaigns = bounds.searchedCampaigns;
  return main;
}

function describeConditions(result: Result): string {
  const { bounds, worstCase, assumes } = result;
  if (bounds === undefined) return "";
  return compact([
    formatBounds(bounds),
    worstCase?.withoutCollisions && "the count applies only if elections do not overlap",
    assumes && `if ${assumes.join(", and if ")}, which was only tested`,
    missesChange(result) && "the change never ran",
  ]).join("; ");
}
