/** `quorate links`: analyzes every pattern of permanently broken links, up to symmetry. */

import { setImmediate } from "node:timers/promises";

import {
  defaultSearchConfig,
  zeroFaultBudgets,
  overrideSearchConfig,
} from "../../model/cluster/config.ts";
import { defaultMemberIdentities } from "../../model/cluster/scenarios.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import { findRuleUnsupportedByReduction } from "../../model/reductions/applicability.ts";
import type { BrokenLinksRow, BrokenLinksReport } from "../../traces/schema/documents.ts";
import {
  findQuorumConnectedMembers,
  computeLinkFailureRecoveryTimes,
} from "../analysis/markov/link-failures.ts";
import {
  syncNetworkOverrides,
  describeNetworkModel,
  describeTimerSettings,
} from "../check/describe-network.ts";
import { listPermutations } from "../check/odds.ts";
import { withMarkovChainReductions } from "../check/plan.ts";
import { runInterruptibleSearch } from "../check/search-context.ts";
import { createTransitionSystemForSetup, buildModelSetup, resolveVariant } from "../check/setup.ts";
import type { ModelSetup } from "../check/setup.ts";
import { parseNetworkLink } from "../check/user-files.ts";
import { UsageError, formatCommandHint } from "../usage-error.ts";
import { formatTerminalTable } from "../report/table.ts";
import { formatMarkdownTable } from "../../traces/util/format.ts";
import { assertNotVariantModule } from "../modules/load.ts";

export interface BrokenLinksCommandOptions {
  readonly members: number;
  /**
   * The election timeout in ticks. Defaults to 10 (as in etcd) for three members, and to 5 for five
   * members, whose state space is much larger.
   */
  readonly electionTick?: number;
  /**
   * The single pattern of broken links to analyze, in the syntax of `check --broken`. By default,
   * all patterns are analyzed.
   */
  readonly broken?: readonly string[];
  /**
   * Whether to include links that are broken in only one direction. This is supported for three
   * members only.
   */
  readonly oneWay: boolean;
  readonly maxStates: number;
  readonly quiet: boolean;
  readonly format: "text" | "json" | "md";
}

const defaultElectionTick: Readonly<Record<number, number>> = { 3: 10, 5: 5 };
/**
 * The longest supported election timeout, in ticks, for each cluster size. The analysis packs all
 * timers into a single number, which would overflow with a longer timeout.
 */
const maxElectionTick: Readonly<Record<number, number>> = { 3: 50, 5: 7 };

/**
 * The ID of the initial leader in the leader-crash scenario (see scenarios.ts). This command uses
 * that scenario with all faults disabled, so the leader does not crash.
 */
const leader = 3;

/**
 * Prints the outcome of each pattern of broken links. Returns exit code 3 if a search was
 * incomplete or interrupted, and 0 otherwise.
 */
export async function runBrokenLinksCommand(
  names: readonly string[],
  options: BrokenLinksCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const { members, oneWay, format } = options;
  const electionTick = options.electionTick ?? defaultElectionTick[members] ?? 0;
  validateSizes(members, electionTick, oneWay);
  if (oneWay && options.broken !== undefined) {
    throw new UsageError("--one-way has no effect with --broken. Write a one-way link as '1->2'.");
  }
  const exampleLinks = options.broken?.join() ?? "mn-0--sn-2";
  const variantNames = names.length === 0 ? ["etcd-3.5", "etcd-3.5+no-prevote"] : names;
  const variants = variantNames.map((name) =>
    resolveSupportedVariant(name, exampleLinks, electionTick),
  );
  const memberNames = defaultMemberIdentities(members).map(({ name }) => name);
  const links = options.broken?.map((link) => parseNetworkLink(link, memberNames, "--broken"));
  const patterns =
    links === undefined
      ? listPatterns(members, oneWay)
      : [links.map(({ from, to, oneWay: isOneWay }) => `${from}${isOneWay ? "->" : "--"}${to}`)];
  const rows: BrokenLinksRow[] = [];
  await runInterruptibleSearch(options, async ({ progress, isInterrupted }) => {
    for (const variant of variants) {
      for (const [i, broken] of patterns.entries()) {
        // A search blocks the event loop, so Ctrl-C takes effect between patterns.
        await setImmediate();
        if (isInterrupted()) return;
        progress.note(`${variant.name}: pattern ${i + 1} of ${patterns.length}`);
        rows.push(analyzePattern(variant, broken, { ...options, electionTick }));
      }
    }
  });
  const skippedRows = variants.length * patterns.length - rows.length;
  const table: BrokenLinksReport = {
    format: "quorate-links",
    version: 2,
    members: members === 5 ? 5 : 3,
    electionTick,
    leader: memberNames[leader - 1] ?? "",
    names: memberNames,
    rows,
    skippedRows,
  };
  if (format === "json") out(JSON.stringify(table, null, 1));
  else for (const line of formatLinksTable(table, format === "md")) out(line);
  return skippedRows > 0 || rows.some(({ stopReason }) => stopReason !== null) ? 3 : 0;
}

/**
 * Resolves a variant. Rejects it unless it has etcd's rules and enables CheckQuorum, because the
 * analysis abstracts timers under those assumptions.
 */
function resolveSupportedVariant(name: string, broken: string, electionTick: number): RaftVariant {
  const variant = assertNotVariantModule(resolveVariant(name), "links");
  if (!variant.rules.checkQuorum) {
    throw new UsageError(`${variant.name} does not use CheckQuorum, which quorate links requires.`);
  }
  const unknown = findRuleUnsupportedByReduction("stableTimers", variant.rules);
  if (unknown === null) return variant;
  const checkCommand = `check ${name} --scenario leader-crash --crashes 0 --restarts 0 --proposals 0 --network sync`;
  throw new UsageError(
    `${variant.name}: quorate links supports only etcd's value of the rule "${unknown}". To check a single pattern instead, run: ` +
      formatCommandHint(
        `${checkCommand} --election-tick ${electionTick} --property "StableLeaderReachable,TimeToStableLeader" --broken ${broken}`,
      ),
  );
}

function validateSizes(members: number, electionTick: number, oneWay: boolean): void {
  const maxTicks = maxElectionTick[members];
  if (maxTicks === undefined) throw new UsageError(`--members ${members}: expected 3 or 5.`);
  if (electionTick < 3 || electionTick > maxTicks) {
    throw new UsageError(
      `--election-tick ${electionTick}: expected 3 to ${maxTicks} for ${members} members.`,
    );
  }
  if (oneWay && members !== 3) throw new UsageError("--one-way requires --members 3.");
}

/**
 * A set of broken links between members, which are identified by number. `1--2` is broken in both
 * directions, and `1->2` in one direction.
 */
type Pattern = readonly string[];

/** Lists the patterns up to permutation of followers, with the fewest broken links first. */
function listPatterns(members: number, oneWay: boolean): readonly Pattern[] {
  const numbers = Array.from({ length: members }, (_, i) => i + 1);
  const followers = numbers.filter((number) => number !== leader);
  const pairs = numbers.flatMap((number) =>
    numbers.slice(number).map((second) => [number, second] as const),
  );
  const all = pairs.reduce<readonly Pattern[]>(
    (patterns, [first, second]) => {
      const oneWays = oneWay ? [[`${first}->${second}`], [`${second}->${first}`]] : [];
      const choices = [[], [`${first}--${second}`], ...oneWays];
      return patterns.flatMap((links) => choices.map((broken) => [...links, ...broken]));
    },
    [[]],
  );
  const renamings = listPermutations(followers).map(
    (order) => new Map(followers.map((number, i) => [String(number), String(order[i])])),
  );
  const representatives = all.map((links) => {
    const [first = []] = renamings
      .map((names) => permuteMembers(links, names))
      .sort(comparePatterns);
    return [first.join(), first] as const;
  });
  return [...new Map(representatives).values()].sort(
    (a, b) => a.length - b.length || comparePatterns(a, b),
  );
}

const permuteMembers = (links: Pattern, names: ReadonlyMap<string, string>): Pattern =>
  links
    .map((link) => link.replace(/\d/g, (number) => names.get(number) ?? number))
    .map((link) => (link.includes("--") ? link.split("--").sort().join("--") : link))
    .sort();

const comparePatterns = (a: Pattern, b: Pattern): number => (a.join() < b.join() ? -1 : 1);

const faultFreeOptions = {
  scenario: "leader-crash",
  budgets: zeroFaultBudgets,
  searchConfig: {},
} as const;

function analyzePattern(
  variant: RaftVariant,
  broken: Pattern,
  {
    members,
    electionTick,
    maxStates,
  }: BrokenLinksCommandOptions & { readonly electionTick: number },
): BrokenLinksRow {
  const createSetup = (ticks: number, symmetry: "none" | "members"): ModelSetup => ({
    ...buildModelSetup(variant, { ...faultFreeOptions, members, electionTick: ticks, broken }),
    searchConfig: withMarkovChainReductions(
      overrideSearchConfig(defaultSearchConfig, { skew: "async", capacity: 1000 }),
      { symmetry: symmetry === "members" },
    ),
  });
  const setup = createSetup(electionTick, "none");
  const { localStates } = createTransitionSystemForSetup(setup).initial[0];
  const nameOf = (processIndex: number): string =>
    defaultMemberIdentities(members)[processIndex]?.name ?? "";
  const quorumConnected = findQuorumConnectedMembers(localStates);
  // If no member is connected to a quorum, none can become or remain leader, so skip the search.
  const found =
    quorumConnected.length === 0
      ? {
          worst: null,
          meanTicks: null,
          p99Ticks: null,
          neverStableProbability: 1,
          states: 0,
          isComplete: true,
        }
      : computeLinkFailureRecoveryTimes(
          (...sizes) => createTransitionSystemForSetup(createSetup(...sizes)),
          electionTick,
          maxStates,
        );
  const stabilizes = found.neverStableProbability === 0;
  const isAnalytic = stabilizes && !found.isComplete;
  const isUndecided = stabilizes && found.worst === null;
  const outcome = !stabilizes ? "neverStable" : found.worst === 0 ? "noDisruption" : "recovers";
  const endpoints = broken.map((link) => link.split(/--|->/).map(Number));
  return {
    variant: variant.name,
    broken: broken.map((link) => link.replace(/\d/g, (number) => nameOf(Number(number) - 1))),
    outcome,
    possibleLeaders: quorumConnected.map(nameOf),
    cutOffFromLeader: [...new Set(endpoints.filter((ends) => ends.includes(leader)).flat())]
      .filter((number) => number !== leader)
      .map((number) => nameOf(number - 1)),
    worst: found.worst,
    meanTicks: found.meanTicks,
    p99Ticks: found.p99Ticks,
    states: found.states,
    stopReason: isUndecided ? "states" : null,
    ...(isAnalytic && !isUndecided ? { isAnalytic } : {}),
  };
}

/** etcd's default heartbeat interval. */
const tickMs = 100;

function formatLinksTable(table: BrokenLinksReport, isMarkdown: boolean): readonly string[] {
  const { rows, members, electionTick, leader: leaderName, skippedRows } = table;
  const variants = [...new Set(rows.map(({ variant }) => variant))];
  const patterns = [...new Set(rows.map(({ broken }) => broken.join()))].map((pattern) =>
    variants.map((variant) =>
      rows.find((row) => row.variant === variant && row.broken.join() === pattern),
    ),
  );
  const hasNoDisruption = (cells: readonly (BrokenLinksRow | undefined)[]): boolean =>
    cells.every((row) => row?.outcome === "noDisruption");
  const shown =
    patterns.length > maxListedPatterns
      ? patterns.filter((cells) => !hasNoDisruption(cells))
      : patterns;
  const cells = {
    head: ["broken links", ...variants],
    rows: shown.map((patternRows) => [
      describeLinks(patternRows[0]?.broken ?? [], members),
      ...patternRows.map(formatCell),
    ]),
  };
  return [
    `${members} members, ${leaderName} leads, ${describeNetworkModel(overrideSearchConfig(defaultSearchConfig, syncNetworkOverrides))}, ${describeTimerSettings({ electionTick, tickMs })}:`,
    ...(shown.length === patterns.length
      ? []
      : [
          `In ${patterns.length - shown.length} of ${patterns.length} patterns, the leader is not disrupted. The table shows the remaining patterns.`,
        ]),
    "",
    isMarkdown ? formatMarkdownTable(cells) : formatTerminalTable(cells),
    "",
    ...(skippedRows > 0
      ? [
          `The results are incomplete, because the analysis was interrupted after ${rows.length} of ${rows.length + skippedRows} searches.`,
        ]
      : []),
    `Links never heal. Numbers give the time to a stable leader in ticks of ${tickMs} ms, over all executions.`,
    '"∞" means that elections can fail repeatedly, with decreasing probability.',
    '"?" means that the search reached the --max-states limit.',
    ...(rows.some(({ isAnalytic }) => isAnalytic === true)
      ? [
          '"recovers eventually" means that elections may fail repeatedly. Eventual success follows from an',
          'analytical argument and was not established by a search. See "Broken links" in checker/README.md.',
        ]
      : []),
  ];
}

/**
 * The maximum number of patterns to list in full. If there are more, the patterns that do not
 * disrupt the leader are only counted.
 */
const maxListedPatterns = 40;

/**
 * Lists the broken links. For five members, lists the working links instead if there are fewer of
 * them.
 */
function describeLinks(broken: readonly string[], members: number): string {
  const names = defaultMemberIdentities(members).map(({ name }) => name);
  const all = names.flatMap((name, i) => names.slice(i + 1).map((second) => `${name}--${second}`));
  const working = all.filter((link) => !broken.includes(link));
  if (broken.length === 0) return "none";
  if (members === 3 || broken.length <= all.length / 2) return broken.join(", ");
  return working.length === 0 ? "all" : `all but ${working.join(", ")}`;
}

function formatCell(row: BrokenLinksRow | undefined): string {
  if (row === undefined) return "not searched";
  const { outcome, worst, p99Ticks, meanTicks, cutOffFromLeader, stopReason, isAnalytic } = row;
  switch (outcome) {
    case "noDisruption":
      return `no disruption${cutOffFromLeader.length === 0 ? "" : `, ${cutOffFromLeader.join(" and ")} cut off`}`;
    case "recovers": {
      const worstText =
        stopReason !== null ? "?" : worst === "unbounded" ? "∞" : `at most ${worst}`;
      const within = worst === "unbounded" && p99Ticks !== null ? [`99 % within ${p99Ticks}`] : [];
      const average = meanTicks === null ? [] : [`mean ${meanTicks.toFixed(1)}`];
      const numbers = [...within, ...average];
      if (isAnalytic === true) return ["recovers eventually", ...numbers].join(", ");
      return `recovers: ${[worstText, ...numbers].join(", ")}`;
    }
    case "neverStable":
      return "never recovers";
  }
}
