/** `quorate compare --property LinearizableReads`: compares read modes across network models. */

import { leaseReadsSuffix, withLeaseReads } from "../../model/cluster/variants.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import type {
  SearchStatistics,
  CheckReport,
  PropertyResult,
  CheckConfigurationSummary,
} from "../../traces/schema/documents.ts";
import type { ModelOptions } from "../../traces/schema/options.ts";
import { evaluateProperties } from "../check/evaluate.ts";
import { pickModelOptions, resolveModel } from "../check/resolve.ts";
import { startSearchClock, createTraceWriter, runWithProgress } from "../check/search-context.ts";
import type { LimitOptions } from "../check/search-context.ts";
import { resolveVariant } from "../check/setup.ts";
import { resolveProperties } from "../check/user-files.ts";
import { buildCheckSummary } from "../report/assumptions.ts";
import { UsageError } from "../usage-error.ts";
import { fitTableToWidth, formatTerminalTable } from "../report/table.ts";
import { formatMarkdownTable } from "../../traces/util/format.ts";
import { getTerminalWidth } from "../report/terminal.ts";

export interface CompareReadsOptions extends LimitOptions {
  readonly property: string;
  readonly out?: string;
  readonly format: "text" | "json" | "md";
  readonly quiet: boolean;
}

interface Network {
  readonly title: string;
  readonly options: ModelOptions;
}

/** One read is enough where ticks are counted. */
const timed = { scenario: "reads", electionTick: 3, reads: 1, readRetries: 0 } as const;

const networks: readonly Network[] = [
  { title: "sync network", options: { ...timed, delay: "sync" } },
  { title: "bounded delay 0", options: { ...timed, delay: 0 } },
  {
    title: "leader cut off",
    options: { ...timed, delay: "sync", broken: ["mn-0--sn-2", "mn-1--sn-2"] },
  },
  { title: "any delay, any clocks", options: { scenario: "reads", delay: "async" } },
];

/**
 * Checks quorum and lease reads of each variant. Returns 1 for a stale read and 3 if incomplete.
 */
export async function compareReads(
  names: readonly string[],
  options: CompareReadsOptions,
  out: (text: string) => void,
): Promise<number> {
  refuseOthers(options);
  const variants = (names.length === 0 ? ["etcd-3.6"] : names).map(resolveVariant).flatMap(waysOf);
  const write = options.out === undefined ? null : createTraceWriter(options.out);
  const asked = resolveProperties([options.property]);
  const checks: CheckConfigurationSummary[] = [];
  const results: PropertyResult[] = [];
  const explorations: SearchStatistics[] = [];
  const rows: (readonly string[])[] = [];
  const startMs = performance.now();
  await runWithProgress(options, async (given) => {
    const run = startSearchClock(given);
    for (const variant of variants) {
      const cells: string[] = [];
      for (const network of networks) {
        const setup = resolveModel(variant, network.options);
        const found = await evaluateProperties(setup, asked, run, write);
        checks.push(buildCheckSummary(setup, asked, found.explorations));
        results.push(...found.results);
        explorations.push(...found.explorations);
        cells.push(...found.results.map(cellOf));
      }
      rows.push([
        variant.name.replace(leaseReadsSuffix, ""),
        isByLease(variant) ? "lease" : "quorum",
        ...cells,
      ]);
    }
  });
  const elapsedMs = Math.round(performance.now() - startMs);
  const report: CheckReport = {
    format: "quorate-report",
    version: 2,
    checks,
    results,
    explorations,
    run: { elapsedMs },
  };
  const table = {
    head: ["variant", "reads by", ...networks.map(({ title }) => title)],
    rows,
    naming: 2,
  };
  if (options.format === "json") out(JSON.stringify(report, null, 1));
  else if (options.format === "md") out(formatMarkdownTable(table));
  else
    out(
      [
        ...fitTableToWidth(table, getTerminalWidth()).map(formatTerminalTable),
        legend.join("\n"),
      ].join("\n\n"),
    );
  if (results.some(({ verdict }) => verdict === "violated")) return 1;
  return results.some(({ verdict }) => verdict === "unknown") ? 3 : 0;
}

const legend = [
  "fresh: no stale read within these bounds: 1 read, no retry, timeout 3 ticks;",
  "  in the last column 2 reads, 1 retry, 1 election timeout, no periodic heartbeat.",
  "  No column has client writes, crashes, leader transfers, loss or duplication.",
  "vacuous: the leader cannot change, so any read protocol would pass.",
  "stale: a client may read stale data.",
  "quorum: the leader first asks the others whether it still leads, as in etcd's",
  "server. lease: it believes so for an election timeout.",
];

function refuseOthers({ property, ...others }: CompareReadsOptions): void {
  if (property !== "LinearizableReads") {
    throw new UsageError(
      `compare --property ${property}: only LinearizableReads can be compared so. For others use check.`,
    );
  }
  const options: object = others;
  const [name] = Object.keys(pickModelOptions(options));
  if (name !== undefined) {
    const flag = name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    throw new UsageError(
      `--${flag}: compare --property LinearizableReads has its own networks. For yours use check.`,
    );
  }
}

/** The library refuses leases without check-quorum. */
const waysOf = (variant: RaftVariant): readonly RaftVariant[] =>
  isByLease(variant) || !variant.rules.checkQuorum ? [variant] : [variant, withLeaseReads(variant)];

const isByLease = ({ rules }: RaftVariant): boolean => rules.readOnly === "leaseBased";

function cellOf({ verdict, depth }: PropertyResult): string {
  if (verdict === "violated") return `stale (${depth} steps)`;
  return verdict === "holds" ? "fresh" : verdict;
}
