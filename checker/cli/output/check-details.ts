/**
 * Formats what `quorate check --verbose` prints below the answer: every result with its reason, every
 * counterexample, and the bounds and searches of every task.
 */

import { compact, uniq } from "es-toolkit";

import { methodTitles } from "#checker/core/findings/reasons.ts";
import type { CheckSummary, VariantSummary } from "#checker/plan/summary.ts";
import type { CheckReport, PropertyResult } from "#checker/reports/check-schema.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";
import { endSentence, wrapText } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { formatBaseComparisons } from "./base-comparison.ts";
import { formatTaskBounds } from "./bounds.ts";
import { formatFootnote } from "./footnote.ts";
import { formatFilePaths } from "./layout.ts";
import { formatRecoveryTimes } from "./recovery-time.ts";
import { describeResult, toVerdictCell } from "./result-text.ts";
import { formatTerminalTable } from "./table.ts";

/** Looks up the counterexample or the worst case of a result. A report has only the names of the files. */
export type FindTrace = (result: PropertyResult) => Trace | undefined;

/** Returns the paragraphs that follow the answer. */
export function formatDetails(
  { variants }: CheckSummary,
  report: CheckReport,
  findTrace: FindTrace,
): string[][] {
  const violated = report.results.filter(({ verdict }) => verdict === "violated");
  const counterexamples = uniq(compact(violated.map(findTrace)));

  return [
    ...variants.flatMap(formatVariant),
    ...counterexamples.map(formatTitledCounterexample),
    ...formatBaseComparisons(report, variants.length > 1),
    ...formatTaskBounds(report, true),
    formatFilePaths(report.results, report),
    [`quorate ${quorateVersion}`],
  ];
}

function formatVariant({ name, results }: VariantSummary): string[][] {
  const rows = results.map((result) => [
    result.property,
    result.scope,
    toVerdictCell(result, describeResult(result)),
    result.method ? methodTitles[result.method] : "-",
  ]);
  return [
    formatTerminalTable({ head: ["Property", "Task", name, "Method"], rows }),
    formatFootnote(results),
    formatReasons(results),
    formatRecoveryTimes(name, results, true),
  ];
}

/** Lists the reasons and notes of the results. Those with the same text and scope share an entry. */
function formatReasons(results: readonly PropertyResult[]): string[] {
  const entries = results.flatMap(({ scope, property, reason, notes = [] }) =>
    compact([reason, ...notes]).map((text) => ({ property, text: `(${scope}): ${text}` })),
  );
  return [...groupToMap(entries, ({ text }) => text)].flatMap(([text, alike]) =>
    wrapText(`${alike.map(({ property }) => property).join(", ")} ${endSentence(text)}`, "", "  "),
  );
}

const formatTitledCounterexample = (trace: Trace): string[] => [
  `Counterexample for ${trace.claim.property} in ${trace.variant}: ${trace.steps.length} steps`,
  ...formatCounterexample(trace),
];
