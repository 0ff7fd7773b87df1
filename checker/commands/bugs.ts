/** `quorate bugs`: reproduces published bugs of Raft implementations and checks their fixes. */

import { join } from "node:path";

import type { RaftVariant } from "../../model/cluster/variants.ts";
import type {
  SearchStatistics,
  CheckReport,
  PropertyResult,
  Trace,
  CheckConfigurationSummary,
} from "../../traces/schema/documents.ts";
import { formatUnknownNameError } from "../../traces/util/suggest.ts";
import {
  formatTraceFileName,
  writeQuorateDocument,
  writeFileAtomic,
} from "../../traces/schema/write.ts";
import type { KnownBugPageSection } from "../../traces/viewer/page.tsx";
import type { ReportPageOptions } from "../../traces/viewer/page-data.ts";
import { wrapText } from "../../traces/util/format.ts";
import { knownBugs } from "../known-bugs/catalog.ts";
import type { KnownBug } from "../known-bugs/known-bug.ts";
import { evaluateProperties } from "../check/evaluate.ts";
import { resolveProperties } from "../check/user-files.ts";
import { runInterruptibleSearch } from "../check/search-context.ts";
import type { SearchContext } from "../check/search-context.ts";
import { buildModelSetup, resolveVariant } from "../check/setup.ts";
import type { ModelSetup } from "../check/setup.ts";
import { buildCheckConfigurationSummary, formatAssumptions } from "../report/assumptions.ts";
import { metricUnitNames } from "../properties/properties.ts";
import type { LivenessPropertyName, WorstCaseMetric } from "../properties/properties.ts";
import { isInconclusiveVerdict } from "../report/expectations.ts";
import { formatTerminalTable } from "../report/table.ts";
import { UsageError, formatCommandHint, unwrapOrThrowUsageError } from "../usage-error.ts";

export interface BugsCommandOptions {
  /** The name or file of a variant to test for the known bugs. */
  readonly variant?: string;
  readonly out?: string;
  readonly format: "text" | "json";
  readonly quiet: boolean;
}

/** The result of one known bug's scenario under one variant. */
export interface KnownBugResult {
  readonly knownBug: KnownBug;
  /** Whether this result is for the variant that has the fix. */
  readonly isFix?: boolean;
  readonly result: PropertyResult;
  readonly summary: CheckConfigurationSummary;
  /**
   * The worst-case number of ticks until a leader is stable, or null if it is unbounded or was not
   * computed.
   */
  readonly ticks: number | null;
  /**
   * The trace to show in the report: the counterexample if the property is violated, and otherwise
   * the execution with the longest recovery time. It is null if there is neither.
   */
  readonly trace: Trace | null;
  readonly explorations: readonly SearchStatistics[];
}

const maxSeconds = 120;

/**
 * Runs `quorate bugs` and returns the exit code. The code is 0 if every bug is reproduced and every
 * fix is verified. With `--variant`, it is 0 if the variant has none of the bugs that have a known
 * fix. The code is 3 if the command stopped before it had checked every bug. Otherwise, it is 1 if
 * a verdict is unexpected, or else 3 if a verdict is unknown or vacuous.
 */
export async function runBugsCommand(
  name: string | undefined,
  { variant, out: directory, format, quiet }: BugsCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const requested = name === undefined ? knownBugs : [findKnownBug(name)];
  const customVariant = variant === undefined ? null : resolveVariant(variant);
  const found: KnownBugResult[] = [];
  const missing: KnownBug[] = [];
  await runInterruptibleSearch({ quiet, maxSeconds }, async (context) => {
    for (const bug of requested) {
      const variants = customVariant === null ? buildBuggyAndFixedVariants(bug) : [customVariant];
      for (const [i, rules] of variants.entries()) {
        if (!context.isInterrupted())
          found.push({ ...(await checkKnownBug(bug, rules, context)), isFix: i === 1 });
        else if (!missing.includes(bug)) missing.push(bug);
      }
    }
  });
  const written =
    directory === undefined ? found : await writeReports(found, missing, directory, customVariant);
  if (format === "json") out(JSON.stringify(buildReport(written), null, 1));
  else
    out(
      formatText(written, customVariant, { missing, isSingleBug: name !== undefined, directory }),
    );
  return missing.length > 0 ? 3 : computeExitCode(written, customVariant !== null);
}

function findKnownBug(name: string): KnownBug {
  const found = knownBugs.find((bug) => bug.name === name);
  if (found !== undefined) return found;
  throw new UsageError(
    formatUnknownNameError(
      "known bug",
      name,
      knownBugs.map((bug) => bug.name),
    ),
  );
}

const fixedVariantName = ({ name }: KnownBug): string => `${name}+fix`;

/** Returns the variant that has the bug, followed by the fixed variant if the bug has a fix. */
export function buildBuggyAndFixedVariants(bug: KnownBug): readonly RaftVariant[] {
  const rules = { ...resolveVariant(bug.extends).rules, ...bug.rules };
  const withBug = {
    name: bug.name,
    description: bug.description,
    rules: { ...rules, ...bug.bug },
  };
  const withFix = {
    name: fixedVariantName(bug),
    description: bug.fixDescription,
    rules: { ...rules, ...bug.fix },
  };
  return (bug.fix === null ? [withBug] : [withBug, withFix]).map((entry) => ({
    ...entry,
    caughtBy: null,
  }));
}

function buildBugSetup(
  { name, description, start, searchConfig }: KnownBug,
  variant: RaftVariant,
): ModelSetup {
  const header = {
    format: "quorate-scenario",
    version: 2,
    name,
    description,
    extends: "rejoin",
  } as const;
  return buildModelSetup(variant, {
    scenario: typeof start === "string" ? start : { ...header, ...start },
    electionTick: (typeof start === "string" ? null : start.electionTick) ?? 3,
    searchConfig: { delay: "sync", ...searchConfig },
  });
}

/**
 * Checks a known bug's property on a variant. If the property is a liveness property or a
 * worst-case bound, this function also searches for a livelock and computes the worst-case recovery
 * time.
 */
export async function checkKnownBug(
  bug: KnownBug,
  variant: RaftVariant,
  context: SearchContext,
): Promise<KnownBugResult> {
  const { property } = bug;
  const { progress } = resolveProperties([property]);
  const extraProperties =
    progress.length === 0
      ? []
      : ["EventuallyStableLeader", "TimeToStableLeader"].filter((name) => name !== property);
  const traces = new Map<string, Trace>();
  const collectTrace = (trace: Trace): null => {
    traces.set(trace.property, trace);
    return null;
  };
  const requested = resolveProperties([property, ...extraProperties]);
  const setup = buildBugSetup(bug, variant);
  const { results, explorations } = await evaluateProperties(
    setup,
    requested,
    context,
    collectTrace,
  );
  const findResult = (name: string) => results.find((result) => result.property === name);
  const result = findResult(property);
  if (result === undefined) throw new Error(`${bug.name}: no result for ${property}`);
  const worst = findResult("TimeToStableLeader")?.worst;
  const cycle =
    progress[0]?.analysis === "StableLeaderReachable"
      ? traces.get("EventuallyStableLeader")
      : undefined;
  const slowest = result.verdict === "holds" ? traces.get("TimeToStableLeader") : undefined;
  return {
    knownBug: bug,
    summary: buildCheckConfigurationSummary(setup, requested, explorations),
    explorations,
    result,
    ticks: typeof worst === "number" ? worst : null,
    trace: cycle ?? traces.get(property) ?? slowest ?? null,
  };
}

/** Returns the file name of a result's HTML report, or null if it has none. */
const reportFileName = (result: KnownBugResult): string | null =>
  result.trace === null || result.result.verdict === "unknown"
    ? null
    : `${result.isFix ? fixedVariantName(result.knownBug) : result.knownBug.name}.html`;

/**
 * Writes each trace as JSON and HTML, along with an index page. Returns the results with the file
 * name of each counterexample added.
 */
async function writeReports(
  bugResults: readonly KnownBugResult[],
  missing: readonly KnownBug[],
  directory: string,
  customVariant: RaftVariant | null,
): Promise<readonly KnownBugResult[]> {
  const { renderKnownBugsPage, renderTracePage } = await import("../../traces/viewer/page.tsx");
  const pairs = pairBugsWithFixes(bugResults);
  for (const pair of pairs) {
    for (const entry of [pair.bug, pair.fix]) {
      const page = entry === null ? null : reportFileName(entry);
      if (entry === null || entry.trace === null || page === null) continue;
      unwrapOrThrowUsageError(
        writeQuorateDocument(directory, formatTraceFileName(entry.trace), entry.trace),
      );
      unwrapOrThrowUsageError(
        writeFileAtomic(
          directory,
          page,
          await renderTracePage(entry.trace, buildPageFrame(entry, pair)),
        ),
      );
    }
  }
  const titles = missing.map(({ title }) => title);
  const index = { bugs: pairs.map((pair) => toIndexEntry(pair, customVariant)), missing: titles };
  unwrapOrThrowUsageError(
    writeFileAtomic(directory, "index.html", await renderKnownBugsPage(index)),
  );
  return bugResults.map((result) =>
    result.trace !== null && result.result.verdict === "violated"
      ? { ...result, result: { ...result.result, trace: formatTraceFileName(result.trace) } }
      : result,
  );
}

/** Returns the heading and the navigation links of a trace's report. */
function buildPageFrame(result: KnownBugResult, { bug, fix }: BugAndFix): ReportPageOptions {
  const { name, title, description, fixDescription } = result.knownBug;
  const back = { text: "← All known bugs", href: `index.html#${name}` };
  if (result === fix) {
    const bugHref = reportFileName(bug);
    const links = bugHref === null ? [back] : [back, { text: "With the bug", href: bugHref }];
    return { title: `${title}: the fix`, description: fixDescription, links };
  }
  const fixHref = (fix === null ? null : reportFileName(fix)) ?? `index.html#${name}`;
  return { title, description, links: [back, { text: "The fix", href: fixHref }] };
}

function toIndexEntry(
  { bug, fix }: BugAndFix,
  customVariant: RaftVariant | null,
): KnownBugPageSection {
  const { name, title, description, source, fixDescription } = bug.knownBug;
  return {
    name,
    title,
    description,
    source,
    result: summarizeResult(bug),
    isViolated: bug.result.verdict === "violated",
    variantLabel: customVariant === null ? "With the bug" : customVariant.name,
    fixResult: fix === null ? null : summarizeResult(fix),
    fixDescription,
    link: reportFileName(bug),
    fixLink: fix === null ? null : reportFileName(fix),
  };
}

const buildReport = (bugResults: readonly KnownBugResult[]): CheckReport => ({
  format: "quorate-report",
  version: 2,
  checks: bugResults.map(({ summary }) => summary),
  results: bugResults.map(({ result }) => result),
  explorations: bugResults.flatMap(({ explorations }) => explorations),
});

/**
 * Computes the exit code. For a custom variant, a bug that has no known fix is not treated as a
 * failure.
 */
function computeExitCode(bugResults: readonly KnownBugResult[], isCustomVariant: boolean): number {
  const isExpected = (result: KnownBugResult): boolean =>
    isCustomVariant
      ? result.result.verdict === "holds" || result.knownBug.fix === null
      : result.result.verdict === (result.isFix ? "holds" : "violated");
  const decided = bugResults.filter(({ result }) => !isInconclusiveVerdict(result.verdict));
  if (!decided.every(isExpected)) return 1;
  return decided.length < bugResults.length ? 3 : 0;
}

interface TextOptions {
  readonly missing: readonly KnownBug[];
  readonly isSingleBug: boolean;
  readonly directory: string | undefined;
}

function formatText(
  bugResults: readonly KnownBugResult[],
  customVariant: RaftVariant | null,
  { missing, isSingleBug, directory }: TextOptions,
): string {
  const lines =
    customVariant === null
      ? formatBugTable(bugResults)
      : formatVariantResults(bugResults, customVariant);
  const about =
    isSingleBug && bugResults[0] !== undefined
      ? [
          ...describeBug(bugResults[0].knownBug),
          "",
          ...formatAssumptions(bugResults[0].summary.assumptions),
          "",
        ]
      : [];
  const pages =
    directory === undefined ? [] : ["", `HTML report: ${join(directory, "index.html")}`];
  const more = isSingleBug
    ? []
    : ["", `For details about a bug, run: ${formatCommandHint("bugs NAME")}`];
  const names = missing.map((bug) => bug.name).join(", ");
  const stopped =
    missing.length === 0 ? [] : ["", ...wrapText(`Stopped early. Not checked: ${names}.`, "", "")];
  return [...about, ...lines, ...stopped, ...pages, ...more].join("\n");
}

function describeBug(bug: KnownBug): readonly string[] {
  const { title, description, source, fixDescription } = bug;
  const rules = { ...bug.rules, ...bug.bug };
  const changed =
    Object.keys(rules).length === 0 ? "" : ` with ${JSON.stringify(rules).replaceAll(",", ", ")}`;
  const texts = [
    description,
    `Source: ${source}.`,
    `Rules: ${bug.extends}${changed}.`,
    `Fix: ${fixDescription}`,
  ];
  return [title, ...texts.flatMap((text) => wrapText(text, "", ""))];
}

interface BugAndFix {
  readonly bug: KnownBugResult;
  readonly fix: KnownBugResult | null;
}

const pairBugsWithFixes = (bugResults: readonly KnownBugResult[]): readonly BugAndFix[] =>
  bugResults
    .filter((result) => !result.isFix)
    .map((bug) => ({
      bug,
      fix: bugResults.find((result) => result.knownBug === bug.knownBug && result.isFix) ?? null,
    }));

function formatBugTable(bugResults: readonly KnownBugResult[]): readonly string[] {
  const rows = pairBugsWithFixes(bugResults).map(({ bug, fix }) => [
    bug.knownBug.name,
    summarizeResult(bug),
    fix !== null
      ? summarizeResult(fix)
      : bug.knownBug.fix === null
        ? "no known fix"
        : "not checked",
  ]);
  return [formatTerminalTable({ head: ["known bug", "with the bug", "with the fix"], rows })];
}

/**
 * Formats the results for a custom variant. Each bug that the variant has is listed with its fix,
 * and the remaining bugs are listed by name only.
 */
function formatVariantResults(
  bugResults: readonly KnownBugResult[],
  { name }: RaftVariant,
): readonly string[] {
  const filterByVerdict = (verdict: PropertyResult["verdict"]): readonly KnownBugResult[] =>
    bugResults.filter(({ result }) => result.verdict === verdict);
  const violated = filterByVerdict("violated");
  const listNames = (label: string, group: readonly KnownBugResult[]): readonly string[] =>
    group.length === 0
      ? []
      : [
          "",
          ...wrapText(
            `${label}: ${group.map(({ knownBug }) => knownBug.name).join(", ")}.`,
            "",
            "",
          ),
        ];
  return [
    `${name} is affected by ${violated.length} of ${bugResults.length} known bugs${violated.length === 0 ? "." : ":"}`,
    ...violated.flatMap((result) => [
      "",
      `${result.knownBug.name}: ${summarizeResult(result)}`,
      ...wrapText(`Fix: ${result.knownBug.fixDescription}`, "  ", "  "),
    ]),
    ...listNames("Verified within the bounds", filterByVerdict("holds")),
    ...listNames(
      "Vacuous (the scenario does not exercise the property)",
      filterByVerdict("vacuous"),
    ),
    ...listNames("Unknown", filterByVerdict("unknown")),
  ];
}

const livenessOutcomes: Readonly<
  Record<LivenessPropertyName, { violated: string; holds: string }>
> = {
  EventuallyStableLeader: { violated: "no stable leader", holds: "a leader becomes stable" },
  StableLeaderReachable: { violated: "no stable leader", holds: "a leader can always be elected" },
  EventuallyFollowed: { violated: "a member never follows", holds: "every member follows" },
  EventuallyCaughtUp: { violated: "a member never catches up", holds: "every member catches up" },
};

/** Returns a short description of a result for a table cell. */
function summarizeResult({ result, ticks }: KnownBugResult): string {
  const { verdict, property, worst, depth, reason } = result;
  if (verdict === "vacuous") return "vacuous: the property is not exercised";
  if (verdict === "unknown") return `unknown: ${reason ?? "the search was incomplete"}`;
  const holds = verdict === "holds";
  const {
    properties: [invariant],
    progress: [progress],
  } = resolveProperties([property]);
  if (invariant?.kind === "reads") return holds ? "no stale read" : "a stale read";
  if (invariant?.bound?.counter === "stepDowns" && invariant.bound.max === 0)
    return holds ? "no step-down" : "a healthy leader steps down";
  if (progress === undefined) return holds ? "holds" : `${property} violated in ${depth} steps`;
  if (holds && ticks !== null && progress.analysis !== "EventuallyCaughtUp")
    return `recovers within ${ticks} ticks`;
  if (progress.analysis in livenessOutcomes)
    return livenessOutcomes[progress.analysis as LivenessPropertyName][verdict];
  const unit = metricUnitNames[progress.analysis as WorstCaseMetric];
  return worst === "unbounded" ? `unbounded ${unit}s` : (reason ?? verdict);
}
