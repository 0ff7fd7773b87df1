/** `quorate bugs`: public bugs of Raft implementations, each shown with its bug and with its fix. */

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
import { formatTraceFileName, writeDocument, writeFileAtomic } from "../../traces/schema/write.ts";
import type { KnownBugEntry } from "../../traces/viewer/page.tsx";
import type { ReportPageOptions } from "../../traces/viewer/page-data.ts";
import { wrapText } from "../../traces/util/format.ts";
import { knownBugs } from "../known-bugs/catalog.ts";
import type { KnownBug } from "../known-bugs/known-bug.ts";
import { evaluateProperties } from "../check/evaluate.ts";
import { resolveProperties } from "../check/user-files.ts";
import { runWithProgress } from "../check/search-context.ts";
import type { SearchContext } from "../check/search-context.ts";
import { resolveSetup, resolveVariant } from "../check/setup.ts";
import type { ModelSetup } from "../check/setup.ts";
import { buildCheckSummary } from "../report/assumptions.ts";
import { isInconclusive } from "../report/expectations.ts";
import { formatTerminalTable } from "../report/table.ts";
import { UsageError, formatCommandHint, unwrap } from "../usage-error.ts";

export interface BugsOptions {
  /** A variant, by name or file, to test against every known bug. */
  readonly variant?: string;
  readonly out?: string;
  readonly format: "text" | "json";
  readonly quiet: boolean;
}

/** The result of one known bug's scenario under one variant. */
export interface KnownBugResult {
  readonly knownBug: KnownBug;
  readonly result: PropertyResult;
  readonly summary: CheckConfigurationSummary;
  /** The worst-case ticks to a stable leader, or null if unbounded or not computed. */
  readonly ticks: number | null;
  /** The most informative trace: a lasso if there is one, or the worst case under the fix. */
  readonly trace: Trace | null;
  readonly explorations: readonly SearchStatistics[];
}

const maxSeconds = 120;

/**
 * Runs `bugs`. Returns 0 if every bug is reproduced and every fix verified, or if the variant has
 * none of the bugs; 1 if not; 3 if a search was incomplete.
 */
export async function runBugsCommand(
  name: string | undefined,
  { variant, out: folder, format, quiet }: BugsOptions,
  out: (text: string) => void,
): Promise<number> {
  const asked = name === undefined ? knownBugs : [findKnownBug(name)];
  const own = variant === undefined ? null : resolveVariant(variant);
  const found: KnownBugResult[] = [];
  const missing: KnownBug[] = [];
  await runWithProgress({ quiet, maxSeconds }, async (run) => {
    for (const exhibit of asked) {
      for (const rules of own === null ? buildBuggyAndFixedVariants(exhibit) : [own]) {
        if (!run.isInterrupted()) found.push(await checkKnownBug(exhibit, rules, run));
        else if (!missing.includes(exhibit)) missing.push(exhibit);
      }
    }
  });
  const written = folder === undefined ? found : await writeAll(found, missing, folder, own);
  if (format === "json") out(JSON.stringify(reportOf(written), null, 1));
  else out(textOf(written, own, { missing, isWhole: name !== undefined, folder }));
  return missing.length > 0 ? 3 : exitCodeOf(written, own !== null);
}

function findKnownBug(name: string): KnownBug {
  const found = knownBugs.find((exhibit) => exhibit.name === name);
  if (found !== undefined) return found;
  throw new UsageError(
    formatUnknownNameError(
      "known bug",
      name,
      knownBugs.map((exhibit) => exhibit.name),
    ),
  );
}

const curedName = ({ name }: KnownBug): string => `${name}+fix`;

/** Returns the rules with the bug, then those with the fix, if there is one. */
export function buildBuggyAndFixedVariants(exhibit: KnownBug): readonly RaftVariant[] {
  const rules = { ...resolveVariant(exhibit.extends).rules, ...exhibit.rules };
  const withBug = {
    name: exhibit.name,
    description: exhibit.description,
    rules: { ...rules, ...exhibit.bug },
  };
  const cured = {
    name: curedName(exhibit),
    description: exhibit.fixDescription,
    rules: { ...rules, ...exhibit.fix },
  };
  return (exhibit.fix === null ? [withBug] : [withBug, cured]).map((one) => ({
    ...one,
    caughtBy: null,
  }));
}

function setupFor(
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
  return resolveSetup(variant, {
    scenario: typeof start === "string" ? start : { ...header, ...start },
    electionTick: (typeof start === "string" ? null : start.electionTick) ?? 3,
    searchConfig: { delay: "sync", ...searchConfig },
  });
}

/** Checks a known bug's property, and also looks for a lasso and the recovery time. */
export async function checkKnownBug(
  exhibit: KnownBug,
  variant: RaftVariant,
  run: SearchContext,
): Promise<KnownBugResult> {
  const { property } = exhibit;
  const { progress } = resolveProperties([property]);
  const also =
    progress.length === 0
      ? []
      : ["EventuallyStableLeader", "TimeToStableLeader"].filter((name) => name !== property);
  const traces = new Map<string, Trace>();
  const keep = (trace: Trace): null => {
    traces.set(trace.property, trace);
    return null;
  };
  const asked = resolveProperties([property, ...also]);
  const setup = setupFor(exhibit, variant);
  const { results, explorations } = await evaluateProperties(setup, asked, run, keep);
  const by = (name: string) => results.find((result) => result.property === name);
  const result = by(property);
  if (result === undefined) throw new Error(`${exhibit.name}: no answer about ${property}`);
  const worst = by("TimeToStableLeader")?.worst;
  const cycle =
    property === "StableLeaderReachable" ? traces.get("EventuallyStableLeader") : undefined;
  const slowest = result.verdict === "holds" ? traces.get("TimeToStableLeader") : undefined;
  return {
    knownBug: exhibit,
    summary: buildCheckSummary(setup, asked, explorations),
    explorations,
    result,
    ticks: typeof worst === "number" ? worst : null,
    trace: cycle ?? traces.get(property) ?? slowest ?? null,
  };
}

/** Returns the file name of a result's HTML report, or null if it has none. */
const pageOf = (result: KnownBugResult): string | null =>
  result.trace === null || result.result.verdict === "unknown"
    ? null
    : `${isCure(result) ? curedName(result.knownBug) : result.knownBug.name}.html`;

/** Writes each trace as JSON and HTML, and an index page. */
async function writeAll(
  shown: readonly KnownBugResult[],
  missing: readonly KnownBug[],
  folder: string,
  own: RaftVariant | null,
): Promise<readonly KnownBugResult[]> {
  const { renderKnownBugsPage, renderTracePage } = await import("../../traces/viewer/page.tsx");
  const pairs = pairsOf(shown);
  for (const pair of pairs) {
    for (const one of [pair.bug, pair.fix]) {
      const page = one === null ? null : pageOf(one);
      if (one === null || one.trace === null || page === null) continue;
      unwrap(writeDocument(folder, formatTraceFileName(one.trace), one.trace));
      unwrap(writeFileAtomic(folder, page, await renderTracePage(one.trace, frameOf(one, pair))));
    }
  }
  const titles = missing.map(({ title }) => title);
  const museum = { bugs: pairs.map((pair) => onPage(pair, own)), missing: titles };
  unwrap(writeFileAtomic(folder, "index.html", await renderKnownBugsPage(museum)));
  return shown.map((result) =>
    result.trace !== null && result.result.verdict === "violated"
      ? { ...result, result: { ...result.result, trace: formatTraceFileName(result.trace) } }
      : result,
  );
}

/** Returns the heading and the navigation links of a trace's report. */
function frameOf(result: KnownBugResult, { bug, fix }: Pair): ReportPageOptions {
  const { name, title, description, fixDescription } = result.knownBug;
  const back = { text: "← All known bugs", href: `index.html#${name}` };
  if (result === fix) {
    const toBug = pageOf(bug);
    const links = toBug === null ? [back] : [back, { text: "With the bug", href: toBug }];
    return { title: `${title}: the fix`, description: fixDescription, links };
  }
  const toCure = (fix === null ? null : pageOf(fix)) ?? `index.html#${name}`;
  return { title, description, links: [back, { text: "The fix", href: toCure }] };
}

function onPage({ bug, fix }: Pair, own: RaftVariant | null): KnownBugEntry {
  const { name, title, description, source, fixDescription } = bug.knownBug;
  return {
    name,
    title,
    description,
    source,
    result: summarizeResult(bug),
    isViolated: bug.result.verdict === "violated",
    variantLabel: own === null ? "With the bug" : own.name,
    fixResult: fix === null ? null : summarizeResult(fix),
    fixDescription,
    link: pageOf(bug),
    fixLink: fix === null ? null : pageOf(fix),
  };
}

const reportOf = (shown: readonly KnownBugResult[]): CheckReport => ({
  format: "quorate-report",
  version: 2,
  checks: shown.map(({ summary }) => summary),
  results: shown.map(({ result }) => result),
  explorations: shown.flatMap(({ explorations }) => explorations),
});

const isCure = ({ knownBug, result }: KnownBugResult): boolean =>
  result.variant === curedName(knownBug);

/** Computes the exit code. A bug that has no fix does not count against a user's variant. */
function exitCodeOf(shown: readonly KnownBugResult[], isOwn: boolean): number {
  const isAsWanted = (result: KnownBugResult): boolean =>
    isOwn
      ? result.result.verdict === "holds" || result.knownBug.fix === null
      : result.result.verdict === (isCure(result) ? "holds" : "violated");
  const decided = shown.filter(({ result }) => !isInconclusive(result.verdict));
  if (!decided.every(isAsWanted)) return 1;
  return decided.length < shown.length ? 3 : 0;
}

interface TextOptions {
  readonly missing: readonly KnownBug[];
  readonly isWhole: boolean;
  readonly folder: string | undefined;
}

function textOf(
  shown: readonly KnownBugResult[],
  own: RaftVariant | null,
  { missing, isWhole, folder }: TextOptions,
): string {
  const lines = own === null ? sideBySide(shown) : comparedWith(shown, own);
  const about = isWhole && shown[0] !== undefined ? [...labelOf(shown[0].knownBug), ""] : [];
  const pages = folder === undefined ? [] : ["", `HTML report: ${join(folder, "index.html")}`];
  const more = isWhole
    ? []
    : ["", `One of them, with its trace and source: ${formatCommandHint("bugs NAME")}`];
  const names = missing.map((exhibit) => exhibit.name).join(", ");
  const stopped =
    missing.length === 0 ? [] : ["", ...wrapText(`Stopped early. Not checked: ${names}.`, "", "")];
  return [...about, ...lines, ...stopped, ...pages, ...more].join("\n");
}

function labelOf(exhibit: KnownBug): readonly string[] {
  const { title, description, source, fixDescription } = exhibit;
  const rules = { ...exhibit.rules, ...exhibit.bug };
  const changed =
    Object.keys(rules).length === 0 ? "" : ` with ${JSON.stringify(rules).replaceAll(",", ", ")}`;
  const texts = [
    description,
    `Source: ${source}.`,
    `Rules: ${exhibit.extends}${changed}.`,
    `Fix: ${fixDescription}`,
  ];
  return [title, ...texts.flatMap((text) => wrapText(text, "", ""))];
}

interface Pair {
  readonly bug: KnownBugResult;
  readonly fix: KnownBugResult | null;
}

const pairsOf = (shown: readonly KnownBugResult[]): readonly Pair[] =>
  shown
    .filter((result) => !isCure(result))
    .map((bug) => ({
      bug,
      fix: shown.find((result) => result.knownBug === bug.knownBug && isCure(result)) ?? null,
    }));

function sideBySide(shown: readonly KnownBugResult[]): readonly string[] {
  const rows = pairsOf(shown).map(({ bug, fix }) => [
    bug.knownBug.name,
    summarizeResult(bug),
    fix !== null
      ? summarizeResult(fix)
      : bug.knownBug.fix === null
        ? "Raft has no fix"
        : "not looked at",
  ]);
  return [formatTerminalTable({ head: ["known bug", "with the bug", "with the fix"], rows })];
}

/** Lists the scenarios in which a user's variant fails, with their fixes, and names the others. */
function comparedWith(shown: readonly KnownBugResult[], { name }: RaftVariant): readonly string[] {
  const by = (verdict: PropertyResult["verdict"]): readonly KnownBugResult[] =>
    shown.filter(({ result }) => result.verdict === verdict);
  const shared = by("violated");
  const named = (says: string, ones: readonly KnownBugResult[]): readonly string[] =>
    ones.length === 0
      ? []
      : [
          "",
          ...wrapText(`${says}: ${ones.map(({ knownBug }) => knownBug.name).join(", ")}.`, "", ""),
        ];
  return [
    `${name} fails in ${shared.length} of ${shown.length} known bugs${shared.length === 0 ? "." : ":"}`,
    ...shared.flatMap((result) => [
      "",
      `${result.knownBug.name}: ${summarizeResult(result)}`,
      ...wrapText(`Fix there: ${result.knownBug.fixDescription}`, "  ", "  "),
    ]),
    ...named("Verified within the bounds", by("holds")),
    ...named("Vacuous (the scenario does not exercise the property)", by("vacuous")),
    ...named("Unknown (search incomplete)", by("unknown")),
  ];
}

/** Summarizes a result in a few words. */
function summarizeResult({ result, ticks }: KnownBugResult): string {
  const { verdict, property, worst, depth } = result;
  if (verdict === "vacuous") return "vacuous: the property is not exercised";
  if (verdict === "unknown") return "stopped early: not all states were searched";
  if (verdict === "violated") {
    if (property === "StepDowns:0") return "a healthy leader is deposed";
    if (property === "LinearizableReads") return "a client reads stale data";
    if (worst === "unbounded") return `${nounOf(property)} without end`;
    if (property === "EventuallyFollowed") return "a member that never follows";
    if (property === "EventuallyCaughtUp") return "a member that never gets the log";
    return property === "EventuallyStableLeader" || property === "StableLeaderReachable"
      ? "no stable leader"
      : `${property} breaks in ${depth} steps`;
  }
  if (property === "StepDowns:0") return "the leader stays";
  if (property === "LinearizableReads") return "clients read fresh data";
  if (property === "EventuallyCaughtUp") return "everyone gets the log";
  if (ticks !== null) return `a leader within ${ticks} ticks`;
  if (property === "StableLeaderReachable") return "a leader can always be elected";
  return worst === undefined
    ? "holds"
    : `at most ${worst} ${nounOf(property).slice(0, worst === 1 ? -1 : undefined)}`;
}

const nounOf = (property: string): string =>
  property === "ElectionRounds" ? "campaigns" : property.toLowerCase();
