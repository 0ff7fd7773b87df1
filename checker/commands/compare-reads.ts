/** `quorate compare --property LinearizableReads`: compares read modes across network models. */

import { uniq } from "es-toolkit";

import { withLeaseReads } from "../../model/cluster/variants.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import type {
  SearchStatistics,
  CheckReport,
  PropertyResult,
  CheckConfigurationSummary,
} from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { evaluateProperties } from "../check/evaluate.ts";
import { pickModelOptions, resolveModelOptions } from "../check/resolve.ts";
import { createTraceWriter, runInterruptibleSearch } from "../check/search-context.ts";
import { startSearchClock } from "../explore/search-context.ts";
import type { SearchLimitOptions } from "../check/search-context.ts";
import { resolveVariant } from "../check/setup.ts";
import { resolveProperties } from "../check/user-files.ts";
import { toFlagName } from "../check/flags.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import {
  buildCheckConfigurationSummary,
  describeBoundsAndFaults,
  formatTableAssumptions,
} from "../report/assumptions.ts";
import type { LabeledAssumptions } from "../report/assumptions.ts";
import { UsageError } from "../usage-error.ts";
import { fitTableToWidth, formatTerminalTable } from "../report/table.ts";
import { formatMarkdownTable } from "../../traces/util/format.ts";
import { getTerminalWidth } from "../report/terminal.ts";

export interface CompareReadsOptions extends SearchLimitOptions {
  readonly property: string;
  readonly out?: string;
  readonly format: "text" | "json" | "md";
  readonly quiet: boolean;
}

interface Network {
  readonly title: string;
  readonly options: ModelOptions;
}

/**
 * The options shared by the timed network models, which count ticks. These models have far more
 * states than the asynchronous one, so they are limited to one read and a short election timeout.
 */
const timedOptions = { scenario: "reads", electionTick: 3, reads: 1, readRetries: 0 } as const;

const networks: readonly Network[] = [
  { title: "sync network", options: { ...timedOptions, delay: "sync" } },
  { title: "bounded delay 0", options: { ...timedOptions, delay: 0 } },
  {
    title: "isolated leader",
    options: { ...timedOptions, delay: "sync", broken: ["mn-0--sn-2", "mn-1--sn-2"] },
  },
  { title: "async network", options: { scenario: "reads", delay: "async" } },
];

/**
 * Checks the quorum reads and lease reads of each variant. Returns the exit code: 1 if a stale read
 * is possible, 3 if any verdict is unknown or vacuous, and 0 otherwise.
 */
export async function runCompareReadsCommand(
  names: readonly string[],
  options: CompareReadsOptions,
  out: (text: string) => void,
): Promise<number> {
  const requested = resolveProperties([options.property]);
  rejectOtherOptions(options, requested);
  const variants = (names.length === 0 ? ["etcd-3.6"] : names)
    .map(resolveVariant)
    .flatMap((base) => listReadModes(base).map((variant) => ({ name: base.name, variant })));
  const write = options.out === undefined ? null : createTraceWriter(options.out);
  const assumptions: LabeledAssumptions[] = [];
  const checks: CheckConfigurationSummary[] = [];
  const results: PropertyResult[] = [];
  const explorations: SearchStatistics[] = [];
  const rows: (readonly string[])[] = [];
  const startMs = performance.now();
  await runInterruptibleSearch(options, async (parentContext) => {
    const context = startSearchClock(parentContext);
    for (const { name, variant } of variants) {
      const cells: string[] = [];
      for (const network of networks) {
        const setup = resolveModelOptions(variant, network.options);
        const found = await evaluateProperties(setup, requested, context, write);
        const summary = buildCheckConfigurationSummary(setup, requested, found.explorations);
        checks.push(summary);
        results.push(...found.results);
        explorations.push(...found.explorations);
        cells.push(...found.results.map(formatCell));
        const reductions = uniq(found.explorations.flatMap((search) => search.reductions ?? []));
        assumptions.push({
          label: network.title,
          fields: {
            ...describeBoundsAndFaults(summary.assumptions),
            Reductions: reductions.join(", "),
          },
        });
      }
      rows.push([name, usesLeaseReads(variant) ? "lease" : "quorum", ...cells]);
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
    head: ["variant", "read mode", ...networks.map(({ title }) => title)],
    rows,
    keyColumns: 2,
  };
  const footer = [...legend, "", ...formatTableAssumptions(assumptions)].join("\n");
  const formatters = {
    json: () => JSON.stringify(report, null, 1),
    md: () => [formatMarkdownTable(table), "", "```", footer, "```"].join("\n"),
    text: () =>
      [...fitTableToWidth(table, getTerminalWidth()).map(formatTerminalTable), footer].join("\n\n"),
  };
  out(formatters[options.format]());
  if (results.some(({ verdict }) => verdict === "violated")) return 1;
  return results.some(({ verdict }) => verdict === "unknown" || verdict === "vacuous") ? 3 : 0;
}

const legend = [
  "fresh: no stale read is possible within the bounds below.",
  "stale: a client may read stale data.",
  "vacuous: the leader cannot change, so any read protocol would pass.",
  "quorum: the leader confirms its leadership before each read, as in etcd's server.",
  "lease: the leader skips that confirmation and relies on CheckQuorum.",
  `The first three networks use an election timeout of ${timedOptions.electionTick} ticks.`,
];

function rejectOtherOptions(
  options: CompareReadsOptions,
  { properties, progress }: RequestedProperties,
): void {
  if (progress.length > 0 || properties.some(({ kind }) => kind !== "reads")) {
    throw new UsageError(
      `compare --property ${options.property}: expected LinearizableReads. Use "quorate check" for other properties.`,
    );
  }
  const [name] = Object.keys(pickModelOptions(options));
  if (name !== undefined) {
    throw new UsageError(
      `--${toFlagName(name)} has no effect, because "quorate compare --property" uses fixed models. Use "quorate check" to configure the model.`,
    );
  }
}

/**
 * Returns the variant and, if it has CheckQuorum, a copy with lease reads. etcd's library rejects
 * lease reads without CheckQuorum.
 */
const listReadModes = (variant: RaftVariant): readonly RaftVariant[] =>
  usesLeaseReads(variant) || !variant.rules.checkQuorum
    ? [variant]
    : [variant, withLeaseReads(variant)];

const usesLeaseReads = ({ rules }: RaftVariant): boolean => rules.readOnly === "leaseBased";

function formatCell({ verdict, depth }: PropertyResult): string {
  if (verdict === "violated") return `stale (${depth} steps)`;
  return verdict === "holds" ? "fresh" : verdict;
}
