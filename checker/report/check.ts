/**
 * Formats the text report of `quorate check`: assumptions, verdicts, counterexamples and search
 * statistics.
 */

import { join } from "node:path";
import { sumBy } from "es-toolkit";

import { wrapText, formatWithThousandsSeparators } from "../../traces/util/format.ts";
import type {
  CheckConfigurationSummary,
  SearchStatistics,
  PropertyResult,
  Trace,
} from "../../traces/format/documents.ts";
import { terminalColors } from "./terminal.ts";
import { safetyProperties } from "../properties/properties.ts";
import { formatAssumptions } from "./assumptions.ts";
import { formatCounterexample } from "../../traces/render/counterexample.ts";
import {
  hasExpectedVerdict,
  summarizeVerdicts,
  isInconclusiveVerdict,
  isSafetyResult,
} from "./expectations.ts";

/** Results that share one variant, scenario and network model. */
export interface CheckResultsForConfiguration {
  readonly summary: CheckConfigurationSummary;
  readonly results: readonly PropertyResult[];
  readonly explorations: readonly SearchStatistics[];
  /** The traces of the violated properties. */
  readonly counterexamples: readonly Trace[];
}

export interface CheckReportTextOptions {
  /**
   * The directory that contains the saved traces, or null if none were saved. File names in the
   * results are relative to it.
   */
  readonly directory: string | null;
  /** Whether to list every invariant, every counterexample and the statistics of each search. */
  readonly verbose: boolean;
}

const pageWidth = 80;

/** Returns the lines of the report. */
export function formatCheckReport(
  sections: readonly CheckResultsForConfiguration[],
  options: CheckReportTextOptions,
): string[] {
  const results = sections.flatMap((section) => section.results);
  const paragraphs = [
    ...sections.flatMap((section) => formatSection(section, options.verbose)),
    [
      formatConclusion(results),
      ...formatUnverified(sections),
      ...formatSavedTracePaths(results, options.directory),
    ],
  ];
  return paragraphs.flatMap((lines) => ["", ...lines]).slice(1);
}

function formatSection(
  section: CheckResultsForConfiguration,
  verbose: boolean,
): (readonly string[])[] {
  const { summary, results, counterexamples } = section;
  const notes = (summary.notes ?? []).flatMap((note) => wrapText(note, "", "  ", pageWidth));
  if (results.length === 0) return [notes];
  return [
    formatAssumptions(summary.assumptions),
    (verbose ? results : collapseSafety(results)).flatMap(formatPropertyResult),
    ...(verbose ? counterexamples : selectCounterexamples(counterexamples)).map(
      formatCounterexample,
    ),
    [
      ...formatSearch(section),
      ...formatReductions(section),
      ...(verbose && summary.method === undefined
        ? section.explorations.flatMap(formatStatistics)
        : []),
      ...formatNetworkNote(section),
      ...notes,
    ],
  ];
}

/**
 * Returns the shortest trace of each kind (finite counterexample, lasso or worst-case witness).
 * Traces of the same kind usually show the same bug.
 */
function selectCounterexamples(traces: readonly Trace[]): Trace[] {
  const sorted = traces.toSorted((a, b) => a.steps.length - b.steps.length);
  return sorted.filter((trace) => trace === sorted.find(({ kind }) => kind === trace.kind));
}

/**
 * Merges into one row the largest group of safety invariants that are not violated and have the
 * same verdict and notes. Nothing is merged unless all safety invariants were checked.
 */
function collapseSafety(results: readonly PropertyResult[]): readonly PropertyResult[] {
  const safety = results.filter(isSafetyResult);
  if (safety.length < safetyProperties.length) return results;
  const keyOf = ({ verdict, reason, notes, expected }: PropertyResult): string =>
    JSON.stringify([verdict, reason, notes, expected]);
  const candidates = safety.filter(({ verdict }) => verdict !== "violated");
  const groups = candidates.map((a) => candidates.filter((b) => keyOf(a) === keyOf(b)));
  const [largest = []] = groups.sort((a, b) => b.length - a.length);
  const [first] = largest;
  if (first === undefined || largest.length === 1) return results;
  const count =
    largest.length === safety.length
      ? `${safety.length} invariants`
      : `${largest.length} of ${safety.length}`;
  return [
    { ...first, property: `Safety (${count})` },
    ...results.filter((result) => !largest.includes(result)),
  ];
}

/** Formats one row of the verdict table, followed by its notes. */
export function formatPropertyResult(result: PropertyResult): string[] {
  const { property, verdict, reason, expected, notes = [] } = result;
  let paint = isInconclusiveVerdict(verdict) ? terminalColors.yellow : terminalColors.red;
  if (hasExpectedVerdict(result) && verdict !== "vacuous") paint = terminalColors.green;
  const details = reason === undefined ? [] : [reason];
  if (expected !== undefined)
    details.push(hasExpectedVerdict(result) ? "(as expected)" : `(expected: ${expected})`);
  const name = `  ${property.padEnd(24)} `;
  const indent = " ".repeat(name.length + 10);
  const [first = "", ...rest] = wrapText(details.join(" "), indent, indent, pageWidth);
  return [
    `${name}${paint(verdict)}${first.slice(name.length + verdict.length)}`.trimEnd(),
    ...rest,
    ...notes.flatMap((note) => wrapText(`Note: ${note}`, "    ", "      ", pageWidth)),
  ];
}

const stopReasons: Readonly<Record<string, string>> = {
  states: "reached --max-states",
  time: "reached --max-seconds",
  memory: "reached the memory limit",
  machine: "reached the memory limit (half of this machine's memory)",
  heap: "reached the memory limit of the JavaScript heap, which can be raised with NODE_OPTIONS=--max-old-space-size=MB",
};

/** Turns a `stopReason` into a phrase such as "reached --max-states" or "interrupted". */
export const describeStopReason = (reason: string): string => stopReasons[reason] ?? reason;

function formatSearch({ summary, explorations }: CheckResultsForConfiguration): readonly string[] {
  const sum = (field: "states" | "transitions" | "frontier"): string =>
    formatWithThousandsSeparators(sumBy(explorations, (exploration) => exploration[field] ?? 0));
  const depth = Math.max(0, ...explorations.map((exploration) => exploration.depth));
  const size =
    summary.method !== undefined
      ? `${sum("states")} abstract states`
      : `${sum("states")} states, ${sum("transitions")} transitions, depth ${depth}`;
  if (summary.complete) return [`Search complete: ${size}.`];
  const reasons = [
    ...new Set(
      explorations.flatMap(({ stopReason, memoryLimit }) => memoryLimit ?? stopReason ?? []),
    ),
  ].map(describeStopReason);
  let text = `Search incomplete: a bound excluded some steps (${size}).`;
  if (summary.method !== undefined) text = `Search inconclusive: ${size}.`;
  if (reasons.length > 0) {
    text = `Search incomplete: ${reasons.join(", ")} (${sum("states")} states found, ${sum("frontier")} unexplored).`;
  } else if (explorations.some(({ endedEarly }) => endedEarly === true)) {
    text = `Search stopped at the counterexample: ${size}.`;
  }
  return wrapText(text, "", "  ", pageWidth);
}

function formatReductions({ explorations }: CheckResultsForConfiguration): readonly string[] {
  if (explorations.every(({ reductions }) => reductions === undefined)) return [];
  const names = new Set(explorations.flatMap(({ reductions = [] }) => reductions));
  return wrapText(`Reductions: ${[...names].join(", ") || "none"}.`, "", "  ", pageWidth);
}

function formatStatistics(
  { states, transitions, depth, boundHits, actions }: SearchStatistics,
  i: number,
): string[] {
  const listCounts = (counts: SearchStatistics["actions"]): string =>
    Object.entries(counts)
      .flatMap(([name, count]) =>
        count > 0 ? [`${name} ${formatWithThousandsSeparators(count)}`] : [],
      )
      .join(", ");
  const unused = Object.keys(actions)
    .filter((kind) => actions[kind] === 0)
    .join(", ");
  const details = {
    "actions taken": listCounts(actions),
    "actions never taken": unused,
    "steps excluded by each bound": listCounts(boundHits),
  };
  return [
    `  Search ${i + 1}: ${formatWithThousandsSeparators(states)} states, ${formatWithThousandsSeparators(transitions)} transitions, depth ${depth}`,
    ...Object.entries(details).flatMap(([label, text]) =>
      wrapText(`${label}: ${text || "none"}`, "    ", "      ", pageWidth),
    ),
  ];
}

/**
 * Returns a note that a liveness verdict applies only to the network model that was checked, with a
 * suggestion for another network model to check.
 */
function formatNetworkNote({
  summary,
  results,
  counterexamples,
}: CheckResultsForConfiguration): readonly string[] {
  if (summary.assumptions.fairness === null) return [];
  const adversary =
    "Raft relies on random timeouts, so a scheduler that controls both timeouts and delays can prevent an " +
    "election from succeeding, with or without PreVote.";
  if (
    summary.network.delay === "sync" &&
    results.every(({ verdict }) => verdict === "holds" || verdict === "vacuous")
  ) {
    return wrapText(
      `Liveness was not checked with delayed messages. To check it, add --delay with a value of 0 or more. ${adversary}`,
      "",
      "  ",
      pageWidth,
    );
  }
  if (summary.network.delay !== "sync" && counterexamples.some(({ kind }) => kind === "lasso")) {
    return wrapText(
      `To check whether the cycle also occurs without delayed messages, run the command again with --network sync. ${adversary}`,
      "",
      "  ",
      pageWidth,
    );
  }
  return [];
}

/**
 * Returns a warning for each variant for which the check of safety on any network produced
 * no verdict. The warnings are printed next to the overall result.
 */
function formatUnverified(sections: readonly CheckResultsForConfiguration[]): string[] {
  return sections
    .filter(({ summary, results }) => summary.method === "term-by-term" && results.length === 0)
    .flatMap(({ summary }) =>
      wrapText(
        `Safety of ${summary.variant} on any network was not verified (see above).`,
        "",
        "  ",
        pageWidth,
      ),
    );
}

function formatConclusion(results: readonly PropertyResult[]): string {
  const totals = `Result: ${summarizeVerdicts(results)}`;
  if (results.every(({ verdict }) => verdict === "holds" || verdict === "vacuous"))
    return terminalColors.bold(`${totals} within the bounds above.`);
  const isViolated = results.some(({ verdict }) => verdict === "violated");
  return terminalColors.bold(isViolated ? `${totals}.` : `${totals}. No violation found so far.`);
}

/**
 * Lists the paths of the saved traces, one per line. Paths are never wrapped, so that they remain
 * clickable in a terminal.
 */
export function formatSavedTracePaths(
  results: readonly PropertyResult[],
  directory: string | null,
): string[] {
  if (directory === null) return [];
  const names = results.flatMap(({ trace, html }) => [html ?? [], trace ?? []].flat());
  return names.map((name, i) => `${i === 0 ? "Traces:" : "       "} ${join(directory, name)}`);
}
